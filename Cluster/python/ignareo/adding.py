"""Tasks that a running task adds to its batch."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from typing import Any

from ignareo.errors import TaskError
from ignareo.tasks import Callee, Prepared, with_partial

ADDED_TASKS = 100_000
ADDED_BYTES = 32 << 20
"""What a node takes from one task."""


def add(fn: str | Callable[..., Any], /, *args: Any, once: str | None = None, **kwargs: Any) -> None:
    """Adds a task to the batch of the running task. It takes effect when that task succeeds, and only then.

    Args:
        fn: a function or a task type's name, as in `Cluster.submit`.
        once: the batch takes only the first task with this text, such as a URL. In a queue, each job has its own.
    """
    additions = current.get(None)
    if additions is None:
        raise RuntimeError(
            "ignareo.add works only inside a task that a node runs; elsewhere use Cluster.submit. A thread that the "
            "task starts needs the task's context: asyncio.to_thread, or contextvars.copy_context().run"
        )
    if once is not None and not isinstance(once, str):
        raise TypeError(f"once must be a str, not {type(once).__name__}")
    fields = {} if once is None else {"once": once}
    task, _ = with_partial(lambda callee: additions.prepare(callee, fields), fn)(args, kwargs)
    additions.append(task, once)


class Additions:
    """What one running task has added.

    Guarded by: `_lock`.
    """

    def __init__(self, prepare: Callable[[Callee, Mapping[str, Any]], Prepared]) -> None:
        self.prepare = prepare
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


current: ContextVar[Additions] = ContextVar("ignareo.additions")
"""Set in the context of each task, from which its asyncio tasks inherit it."""
