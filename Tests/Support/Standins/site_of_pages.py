"""What the manual's pages take for granted: the sites that they name, and the files that their readers have."""

import http.server
import json
import pathlib
import threading
from typing import ClassVar
from urllib.parse import urlsplit

HOSTS = ["shop.example", "example.com", "example.net"]
PORTS = [80, 8080]
FILES = {
    "urls.txt": "http://shop.example/1\nhttp://shop.example/2\n",
    "rows.csv": "url,First name,amount\nhttp://shop.example/1,Ann,12.50\nhttp://shop.example/2,Bob,3\n",
    "tasks.ndjson": '{"task":"http","args":{"url":"http://shop.example/1"}}\n{"task":"echo","args":{"url":"x"}}\n',
    "search.ndjson": '{"task":"http","args":{"url":"http://shop.example/search","want":["json"]}}\n',
    "first.ndjson": '{"task":"echo","args":1}\n',
    "more.ndjson": '{"task":"echo","args":2}\n',
    "pages.ndjson": '"a.html"\n"b.html"\n',
    "accounts.csv": "user,age\nann,31\nbob,27\n",
}
RESPONSES = {
    "/items/42": {"available": True, "sku": "42", "stock": 3},
    "/token": {"access_token": "example-token", "token_type": "Bearer", "expires_in": 3600},
    "/api/items?page=2": {"data": [{"sku": "43", "stock": 0}]},
    "/graphql": {"data": {"products": {"nodes": [{"sku": "42", "stock": 3}], "pageInfo": {"hasNextPage": False}}}},
    "/orders": {"number": 17},
    "/search": {"detail_url": "http://shop.example/detail"},
    "/": "<title>Shop</title><a href=/catalog>Teas</a>",
    "/catalog": "<title>Teas</title>"
    "<li class=product><a href=/product/sencha><h3>Sencha</h3></a><p class=price>4.50</li>"
    "<li class=product><a href=/product/assam><h3>Assam</h3></a><p class=price>3.20</li>",
    "/product/sencha": "<title>Sencha</title><h1 class=product>Sencha</h1><p class=price>4.50",
    "/product/assam": "<title>Assam</title><h1 class=product>Assam</h1><p class=price>3.20<p><a href=matcha>Matcha</a>",
    "/prices.txt": b"Sencha 4.50\n",
}
TYPES = {dict: "application/json", str: "text/html", bytes: "text/plain"}
Body = dict[str, object] | str | bytes


class Page(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    dropped: ClassVar[set[str]] = set()

    def do_GET(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        path = urlsplit(self.path).path
        if path.startswith("/flaky/") and path not in self.dropped:
            self.dropped.add(path)
            self.close_connection = True
            return
        self.respond(*self.route(path))

    do_POST = do_DELETE = do_HEAD = do_GET

    def route(self, path: str) -> tuple[int, Body, dict[str, str]]:
        match path:
            case "/login":
                cookie = {"Set-Cookie": "session=example-session"} if self.command == "POST" else {}
                return 200, "<input name=csrf value=example-token>", cookie
            case "/account":
                return (200, "<h1>Hello, Ann</h1>", {}) if self.headers["Cookie"] else (401, "", {})
            case "/product/matcha":
                return 404, "", {}
            case "/api/orders":
                return 301, "", {"Location": "/api/orders/"}
            case "/api/whoami":
                return 200, {"authorization": self.headers["Authorization"]}, {}
            case "/api/items" if self.path == path:
                return 200, {"data": [{"sku": "42", "stock": 3}]}, {"Link": "<?page=2>; rel=next"}
        return 200, RESPONSES.get(self.path) or RESPONSES.get(path) or f"<title>Page {path}</title>", {}

    def respond(self, status: int, body: Body, headers: dict[str, str]) -> None:
        text = json.dumps(body) if isinstance(body, dict) else body
        content = text.encode() if isinstance(text, str) else text
        self.send_response(status)
        for name, value in {"Content-Type": TYPES[type(body)], "Content-Length": str(len(content)), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_: object) -> None:
        pass


def start() -> None:
    for port in PORTS:
        server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Page)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()


def write_files(folder: pathlib.Path) -> None:
    for name, text in FILES.items():
        (folder / name).write_text(text)
