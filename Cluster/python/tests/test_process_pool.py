"""A script has the same output, files and requests under `Cluster` as under a forking `ProcessPoolExecutor`."""

import http.server
import textwrap
import threading

import pytest
from conftest import python, write_files
from untidy_scripts import SCRIPTS

FORKING = """
import concurrent.futures, multiprocessing
def Pool(size, **options):
    return concurrent.futures.ProcessPoolExecutor(size, multiprocessing.get_context("fork"), **options)
"""
CLUSTER = """
import ignareo
def Pool(size, **options):
    return ignareo.Cluster.local(size, processes=min(size, 2), **options)
"""


class Recorder(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        credentials = [self.headers.get(name, "") for name in ("Cookie", "Authorization")]
        self.server.requests.append((self.command, self.path, body, *credentials))
        self.send_response_only(200)
        if self.path == "/login":
            self.send_header("Set-Cookie", "session=1")
        self.end_headers()
        self.wfile.write(self.path.encode())

    do_POST = do_GET


def observe(directory, files, pool):
    """Lines are sorted, because tasks end in any order."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Recorder) as server:
        server.socket.listen(512)
        server.requests = []
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        head = f"{pool}URL = 'http://127.0.0.1:{server.server_port}'\n"
        write_files(directory, {**files, "job.py": head + textwrap.dedent(files["job.py"])})
        try:
            done = python(directory, "job.py", "monday")
        finally:
            server.shutdown()
    written = [path for path in directory.rglob("*") if path.is_file() and path.suffix not in (".py", ".pyc")]
    return {
        "stdout": sorted(done.stdout.splitlines()),
        "stderr": done.stderr,
        "files": {path.relative_to(directory): sorted(path.read_bytes().split(b"\n")) for path in written},
        "requests": sorted(server.requests),
    }


@pytest.mark.parametrize("name", SCRIPTS)
def test_a_script_does_what_it_does_on_a_process_pool(program, tmp_path, name):
    expected = observe(tmp_path / "forking", SCRIPTS[name], FORKING)
    assert expected["stdout"] or expected["files"]
    assert observe(tmp_path / "cluster", SCRIPTS[name], CLUSTER) == expected
