"""Chart axes, and every page on a desktop and on a phone."""

import re

import pytest

LONG = "a-name-without-any-whitespace-" * 5


def test_charts_have_axes(solo):
    page, api = solo
    batch = api.submit(*[{"task": "echo"}] * 300)
    page.open("/")
    page.until(lambda: page.column(".throughput .axis.y li")[0] not in ("1/s", "2/s"))
    top, middle, zero = (float(label.removesuffix("/s")) for label in page.column(".throughput .axis.y li"))
    assert (middle, zero) == (top / 2, 0)
    assert page.column(".throughput .axis.x li")[::5] == ["\N{MINUS SIGN}5 min", "now"]
    page.open(f"/batches/{batch}")
    page.sees(".activity .axis.y", "0/s")
    times = page.column(".activity .axis.x li")
    assert len(set(times)) == 5
    assert all(re.fullmatch(r"\d\d:\d\d:\d\d", time) for time in times)


@pytest.mark.parametrize("width", [1400, 390])
def test_no_page_scrolls_sideways(solo, width):
    page, api = solo
    fail = {"task": "fail", "id": LONG, "args": {"code": "assertion", "message": LONG}}
    slow = {"task": "sleep", "id": LONG, "args": {"seconds": 50}, "key": LONG}
    batch = api.submit(fail, {"task": "echo", "args": LONG}, slow, name=LONG)
    pages = {"/": "td.name", "/batches": "td.name", "/nodes": "td.name", "/hosts": "td.key"}
    pages |= {f"/batches/{batch}": ".results td", f"/batches/{batch}/tasks/0": "pre"}
    queue = f"/queues/{LONG[:64]}"
    api.ask(queue, {"hold": True}, method="PUT")
    api.ask(f"{queue}/tasks", [fail])
    pages |= {"/queues": "td.name", queue: ".failures"}
    metrics = {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False}
    page.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
    wider = """return [document.documentElement, ...document.querySelectorAll(".scroll")]
        .filter(node => node.scrollWidth > node.clientWidth).map(node => node.innerText.slice(0, 40))"""
    try:
        for path, content in pages.items():
            page.open(path)
            page.sees(content, "")
            assert page.driver.execute_script(wider) == [], path
    finally:
        page.driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})


# Replaces the cluster of the page's stream, and notes the texts that canvases draw from then on.
SHOW_FLEET = """
const [names, done] = arguments;
const fillText = CanvasRenderingContext2D.prototype.fillText;
window.drawn = new Set();
CanvasRenderingContext2D.prototype.fillText = function (text, ...rest) {
  if (this.textAlign === "left") window.drawn.add(text);
  fillText.call(this, text, ...rest);
};
import("/assets/live.js").then(({ live }) => {
  const fleet = { names, nodes: names.map((_, slot) => [slot, 0, 100, 0]) };
  for (const [key, value] of Object.entries(fleet)) Object.defineProperty(live, key, { get: () => value, set() {} });
  window.drawn.clear();
  done();
});
"""


@pytest.mark.parametrize("width", [1400, 390])
def test_forty_nodes_have_distinct_tiles(solo, width):
    page, _ = solo
    names = [f"host-10-0-{n % 3}-{n * 5}.internal-7947" for n in range(33)] + [f"gpu-{n}" for n in range(7)]
    page.driver.set_window_size(width, 1000)
    try:
        page.open("/nodes")
        page.sees("h1", "healthy")
        page.driver.execute_async_script(SHOW_FLEET, names)
        page.until(lambda: page.driver.execute_script("return window.drawn.size") >= len(names))
        labels = page.driver.execute_script("return [...window.drawn]")
    finally:
        page.driver.set_window_size(1400, 1000)
    assert len(labels) == len(names)
    assert width < 1400 or sorted(labels) == sorted(names)
