"""Writes a worker's lines to its node, from threads or from greenlets."""

from __future__ import annotations

import importlib
import os
import threading
import time
from _queue import SimpleQueue  # gevent patches the one in `queue`, even if it leaves threads alone.
from typing import Protocol

BACKLOG_LINES = 20_000
"""Beyond so many unwritten lines, tasks wait for the node."""
FLUSH_S = 0.001
"""Greenlets that never yield delay the hub's callbacks, so lines are written at once if the last write is so old."""


class Output(Protocol):
    def send(self, line: bytes) -> None: ...
    def flush(self) -> None: ...
    def close(self) -> None:
        """Closes the pipe. Later lines are dropped."""


class DirectOutput:
    """Guarded by: only one thread at a time uses it."""

    def __init__(self, descriptor: int, *, exits: bool) -> None:
        """`exits` ends the process when the node no longer reads."""
        self._descriptor: int | None = descriptor
        self._exits = exits

    def send(self, line: bytes) -> None:
        data = memoryview(line)
        try:
            while data and self._descriptor is not None:
                data = data[os.write(self._descriptor, data) :]
        except BrokenPipeError:
            if self._exits:
                os._exit(1)

    def flush(self) -> None:
        """Nothing is buffered."""

    def close(self) -> None:
        descriptor, self._descriptor = self._descriptor, None
        if descriptor is not None:
            os.close(descriptor)


class ThreadOutput:
    """Tasks do not write themselves: an interruption could cut a line, and one write takes many responses.

    Guarded by: the queue. `_is_closed` only ever becomes true.
    """

    def __init__(self, pipe: Output) -> None:
        self._pipe = pipe
        self._items: SimpleQueue[bytes | SimpleQueue[None] | None] = SimpleQueue()
        self._is_closed = False
        threading.Thread(target=self._write, name="ignareo-responses", daemon=True).start()

    def send(self, line: bytes) -> None:
        if not self._is_closed:
            self._items.put(line)
        while self._items.qsize() > BACKLOG_LINES and not self._is_closed:
            time.sleep(0.001)

    def flush(self) -> None:
        # An interruption could leave the lock of an `Event` locked, and the writer waiting for it.
        written: SimpleQueue[None] = SimpleQueue()
        self._items.put(written)
        if not self._is_closed:
            written.get()

    def close(self) -> None:
        self._is_closed = True
        self._items.put(None)

    def _write(self) -> None:
        while self._write_queued():
            pass
        self._pipe.close()

    def _write_queued(self) -> bool:
        """Returns whether the output is still open."""
        items = [self._items.get()]
        items += [self._items.get() for _ in range(self._items.qsize())]
        self._pipe.send(b"".join([item for item in items if isinstance(item, bytes)]))
        for item in items:
            if isinstance(item, SimpleQueue):
                item.put(None)
        return None not in items


class GreenletOutput:
    """Guarded by: gevent's one thread."""

    def __init__(self, pipe: Output) -> None:
        self._pipe = pipe
        self._loop = importlib.import_module("gevent").get_hub().loop
        self._lines: list[bytes] = []
        self._flushed_at = 0.0

    def send(self, line: bytes) -> None:
        self._lines.append(line)
        if time.monotonic() - self._flushed_at > FLUSH_S:
            self.flush()
        elif len(self._lines) == 1:
            self._loop.run_callback(self.flush)

    def flush(self) -> None:
        lines, self._lines = self._lines, []
        self._pipe.send(b"".join(lines))
        self._flushed_at = time.monotonic()

    def close(self) -> None:
        self._pipe.close()
