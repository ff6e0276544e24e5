"""What the manual's pages take for granted: the sites that they name, and the files that their readers have."""

import http.server
import json
import pathlib
import threading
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
ANSWERS = {
    "/items/42": {"available": True, "sku": "42", "stock": 3},
    "/token": {"access_token": "example-token", "token_type": "Bearer", "expires_in": 3600},
    "/api/items": {"data": [{"sku": "42", "stock": 3}]},
    "/graphql": {"data": {"products": {"nodes": [{"sku": "42", "stock": 3}], "pageInfo": {"hasNextPage": False}}}},
    "/orders": {"number": 17},
    "/search": {"detail_url": "http://shop.example/detail"},
}


class Page(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        path = urlsplit(self.path).path
        found = path in ANSWERS
        body = (json.dumps(ANSWERS[path]) if found else f"<title>Page {path}</title>").encode()
        self.send_response(200)
        if path == "/login":
            body += b"<input name=csrf value=example-token>"
            if self.command == "POST":
                self.send_header("Set-Cookie", "session=example-session")
        self.send_header("Content-Type", "application/json" if found else "text/html")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_HEAD = do_GET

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
