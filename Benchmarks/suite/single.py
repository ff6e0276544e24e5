"""Durable additions of one task each, from `wrk` to a queue, compared with one `INSERT` each from `pgbench`.

Our tasks also run, on two nodes, and our time ends when the last one has. PostgreSQL only stores its rows, in a table
with the index that a job queue needs. Every process shares the same cores and disk.

`single-fleet` is the coordinator's CPU time for an addition with 1,000 mock nodes and with 10, less the idle share.
"""

import asyncio
import contextlib
import functools
import json
import re
import resource
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import Any

from . import postgres, workshop
from .cluster import Cluster, wait
from .contest import Contest
from .figure import Figure, Goal
from .fleet import IDLE_SECONDS
from .fleet.trial import running

SECONDS = 4
PRODUCERS = 64
ARGS = '{"order":12345,"customer":"ada@shop.example"}'
REQUEST = f"""
wrk.method = "POST"
wrk.headers["Content-Type"] = "application/x-ndjson"
wrk.body = '{{"task":"echo","args":{ARGS}}}\\n'
"""
# Formatting each whole request anew would make wrk take CPU time from the cluster.
KEYS = """
local count, before, after = 0
function init()
  before, after = wrk.format(nil, nil, {["Content-Type"] = "application/x-ndjson", ["Idempotency-Key"] = "@"})
    :match("(.*Idempotency%-Key: )@(.*)")
end
function request()
  count = count + 1
  return before .. string.format("5f0c2b1e-8a47-4d63-9b1c-%012d", count) .. after
end
"""
TABLE = """
CREATE TABLE jobs (
  id bigserial PRIMARY KEY, queue text NOT NULL, kind text NOT NULL, args jsonb NOT NULL,
  state text NOT NULL DEFAULT 'available', attempt smallint NOT NULL DEFAULT 0, priority smallint NOT NULL DEFAULT 1,
  created_at timestamptz NOT NULL DEFAULT now(), scheduled_at timestamptz NOT NULL DEFAULT now());
CREATE INDEX ON jobs (state, queue, priority, scheduled_at, id);
"""
INSERT = f"INSERT INTO jobs (queue, kind, args) VALUES ('q', 'echo', $${ARGS.replace(':', ': ')}$$) RETURNING id;"


def measure(rounds: int, quiet: bool) -> list[Figure]:
    programs = postgres.programs()
    if not programs or not workshop.program("wrk"):
        workshop.Missing.note("single", "postgresql and wrk from Debian")
        return []
    _, open_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (open_files, open_files))

    def compare(producers: int) -> Contest:
        contest = Contest(rounds, quiet)
        contest.run(
            {
                "no keys": functools.partial(add, producers, REQUEST),
                "keys": functools.partial(add, producers, REQUEST + KEYS),
                "postgresql": functools.partial(insert, producers, programs),
            }
        )
        return contest

    one, many = compare(1), compare(PRODUCERS)
    fleet = Contest(rounds, quiet).run(
        {"1000 nodes": lambda: asyncio.run(cost(1000)), "10 nodes": lambda: asyncio.run(cost(10))}
    )
    return [
        rate(one, "single-1", "no keys", "postgresql"),
        rate(many, "single-64", "no keys", "postgresql", goal=0.85),
        rate(many, "single-keys", "keys", "no keys", goal=0.8),
        many.figure("single-cpu", "cpu", "µs of the coordinator an addition", ours="no keys"),
        fleet.figure("single-fleet", "cpu", "µs an addition", [Goal("10 nodes", 0.5)], ours="1000 nodes"),
    ]


def rate(contest: Contest, name: str, ours: str, peer: str, goal: float | None = None) -> Figure:
    others = [other for other in contest.results["rate"] if other != peer]
    goals = [Goal(peer, goal)] if goal else []
    figure: Figure = contest.figure(name, "rate", "additions/s", goals, True, ours=ours, without=others)
    return figure


def call(method: str, url: str) -> Any:
    with urllib.request.urlopen(urllib.request.Request(url, method=method), timeout=60) as response:
        return json.load(response)


def produce(queue: str, producers: int, script: str) -> tuple[int, float]:
    """Creates the queue and adds tasks to it. Returns their number, and the seconds until all had succeeded."""
    call("PUT", queue)
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as file:
        print(script, file=file, flush=True)
        start = time.monotonic()
        flags = ["-t1", f"-c{producers}", f"-d{SECONDS}s", f"-T{SECONDS}s", "-s", file.name]
        text, _ = workshop.output([workshop.program("wrk"), *flags, f"{queue}/tasks"])
    if "Non-2xx" in text or "Socket errors" in text:
        raise RuntimeError(f"additions failed: {text[-300:]}")
    wait(lambda: (counts := call("GET", queue))["ok"] == counts["total"], 120)
    return call("GET", queue)["ok"], time.monotonic() - start


def add(producers: int, script: str) -> dict[str, float]:
    with Cluster() as cluster:
        before = cluster.coordinator.processor_seconds
        count, seconds = produce(cluster.url("/queues/q"), producers, script)
        return {"rate": count / seconds, "cpu": (cluster.coordinator.processor_seconds - before) / count * 1e6}


def insert(producers: int, programs: Path) -> dict[str, float]:
    with postgres.database(programs) as url:
        workshop.output([str(programs / "psql"), "-c", TABLE, url])
        flags = ["-n", "-M", "prepared", "-c", str(producers), "-T", str(SECONDS), "-f", "-"]
        text, _ = workshop.output([str(programs / "pgbench"), *flags, url], text=INSERT)
    rate = re.search(r"tps = ([\d.]+)", text)
    assert rate, text
    return {"rate": float(rate[1])}


async def cost(nodes: int) -> dict[str, float]:
    async with running(nodes) as trial:
        coordinator = trial.coordinator
        # The coordinator gossips the joins for a while.
        await asyncio.sleep(IDLE_SECONDS)
        start = coordinator.cpu_seconds
        await asyncio.sleep(IDLE_SECONDS)
        busy_from = coordinator.cpu_seconds
        idle = (busy_from - start) / IDLE_SECONDS
        began = time.monotonic()
        count, _ = await asyncio.to_thread(produce, f"http://{coordinator.http}/queues/q", PRODUCERS, REQUEST)
        # A coordinator drops acknowledgements when a node has too many pending, so some may never come.
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(trial.settle(), SECONDS)
        return {"cpu": (coordinator.cpu_seconds - busy_from - idle * (time.monotonic() - began)) / count * 1e6}
