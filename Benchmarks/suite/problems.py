"""How long a real coordinator takes to update its list of problems, with 1,000 mock nodes and 1,000 queues.

Each queue is paused with a waiting task, so each is a problem. The peer is the same fleet without queues.
"""

import asyncio
import resource

from .contest import Contest
from .figure import Figure, Goal
from .fleet.trial import Coordinator, running

NODES = QUEUES = 1_000
SPAN_SECONDS = 30
JSON = ("-H", "Content-Type: application/json")


def measure(rounds: int, quiet: bool) -> list[Figure]:
    _, open_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (open_files, open_files))
    contenders = {"ignareo": lambda: asyncio.run(trial(QUEUES)), "no queues": lambda: asyncio.run(trial(0))}
    contest = Contest(rounds, quiet).run(contenders)
    return [
        contest.figure("problems-look", "look", "ms", [Goal(limit=10)]),
        contest.figure("problems-list", "list", "ms"),
        contest.figure("problems-scrape", "scrape", "ms"),
    ]


async def trial(queues: int) -> dict[str, float]:
    async with running(NODES) as fleet:
        coordinator = fleet.coordinator
        if queues:
            # curl expands the range into one request for each queue.
            path = f"/queues/q[1-{queues}]"
            await coordinator.curl(path, "-X", "PUT", *JSON, "-d", '{"hold":true}')
            await coordinator.curl(path, "-X", "PATCH", *JSON, "-d", '{"paused":true}')
            await coordinator.curl(f"{path}/tasks", *JSON, "-d", '[{"task":"http","args":{"url":"http://a.invalid"}}]')
        seconds, count = await looks(coordinator)
        await asyncio.sleep(SPAN_SECONDS)
        later_seconds, later_count = await looks(coordinator)
        listed = await coordinator.get("/problems")
        if len(listed["problems"]) + listed["omitted"] < queues:
            raise RuntimeError("not every queue is a problem")
        return {
            "look": 1000 * (later_seconds - seconds) / (later_count - count),
            "list": 1000 * await coordinator.response_seconds("/problems"),
            "scrape": 1000 * await coordinator.response_seconds("/metrics"),
        }


async def looks(coordinator: Coordinator) -> tuple[float, float]:
    """Their seconds and their number, so far."""
    lines = (await coordinator.curl("/metrics")).decode().splitlines()
    samples = dict(line.rsplit(" ", 1) for line in lines if line.startswith("ignareo_look_duration_seconds"))
    return float(samples["ignareo_look_duration_seconds_sum"]), float(samples["ignareo_look_duration_seconds_count"])
