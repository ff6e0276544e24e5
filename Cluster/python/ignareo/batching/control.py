"""Requests about single tasks of a batch, made by the threads of the program."""

from __future__ import annotations

import contextlib
import http.client
import itertools
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

from ignareo.addresses import Coordinator
from ignareo.connection import Line, Refusal
from ignareo.errors import ClusterError
from ignareo.futures import TaskFuture

PATIENCE_S = 5.0
CANCEL_REQUESTS = 5
TASKS_PER_REQUEST = 10_000
RANGES_PER_REQUEST = 300
"""Keeps the URL within what proxies take."""


class TaskControl:
    """A failed request leaves the task as it is, so it raises nothing.

    Guarded by: `_lock`.
    """

    def __init__(self, coordinator: Coordinator) -> None:
        self._coordinator = coordinator
        self._lock = threading.Lock()
        self._line = Line(coordinator)

    def state(self, batch: str, index: int) -> str | None:
        return self._call("GET", f"/batches/{batch}/tasks/{index}").get("state")

    def cancel(self, batch: str, index: int, *, interrupts: bool) -> str | None:
        """Returns the task's state afterwards, or "started" if only an interruption would cancel it."""
        path = f"/batches/{batch}/tasks/{index}"
        # The state stays "running" while the task's node has not said whether it has started.
        for _ in range(1 if interrupts else CANCEL_REQUESTS):
            state: str | None = self._call("DELETE", path if interrupts else f"{path}?if=queued").get("state")
            if state != "running":
                break
        return state

    def cancel_queued(self, futures: list[TaskFuture]) -> None:
        for batch, indexes in _by_batch(futures):
            self.cancel_queued_indexes(batch, indexes)

    def cancel_queued_indexes(self, batch: str, indexes: Sequence[int]) -> None:
        for listed in _lists(indexes):
            if not self._call("DELETE", f"/batches/{batch}/tasks?if=queued&index={listed}"):
                return

    def interrupt(self, futures: list[TaskFuture]) -> None:
        """Cancels running tasks too, without waiting."""
        with contextlib.suppress(ClusterError):
            for batch, indexes in _by_batch(futures):
                # The last ones first, or they would start in the slots that the others free.
                for listed in reversed(list(_lists(indexes))):
                    with self._lock:
                        self._line.call("DELETE", f"/batches/{batch}/tasks?index={listed}", patience=PATIENCE_S)

    def has_queued(self, batch: str) -> bool:
        return bool(self._call("GET", f"/batches/{batch}").get("queued"))

    def cancel_retry(self, batch: str, index: int) -> bool:
        """Cancels a task that waits for its next attempt, which `if=queued` counts as started."""
        task = self._call("GET", f"/batches/{batch}/tasks/{index}")
        is_waiting = task.get("state") == "queued" and task.get("waiting_for") == "backoff"
        return is_waiting and self.cancel(batch, index, interrupts=True) == "cancelled"

    def pause(self, batch: str) -> None:
        # On its own connection, so that it does not wait for the withdrawal of a large `map`.
        with contextlib.closing(Line(self._coordinator)) as line, contextlib.suppress(ClusterError):
            line.call("PATCH", f"/batches/{batch}", {"paused": True})

    def count_interrupted(self, batch: str, after: int) -> int:
        """Of the tasks that were cancelled after the result `after`, those that had started.

        A batch's `running` would also count the tasks that their node is just giving back.
        """
        count, deadline = 0, time.monotonic() + PATIENCE_S
        path = f"/batches/{batch}/results?status=cancelled&follow=true&after={after}"
        with contextlib.suppress(OSError, http.client.HTTPException, ClusterError):
            for lines in Line(self._coordinator).lines(path):
                count += sum(b'"started_at":' in line for line in lines)
                if time.monotonic() > deadline:
                    break
        return count

    def close(self) -> None:
        with self._lock:
            self._line.close()

    def _call(self, method: str, path: str) -> dict[str, Any]:
        with self._lock:
            try:
                return self._line.call(method, path, patience=PATIENCE_S)
            except ClusterError as error:
                return {"state": "started"} if isinstance(error, Refusal) and error.code == "task_started" else {}


def _by_batch(futures: list[TaskFuture]) -> Iterator[tuple[str, list[int]]]:
    accepted = sorted((future.batch, future.index) for future in futures if future.index is not None)
    for batch, tasks in itertools.groupby(accepted, lambda task: task[0]):
        yield batch, [index for _, index in tasks]


def _lists(indexes: Sequence[int]) -> Iterator[str]:
    """The values of `index`, one for each request."""
    for start in range(0, len(indexes), TASKS_PER_REQUEST):
        ranges = list(_ranges(indexes[start : start + TASKS_PER_REQUEST]))
        for first in range(0, len(ranges), RANGES_PER_REQUEST):
            yield ",".join(ranges[first : first + RANGES_PER_REQUEST])


def _ranges(indexes: Sequence[int]) -> Iterator[str]:
    for _, run in itertools.groupby(enumerate(indexes), lambda pair: pair[1] - pair[0]):
        consecutive = [index for _, index in run]
        yield f"{consecutive[0]}-{consecutive[-1]}"
