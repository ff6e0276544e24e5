"""A site for sessions that records when each request arrives."""

import collections
import contextlib
import http.server
import threading
import time
from typing import NamedTuple
from urllib.parse import parse_qsl, urlsplit

WAIT_S = 60


class Arrival(NamedTuple):
    path: str
    headers: object
    time: float


class Handler(http.server.BaseHTTPRequestHandler):
    """/STATUS?Header=value responds so, and /STATUS/N only N times. /hold waits for `released`; bodies count."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        url, site = urlsplit(self.path), self.server
        with site.lock:
            site.arrivals.append(Arrival(self.path, self.headers, time.monotonic()))
            site.counts[self.path] += 1
            count = site.counts[self.path]
        status, _, times = url.path[1:].partition("/")
        if status == "hold":
            site.released.wait(WAIT_S)
        is_over = status == "hold" or (times and count > int(times))
        self.send_response(200 if is_over else int(status))
        for name, value in () if is_over else parse_qsl(url.query):
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(str(count))))
        self.end_headers()
        self.wfile.write(str(count).encode())

    def log_message(self, *_):
        pass


class Site(http.server.ThreadingHTTPServer):
    request_queue_size = 512

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.arrivals, self.counts = [], collections.Counter()
        self.lock, self.released = threading.Lock(), threading.Event()

    def handle_error(self, *_):
        pass

    @property
    def span(self):
        """Seconds from the first arrival to the last."""
        return self.arrivals[-1].time - self.arrivals[0].time


@contextlib.contextmanager
def serving_site():
    with Site() as site:
        threading.Thread(target=site.serve_forever, args=(0.01,), daemon=True).start()
        yield site
        site.released.set()
        site.shutdown()
