"""A worker's replacements for its client's locks and thread-local objects."""

from __future__ import annotations

import fcntl
import functools
import math
import os
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any

POLL_S = 0.002

directory = ""
"""Shared by the workers of a node. Guarded by: a worker sets it before it loads a pickle."""
_locals: weakref.WeakKeyDictionary[Any, dict[str, Any]] = weakref.WeakKeyDictionary()
"""The attributes with which each thread starts. Guarded by: the main thread."""
_created: weakref.WeakValueDictionary[int, Any] = weakref.WeakValueDictionary()
"""Guarded by: the main thread."""


def once(identity: int, create: Callable[..., Any], arguments: tuple[Any, ...]) -> Any:
    """All versions of an object share its lock, because their tasks run side by side."""
    return _created.setdefault(identity, create(*arguments))


def thread_lock(kind: str) -> Any:
    return getattr(threading, kind)()


def thread_local() -> Any:
    inherited: dict[str, Any] = {}

    class Local(threading.local):
        def __init__(self) -> None:
            self.__dict__.update(inherited)

    local = Local()
    _locals[local] = inherited
    return local


def share_thread_locals() -> None:
    """In a process pool, tasks run on the initializer's thread and see its thread-local attributes."""
    for local, inherited in _locals.items():
        inherited.update(local.__dict__)


@functools.cache
def _lock_file() -> int:
    """It stays open, because closing it would release all locks of the process."""
    return os.open(os.path.join(directory, "locks"), os.O_CREAT | os.O_WRONLY, 0o600)


class NodeLock:
    """A lock of `multiprocessing`, which excludes the tasks in all processes of a node. It is one byte of a file.

    Guarded by: `_lock`.
    """

    def __init__(self, offset: int) -> None:
        self._descriptor = _lock_file()
        self._offset = offset
        self._lock = threading.RLock()
        self._depth = 0

    def acquire(self, block: bool = True, timeout: float | None = None) -> bool:
        """It polls, because a blocked `lockf` would stop all greenlets, and the task's timeout could not end it."""
        seconds = 0 if not block else math.inf if timeout is None else max(timeout, 0)
        deadline = time.monotonic() + seconds
        is_acquired = False
        if not self._lock.acquire(timeout=-1 if seconds == math.inf else seconds):
            return False
        try:
            while not (is_acquired := self._try_file()) and time.monotonic() < deadline:
                time.sleep(POLL_S)
        finally:
            self._depth += 1
            if not is_acquired:
                self.release()
        return is_acquired

    def _try_file(self) -> bool:
        try:
            fcntl.lockf(self._descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, self._offset)
        except BlockingIOError:
            return False
        return True

    def release(self) -> None:
        self._depth -= 1
        if not self._depth:
            fcntl.lockf(self._descriptor, fcntl.LOCK_UN, 1, self._offset)
        self._lock.release()

    __enter__ = acquire

    def __exit__(self, *_: object) -> None:
        self.release()
