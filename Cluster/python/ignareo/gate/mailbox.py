"""Waiting for another thread, from a thread, a greenlet or a coroutine."""

from __future__ import annotations

import collections
import contextlib
import functools
import importlib
import sys
from collections.abc import Callable
from contextvars import ContextVar
from queue import SimpleQueue
from typing import Any, Generic, Protocol, TypeVar

from ignareo.shipping import uses_gevent

T = TypeVar("T")
HUB_TIMER_S = 600
"""gevent raises LoopExit in a hub that has no timer and no socket to wait for."""


class Task(Protocol):
    """A task of this worker process."""

    name: str
    batch: str | None
    """None until the node has been asked for it."""
    is_cancelled: bool
    mailboxes: list[Mailbox[Any]]
    """Its threads wait at these, and notice an interruption only when they are woken."""

    @property
    def open_gate(self) -> Callable[[], Any]:
        """Returns the gate of its node."""

    @property
    def is_running(self) -> bool: ...
    def raise_if_cancelled(self) -> None: ...


current_task: ContextVar[Task | None] = ContextVar("ignareo.task", default=None)


def native(name: str) -> Any:
    """A member of `_thread`, as it was before gevent patched it."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey.get_original("_thread", name) if monkey else getattr(importlib.import_module("_thread"), name)


class Mailbox(Generic[T]):
    """A queue with one reader. Any thread may write, also under gevent, whose own queues do not allow that.

    Guarded by: the GIL. It takes no lock, because an interrupted task could leave one locked.
    """

    def __init__(self) -> None:
        self._items: collections.deque[T] = collections.deque()
        self.wake: Callable[[], object] = _nothing

    def put(self, item: T) -> None:
        self._items.append(item)
        self.wake()

    def get(self, task: Task | None = None) -> T:
        self.block(task)
        return self._items.popleft()

    def block(self, task: Task | None) -> None:
        """Returns when it has an item."""
        if task is None:
            return self._block()
        try:
            task.mailboxes.append(self)
            return self._block()
        finally:
            if self in task.mailboxes:
                task.mailboxes.remove(self)

    async def filled(self) -> None:
        """`block` for a coroutine under asyncio."""
        asyncio = importlib.import_module("asyncio")
        woken = asyncio.Event()
        self.wake = functools.partial(_set_from_any_thread, asyncio.get_running_loop(), woken)
        try:
            while not self._items:
                await woken.wait()
                woken.clear()
        finally:
            self.wake = _nothing

    @property
    def is_empty(self) -> bool:
        return not self._items

    def wait(self, unless: Callable[[], bool] = bool) -> None:
        """Returns after a `put` or a `wake`. `unless` is tested once a `wake` can no longer be missed."""
        self.wake, wait = _greenlet_wait() if uses_gevent() else _thread_wait()
        if not self._items and not unless():
            wait()
        self.wake = _nothing

    def _block(self) -> None:
        while not self._items:
            self.wait()


def wait_readable(descriptor: int) -> None:
    """Lets other greenlets run until a read will not block."""
    if uses_gevent():
        sys.modules["gevent.socket"].wait_read(descriptor)


def _nothing() -> None:
    pass


def _set_from_any_thread(loop: Any, event: Any) -> None:
    with contextlib.suppress(RuntimeError):  # The loop is closed, and other requests still need their replies.
        loop.call_soon_threadsafe(event.set)


def _thread_wait() -> tuple[Callable[[], object], Callable[[], object]]:
    wakeups: SimpleQueue[None] = SimpleQueue()
    return functools.partial(wakeups.put, None), wakeups.get


def _greenlet_wait() -> tuple[Callable[[], object], Callable[[], object]]:
    gevent = sys.modules["gevent"]
    hub = gevent.get_hub()
    if not hasattr(hub, "ignareo_waker"):
        hub.ignareo_waker = _HubWaker(hub)
    event = hub.ignareo_waker.new_event()
    return functools.partial(hub.ignareo_waker.set, event), functools.partial(event.wait, HUB_TIMER_S)


class _HubWaker:
    """Sets the events of one hub from any thread. `run_callback_threadsafe` races for libev's reference count.

    Guarded by: the GIL.
    """

    def __init__(self, hub: Any) -> None:
        self.new_event = importlib.import_module("gevent.event").Event
        self._due: collections.deque[Any] = collections.deque()
        self._watcher = hub.loop.async_(ref=False)
        self._watcher.start(self._set_due)

    def set(self, event: Any) -> None:
        self._due.append(event)
        self._watcher.send()

    def _set_due(self) -> None:
        while self._due:
            self._due.popleft().set()
