"""What stands between a client and its coordinator in a failover: a standby, and a reverse proxy."""

import contextlib
import http.client
import http.server
import json
import threading

from harness import TIMEOUT_S, Site


def standby(active):
    """One that cannot forward writes. `active()` gives the active coordinator's URL, or None."""

    def respond(request):
        if request.path == "/healthz":
            return 200, {"status": "alive"}
        if request.path == "/status":
            return 200, {"standby": True, "active": active()}
        location = {"Location": url + request.path} if (url := active()) and request.path != "/readyz" else {}
        if location and request.method == "GET":
            return 307, "", {**location, "Connection": "close"}
        problem = {"type": "urn:ignareo:problem:standby", "title": "The coordinator is a standby"}
        return 503, problem, {**location, "Retry-After": 1, "Connection": "close"}

    return Site(respond)


class Relay(http.server.BaseHTTPRequestHandler):
    def read_body(self):
        if "Transfer-Encoding" not in self.headers:
            return self.rfile.read(int(self.headers["Content-Length"] or 0))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:-2]
        self.rfile.readline()
        return body

    def relay(self):
        body = self.read_body()
        headers = {name: value for name, value in self.headers.items() if name != "Transfer-Encoding"}
        with contextlib.closing(http.client.HTTPConnection(self.server.target, timeout=TIMEOUT_S)) as link:
            try:
                link.request(self.command, self.path, body or None, headers)
                response = link.getresponse()
            except (OSError, http.client.HTTPException):
                return self.fail(502)
            if status := self.server.record(f"{self.command} {self.path}"):
                return self.fail(status)
            self.send_response(response.status)
            self.send_header("Content-Type", response.getheader("Content-Type", "text/plain"))
            self.end_headers()
            with contextlib.suppress(OSError, http.client.HTTPException):
                while piece := response.read1(1 << 16):
                    self.wfile.write(piece)
        return None

    do_GET = do_POST = do_PATCH = do_DELETE = relay

    def fail(self, status):
        self.server.record(f"failed {status}")
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps({"type": "about:blank", "title": "No upstream"}).encode())

    def log_message(self, *_):
        pass


class Proxy(http.server.ThreadingHTTPServer):
    """Ends each response by closing the connection, so a client cannot see that one was cut off.

    `lose` has pairs of a part of a request line and a status, which replaces the coordinator's response once.
    """

    def __init__(self, url):
        super().__init__(("127.0.0.1", 0), Relay)
        self.target, self.url = url.removeprefix("http://"), f"http://127.0.0.1:{self.server_port}"
        self.lose, self.seen, self.changed = [], [], threading.Condition()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def record(self, line):
        with self.changed:
            self.seen.append(line)
            self.changed.notify_all()
            return self.lose.pop(0)[1] if self.lose and self.lose[0][0] in line else None

    def wait_for(self, part):
        with self.changed:
            assert self.changed.wait_for(lambda: any(part in line for line in self.seen), TIMEOUT_S), self.seen
