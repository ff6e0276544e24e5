"""The process's standard streams: the protocol gets the pipes, and what a task prints is attributed to it."""

from __future__ import annotations

import contextlib
import os
import stat
import sys
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any, Protocol, TextIO

from ignareo.errors import TaskError
from ignareo.gate.client import Gate, source
from ignareo.worker.inbox import Inbox


class Listener(Protocol):
    def printed(self, text: str) -> None: ...
    def flush(self) -> None: ...


listener: ContextVar[Listener | None] = ContextVar("ignareo.listener")
"""The task whose code runs in this context."""


class Pipes:
    """Takes standard input and output. Everything else, subprocesses and libraries in C too, finds an empty input and
    writes into the node's log, or to the client of a local cluster."""

    def __init__(self) -> None:
        self._gate = Gate(lambda line: self.send(line))  # noqa: PLW0108 (`send` is replaced)
        self.inbox = Inbox(os.dup(0), self._gate)
        self.responses = os.dup(1)
        self.send: Callable[[bytes], None] = lambda line: write_all(self.responses, [line])
        """Writes the messages to the gate. Once there is an engine, it must do all writing."""
        self._has_gate = "IGNAREO_WORKER_PERMITS" in os.environ
        source.node = self._open_gate
        self.has_extensions = "IGNAREO_WORKER_PROTOCOL" in os.environ
        """Whether the node knows `hello`, `log` and `cancel`."""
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
        if self.has_extensions:
            sys.stdout = TaskStream(sys.stdout, echoes=bool(relays), flushes_lines=False)
            sys.stderr = TaskStream(sys.stderr, echoes=bool(relays), flushes_lines=True)
            # A task's child process has no thread that would write the messages.
            os.register_at_fork(after_in_child=lambda: listener.set(None))

    def _open_gate(self) -> Gate:
        if not self._has_gate:
            raise TaskError("this node is too old for ignareo.Session and cannot limit its requests; upgrade it")
        self.inbox.expect_replies()
        return self._gate


def write_all(descriptor: int, lines: list[bytes]) -> None:
    data = memoryview(b"".join(lines))
    try:
        while data:
            data = data[os.write(descriptor, data) :]
    except BrokenPipeError:
        os._exit(1)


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
