"""What the dashboard costs in front of a thousand nodes:

IGNAREO=.build/release/ignareo python Tests/EndToEnd/Browser/figures.py [NODES]

The coordinator is a real one; `nodes/nodes.go` stands for the nodes, and needs Go and Debian's memberlist library. Each
node has another load each second, so that all cells change.
"""

import json
import os
import pathlib
import re
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request

from browser import open_browser, renderer

HERE = pathlib.Path(__file__).parent
VIEWERS = 10
SPAN_S = 30
LOADS = 5


class Viewer:
    """Reads the stream without understanding it."""

    def __init__(self, address):
        begin = time.monotonic()
        self.socket = socket.create_connection(address, 10)
        self.socket.sendall(b"GET /events HTTP/1.1\r\nHost: dashboard\r\nAccept: text/event-stream\r\n\r\n")
        self.rest = b""
        self.first = self.frame()
        self.first_s = time.monotonic() - begin

    def frame(self):
        while True:
            event, end, rest = self.rest.partition(b"\n\n")
            if end:
                self.rest = rest
                return len(event.partition(b"data: ")[2])
            self.rest += self.socket.recv(1 << 20)


def processor_s(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def share(pid, viewers):
    """Of one core, in percent, while they read along; and the sizes of the frames that the first one got."""
    sizes = []
    begin, used = time.monotonic(), processor_s(pid)
    while time.monotonic() - begin < SPAN_S:
        for viewer in viewers:
            size = viewer.frame()
            if viewer is viewers[0]:
                sizes.append(size)
        if not viewers:
            time.sleep(1)
    return (processor_s(pid) - used) / (time.monotonic() - begin) * 100, sizes


def paint(url):
    """Until something is seen, until the nodes are there, and the processor time of the page's process until then."""
    driver = open_browser()
    try:
        pid = renderer(driver)
        used = processor_s(pid)
        driver.get(url)
        seen, filled = driver.execute_async_script("""
            const done = arguments[0];
            const look = () => {
              const entry = performance.getEntriesByName("first-contentful-paint")[0];
              const nodes = document.querySelector(".legend")?.textContent;
              if (entry && nodes) done([entry.startTime, performance.now()]); else setTimeout(look, 5);
            };
            look();
        """)
        now = renderer(driver)
        return seen, filled, (processor_s(now) - (used if now == pid else 0)) * 1e3
    finally:
        driver.quit()


def main():
    nodes = int(sys.argv[1]) if len(sys.argv) > 1 else 1000
    program = os.path.abspath(os.environ.get("IGNAREO") or shutil.which("ignareo") or "ignareo")
    with tempfile.TemporaryDirectory() as folder:
        many = os.environ.get("IGNAREO_NODES") or f"{folder}/nodes"
        if not os.path.exists(many):
            go = {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOCACHE": f"{folder}/cache"}
            subprocess.run(["go", "build", "-o", many, "."], cwd=HERE / "nodes", env={**os.environ, **go}, check=True)
        command = [
            program,
            "coordinator",
            "--http",
            "127.0.0.1:0",
            "--gossip",
            "127.0.0.1:0",
            "--data",
            f"{folder}/data",
        ]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as coordinator:
            try:
                measure(coordinator, many, nodes)
            finally:
                coordinator.terminate()


def measure(coordinator, many, nodes):
    ready = json.loads(coordinator.stdout.readline())
    host, port = re.search(r"([\d.]+):(\d+)$", ready["http"]).groups()
    url, address = f"http://{host}:{port}", (host, int(port))
    with subprocess.Popen([many, ready["gossip"], str(nodes)], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as others:
        try:
            others.stdout.readline()
            alive = 0
            # On a busy machine one may miss its probes, and is dead then: they do not gossip, so that it stays so.
            while alive < nodes * 0.98:
                time.sleep(1)
                with urllib.request.urlopen(f"{url}/nodes?role=coordinator", timeout=10) as answer:
                    alive = json.load(answer)["cluster"]["alive"]
            time.sleep(5)
            idle, _ = share(coordinator.pid, [])
            viewers = [Viewer(address) for _ in range(VIEWERS)]
            busy, sizes = share(coordinator.pid, viewers)
            first = statistics.median(viewer.first_s for viewer in viewers[1:])
            print(f"{alive} nodes, {VIEWERS} viewers")
            print(f"first frame     {viewers[0].first / 1e3:.1f} KB, after {first * 1e3:.1f} ms")
            print(f"later frames    {statistics.median(sizes) / 1e3:.1f} KB, the largest {max(sizes) / 1e3:.1f} KB")
            print(f"processor time  {idle:.2f} % of a core without them, {busy:.2f} % with them")
            for viewer in viewers:
                viewer.socket.close()
            paints = [paint(url) for _ in range(LOADS)]
            seen, filled, work = (statistics.median(times) for times in zip(*paints))
            print(f"first paint     {seen:.0f} ms, with all nodes {filled:.0f} ms, of which {work:.0f} ms were work")
        finally:
            others.stdin.close()


if __name__ == "__main__":
    main()
