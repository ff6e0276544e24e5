"""Signals under gevent, whose handlers would raise in whichever greenlet runs, and so cut off its call."""

from __future__ import annotations

import contextlib
import importlib
import signal
import sys
from collections.abc import Callable
from typing import Any


def raise_in_main_greenlet(error: BaseException) -> None:
    """For a signal handler. Without gevent, it raises at once."""
    gevent = sys.modules.get("gevent")
    if gevent is None or gevent.getcurrent().parent is None:
        raise error
    hub = gevent.get_hub()
    hub.loop.run_callback(hub.handle_system_error, type(error), error)


class MainGreenletInterrupts:
    """Raises `KeyboardInterrupt` in the main greenlet, unless the program has a handler of its own.

    Guarded by: the main thread.
    """

    def __init__(self) -> None:
        self._gevent = importlib.import_module("gevent")
        self._is_pending = False
        self._replace(signal.default_int_handler, self._handle)

    def close(self) -> None:
        self._replace(self._handle, signal.default_int_handler)

    def _replace(self, old: object, new: Callable[[int, Any], object]) -> None:
        if signal.getsignal(signal.SIGINT) == old:
            with contextlib.suppress(ValueError):  # Only the main thread can set a handler.
                signal.signal(signal.SIGINT, new)

    def _handle(self, *_: object) -> None:
        hub = self._gevent.get_hub()
        # A greenlet that never yields would keep the first one from arriving.
        if self._gevent.getcurrent() in (hub, hub.parent) or self._is_pending:
            raise KeyboardInterrupt
        self._is_pending = True
        hub.loop.run_callback(self._deliver, hub)

    def _deliver(self, hub: Any) -> None:
        self._is_pending = False
        hub.handle_system_error(KeyboardInterrupt, KeyboardInterrupt())
