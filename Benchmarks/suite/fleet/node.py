"""A mock node: the API that a coordinator uses, with tasks that take 100 to 300 ms and send no request."""

import asyncio
import collections
import json
import random
import re
import time

from .connection import Connection, Request
from .gate import Gate

TASK = re.compile(rb'^\{"index":(\d+),(?:.*?"url":"http://([^/]+))?(.*)$', re.MULTILINE)
VARIANT = re.compile(rb'^\[(\d+),\d+,"http://([^/]+)')
RESULT = b'{"index":%d,"status":"ok","value":{"status":200},"started_ms":0.1,"duration_ms":%d}\n'
DURATIONS_MS = (100, 150, 200, 250, 300)
# All that a real node reports, because the coordinator has to parse it.
STATUS = {
    "role": "node",
    "version": "0.8.0",
    "capacity": 10000,
    "queued": 0,
    "coordinators": 0,
    "done": 0,
    "failed": 0,
    "rate_per_s": 0,
    "loop_lag_ms": 0.524,
    "slow": False,
    "draining": False,
    "messages": 19,
    "process": 4217718523516390,
    "shard_history": "7e104ade5998235f",
    "task_types": ["echo", "fail", "flow", "http", "sleep"],
    "repeatable_types": [],
    "connections_per_host": 256,
    "resources": {
        "cpu": 0.012,
        "cpu_limit": 2,
        "memory_bytes": 30453760,
        "memory_limit_bytes": 8589934592,
        "stores": {"files": {"free_bytes": 41234567168, "total_bytes": 107374182400}},
    },
    "open": False,
    "connections": 3,
    "rss_bytes": 30453760,
    "loops": [{"lag_ms": 0.524}, {"lag_ms": 0.417}],
    "workers": [],
}


def tasks_of(body: bytes) -> list[tuple[bytes, bytes, bytes]]:
    """The index and host of each task, and the rest of its line, or for a variant its template."""
    tasks, template = [], b""
    for line in body.splitlines():
        if line.startswith(b'{"template":'):
            template = line
        elif variant := VARIANT.match(line):
            tasks.append((variant[1], variant[2], template))
        else:
            tasks += TASK.findall(line)
    return tasks


class Shard:
    """Keeps its results until the coordinator acknowledges them, so that a restarted one can attach."""

    def __init__(self, request: Request, indexes: list[int], reader: Connection) -> None:
        self.query, self.indexes, self.reader = request.query, indexes, reader
        self.results: list[bytes] = []

    def attach(self, reader: Connection, after: int, held: list[int]) -> None:
        self.reader = reader
        report = {"held": held} | ({"reasons": [["limit", len(held)]]} if held else {})
        reader.begin_stream(json.dumps(report, separators=(",", ":")).encode() + b"\n")
        self.send(self.results[after:])

    def finish(self, indexes: list[int], milliseconds: int) -> None:
        results = [RESULT % (index, milliseconds) for index in indexes]
        self.results += results
        self.send(results)

    def send(self, results: list[bytes]) -> None:
        if len(self.results) == len(self.indexes):
            self.reader.stream(b"".join(results) + b'{"end":true}\n', is_last=True)
        elif results:
            self.reader.stream(b"".join(results))

    def describe(self) -> dict[str, object]:
        identity = {"id": self.query["id"], "batch": self.query["batch"], "epoch": int(self.query["epoch"])}
        return identity | {"indexes": self.indexes, "ended": len(self.results)}


Task = tuple[Shard, int]


class Node:
    def __init__(self, name: str) -> None:
        self.name = name
        self.random = random.Random(name)
        self.gate = Gate(self.start)
        self.shards: dict[str, Shard] = {}
        # By batch.
        self.tasks_received: collections.Counter[str] = collections.Counter()
        self.shards_received = 0
        # While this is a list, tasks that start do not end.
        self.stalled: list[Task] | None = None

    def serve(self, request: Request, connection: Connection) -> None:
        match request.method, request.path.split("/")[1:]:
            case "GET", ["status"]:
                running = sum(len(shard.indexes) - len(shard.results) for shard in self.shards.values())
                connection.respond(STATUS | {"name": self.name, "running": running, "clock_us": time.time_ns() // 1000})
            case "POST", ["leases"]:
                self.gate.serve(json.loads(request.body), connection)
            case "POST", ["shards"]:
                self.accept(request, connection)
            case "GET", ["shards"]:
                connection.respond({"shards": [shard.describe() for shard in self.shards.values()]})
            case "GET", ["shards", shard] if shard in self.shards:
                self.shards[shard].attach(connection, int(request.query.get("after", 0)), held=[])
            case "DELETE", ["shards", shard]:
                self.shards.pop(shard, None)
                connection.respond({"id": shard, "cancelled": 0})
            case "GET", ["claims"]:
                connection.respond({"revision": 0, "active": False, "durable_bytes": {}})
            case "POST", ["claims"]:
                connection.respond_empty()
            case _:
                connection.respond({}, b"404 Not Found")

    def accept(self, request: Request, connection: Connection) -> None:
        for done in request.query.get("done", "").split(","):
            self.shards.pop(done, None)
        tasks = tasks_of(request.body)
        shard = Shard(request, [int(index) for index, _, _ in tasks], connection)
        self.shards[request.query["id"]] = shard
        self.tasks_received[request.query["batch"]] += len(tasks)
        self.shards_received += 1
        ready, held = [], []
        for index, (_, host, rest) in zip(shard.indexes, tasks, strict=True):
            if b'"limit"' not in rest or self.gate.admits(host, (shard, index)):
                ready.append((shard, index))
            else:
                held.append(index)
        shard.attach(connection, 0, held)
        self.gate.flush()
        self.start(ready)

    def start(self, tasks: list[Task]) -> None:
        if self.stalled is not None:
            self.stalled += tasks
            return
        groups = collections.defaultdict(list)
        for shard, index in tasks:
            groups[shard, self.random.choice(DURATIONS_MS)].append(index)
        for (shard, milliseconds), indexes in groups.items():
            asyncio.get_running_loop().call_later(milliseconds / 1000, shard.finish, indexes, milliseconds)

    def stall(self) -> None:
        self.stalled = []

    def resume(self) -> None:
        tasks, self.stalled = self.stalled or [], None
        self.start(tasks)
