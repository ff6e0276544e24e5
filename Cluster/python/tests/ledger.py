"""A server that records each write, and a program that sends them with a resumable map."""

import collections
import contextlib
import http.server
import json
import subprocess
import sys
import threading

from conftest import WAIT_S, environment

PROGRAM = """
import json, signal, sys, urllib.request
from ignareo import Cluster

def write(url, row):
    with urllib.request.urlopen(f"{url}/{row['sku']}", b"", 60) as response:
        return (row["sku"], response.read())
    EDIT

if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)
    url, mode, rows, options = json.loads(sys.argv[1])
    if options.pop("has_ids", False):
        options["id"] = lambda url, row: row["sku"]
    workers = options.pop("workers", 4)
    if mode == "remote":
        cluster = Cluster(ship=True)
    else:
        cluster = Cluster.local(workers, processes={"threads": 0, "processes": 1}[mode])
    with cluster:
        limited = cluster.options(limit=workers) if mode == "remote" else cluster
        for result in limited.map(write, [url] * len(rows), rows, resume="job", return_exceptions=True, **options):
            print(type(result).__name__ if isinstance(result, Exception) else repr(result), flush=True)
"""


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        ledger = self.server
        with ledger.changed:
            is_refused = self.path[1:] in ledger.refused
            ledger.writes.update([] if is_refused else [self.path[1:]])
            is_held = ledger.free <= 0
            ledger.free -= 1
            ledger.held += is_held
            ledger.changed.notify_all()
            ledger.changed.wait_for(lambda: not is_held or not ledger.held, WAIT_S)
        self.send_response(429 if is_refused else 500 if self.path.startswith("/bad") else 200)
        self.end_headers()
        self.wfile.write(b"done")

    def log_message(self, *_):
        pass


class Ledger(http.server.ThreadingHTTPServer):
    request_queue_size = 512

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.writes, self.changed = collections.Counter(), threading.Condition()
        self.free, self.held, self.refused = float("inf"), 0, set()

    def handle_error(self, *_):
        pass

    def hold_after(self, count):
        with self.changed:
            self.free = count

    def wait_for_held(self, count):
        with self.changed:
            assert self.changed.wait_for(lambda: self.held >= count, WAIT_S)

    def release(self):
        with self.changed:
            self.free, self.held = float("inf"), 0
            self.changed.notify_all()


@contextlib.contextmanager
def serving_ledger():
    with Ledger() as ledger:
        threading.Thread(target=ledger.serve_forever, args=(0.01,), daemon=True).start()
        yield ledger
        ledger.release()
        ledger.shutdown()


class Job:
    """Runs of `PROGRAM` in one directory."""

    def __init__(self, directory, ledger, mode, variables):
        self.directory, self.ledger, self.mode, self.variables = directory, ledger, mode, variables
        self.edit("")

    def edit(self, statement):
        (self.directory / "job.py").write_text(PROGRAM.replace("EDIT", statement))

    def start(self, rows, **options):
        rows = [{"sku": row} if isinstance(row, str) else row for row in rows]
        return subprocess.Popen(
            [sys.executable, "job.py", json.dumps([self.ledger.url, self.mode, rows, options])],
            cwd=self.directory,
            env=environment(**self.variables),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def run(self, rows, **options):
        """Returns the lines of its standard output, and its standard error."""
        process = self.start(rows, **options)
        output, errors = process.communicate(timeout=WAIT_S)
        assert process.returncode == 0, errors
        return output.splitlines(), errors


def done(sku):
    return repr((sku, b"done"))
