"""SIGTERM and SIGHUP end the process only after its resumable maps have stored their running calls."""

from __future__ import annotations

import _thread
import contextlib
import importlib
import os
import signal
import sys
import time
from collections.abc import Callable
from typing import Any, NoReturn, Protocol

from ignareo.gate.mailbox import native
from ignareo.inprocess.interrupts import raise_in_main_greenlet

SIGNALS = (signal.SIGTERM, signal.SIGHUP)
DEADLINE_S = 30.0
CLEANUP_S = 5.0
"""After the calls are stored, the program has so long for its `finally` blocks."""
ECHO_S = 0.1
"""`timeout` sends one SIGTERM to its child, and at once another to the child's process group."""
POLL_S = 0.02
_signal: Any = importlib.import_module("_signal")
"""Unlike `signal`, it takes and returns a `_Handler` as it is."""


class Map(Protocol):
    def stop(self) -> None: ...
    def drain(self) -> None: ...


class _Handler(int):
    """`signal` reports it as `SIG_DFL`, which it equals, so a program that chains its own handler does not call it."""

    def __call__(self, number: int, _frame: object) -> None:
        termination.handle(number)


class _Termination:
    """Guarded by: the main thread, which alone can set a handler, and runs it. Any thread changes `_maps` and `_masks`,
    by single dictionary operations."""

    def __init__(self) -> None:
        self._maps: dict[Map, None] = {}
        self._installed: dict[int, int | None] = {}
        """The handlers in C behind this one, by signal."""
        self._masks: dict[int, set[Any]] = {}
        """Those of the threads that are forking."""
        self._is_forked = False
        self._signal: int | None = None
        self._deadline = 0.0
        self._first_sigterm: float | None = None

    @property
    def has_begun(self) -> bool:
        return self._signal is not None

    def watch(self, job: Map) -> None:
        """Call it before the map's first task."""
        self._maps[job] = None
        if self._signal is not None:
            raise SystemExit(128 + self._signal)
        if self._is_forked or _is_multiprocessing_child():
            return
        for number in SIGNALS:
            # `getsignal` does not know the handlers of `gevent.signal_handler` and `faulthandler`.
            if _c_handler(number) is None:
                with contextlib.suppress(ValueError):  # This is not the main thread.
                    _signal.signal(number, _Handler(signal.SIG_DFL))
                    self._installed[number] = _c_handler(number)

    def forget(self, job: Map) -> None:
        """Its calls are stored. Outside the main thread, the handler stays, and acts like the default action."""
        self._maps.pop(job, None)
        if not self._maps and self._signal is None:
            self._uninstall()

    def end(self) -> None:
        """The program has ended. After a signal, this does not return."""
        if self._signal is not None:
            self._wait_for_maps(time.sleep)
            for stream in (sys.stdout, sys.stderr):
                with contextlib.suppress(Exception):  # The program may have closed or replaced it.
                    stream.flush()
            _die(self._signal)

    def _uninstall(self) -> None:
        for number, c_handler in list(self._installed.items()):
            if type(_signal.getsignal(number)) is _Handler and _c_handler(number) == c_handler:
                with contextlib.suppress(ValueError):  # This is not the main thread.
                    signal.signal(number, signal.SIG_DFL)
                    del self._installed[number]

    def handle(self, number: int) -> None:
        now = time.monotonic()
        if number == signal.SIGTERM:
            self._first_sigterm = self._first_sigterm or now
            if now - self._first_sigterm > ECHO_S:
                _die(number)
        if self._signal is not None:
            return
        if not self._maps:
            _die(number)
        self._signal, self._deadline = number, now + DEADLINE_S
        try:
            native("start_new_thread")(self._enforce_deadline, (number,))
        except RuntimeError:  # The interpreter is exiting.
            self._stop_maps()
            self.end()
        try:
            raise_in_main_greenlet(SystemExit(128 + number))
        finally:
            # Not here, because the interrupted code may hold a lock. Under gevent, this starts a greenlet.
            _thread.start_new_thread(self._drain_maps, ())

    def _stop_maps(self) -> None:
        for job in list(self._maps):
            job.stop()

    def _drain_maps(self) -> None:
        self._stop_maps()
        for job in list(self._maps):
            job.drain()

    def _wait_for_maps(self, sleep: Callable[[float], None]) -> None:
        while self._maps and time.monotonic() < self._deadline:
            sleep(POLL_S)

    def _enforce_deadline(self, number: int) -> None:
        """For a program that catches `SystemExit`, or that other threads keep alive."""
        self._wait_for_maps(_native_sleep)
        _native_sleep(max(0, min(CLEANUP_S, self._deadline - time.monotonic())))
        _die(number)

    def before_fork(self) -> None:
        """Python would drop a signal that reaches the child before its default action is back."""
        if self._installed:
            self._masks[native("get_ident")()] = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)

    def after_fork(self) -> None:
        if (mask := self._masks.pop(native("get_ident")(), None)) is not None:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    def after_fork_in_child(self) -> None:
        self._maps, self._signal, self._is_forked = {}, None, True
        self._uninstall()
        self.after_fork()


def _is_multiprocessing_child() -> bool:
    """It may have been forked before it imported this module."""
    return "multiprocessing" in sys.modules and sys.modules["multiprocessing"].parent_process() is not None


def _native_sleep(seconds: float) -> None:
    with (lock := native("allocate_lock")()):
        lock.acquire(timeout=seconds)


def _c_handler(number: int) -> int | None:
    """None is the default action."""
    ctypes = importlib.import_module("ctypes")
    handler: int | None = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.c_int)(("PyOS_getsig", ctypes.pythonapi))(number)
    return handler


def _die(number: int) -> NoReturn:
    """Unlike `signal.signal`, it works in any thread."""
    sys.modules["ctypes"].pythonapi.PyOS_setsig(int(number), None)
    signal.raise_signal(number)
    # The first process of a container ignores the default action.
    os._exit(128 + number)


termination = _Termination()
os.register_at_fork(
    before=termination.before_fork,
    after_in_parent=termination.after_fork,
    after_in_child=termination.after_fork_in_child,
)
