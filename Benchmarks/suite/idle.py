"""What a fresh node costs that does nothing: memory, start-up, memory for each idle connection, and sampling."""

import pathlib
import resource
import socket
import tempfile
import time

from . import workshop
from .api import GoServer, Node
from .contest import Contest
from .figure import Goal

CONNECTIONS = 10_000
# Six samples.
IDLE_SECONDS = 30
SAMPLER_THREADS = ("resources", "store-space")


def measure(rounds, quiet):
    # One descriptor for each connection at this end too.
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    if hard < CONNECTIONS + 1000:
        raise SystemExit(f"idle opens {CONNECTIONS} connections, and this process may have {hard} descriptors: ulimit -Hn")

    def weigh(server):
        def once():
            with server() as process:
                time.sleep(0.3)
                fresh = process.resident_bytes
                connections = [opened(process.port) for _ in range(CONNECTIONS)]
                loaded = process.resident_bytes
                for connection in connections:
                    connection.close()
                return {
                    "memory": fresh / 2**20,
                    "start": process.start_seconds * 1e3,
                    "connection": (loaded - fresh) / CONNECTIONS,
                }

        return once

    go = workshop.program("go_server")
    contest = Contest(rounds, quiet).run(
        workshop.available(
            {
                "ignareo": (None, weigh(Node)),
                "nginx": (workshop.needs((workshop.program("nginx"), "nginx from Debian")), weigh(workshop.Nginx)),
                "go": (workshop.needs((go, "go_server, built with golang-go")), weigh(lambda: GoServer(go))),
            }
        )
    )
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    return [
        contest.figure("idle-memory", "memory", "MiB", [Goal(limit=25)]),
        contest.figure("idle-start", "start", "ms", [Goal(limit=50)]),
        contest.figure("idle-connection", "connection", "B", [Goal(limit=8192)]),
        Contest(rounds, quiet).run({"ignareo": sampling}).figure("idle-sampling", "share", "%", [Goal(limit=20)]),
    ]


def sampling() -> dict[str, float]:
    """The CPU time of sampling an idle node with a store and a worker, in percent of that of its other threads."""
    program, ports = workshop.product("ignareo"), ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"]
    with (
        tempfile.TemporaryDirectory() as store,
        workshop.Process([program, "node", *ports, "--store", f"files={store}", "--worker", "idle=exec cat"]) as node,
    ):

        def nanoseconds(is_sampler: bool) -> int:
            threads = pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()
            names = {path: (path / "comm").read_text().strip() for path in threads}
            chosen = [path for path, name in names.items() if (name in SAMPLER_THREADS) == is_sampler]
            return sum(int((path / "schedstat").read_text().split()[0]) for path in chosen)

        # The second sample is the first that finds the workers started.
        time.sleep(7)
        before = nanoseconds(True), nanoseconds(False)
        time.sleep(IDLE_SECONDS)
        return {"share": 100 * (nanoseconds(True) - before[0]) / (nanoseconds(False) - before[1])}


def opened(port):
    """A connection that has been used once."""
    connection = socket.create_connection(("127.0.0.1", port), 10)
    connection.sendall(b"GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
    answer = b""
    while b"alive" not in answer:
        piece = connection.recv(4096)
        if not piece:
            raise RuntimeError("a server closed a connection that it was to keep")
        answer += piece
    return connection
