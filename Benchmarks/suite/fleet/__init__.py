"""What a task costs a real coordinator with 10, 100 and 1,000 mock nodes, which share this process.

Each trial has a new coordinator, so the first batch pays for its connections. A task's CPU time runs from the
submission until the last shard is acknowledged, less the idle share. A second batch is run while `/nodes` is polled,
and a third is interrupted by `kill -9`. FLEET_NODES=10,100,1000 sets the sizes, and FLEET_TASKS=60000 the batches.
"""

import asyncio
import json
import math
import os
import resource
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from ..contest import Contest
from ..figure import Figure, Goal
from .trial import WAIT_SECONDS, Trial, running

SIZES = [int(size) for size in os.environ.get("FLEET_NODES", "10,100,1000").split(",")]
TASKS = int(os.environ.get("FLEET_TASKS", "60000"))
HOSTS = TASKS * 17 // 60
LIMITS: dict[str, dict[str, object]] = {"none": {}, "auto": {"key": "@host", "limit": {"auto": True}}}
# A multiple of the periods of the status poll and of the lease poll.
IDLE_SECONDS = 5


def measure(rounds: int, quiet: bool) -> list[Figure]:
    _, open_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (open_files, open_files))
    figures = []
    with tempfile.TemporaryDirectory() as directory:
        # These are never hedged, so each one that is sent twice is an error.
        unrepeatable = write_tasks(Path(directory, "unrepeatable.ndjson"), {"repeatable": False})
        for limit, fields in LIMITS.items():
            tasks = write_tasks(Path(directory, "tasks.ndjson"), fields)
            contest = Contest(rounds, quiet).run({name(size): contender(size, tasks, unrepeatable) for size in SIZES})
            figures += summarize(contest, limit)
    return figures


def write_tasks(path: Path, fields: dict[str, object]) -> Path:
    with path.open("w") as file:
        for number in range(TASKS):
            task = {"task": "http", "args": {"url": f"http://h{number % HOSTS}.invalid/{number}"}, **fields}
            print(json.dumps(task, separators=(",", ":")), file=file)
    return path


def name(size: int) -> str:
    return f"{size} nodes"


def contender(size: int, tasks: Path, unrepeatable: Path) -> Callable[[], dict[str, float]]:
    async def run() -> dict[str, float]:
        async with running(size) as trial:
            measures = {"join": trial.coordinator.cpu_seconds}
            measures |= await cost(trial, tasks)
            measures["nodes"] = 1000 * await trial.slowest_response("/nodes", during=run_batch(trial, tasks))
            measures["memory"] = trial.coordinator.peak_bytes / 2**20
            return measures | await restart(trial, tasks, unrepeatable)

    return lambda: asyncio.run(run())


async def run_batch(trial: Trial, tasks: Path) -> None:
    await trial.settle(await trial.coordinator.submit(tasks))


async def cost(trial: Trial, tasks: Path) -> dict[str, float]:
    coordinator = trial.coordinator

    async def usage(work: Awaitable[None]) -> tuple[float, float]:
        cpu, wall = coordinator.cpu_seconds, time.monotonic()
        await work
        return coordinator.cpu_seconds - cpu, time.monotonic() - wall

    # The coordinator gossips the joins for a while.
    await asyncio.sleep(IDLE_SECONDS)
    cpu, wall = await usage(asyncio.sleep(IDLE_SECONDS))
    idle, read = cpu / wall, coordinator.bytes_read
    cpu, wall = await usage(run_batch(trial, tasks))
    return {
        "idle": 100 * idle,
        "cpu": (cpu - idle * wall) / TASKS * 1e6,
        "read": (coordinator.bytes_read - read) / 2**20,
        "shards": sum(node.shards_received for node in trial.nodes),
    }


async def restart(trial: Trial, tasks: Path, unrepeatable: Path) -> dict[str, float]:
    """From a `kill -9` while all tasks of a batch run, until a new batch is sent and every node has had a shard."""
    for node in trial.nodes:
        node.stall()
    interrupted = await trial.send(unrepeatable, TASKS)
    killed = time.monotonic()
    await trial.coordinator.kill()
    for node in trial.nodes:
        node.resume()
    await trial.coordinator.start()
    batches = [await trial.send(tasks, TASKS)]
    while not all(any(node.tasks_received[batch] for batch in batches) for node in trial.nodes):
        if time.monotonic() - killed > WAIT_SECONDS:
            return {"restart": math.inf, "repeated": trial.tasks_received(interrupted) - TASKS}
        batches.append(await trial.send(tasks, TASKS))
    seconds = time.monotonic() - killed
    await trial.settle(interrupted, *batches)
    return {"restart": seconds, "repeated": trial.tasks_received(interrupted) - TASKS}


def summarize(contest: Contest, limit: str) -> list[Figure]:
    """The largest fleet is ours, and the smaller ones are its peers."""
    rows = [
        ("cpu", "µs a task", [Goal(name(SIZES[0]), 0.5)]),
        ("idle", "% of a core", [Goal(limit=10)]),
        ("memory", "MiB", [Goal(limit=400)]),
        ("read", "MiB", []),
        ("shards", "shards", []),
        ("nodes", "ms", [Goal(limit=100)]),
        ("join", "CPU seconds", []),
        ("restart", "s", [Goal(limit=10)]),
        ("repeated", "tasks", [Goal(limit=0)]),
    ]
    return [
        contest.figure(f"fleet-{limit}-{measure}", measure, unit, goals, ours=name(SIZES[-1]))
        for measure, unit, goals in rows
    ]
