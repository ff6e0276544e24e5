"""Requests and crawls with rate limits, retries and resuming; and any Python function as a task of a cluster.

for page in ignareo.fetch(urls, limit="5/s", extract={"title": "h1"}):
    print(page.url, page.error or page.fields["title"])

with ignareo.Cluster.local() as cluster:
    print(list(cluster.map(square, range(10))))
"""

import importlib
from typing import TYPE_CHECKING, Any

from ignareo.adding import add
from ignareo.errors import ClusterError, JobError, JobWarning, TaskError, UnknownOutcome, Unreachable
from ignareo.errors import NoSuchJob as NoSuchJob
from ignareo.errors import QueueFull as QueueFull
from ignareo.tasks import task

if TYPE_CHECKING:
    from ignareo.cluster import Cluster
    from ignareo.futures import AddedResult
    from ignareo.gate.session import Session as Session  # Not in `__all__`: `import *` must work without requests.
    from ignareo.gate.transport import AsyncTransport, Transport
    from ignareo.handles import Handle, joinall, killall
    from ignareo.jobs.commands import crawl, fetch
    from ignareo.jobs.result import Result
    from ignareo.jobs.results import Results
    from ignareo.queues.job import Job as Job
    from ignareo.queues.job import JobResult as JobResult
    from ignareo.queues.queue import Queue as Queue

# Without the names of queues: `import *` would replace a script's own, such as `queue.Queue` or `asyncio.QueueFull`.
__all__ = [
    "AddedResult",
    "AsyncTransport",
    "Cluster",
    "ClusterError",
    "Handle",
    "JobError",
    "JobWarning",
    "Result",
    "Results",
    "TaskError",
    "Transport",
    "UnknownOutcome",
    "Unreachable",
    "add",
    "crawl",
    "fetch",
    "joinall",
    "killall",
    "task",
]
__version__ = "0.7.0"

_CLIENT = {
    "AddedResult": "futures",
    "AsyncTransport": "gate.transport",
    "Cluster": "cluster",
    "Handle": "handles",
    "Job": "queues.job",
    "JobResult": "queues.job",
    "Queue": "queues.queue",
    "Result": "jobs.result",
    "Results": "jobs.results",
    "Session": "gate.session",
    "Transport": "gate.transport",
    "crawl": "jobs.commands",
    "fetch": "jobs.commands",
    "joinall": "handles",
    "killall": "handles",
}


def __getattr__(name: str) -> Any:
    """The client is imported on first use, because a worker must not import `ssl` before gevent has patched it."""
    if name not in _CLIENT:
        raise AttributeError(f"module 'ignareo' has no attribute {name!r}")
    return getattr(importlib.import_module(f"ignareo.{_CLIENT[name]}"), name)


def __dir__() -> list[str]:
    has_requests = importlib.import_module("importlib.util").find_spec("requests") is not None
    return sorted({*globals(), *_CLIENT} - (set() if has_requests else {"Session"}))
