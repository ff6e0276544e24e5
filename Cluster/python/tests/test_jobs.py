"""Jobs as people bring them, each done with the commands that the README and `ignareo help` name."""

import csv
import http.server
import json
import os
import socket
import subprocess
import threading
import time
from urllib.parse import parse_qs

import pytest
from conftest import PROGRAM, environment
from functions import square

from ignareo import Cluster

LIMIT_S = 60


class Site(http.server.ThreadingHTTPServer):
    """A shop: some pages are gone, /order is down until somebody mends it, and /item needs a login."""

    request_queue_size = 1024
    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Page)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.seen = []
        self.is_down = False


class Page(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
        self.server.seen.append((time.monotonic(), self.command, self.path, body))
        status, answer, headers = 200, f"<title>Page {self.path}</title>", {}
        if self.path.startswith("/gone"):
            status = 404
        elif self.path == "/login":
            status = 200 if parse_qs(body) == {"user": ["ann"], "password": ["x"]} else 403
            headers = {"Set-Cookie": "session=1; Path=/"}
        elif self.path.startswith("/item") and "session=1" not in self.headers.get("Cookie", ""):
            status = 401
        elif self.path.startswith("/order") and self.server.is_down:
            status = 500
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(len(answer))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(answer.encode())

    do_POST = do_GET

    def log_message(self, *_):
        pass


@pytest.fixture
def site():
    site = Site()
    threading.Thread(target=site.serve_forever, daemon=True).start()
    yield site
    site.shutdown()
    site.server_close()


@pytest.fixture
def run(url, tmp_path):
    def run(*arguments):
        return subprocess.run(
            [PROGRAM, *arguments],
            cwd=tmp_path,
            env=environment(IGNAREO_COORDINATOR=url),
            capture_output=True,
            text=True,
            timeout=LIMIT_S,
            check=False,
        )

    return run


def table(path):
    with open(path, encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


def test_dead_links_as_a_table(site, run, tmp_path):
    links = [f"{site.url}/{'gone' if number % 10 == 0 else 'page'}/{number}" for number in range(500)]
    (tmp_path / "urls.txt").write_text("\n".join([*links, "http://127.0.0.1:1/refused"]))
    done = run("submit", "urls.txt", "--output", "links.csv", "--columns", "id,value.status,error.code")
    assert done.returncode == 1, done.stderr
    rows = {row["id"]: row for row in table(tmp_path / "links.csv")}
    assert len(rows) == 501
    assert sum(row["value.status"] == "404" for row in rows.values()) == 50
    assert rows["http://127.0.0.1:1/refused"]["error.code"] == "connect"


def test_a_post_for_each_row_of_a_spreadsheet(site, run, tmp_path):
    sheet = "Kunde;Preis\r\nZoë;1.234,50\r\n\r\nBob;7\r\n"
    (tmp_path / "rows.csv").write_bytes(b"\xef\xbb\xbf" + sheet.encode())
    body = {"name": "{{Kunde}}", "price": "{{Preis|number}}"}
    args = {"url": f"{site.url}/order", "method": "POST", "json": body}
    done = run("submit", "rows.csv", "--template", json.dumps({"task": "http", "args": args}))
    assert done.returncode == 0, done.stderr
    sent = sorted((json.loads(body) for *_, body in site.seen), key=lambda order: order["name"])
    assert sent == [{"name": "Bob", "price": 7}, {"name": "Zoë", "price": 1234.5}]


def test_pages_behind_a_login(site, run, tmp_path):
    (tmp_path / "pages.txt").write_text("\n".join(f"{site.url}/item/{number}" for number in range(50)))
    steps = [
        {"post": f"{site.url}/login", "form": {"user": "ann", "password": "x"}},
        {"get": "{{url}}", "as": "page"},
        {"extract": {"title": {"from": "page.body", "regex": "<title>([^<]*)"}}},
    ]
    flow = {"task": "flow", "id": "{{url}}", "args": {"steps": steps, "return": {"title": "{{title}}"}}}
    (tmp_path / "page.json").write_text(json.dumps(flow))
    done = run(
        "submit", "pages.txt", "--template", "page.json", "--output", "titles.csv", "--columns", "id,value.title"
    )
    assert done.returncode == 0, done.stderr
    assert {row["value.title"] for row in table(tmp_path / "titles.csv")} == {f"Page /item/{n}" for n in range(50)}


def test_a_function_of_ones_own_over_ten_thousand_inputs(url):
    with Cluster(url) as cluster:
        assert list(cluster.map(square, range(10_000))) == [number * number for number in range(10_000)]


def test_yesterdays_failures_again_and_never_twice(site, run, tmp_path):
    tasks = [{"task": "http", "args": {"url": f"{site.url}/order/{n}", "method": "POST"}} for n in range(5)]
    tasks.append({"task": "http", "args": {"url": f"{site.url}/fine"}})
    (tmp_path / "tasks.ndjson").write_text("\n".join(json.dumps(task) for task in tasks))
    site.is_down = True
    assert run("submit", "tasks.ndjson").returncode == 1
    site.is_down = False
    batch = json.loads(run("batches", "--json").stdout)["batches"][0]["id"]
    assert "http_status 500" in run("errors", batch).stdout
    site.seen.clear()
    assert (run("retry", batch).returncode, site.seen) == (2, [])
    assert run("retry", batch, "--yes", "--output", "again.csv").returncode == 0
    again = run("retry", batch)
    assert again.returncode == 0
    assert "nothing was sent now" in again.stderr
    other_words = run("retry", batch, "--status", "error,cancelled", "--code", "http_status")
    assert "nothing was sent now" in other_words.stderr
    assert sorted(path for _, _, path, _ in site.seen) == [f"/order/{number}" for number in range(5)]
    assert len(table(tmp_path / "again.csv")) == 5


def test_what_one_retry_left_out_the_next_one_runs(site, run, tmp_path):
    with socket.socket() as nobody:
        nobody.bind(("127.0.0.1", 0))
        refused = f"http://127.0.0.1:{nobody.getsockname()[1]}/"
        urls = [f"{site.url}/order/a", f"{site.url}/order/b", refused]
        (tmp_path / "urls.txt").write_text("\n".join(urls))
        site.is_down = True
        assert run("submit", "urls.txt").returncode == 1
        site.is_down = False
        batch = json.loads(run("batches", "--json").stdout)["batches"][0]["id"]
        first = run("retry", batch, "--code", "http_status")
        assert (first.returncode, "2 tasks once more" in first.stderr) == (0, True)
        rest = run("retry", batch)
        assert (rest.returncode, "1 task once more" in rest.stderr) == (1, True)
        assert "nothing was sent now" in run("retry", batch).stderr
        assert "3 tasks once more" in run("retry", batch, "--again").stderr


def test_from_cron(site, url, silent_url, tmp_path):
    (tmp_path / "urls.txt").write_text(f"{site.url}/a\n{site.url}/b\n")
    script = tmp_path / "check.sh"
    script.write_text(f"cd '{tmp_path}' && '{PROGRAM}' submit urls.txt --fail-if 'error>0' >> check.log 2>&1\n")
    for coordinator, status in [(url, 0), (silent_url, 3)]:
        bare = {"PATH": "/usr/bin:/bin", "HOME": os.environ.get("HOME", "/"), "IGNAREO_COORDINATOR": coordinator}
        done = subprocess.run(
            ["/bin/sh", str(script)],
            env=bare,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=LIMIT_S,
            check=False,
        )
        assert (done.returncode, done.stdout, done.stderr) == (status, b"", b"")
    log = (tmp_path / "check.log").read_text()
    assert "2 tasks done" in log
    assert ", submitted 20" in log
    assert "\x1b" not in log


def test_so_many_requests_a_second_with_a_threshold(site, run, tmp_path):
    (tmp_path / "urls.txt").write_text("\n".join(f"{site.url}/page/{number}" for number in range(300)))
    done = run("submit", "urls.txt", "--limit", "200/s", "--fail-if", "failed>1%", "--fail-if", "p99>5s")
    assert done.returncode == 0, done.stderr
    assert done.stderr.count("✓") == 2
    times = sorted(moment for moment, *_ in site.seen)
    # A fiftieth of a second's work may begin at once.
    assert len(times) == 300
    assert times[-1] - times[0] > 1.4
    assert run("submit", "urls.txt", "--fail-if", "p99>1ms", "--fail-if", "ok>=0%").returncode == 1
