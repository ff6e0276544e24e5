"""The done callbacks of futures. A script for threads may block in them, so the thread that reads results must not."""

from __future__ import annotations

import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

THREAD_NAME = "ignareo-callback"
DEFAULT_THREADS = 100


class Callbacks:
    """As many run at once as tasks do, so those of a pool with one worker keep their order.

    Guarded by: its executor.
    """

    def __init__(self, max_workers: int | None) -> None:
        self._threads = ThreadPoolExecutor(max_workers or DEFAULT_THREADS, THREAD_NAME)

    def run(self, invoke: Callable[[], object]) -> None:
        try:
            self._threads.submit(invoke)
        except RuntimeError:  # It is closed, or the interpreter is exiting.
            invoke()

    def close(self, *, wait: bool) -> None:
        """Those that are queued still run."""
        self._threads.shutdown(wait and not threading.current_thread().name.startswith(THREAD_NAME))
