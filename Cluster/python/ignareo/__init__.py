"""Any Python function as a task of an Ignareo cluster, in the style of concurrent.futures or gevent.

from ignareo import Cluster

def square(x):
    return x * x

if __name__ == "__main__":
    with Cluster.local() as cluster:
        print(list(cluster.map(square, range(10))))
"""

import importlib
from typing import TYPE_CHECKING, Any

from ignareo.adding import add
from ignareo.errors import ClusterError, TaskError, UnknownOutcome, Unreachable
from ignareo.tasks import task

if TYPE_CHECKING:
    from ignareo.cluster import Cluster
    from ignareo.futures import AddedResult
    from ignareo.handles import Handle, joinall

__all__ = [
    "AddedResult",
    "Cluster",
    "ClusterError",
    "Handle",
    "TaskError",
    "UnknownOutcome",
    "Unreachable",
    "add",
    "joinall",
    "task",
]
__version__ = "0.1.0"

_CLIENT = {"AddedResult": "futures", "Cluster": "cluster", "Handle": "handles", "joinall": "handles"}


def __getattr__(name: str) -> Any:
    """The client is imported on first use, because a worker must not import `ssl` before gevent has patched it."""
    if name not in _CLIENT:
        raise AttributeError(f"module 'ignareo' has no attribute {name!r}")
    return getattr(importlib.import_module(f"ignareo.{_CLIENT[name]}"), name)


def __dir__() -> list[str]:
    return sorted({*globals(), *_CLIENT})
