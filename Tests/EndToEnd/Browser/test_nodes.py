"""What each machine is doing: the table of nodes, a node's charts, and the tiles."""

import re
import socket


def test_nodes_are_sorted_by_memory_and_the_order_is_kept(solo, fresh):
    page, _ = solo
    hog = "hog=exec python3 -c 'import sys; held = b\"x\" * (300 << 20); sys.stdin.read()'"
    fresh.member("node", "--join", fresh.gossip, "--name", "zebra", "--worker", hog, "--worker-processes", "hog=1")
    page.open("/nodes")
    page.until(lambda: page.column("td.name a").index("zebra") == 1)
    page.click(".members option", "by memory")
    page.until(lambda: page.column("td.name a")[0] == "zebra")
    page.driver.refresh()
    page.until(lambda: page.column("td.name a")[0] == "zebra")
    page.until(lambda: re.fullmatch(r"[34]\d\d\.\d MB", page.column("td.memory")[0]))
    page.click(".members option", "by CPU")
    page.until(lambda: "order=cpu" in page.driver.current_url)
    assert all(re.fullmatch(r"\d\.\d\d", cell) for cell in page.column("td.cpu"))


PAINTED = """return [...document.querySelectorAll(".resources canvas")].map(canvas => {
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  return data.some((red, index) => index % 4 === 0 && data[index + 2] - red > 100);
})"""


def test_a_node_page_draws_its_resources_and_keeps_them_after_its_end(solo, fresh):
    page, _ = solo
    node, _ = fresh.member("node", "--join", fresh.gossip, "--name", "n", "--store", "files=store")
    page.open("/nodes/n")
    page.until(lambda: page.column(".resources h2") == ["Throughput", "CPU", "Memory", "Free space of files"])
    assert re.fullmatch(r"\d\.\d\d of \d+ cores", page.column(".resources .figure")[1])
    assert page.driver.execute_script(PAINTED) == [True] * 4
    node.terminate()
    page.sees("h1", "n is left")
    assert page.column(".resources .figure") == ["\N{EN DASH}"] * 4
    assert page.count(".resources canvas") == 4


RECORD_TEXTS = """
const fillText = CanvasRenderingContext2D.prototype.fillText;
window.drawn = [];
CanvasRenderingContext2D.prototype.fillText = function (text, ...rest) {
  window.drawn.push(text);
  fillText.call(this, text, ...rest);
};
"""


def test_a_tile_shows_throughput_and_a_problem(solo, fresh):
    page, api = solo
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        api.submit(*[{"task": "echo", "key": "k", "limit": {"rate_per_s": 20}}] * 2000)
        page.open("/nodes?find=no-such-name")
        page.driver.execute_script(RECORD_TEXTS)

        def drawn():
            return "\n".join(page.driver.execute_script("return window.drawn"))

        page.until(lambda: re.search(r"^[1-9][\d.]*/s · CPU \d\.\d\d · \d+ MB$", drawn(), re.MULTILINE))
        assert "!" not in drawn()
        fresh.member("node", "--join", fresh.gossip, "--advertise-http", address)
        page.sees(".legend", "1 with a problem")
        assert "!" in drawn()
        page.sees("h1", "1 of 2 nodes is unhealthy")
