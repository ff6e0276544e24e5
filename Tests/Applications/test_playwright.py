"""The guide's script drives Debian's Chromium through pages that nginx serves, and that their scripts build."""

import collections
import csv
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import uuid

import pytest
from harness import ignareo, until, write

ROOT = pathlib.Path(__file__).parents[2]
PACKAGE = ROOT / "Cluster/python"
SCRIPT, REMOTE = re.findall(r"```python\n(.*?)```", (ROOT / "Cluster/docs/guides/browser.md").read_text(), re.S)
APP = """<!doctype html><div id=root></div><script>
if (location.pathname == "/teas/frozen") { while (true) {} }
fetch("/api" + location.pathname).then(response => response.json()).then(tea => {
  root.innerHTML = `<h1>${tea.name}</h1><p class=price>${tea.price}</p><p class=price>shipping</p>`
})
</script>"""
TEAS = {"1": ("Sencha", "4.50"), "2": ("龙井", "9.00"), "3": ("Earl Grey, loose", "3.20")}
MARK = "BROWSER_TEST"


@pytest.fixture
def shop(nginx, tmp_path):
    (tmp_path / "app.html").write_text(APP)
    (tmp_path / "api/teas").mkdir(parents=True)
    for number, (name, price) in TEAS.items():
        (tmp_path / "api/teas" / number).write_text(json.dumps({"name": name, "price": price}))
    return nginx(f"root {tmp_path}; location /teas/ {{ try_files /app.html =404; }}")


def render(script, urls, **variables):
    """Returns the finished process, and the rows that it has printed."""
    write("render.py", [script])
    write("urls.txt", urls)
    environment = {**os.environ, "PYTHONPATH": str(PACKAGE), **variables}
    done = subprocess.run(
        [sys.executable, "render.py"], env=environment, capture_output=True, text=True, timeout=300, check=False
    )
    return done, list(csv.reader(done.stdout.splitlines()))


def requests():
    return collections.Counter(re.findall(r'"GET (\S+)', pathlib.Path("access.log").read_text()))


def processes_with(mark):
    def has_mark(path):
        try:
            return f"{MARK}={mark}".encode() in path.read_bytes()
        except OSError:
            return False

    return [path for path in pathlib.Path("/proc").glob("[0-9]*/environ") if has_mark(path)]


def test_a_crawl_of_such_a_page_names_the_guide(shop):
    done = ignareo("crawl", f"{shop}/teas/1", "--extract", "name=h1", "--json", "-o", "out.csv")
    warning = json.loads(done.stdout)["summary"]["warnings"]["script_page"]["example"]
    guide = ROOT / "Cluster/docs" / re.search(r"Playwright .*\(manual: (\S+)\)", warning)[1]
    assert SCRIPT in guide.read_text()


def test_it_reads_the_built_pages_and_then_opens_only_the_one_that_failed(shop):
    urls = [f"{shop}/teas/{number}" for number in TEAS]
    for _ in range(2):
        done, rows = render(SCRIPT, [*urls, f"{shop}/gone"])
        assert (done.returncode, rows) == (1, [[url, *tea] for url, tea in zip(urls, TEAS.values(), strict=True)])
        assert re.search("/gone .*status 404", done.stderr), done.stderr
    counts = requests()
    assert [(counts[f"/teas/{number}"], counts[f"/api/teas/{number}"]) for number in TEAS] == [(1, 1)] * 3
    assert counts["/gone"] == 2


def test_a_page_that_freezes_fails_alone_and_leaves_no_browser(shop):
    assert "timeout_s=60" in SCRIPT
    script, mark = SCRIPT.replace("timeout_s=60", "timeout_s=25"), uuid.uuid4().hex
    done, rows = render(script, [f"{shop}/teas/frozen", f"{shop}/teas/1"], **{MARK: mark})
    assert (done.returncode, rows) == (1, [[f"{shop}/teas/1", *TEAS["1"]]]), done.stderr
    until(lambda: not processes_with(mark))


def test_it_runs_on_two_secured_nodes(shop, package_tests, tmp_path):
    _, cluster = package_tests
    urls = [f"{shop}/teas/{number}" for number in TEAS]
    # It is also the nodes' TMPDIR, where Chromium creates a Unix socket, whose path may have only 107 bytes.
    with tempfile.TemporaryDirectory(dir="/tmp") as directory, cluster.Members(pathlib.Path(directory)) as members:
        (tmp_path / "cluster").symlink_to(members.credentials)
        members.start_coordinator("boss-1")
        for number in range(2):
            members.start_node(f"node-{number}", "--python-tasks", "4")
        script = SCRIPT.replace("Cluster.local(4,", REMOTE.strip().replace("host-1:55555", members.address))
        done, rows = render(script, urls)
        assert members.get(f"/batches/{members.newest_batch()}")["ok"] == len(urls), done.stderr
    assert (done.returncode, rows) == (0, [[url, *tea] for url, tea in zip(urls, TEAS.values(), strict=True)])
