"""The programs in Cluster/examples, run as their users do, against a shop on loopback."""

import difflib
import http.server
import json
import subprocess
import sys
import threading

import pytest
from conftest import EXAMPLES, PROGRAM, environment

WAIT_S = 120


class Shop(http.server.BaseHTTPRequestHandler):
    """`late` is sold out and `busy` is rate limited until the session comes back with its cookie."""

    def do_GET(self):
        sku = self.path.removeprefix("/items/")
        is_back = self.headers["Cookie"] == f"seen={sku}"
        status = 404 if sku == "gone" else 429 if sku == "busy" and not is_back else 200
        body = {"available": sku != "late" or is_back}
        self.respond(sku, status, body, {"Set-Cookie": f"seen={sku}; Path=/", "Retry-After": "1"})

    def do_POST(self):
        sku = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["sku"]
        self.respond(sku, 200 if self.headers["Cookie"] == f"seen={sku}" else 403, {"number": f"n-{sku}"}, {})

    def respond(self, sku, status, body, headers):
        self.server.requests.setdefault(sku, []).append(self.command)
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_):
        pass


@pytest.fixture
def shop():
    pytest.importorskip("requests")
    if PROGRAM is None:
        pytest.skip("needs the program: set IGNAREO=/path/to/ignareo, or put ignareo into PATH")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Shop) as server:
        server.requests, server.url = {}, f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def run(example, *arguments):
    command = [sys.executable, EXAMPLES / example, *arguments]
    return subprocess.check_output(command, env=environment(), text=True, timeout=WAIT_S).splitlines()


def test_the_monitor_orders_each_item_once_when_it_is_in_stock(shop):
    pytest.importorskip("gevent")
    assert run("monitor.py", shop.url, "late", "busy", "now", "gone") == [
        "late order n-late",
        "busy order n-busy",
        "now order n-now",
        f"gone 404 Client Error: Not Found for url: {shop.url}/items/gone",
    ]
    twice = ["GET", "GET", "POST"]
    assert shop.requests == {"late": twice, "busy": twice, "now": ["GET", "POST"], "gone": ["GET"]}


def test_the_manual_shows_the_monitor():
    assert (EXAMPLES / "monitor.py").read_text() in (EXAMPLES.parent / "docs/python.md").read_text()


@pytest.mark.parametrize("example", ["links_threads.py", "links_cluster.py"])
def test_the_link_checkers_print_the_same(example, shop, tmp_path, silent_url):
    statuses = {f"{shop.url}/items/now": 200, f"{shop.url}/items/gone": 404, silent_url: "ConnectionError"}
    (tmp_path / "urls").write_text("\n".join(statuses))
    assert run(example, tmp_path / "urls") == [f"{status} {url}" for url, status in statuses.items()]


def test_the_link_checkers_differ_in_four_lines():
    before, after = ((EXAMPLES / f"links_{kind}.py").read_text().splitlines() for kind in ("threads", "cluster"))
    assert len([line for line in difflib.ndiff(before, after) if line.startswith("+ ") and line != "+ "]) == 4
