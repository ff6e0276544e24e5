"""gevent's vocabulary for tasks: `Cluster.spawn` gives a `Handle`, and `joinall` and `killall` take many."""

from __future__ import annotations

import collections
import concurrent.futures
import contextlib
import functools
import math
import time
import weakref
from collections.abc import Callable, Iterable
from typing import Any, Generic, TypeVar

from ignareo import unread
from ignareo.futures import TaskFuture, log
from ignareo.links import Links

T = TypeVar("T")
REPEAT_S = 2.0
"""A coordinator that restarts forgets a cancellation, so `killall` repeats it while it waits."""


class Handle(Generic[T]):
    """A task, with the attributes and methods of a greenlet. `future` is the same task for `concurrent.futures`."""

    def __init__(self, future: TaskFuture, links: Links) -> None:
        self.future = future
        self._links = links
        future.add_quick_callback(functools.partial(unread.failures.add, weakref.ref(self)))

    @property
    def value(self) -> T | None:
        """None until the task has succeeded. A failure that the program has not asked about is logged, once."""
        if not self.future.is_read and (error := self.exception) is not None and not self.future.cancelled():
            log.warning("a spawned task has failed, so its value is None", exc_info=error)
        return self.get() if self.successful() else None

    @property
    def exception(self) -> BaseException | None:
        """None unless the task has failed or was cancelled."""
        if not self.ready():
            return None
        return concurrent.futures.CancelledError() if self.future.cancelled() else self.future.exception()

    def ready(self) -> bool:
        return self.future.done()

    def successful(self) -> bool:
        return self.ready() and self.exception is None

    @property
    def dead(self) -> bool:
        return self.ready()

    def __bool__(self) -> bool:
        """True until the task has ended."""
        return not self.ready()

    def get(self, block: bool = True, timeout: float | None = None) -> T:
        """Waits for the value, or raises the task's error, or the TimeoutError of `concurrent.futures`."""
        value: T = self.future.result(timeout if block else 0)
        return value

    def join(self, timeout: float | None = None) -> None:
        concurrent.futures.wait([self.future], timeout)

    def kill(self, block: bool = True, timeout: float | None = None) -> None:
        """Cancels the task, also if it is running."""
        if not self.ready() and self.future.owner.withdraw(self.future, interrupts=True):
            self.future.set_cancelled()
        if block:
            self.join(timeout)

    def link(self, callback: Callable[[Handle[T]], object]) -> None:
        """Calls back when the task has ended, on a new thread. The cluster's shutdown waits for the callback."""
        self._links.add(self.future, lambda: callback(self))

    def link_value(self, callback: Callable[[Handle[T]], object]) -> None:
        self.link(lambda handle: not handle.future.cancelled() and handle.future.failure is None and callback(handle))

    def link_exception(self, callback: Callable[[Handle[T]], object]) -> None:
        self.link(lambda handle: handle.successful() or callback(handle))


def joinall(
    handles: Iterable[Handle[T]], timeout: float | None = None, raise_error: bool = False, count: int | None = None
) -> list[Handle[T]]:
    """Waits for all tasks, for `count` of them, or until the timeout. Returns those that have ended, in that order.

    With `raise_error`, the first failure is raised.
    """
    by_future: dict[Any, Handle[T]] = {handle.future: handle for handle in handles}
    ended: list[Handle[T]] = []
    completed = concurrent.futures.as_completed(by_future, timeout)
    while len(ended) != count:
        future = None
        with contextlib.suppress(concurrent.futures.TimeoutError):
            future = next(completed, None)
        if future is None:
            break
        ended.append(by_future[future])
        if raise_error and not future.cancelled():
            future.result()
    return ended


def killall(handles: Iterable[Handle[Any]], block: bool = True, timeout: float | None = None) -> None:
    """Cancels all tasks at once, also those that are running. With `block`, it waits for them, or until the timeout."""
    deadline = math.inf if timeout is None else time.monotonic() + timeout
    alive = list(handles)
    while alive := [handle for handle in alive if not handle.ready()]:
        _interrupt(alive)
        if block:
            concurrent.futures.wait([handle.future for handle in alive], min(REPEAT_S, deadline - time.monotonic()))
        if not block or time.monotonic() >= deadline:
            return


def _interrupt(handles: list[Handle[Any]]) -> None:
    by_chain = collections.defaultdict(list)
    for handle in handles:
        by_chain[handle.future.owner].append(handle.future)
    for chain, futures in by_chain.items():
        chain.interrupt(futures)
