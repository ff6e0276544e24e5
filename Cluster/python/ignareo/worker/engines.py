"""What runs calls side by side and interrupts them: threads, an asyncio event loop, or greenlets.

An engine calls `finish` once on each call that it has started, when that has a response or an awaitable.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import itertools
import linecache
import os
import sys
import threading
import time
import traceback
from _queue import SimpleQueue  # gevent patches the one in `queue`, even if it leaves threads alone.
from collections.abc import Callable
from typing import Any, ClassVar, Protocol

from ignareo.worker import failures
from ignareo.worker.call import Call, Cancelled
from ignareo.worker.outputs import GreenletOutput, Output, ThreadOutput

RETRY_S = 0.002
STOP_S = 0.1
"""A thread that runs for so long after its interruption is in a blocking call."""
JOIN_S = 1.0


class Engine(Protocol):
    """For functions that block. Several channels may share one."""

    def start(self, call: Call) -> None: ...
    def cancel(self, call: Call) -> None: ...
    def background(self, run: Callable[[], object]) -> None: ...
    def buffered(self, pipe: Output) -> Output:
        """An output that its calls can use side by side."""

    def close(self) -> None:
        """Its threads or greenlets end when their calls have."""


class Threads:
    """Starts a thread only when all others are busy.

    Guarded by: the queue; `_starting` for `_threads`. `_unfinished` is changed by single set operations.
    """

    def __init__(self, limit: int, *, name: str = "", starts_daemons: bool = True) -> None:
        """`starts_daemons` is the default for the threads that calls start."""
        self._limit = limit
        self._name = name or "ignareo-task"
        self._starts_daemons = starts_daemons
        self._threads: list[threading.Thread] = []
        self._unfinished: set[Call] = set()
        self._calls: SimpleQueue[Call | None] = SimpleQueue()
        self._starting = threading.Lock()
        self._interrupting = threading.Lock()

    def background(self, run: Callable[[], object]) -> None:
        threading.Thread(target=run, name="ignareo-engine", daemon=True).start()

    def buffered(self, pipe: Output) -> Output:
        return ThreadOutput(pipe)

    def start(self, call: Call) -> None:
        self._unfinished.add(call)
        self._calls.put(call)
        with self._starting:
            if len(self._threads) < min(len(self._unfinished), self._limit):
                self._add_thread()

    def _add_thread(self) -> None:
        thread = threading.Thread(target=self._serve, name=f"{self._name}_{len(self._threads)}", daemon=True)
        try:
            thread.start()
        except RuntimeError:
            # The system allows no more threads, so the call waits for one of the others.
            if not self._threads:
                raise
        else:
            self._threads.append(thread)

    def close(self) -> None:
        with self._starting:
            threads, self._limit = self._threads, 0
        for _ in threads:
            self._calls.put(None)
        # A thread in a blocking call may never end.
        deadline = time.monotonic() + (0 if self._unfinished else JOIN_S)
        for thread in threads:
            if thread is not threading.current_thread():
                thread.join(max(0, deadline - time.monotonic()))

    def _serve(self) -> None:
        # New threads inherit this. Python has already decided not to wait for this one, whose call may block for good.
        threading.current_thread()._daemonic = self._starts_daemons  # type: ignore[attr-defined]
        thread = threading.get_ident()
        interrupt = functools.partial(self._interrupt, thread)
        while call := self._calls.get():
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
            # Before the response, which makes the node send the next call.
            self._unfinished.discard(call)
            call.finish()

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

    def __init__(self, *, reuses: bool = False) -> None:
        """Unless it `reuses` greenlets, each call has its own greenlet-local variables."""
        self._gevent = importlib.import_module("gevent")
        self._loop = self._gevent.get_hub().loop
        self._reuses = reuses
        self._calls = importlib.import_module("gevent.queue").Queue()
        self._idle = 0

    def background(self, run: Callable[[], object]) -> None:
        self._gevent.spawn(run)

    def buffered(self, pipe: Output) -> Output:
        return GreenletOutput(pipe)

    def start(self, call: Call) -> None:
        if self._idle:
            self._idle -= 1
            self._calls.put(call)
        else:
            self._gevent.spawn_raw(self._serve, call)

    def close(self) -> None:
        idle, self._idle, self._reuses = self._idle, 0, False
        for _ in range(idle):
            self._calls.put(None)

    def _serve(self, call: Call | None) -> None:
        while call:
            call.interrupt = functools.partial(self._gevent.getcurrent().throw, Cancelled)
            call.run()
            call.interrupt = None
            call.finish()
            if not self._reuses:
                return
            self._idle += 1
            call = self._calls.get()

    def cancel(self, call: Call) -> None:
        call.is_cancelled = True
        # Only the hub may switch into a greenlet.
        self._loop.run_callback(lambda: call.interrupt and call.interrupt())


class EventLoop:
    """For coroutines. A process has one, because a global client or lock stays bound to the first loop that uses it.

    Guarded by: the loop's thread, or greenlet; `_creating` for `_shared`.
    """

    _shared: ClassVar[EventLoop | None] = None
    # gevent may patch `threading` after this import, so no greenlet may yield while it holds the lock.
    _creating: ClassVar[Any] = threading.Lock()

    @classmethod
    def shared(cls, engine: Engine) -> EventLoop:
        with cls._creating:
            cls._shared = cls._shared or cls(engine)
            return cls._shared

    @classmethod
    def forget(cls) -> None:
        cls._shared, cls._creating = None, threading.Lock()

    def __init__(self, engine: Engine) -> None:
        self._asyncio = importlib.import_module("asyncio")
        self._loop = self._asyncio.new_event_loop()
        # The loop refers to its tasks only weakly.
        self._tasks: dict[Call, Any] = {}
        engine.background(self._run_forever)

    def _run_forever(self) -> None:
        while True:
            # asyncio stops its loop when a task that a call has created raises one of these.
            with contextlib.suppress(SystemExit, KeyboardInterrupt):
                self._loop.run_forever()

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
        call.finish()

    def cancel(self, call: Call) -> None:
        call.is_cancelled = True
        self._loop.call_soon_threadsafe(lambda: call.interrupt and call.interrupt())


os.register_at_fork(after_in_child=EventLoop.forget)
