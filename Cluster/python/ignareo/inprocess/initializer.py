"""Prepares each thread for its first call, as `ThreadPoolExecutor` does."""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures.thread import BrokenThreadPool


class Initializer:
    """Guarded by: `_threads` is local to each thread or greenlet, and `_failure` only ever becomes an error."""

    def __init__(self, function: Callable[[], object]) -> None:
        self._function = function
        self._threads = threading.local()
        self._failure: BaseException | None = None

    def run_once_in_thread(self) -> None:
        """After a failure, such as a refused login, no thread tries again."""
        if self._failure is None and not hasattr(self._threads, "is_ready"):
            try:
                self._function()
                self._threads.is_ready = True
            except (Exception, SystemExit) as error:
                self._failure = error
        if self._failure is not None:
            raise BrokenThreadPool(f"the initializer has failed: {self._failure!r}") from self._failure
