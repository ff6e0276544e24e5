"""What runs calls side by side and interrupts them: threads, an asyncio event loop, or greenlets.

An engine calls `finish` once for each call that it has started, when that has a response or an awaitable.
"""

from __future__ import annotations

import functools
import importlib
import itertools
import linecache
import queue
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any, Protocol

from ignareo.worker import failures
from ignareo.worker.call import Call, Cancelled, Output
from ignareo.worker.pipes import write_all

BACKLOG_LINES = 20_000
"""Beyond so many unwritten lines, tasks wait for the node."""
FLUSH_S = 0.001
"""Greenlets that never yield delay the hub's callbacks, so lines are written at once if the last write is so old."""
RETRY_S = 0.002
STOP_S = 0.1
"""A thread that runs for so long after its interruption is in a blocking call."""


class Engine(Output, Protocol):
    """For functions that block. It also does the process's I/O, which has to cooperate with them."""

    def start(self, call: Call, active: int) -> None: ...
    def cancel(self, call: Call) -> None: ...
    def background(self, run: Callable[[], object]) -> None: ...
    def wait_readable(self, descriptor: int) -> None: ...


class Threads:
    """Guarded by: the queues; only the main thread calls `start` and `cancel`."""

    def __init__(self, responses: int, finish: Callable[[Call], None], limit: int) -> None:
        self._responses = responses
        self._finish = finish
        self._limit = limit
        self._count = 0
        self._calls: queue.SimpleQueue[Call] = queue.SimpleQueue()
        # Tasks do not write themselves: an interruption could cut a line, and one write takes many responses.
        self._lines: queue.SimpleQueue[bytes | queue.SimpleQueue[None]] = queue.SimpleQueue()
        self._interrupting = threading.Lock()
        self.background(self._write)

    def background(self, run: Callable[[], object]) -> None:
        threading.Thread(target=run, daemon=True).start()

    def wait_readable(self, descriptor: int) -> None:
        """A blocking read holds up no other thread."""

    def send(self, line: bytes) -> None:
        self._lines.put(line)
        while self._lines.qsize() > BACKLOG_LINES:
            time.sleep(0.001)

    def flush(self) -> None:
        # An interruption could leave the lock of an `Event` locked, and the writer waiting for it.
        written: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._lines.put(written)
        written.get()

    def _write(self) -> None:
        while True:
            items = [self._lines.get()]
            items += [self._lines.get() for _ in range(self._lines.qsize())]
            write_all(self._responses, [item for item in items if isinstance(item, bytes)])
            for item in items:
                if not isinstance(item, bytes):
                    item.put(None)
            del items, item

    def start(self, call: Call, active: int) -> None:
        self._calls.put(call)
        if self._count < min(active, self._limit):
            self._count += 1
            self.background(self._serve)

    def _serve(self) -> None:
        thread = threading.get_ident()
        interrupt = functools.partial(self._interrupt, thread)
        while True:
            call = self._calls.get()
            try:
                try:
                    call.interrupt = functools.partial(interrupt, call)
                    call.run()
                finally:
                    call.interrupt = None
                    if call.is_cancelled:
                        self._withdraw_interruption(thread)
            except Cancelled as error:
                # It came when the function had just ended. Each call gets only one.
                call.interrupt = None
                if call.response is None:
                    call.fail(error)
            if call.is_cancelled:
                _release_logging_locks()
            self._finish(call)

    def cancel(self, call: Call) -> None:
        with self._interrupting:
            call.is_cancelled = True
            if interrupt := call.interrupt:
                interrupt()

    def _interrupt(self, thread: int, call: Call) -> None:
        """The exception is raised when the thread next runs Python code, so a blocked one never continues its task."""
        frames = traceback.walk_stack(sys._current_frames()[thread])
        own = list(itertools.takewhile(lambda entry: entry[0].f_code is not Call.run.__code__, frames))
        lines = traceback.StackSummary.extract(reversed(own)).format()
        stack = failures.readable(["Interrupted at (most recent call last):\n", *lines])
        if not _try_to_interrupt(thread):
            self.background(functools.partial(self._interrupt_later, thread, call))
        timer = threading.Timer(STOP_S, call.report_running, [stack])
        timer.daemon = True
        timer.start()

    def _interrupt_later(self, thread: int, call: Call) -> None:
        """Ends with the call, or with the process, which the node retires if the call does not stop."""
        while True:
            time.sleep(RETRY_S)
            with self._interrupting:
                if call.interrupt is None or _try_to_interrupt(thread):
                    return

    def _withdraw_interruption(self, thread: int) -> None:
        with self._interrupting:
            _set_async_exception(thread, None)


def _try_to_interrupt(thread: int) -> bool:
    """Not while it acquires a lock: the exception would come before the `try` that releases it, and block other tasks.

    `wait` acquires a lock of its own, and `_release_logging_locks` repairs logging, so that polling loops do stop.
    """
    frame = sys._current_frames()[thread]
    module, function = frame.f_globals.get("__name__"), frame.f_code.co_name
    line = linecache.getline(frame.f_code.co_filename, frame.f_lineno or 0)
    is_entering_condition = (module, function) == ("threading", "__enter__")
    if is_entering_condition or (module not in ("threading", "logging") and ".acquire(" in line):
        return False
    _set_async_exception(thread, Cancelled)
    return True


def _release_logging_locks() -> None:
    """A thread that waited for one of them is interrupted right after it got it, before the `try` that releases it."""
    logging = sys.modules.get("logging")
    handlers = [reference() for reference in list(getattr(logging, "_handlerList", ()))]
    for lock in (getattr(logging, "_lock", None), *(getattr(handler, "lock", None) for handler in handlers)):
        while lock is not None and hasattr(lock, "_is_owned") and lock._is_owned():
            lock.release()


def _set_async_exception(thread: int, kind: type[BaseException] | None) -> None:
    ctypes = importlib.import_module("ctypes")
    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), kind and ctypes.py_object(kind))


class Greenlets:
    """Guarded by: gevent's one thread."""

    def __init__(self, responses: int, finish: Callable[[Call], None]) -> None:
        self._gevent = importlib.import_module("gevent")
        self._wait_read = importlib.import_module("gevent.socket").wait_read
        self._loop = self._gevent.get_hub().loop
        self._responses = responses
        self._finish = finish
        self._lines: list[bytes] = []
        self._flushed_at = 0.0

    def background(self, run: Callable[[], object]) -> None:
        self._gevent.spawn(run)

    def wait_readable(self, descriptor: int) -> None:
        self._wait_read(descriptor)

    def send(self, line: bytes) -> None:
        self._lines.append(line)
        if time.monotonic() - self._flushed_at > FLUSH_S:
            self.flush()
        elif len(self._lines) == 1:
            self._loop.run_callback(self.flush)

    def flush(self) -> None:
        lines, self._lines = self._lines, []
        write_all(self._responses, lines)
        self._flushed_at = time.monotonic()

    def start(self, call: Call, active: int) -> None:
        self._gevent.spawn_raw(self._run, call)

    def _run(self, call: Call) -> None:
        call.interrupt = functools.partial(self._gevent.getcurrent().throw, Cancelled)
        call.run()
        call.interrupt = None
        self._finish(call)

    def cancel(self, call: Call) -> None:
        call.is_cancelled = True
        # Only the hub may switch into a greenlet.
        self._loop.run_callback(lambda: call.interrupt and call.interrupt())


class EventLoop:
    """For coroutines. Guarded by: the loop's thread, or greenlet."""

    def __init__(self, engine: Engine, finish: Callable[[Call], None]) -> None:
        self._asyncio = importlib.import_module("asyncio")
        self._loop = self._asyncio.new_event_loop()
        self._finish = finish
        # The loop refers to its tasks only weakly.
        self._tasks: dict[Call, Any] = {}
        engine.background(self._loop.run_forever)

    def start(self, calls: list[Call]) -> None:
        self._loop.call_soon_threadsafe(self._create_tasks, calls)

    def _create_tasks(self, calls: list[Call]) -> None:
        for call in calls:
            self._tasks[call] = self._loop.create_task(self._run(call))

    async def _run(self, call: Call) -> None:
        call.interrupt = self._asyncio.current_task().cancel
        await call.run_async()
        call.interrupt = None
        del self._tasks[call]
        self._finish(call)

    def cancel(self, call: Call) -> None:
        call.is_cancelled = True
        self._loop.call_soon_threadsafe(lambda: call.interrupt and call.interrupt())
