"""The process's standard streams: the protocol gets the pipes, and what a task prints is attributed to it."""

from __future__ import annotations

import contextlib
import os
import stat
import sys
from contextvars import ContextVar
from typing import Any, Protocol, TextIO

from ignareo.gate.client import source
from ignareo.worker.channel import Channel


class Listener(Protocol):
    def printed(self, text: str) -> None: ...
    def flush(self) -> None: ...


listener: ContextVar[Listener | None] = ContextVar("ignareo.listener")
"""The task whose code runs in this context."""


def open_channel() -> Channel:
    """Moves standard input and output to the channel. Everything else, subprocesses and libraries in C too, finds an
    empty input and writes into the node's log, or to the client of a local cluster."""
    channel = Channel(os.dup(0), os.dup(1), owns_process=True)
    source.node = channel.open_gate
    _replace(0, os.devnull, os.O_RDONLY)
    os.dup2(2, 1)
    relays = os.environ.pop("IGNAREO_PYTHON_OUTPUT", "")
    for descriptor, path in enumerate(filter(None, relays.split(os.pathsep)), 1):
        with contextlib.suppress(OSError):
            # The client may have ended, and another process may have its number.
            if stat.S_ISFIFO(os.stat(path).st_mode):
                _replace(descriptor, path, os.O_WRONLY)
    # In a pipe it would keep what is printed until there are 8 KiB of it.
    sys.stdout.reconfigure(line_buffering=True)  # type: ignore[union-attr]
    sys.stdout = TaskStream(sys.stdout, echoes=bool(relays), flushes_lines=False)
    sys.stderr = TaskStream(sys.stderr, echoes=bool(relays), flushes_lines=True)
    # A task's child process has no thread that would write the messages.
    os.register_at_fork(after_in_child=lambda: listener.set(None))
    return channel


def _replace(descriptor: int, path: str, flags: int) -> None:
    opened = os.open(path, flags)
    os.dup2(opened, descriptor)
    os.close(opened)


class TaskStream:
    """Replaces `sys.stdout` or `sys.stderr`. What is flushed reaches the node even if the process then crashes."""

    def __init__(self, stream: TextIO, *, echoes: bool, flushes_lines: bool) -> None:
        self._flushes_lines = flushes_lines
        self._stream = stream
        self._echoes = echoes

    def write(self, text: str) -> int:
        task = listener.get(None)
        if task is None or self._echoes or not isinstance(text, str):
            self._stream.write(text)
        if task is not None:
            task.printed(text)
            if self._flushes_lines and "\n" in text:
                task.flush()
        return len(text)

    def flush(self) -> None:
        self._stream.flush()
        if task := listener.get(None):
            task.flush()

    def writelines(self, lines: list[str]) -> None:
        self.write("".join(lines))

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)
