"""Logs the failures of spawned tasks that the program does not read."""

from __future__ import annotations

import contextlib
import math
import os
import threading
import time
import weakref
from typing import Any

from ignareo.futures import TaskFuture, log

GRACE_S = 5.0
"""A program that keeps a handle has so long to read the error. A server may never drop it."""
POLL_S = 0.1
TRACEBACK_S = 1.0
"""Errors of one class get one traceback in this time, and one line otherwise."""


class UnreadFailures:
    """Guarded by: `_lock`."""

    def __init__(self) -> None:
        self._reset()
        os.register_at_fork(after_in_child=self._reset)

    def _reset(self) -> None:
        self._lock = threading.RLock()
        self._failures: list[tuple[TaskFuture, weakref.ref[Any], float]] = []
        self._traced_at: dict[str, float] = {}

    def add(self, handle: weakref.ref[Any], future: Any) -> None:
        """Takes a future that has just ended."""
        if future.failure is None:
            return
        with self._lock:
            self._failures.append((future, handle, time.monotonic() + GRACE_S))
            if len(self._failures) == 1:
                with contextlib.suppress(RuntimeError):  # The interpreter is exiting, which reports them all.
                    threading.Thread(target=self._watch, name="ignareo-unread", daemon=True).start()

    def report(self, now: float = math.inf) -> bool:
        """Logs those that are due, or whose handle is gone. Returns whether others remain."""
        with self._lock:
            failures, self._failures = self._failures, []
            for future, handle, due in failures:
                if future.is_read:
                    continue
                if handle() is None or due <= now:
                    self._log(future)
                else:
                    self._failures.append((future, handle, due))
            return bool(self._failures)

    def _watch(self) -> None:
        time.sleep(POLL_S)
        while self.report(time.monotonic()):
            time.sleep(POLL_S)

    def _log(self, future: TaskFuture) -> None:
        error = future.exception()
        kind, now = type(error).__name__, time.monotonic()
        is_traced = now - self._traced_at.get(kind, -math.inf) >= TRACEBACK_S
        if is_traced:
            self._traced_at[kind] = now
        task = f"the spawned task {future.kind.name}" if future.kind.name else "a spawned task"
        log.error("%s has failed: %s: %s", task, kind, error, exc_info=error if is_traced else None)


failures = UnreadFailures()
