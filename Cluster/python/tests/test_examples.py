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
    """`late` is sold out and `busy` is rate limited at the first request, and so is Ann's first order."""

    def do_GET(self):
        sku = self.path.removeprefix("/items/")
        self.server.polls.append((sku, self.headers["Cookie"]))
        is_first = self.server.polls.count((sku, None)) == 1
        status = 404 if sku == "gone" else 429 if sku == "busy" and is_first else 200
        self.respond(status, {"available": sku != "late" or not is_first}, {"Retry-After": "1"})

    def do_POST(self):
        fields = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/login":
            status = 200 if fields["password"] == f"of-{fields['user']}" else 401
            return self.respond(status, {}, {"Set-Cookie": f"user={fields['user']}"})
        order = (self.headers["Cookie"].removeprefix("user="), fields["sku"])
        self.server.orders.append(order)
        is_refused = self.server.orders.count(order) == 1 and order[0] == "ann"
        return self.respond(429 if is_refused else 200, {"number": "-".join(order)}, {"Retry-After": "1"})

    def respond(self, status, body, headers):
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
        server.socket.listen(512)
        server.polls, server.orders, server.url = [], [], f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def run(example, *arguments):
    command = [sys.executable, EXAMPLES / example, *arguments]
    return subprocess.check_output(command, env=environment(), text=True, timeout=WAIT_S).splitlines()


def test_the_monitor_orders_once_for_each_customer_when_the_item_is_in_stock(shop, tmp_path):
    pytest.importorskip("gevent")
    wishes = [("ann", "late"), ("bob", "busy"), *((f"user{number}", "now") for number in range(100))]
    rows = [f"{user},of-{user},{sku}" for user, sku in [*wishes, ("cy", "gone")]]
    (tmp_path / "list.csv").write_text("\n".join(["user,password,sku", *rows, "di,wrong,now"]))
    assert run("monitor.py", shop.url, tmp_path / "list.csv") == [
        *(f"{user} order {user}-{sku}" for user, sku in wishes),
        f"cy 404 Client Error: Not Found for url: {shop.url}/items/gone",
        f"di 401 Client Error: Unauthorized for url: {shop.url}/login",
    ]
    assert sorted(shop.orders) == sorted([*wishes, ("ann", "late")])
    assert {cookie for _, cookie in shop.polls} == {None}
    assert shop.polls.count(("now", None)) < 100


def test_the_manual_shows_the_monitor():
    assert (EXAMPLES / "monitor.py").read_text() in (EXAMPLES.parent / "docs/guides/python.md").read_text()


@pytest.mark.parametrize("example", ["links_threads.py", "links_cluster.py"])
def test_the_link_checkers_print_the_same(example, shop, tmp_path, silent_url):
    statuses = {f"{shop.url}/items/now": 200, f"{shop.url}/items/gone": 404, silent_url: "ConnectionError"}
    (tmp_path / "urls").write_text("\n".join(statuses))
    assert run(example, tmp_path / "urls") == [f"{status} {url}" for url, status in statuses.items()]


def test_the_link_checkers_differ_in_two_lines():
    before, after = ((EXAMPLES / f"links_{kind}.py").read_text().splitlines() for kind in ("threads", "cluster"))
    assert len([line for line in difflib.ndiff(before, after) if line.startswith("+ ") and line != "+ "]) == 2
