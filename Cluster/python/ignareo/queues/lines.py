"""The connections that the threads and greenlets of one process share."""

from __future__ import annotations

import contextlib
import os
from collections import deque
from collections.abc import Callable, Iterator
from typing import Any

from ignareo.addresses import Coordinator
from ignareo.connection import Line, Refusal

IDLE_LINES = 64
"""After a burst of concurrent calls, the lines beyond these are closed."""
ADVICE = "check that it runs, and that Queue(NAME, URL) or IGNAREO_COORDINATOR has its address"


class LinePool:
    """Guarded by: the GIL. It takes no lock, because a fork could copy one that is held, and gevent may patch
    `threading` later. If two threads race for `_process`, the lines of one are closed after their calls."""

    def __init__(self, find_coordinator: Callable[[], Coordinator]) -> None:
        """The coordinator is found at each process's first call. A worker may import the pool on a host without the
        credentials, and a TLS context from before gevent's patch would block all greenlets."""
        self._find_coordinator = find_coordinator
        self._process: _ProcessLines | None = None

    def __reduce__(self) -> tuple[Any, ...]:
        return LinePool, (self._find_coordinator,)

    @contextlib.contextmanager
    def borrow(self) -> Iterator[Line]:
        process = self._process
        if process is None or process.pid != os.getpid():
            self._process = process = _ProcessLines(self._find_coordinator())
        line = process.take()
        try:
            yield line
        except BaseException as error:
            # After an interruption, such as `gevent.Timeout`, the next borrower would read this call's response.
            if not isinstance(error, Refusal):
                line.close()
            raise
        finally:
            process.give_back(line)


class _ProcessLines:
    def __init__(self, coordinator: Coordinator) -> None:
        self.pid = os.getpid()
        self._coordinator = coordinator
        self._idle: deque[Line] = deque()

    def take(self) -> Line:
        try:
            line = self._idle.pop()
        except IndexError:
            return Line(self._coordinator, advice=ADVICE)
        line.close_if_stale()
        return line

    def give_back(self, line: Line) -> None:
        if len(self._idle) < IDLE_LINES:
            self._idle.append(line)
        else:
            line.close()

    def __del__(self) -> None:
        # Closing sends nothing, not even with TLS, while the parent of a forked child has the same sockets.
        for line in self._idle:
            line.close()
