"""The callbacks of `Handle.link`."""

from __future__ import annotations

import threading
from collections.abc import Callable

from ignareo.futures import TaskFuture, log

THREAD_NAME = "ignareo-link"


class Links:
    """Runs each callback on a thread of its own, as gevent does on a greenlet, so that it may wait for other tasks.

    Guarded by: `_changed`.
    """

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._unfinished = 0

    def add(self, future: TaskFuture, callback: Callable[[], object]) -> None:
        self._count(1)
        future.add_quick_callback(lambda _: self._start(callback))

    def wait(self) -> None:
        """Returns when all callbacks have returned. They may spawn and link more tasks until then."""
        if threading.current_thread().name != THREAD_NAME:
            with self._changed:
                self._changed.wait_for(lambda: not self._unfinished)

    def _start(self, callback: Callable[[], object]) -> None:
        try:
            threading.Thread(target=self._run, args=(callback,), name=THREAD_NAME, daemon=False).start()
        except RuntimeError:  # The interpreter is exiting, or has no threads left.
            self._run(callback)

    def _run(self, callback: Callable[[], object]) -> None:
        try:
            callback()
        except Exception:
            log.exception("a linked callback failed")
        finally:
            self._count(-1)

    def _count(self, change: int) -> None:
        with self._changed:
            self._unfinished += change
            self._changed.notify_all()
