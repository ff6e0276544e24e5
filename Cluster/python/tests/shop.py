"""A site for `fetch` and `crawl` that records its requests."""

import contextlib
import http.server
import json
import threading
import time
from typing import NamedTuple
from urllib.parse import parse_qs, urlsplit

PAGES = 20
BINARY = bytes(range(256))


class Request(NamedTuple):
    path: str
    headers: object
    body: bytes
    time: float


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(Request(self.path, self.headers, body, time.monotonic()))
        if self.path in self.server.held:
            self.server.released.wait(60)
        status, kind, body = self.response(urlsplit(self.path), body)
        self.send_response(self.server.statuses.get(self.path, status))
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = respond

    def response(self, url, body):
        _, kind, name, *_ = [*url.path.split("/"), ""]
        if kind == "page":
            links = "".join(f"<a href={n}></a>" for n in (2 * int(name) + 1, 2 * int(name) + 2) if n < PAGES)
            return 200, "text/html; charset=utf-8", f"<h1>Tée {name}</h1>{links}".encode()
        if kind == "list":
            page = int(parse_qs(url.query).get("page", [1])[0])
            rows = [{"id": f"{name}{page}{n}", "url": "own"} for n in range(2)]
            document = {"data": rows, "next": f"/list/{name}?page={page + 1}" if page < 3 else None}
            return 200, "application/json", json.dumps(document).encode()
        if kind == "binary":
            return 200, "application/octet-stream", BINARY * int(name)
        if kind == "data":
            return 200, "text/html", b'<script>{"offers": [{"price": 3.5}, {"price": 4}]}</script>'
        if kind == "link":
            return 200, "text/html", f"<a href={url.query}></a>".encode()
        return (201, "application/json", body) if kind == "orders" else (404, "text/plain", b"no such page")

    def log_message(self, *_):
        pass


class Shop(http.server.ThreadingHTTPServer):
    request_queue_size = 512

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.requests, self.statuses = [], {}
        self.held, self.released = set(), threading.Event()

    def handle_error(self, *_):
        pass

    def pages(self, count=PAGES):
        return [f"{self.url}/page/{number}" for number in range(count)]

    def orders(self, count):
        return [{"url": f"{self.url}/orders/{n}", "method": "POST", "json": {"n": n}} for n in range(count)]

    @property
    def paths(self):
        return [request.path for request in self.requests]


@contextlib.contextmanager
def serving_shop():
    with Shop() as shop:
        threading.Thread(target=shop.serve_forever, args=(0.01,), daemon=True).start()
        yield shop
        shop.released.set()
        shop.shutdown()
