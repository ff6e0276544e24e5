"""A Flask service under gunicorn accepts 1,000 jobs, and then shows each one's result: `Queue` compared with Celery.

Both have three workers of one process. Redis syncs each write, as our journal does. `service-cpu` is the CPU time of
all server processes once they are warm, and `service-web-cpu` that of gunicorn alone.
"""

import contextlib
import json
import shlex
import tempfile
import time
import urllib.request
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from . import workshop
from .cluster import Cluster
from .contest import Contest
from .figure import Figure, Goal
from .python import ENVIRONMENT

JOBS = 1_000
CLIENTS = 8
WORKERS = 3
WARM_UP_JOBS = 100
WARM_UP_S = 60


def measure(rounds: int, quiet: bool) -> list[Figure]:
    redis = workshop.program("redis-server")
    if not redis or not all(map(workshop.has_module, ("flask", "gunicorn", "celery"))):
        workshop.Missing.note("service", "redis-server, and flask, gunicorn and celery from PyPI")
        return []
    contest = Contest(rounds, quiet).run({"ignareo": with_queue, "celery": lambda: with_celery(redis)})
    return [
        contest.figure("service-cpu", "cpu", "s", [Goal("celery", 1)]),
        contest.figure("service-web-cpu", "web", "s"),
        contest.figure("service", "wall", "s"),
    ]


def python(*arguments: str, **variables: str) -> list[str]:
    variables = {**ENVIRONMENT, **variables, "PYTHONPATH": f"{ENVIRONMENT['PYTHONPATH']}:{workshop.PEERS}"}
    return ["env", *(f"{name}={value}" for name, value in variables.items()), workshop.PYTHON, "-m", *arguments]


def with_queue() -> dict[str, float]:
    worker = f"order=exec {shlex.join(python('ignareo', 'work', 'python_service:order'))}"
    flags = ["--worker", worker, "--worker-processes", "order=1", "--worker-tasks", "order=100"]
    with Cluster(WORKERS, node_flags=flags) as cluster:
        call(cluster.url("/queues/orders"), {}, "PUT")
        return serve(cluster.members, IGNAREO_COORDINATOR=cluster.url(""))


def with_celery(redis: str) -> dict[str, float]:
    port = workshop.free_port()
    url = f"redis://127.0.0.1:{port}"
    with tempfile.TemporaryDirectory(dir=workshop.PLACE) as data, contextlib.ExitStack() as stack:
        flags = ["--bind", "127.0.0.1", "--port", str(port), "--dir", data, "--save", ""]
        flags += ["--appendonly", "yes", "--appendfsync", "always"]
        servers = [stack.enter_context(workshop.Process([redis, *flags], ready=port))]
        for number in range(WORKERS):
            words = f"celery -A python_service:celery worker -P solo -l error -n w{number}".split()
            servers.append(stack.enter_context(workshop.Process(python(*words, REDIS_URL=url), ready=port)))
        return serve(servers, REDIS_URL=url)


def serve(servers: Sequence[workshop.Process], **variables: str) -> dict[str, float]:
    with gunicorn(**variables) as (web, url):
        workers: set[int] = set()
        deadline = time.monotonic() + WARM_UP_S
        while len(workers) < WORKERS and time.monotonic() < deadline:
            workers |= run_jobs(url, WARM_UP_JOBS)
        if len(workers & {pid for server in servers for pid in server.tree}) != WORKERS:
            raise RuntimeError("the CPU time would not include all workers")
        before = [server.processor_seconds for server in (web, *servers)]
        start = time.monotonic()
        run_jobs(url, JOBS)
        seconds = time.monotonic() - start
        used = [server.processor_seconds - earlier for server, earlier in zip((web, *servers), before, strict=True)]
    return {"cpu": sum(used), "web": used[0], "wall": seconds}


@contextlib.contextmanager
def gunicorn(**variables: str) -> Iterator[tuple[workshop.Process, str]]:
    port = workshop.free_port()
    words = f"gunicorn --workers 2 --preload --bind 127.0.0.1:{port} python_service:app".split()
    with workshop.Process(python(*words, **variables), ready=port) as process:
        yield process, f"http://127.0.0.1:{port}/orders"


def run_jobs(url: str, count: int) -> set[int]:
    """Returns the process ids of the workers that ran them."""
    rows = [{"order": number, "customer": "ada@shop.example"} for number in range(count)]
    with ThreadPoolExecutor(CLIENTS) as clients:
        ids = list(clients.map(lambda row: call(url, row)["id"], rows))
        results = list(clients.map(lambda id: call(f"{url}/{id}"), ids))
    if [result["row"] for result in results] != rows:
        raise RuntimeError("not all jobs have their result")
    return {result["worker"] for result in results}


def call(url: str, body: object = None, method: str | None = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=60) as response:
        return json.load(response)
