"""The processes and servers of the download tests: a node, a site with files, and an S3 that can misbehave."""

import base64
import contextlib
import dataclasses
import hashlib
import http.client
import http.server
import json
import os
import select
import subprocess
import threading
import urllib.parse
import urllib.request

DEADLINE_S = 120


class Node:
    def __init__(self, store, env=None, wrapper=()):
        clean = {name: value for name, value in os.environ.items() if not name.startswith(("IGNAREO", "AWS_"))}
        flags = ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--store", f"files={store}"]
        self.process = subprocess.Popen(
            [*wrapper, os.environ["IGNAREO"], "node", *flags], env=clean | (env or {}), stdout=subprocess.PIPE
        )
        assert select.select([self.process.stdout], [], [], DEADLINE_S)[0]
        self.url = "http://" + json.loads(self.process.stdout.readline())["http"]

    def kill(self):
        self.process.kill()
        self.process.communicate(timeout=DEADLINE_S)

    def post(self, tasks, wait=DEADLINE_S):
        url = f"{self.url}/tasks?wait={wait}"
        request = urllib.request.Request(url, json.dumps(tasks).encode(), {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=DEADLINE_S + 10) as response:
            results = json.load(response)["tasks"]
        return results if isinstance(tasks, list) else results[0]

    def cancel(self, task_id):
        request = urllib.request.Request(f"{self.url}/tasks/{task_id}", method="DELETE")
        urllib.request.urlopen(request, timeout=DEADLINE_S).close()

    def save(self, url, path="", **more):
        return self.post(task(url, path, **more))

    def save_all(self, urls, path=""):
        return self.post([task(url, path) for url in urls])

    def peak_mib(self):
        with open(f"/proc/{self.process.pid}/status") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) / 1024


def task(url, path="", attempts=1, **more):
    return {
        "task": "http",
        "attempts": attempts,
        "args": {"url": url, "save": {"store": "files", "path": path}, **more},
    }


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def head(self, status, headers):
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    def respond(self, status, body=b""):
        self.head(status, {"Content-Length": len(body)})
        if self.command != "HEAD":
            self.wfile.write(body)


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 1024

    def __init__(self, handler):
        super().__init__(("127.0.0.1", 0), handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.closing = threading.Event()
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def close(self):
        self.closing.set()
        self.shutdown()
        self.server_close()


@dataclasses.dataclass
class File:
    body: bytes
    headers: dict = dataclasses.field(default_factory=dict)
    has_etag: bool = True
    honors_if_range: bool = True
    is_chunked: bool = False
    # One entry per response: after how many bytes of its body the connection closes.
    cuts: list = dataclasses.field(default_factory=list)
    # Instead of closing at a cut, the connection goes silent.
    hangs: bool = False
    # So many requests for a range get no response: their connection closes.
    dropped_ranges: int = 0
    # Replaces this file after its first response.
    successor: "File | None" = None
    # Added to the start of a requested range.
    skew: int = 0
    # The `Range` header of each request.
    ranges: list = dataclasses.field(default_factory=list)


class Site(Server):
    def __init__(self):
        super().__init__(SiteHandler)
        self.files = {}
        self.was_cut = threading.Event()

    def add(self, path, file):
        self.files[path] = file if isinstance(file, File) else File(file)
        return self.url + path


class SiteHandler(Handler):
    def do_GET(self):
        file = self.server.files.get(self.path)
        if file is None:
            return self.respond(404, b"no such file")
        if self.headers.get_all("Accept-Encoding") != ["identity"]:
            return self.respond(406)
        self.server.files[self.path] = file.successor or file
        file.ranges.append(self.headers["Range"])
        if self.headers["Range"] and file.dropped_ranges:
            file.dropped_ranges -= 1
            self.close_connection = True
            return None
        headers = dict(file.headers)
        if file.has_etag:
            headers["ETag"] = f'"{id(file)}"'
        first, size = 0, len(file.body)
        validator = headers.get("ETag") or headers.get("Last-Modified")
        if self.headers["Range"] and (not file.honors_if_range or self.headers["If-Range"] == validator):
            first = int(self.headers["Range"][6:-1]) + file.skew
            if first >= size:
                return self.respond(416)
            headers["Content-Range"] = f"bytes {first}-{size - 1}/{size}"
        framing = {"Transfer-Encoding": "chunked"} if file.is_chunked else {"Content-Length": size - first}
        self.head(206 if first else 200, headers | framing)
        with contextlib.suppress(ConnectionError):
            self.send_body(file, memoryview(file.body)[first:])
        return None

    def send_body(self, file, body):
        cut = file.cuts.pop(0) if file.cuts else None
        if file.is_chunked:
            self.wfile.write(b"%x\r\n" % len(body))
        self.wfile.write(body[:cut])
        if cut is None:
            self.wfile.write(b"\r\n0\r\n\r\n" if file.is_chunked else b"")
            return
        self.close_connection = True
        self.server.was_cut.set()
        if file.hangs:
            self.server.closing.wait(DEADLINE_S)


class FaultyS3(Server):
    """Forwards requests to a real S3 server, except where a fault is queued for their operation."""

    def __init__(self, upstream):
        super().__init__(FaultyS3Handler)
        self.upstream = urllib.parse.urlsplit(upstream).netloc
        # By operation: a status with a body, "drop" to forward the request and lose the response, or "hang".
        self.faults = {}
        self.operations = []


class FaultyS3Handler(Handler):
    def forward(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        query = urllib.parse.urlsplit(self.path).query.split("=")[0]
        operation = {
            ("POST", "uploads"): "create",
            ("PUT", "partNumber"): "part",
            ("POST", "uploadId"): "complete",
            ("DELETE", "uploadId"): "abort",
        }.get((self.command, query), self.command.lower())
        self.server.operations.append(operation)
        fault = (self.server.faults.get(operation) or [None]).pop(0)
        if self.command == "PUT" and self.headers["Content-MD5"] != md5_base64(body):
            fault = s3_error(400, "InvalidDigest")
        if isinstance(fault, tuple):
            return self.respond(*fault)
        if fault == "hang":
            self.close_connection = True
            return self.server.closing.wait(DEADLINE_S)
        with contextlib.closing(http.client.HTTPConnection(self.server.upstream, timeout=DEADLINE_S)) as upstream:
            upstream.request(self.command, self.path, body, dict(self.headers))
            response = upstream.getresponse()
            content = response.read()
        self.close_connection = fault == "drop"
        if not self.close_connection:
            kept = {name: value for name, value in response.getheaders() if name.lower().startswith(("etag", "x-amz"))}
            length = response.getheader("Content-Length", 0) if self.command == "HEAD" else len(content)
            self.head(response.status, kept | {"Content-Length": length})
            self.wfile.write(content)
        return None

    do_HEAD = do_PUT = do_POST = do_DELETE = forward


def md5_base64(body):
    return base64.b64encode(hashlib.md5(body).digest()).decode()


def s3_error(status, code, message=""):
    return status, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()
