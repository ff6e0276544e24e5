"""Tasks that a running task adds to its batch, and their results."""

from __future__ import annotations

import contextlib
import os
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextvars import ContextVar
from typing import Any

from ignareo.errors import TaskError
from ignareo.tasks import task_of

ADDED_TASKS = 100_000
ADDED_BYTES = 32 << 20
"""What a node takes from one task."""


def add(fn: str | Callable[..., Any], /, *args: Any, once: str | None = None, **kwargs: Any) -> None:
    """Adds a task to the batch of the running task. It takes effect when that task succeeds, and only then.

    Args:
        fn: a function or a task type's name, as in `Cluster.submit`.
        once: the batch takes only the first task with this text, such as a URL.
    """
    additions = _current.get(None)
    if additions is None:
        raise RuntimeError(
            "ignareo.add works only inside a task that a node runs; elsewhere use Cluster.submit. A thread that the "
            "task starts needs the task's context: asyncio.to_thread, or contextvars.copy_context().run"
        )
    if "IGNAREO_WORKER_CAN_ADD" not in os.environ:
        raise TaskError("this node is too old for ignareo.add and would drop the task; upgrade it", retryable=False)
    if once is not None and not isinstance(once, str):
        raise TypeError(f"once must be a str, not {type(once).__name__}")
    additions.append(task_of(fn, args, kwargs, {} if once is None else {"once": once}), once)


class AddedResult(Future):  # type: ignore[type-arg]
    """The finished future of an added task. `GET /batches/BATCH/tasks/INDEX` shows the task itself."""

    def __init__(self, batch: str, index: int) -> None:
        super().__init__()
        self.batch = batch
        self.index = index


class Additions:
    """What one running task has added.

    Guarded by: `_lock`.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._tasks: list[bytes] = []
        self._keys: set[str] = set()
        self._bytes = 0
        self._is_closed = False

    def append(self, task: bytes, once: str | None) -> None:
        with self._lock:
            if self._is_closed:
                raise RuntimeError("ignareo.add was called after its task had returned")
            if once in self._keys:
                return
            if len(self._tasks) == ADDED_TASKS or self._bytes + len(task) > ADDED_BYTES:
                raise TaskError(
                    f"one task can add at most {ADDED_TASKS} tasks, of {ADDED_BYTES >> 20} MiB in total; "
                    "add tasks that each add a part",
                    code="too_large",
                )
            if once is not None:
                self._keys.add(once)
            self._tasks.append(task)
            self._bytes += len(task)

    def close(self) -> bytes:
        """Returns what follows the value in the worker's response."""
        with self._lock:
            self._is_closed = True
            return b',"add":[%b]' % b",".join(self._tasks) if self._tasks else b""


_current: ContextVar[Additions] = ContextVar("ignareo.additions")


@contextlib.contextmanager
def collecting() -> Iterator[Additions]:
    """Directs `add` to a new `Additions`, in this context and in the asyncio tasks that it starts."""
    additions = Additions()
    token = _current.set(additions)
    try:
        yield additions
    finally:
        _current.reset(token)
