"""Starts the program for one job, and reads its events."""

from __future__ import annotations

import contextlib
import datetime
import functools
import json
import os
import socket
import subprocess
import tempfile
import threading
import weakref
from collections.abc import Iterable, Mapping
from typing import IO, Any

from ignareo.executable import find_program, program_environment
from ignareo.jobs import messages

READ_BYTES = 1 << 16
OUTPUT_BYTES = 1 << 16
START_S = 60.0
STOP_S = 5.0
"""A program that takes longer waits for the responses to its writes, and is left to finish that."""

_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()
"""Guarded by: the GIL."""


class Command:
    """A command of the program. No value goes on its command line, which other users can read."""

    def __init__(
        self, name: str, operands: list[str], flags: Mapping[str, Any], environment: Mapping[str, str], keeps: object
    ) -> None:
        """`keeps` is a cluster that would stop with its last reference."""
        self.program, self.name, self.environment, self._keeps = find_program(), name, environment, keeps
        check_keywords(self.program, name, tuple(flags))
        self.flags = {keyword: snapshot(keyword, value) for keyword, value in flags.items()}
        self.flags["--"] = snapshot("url", operands)


def snapshot(keyword: str, value: Any) -> Any:
    """A copy that has only the types of JSON."""

    def convert(other: Any) -> Any:
        if isinstance(other, os.PathLike):
            return os.fspath(other)
        if isinstance(other, datetime.datetime):
            return other.astimezone().isoformat()
        if isinstance(other, Iterable) and not isinstance(other, bytes):
            return dict(other) if isinstance(other, Mapping) else list(other)
        raise TypeError(f"cannot take a value of the type {type(other).__name__}")

    try:
        return json.loads(json.dumps(value, default=convert, allow_nan=False))
    except (TypeError, ValueError) as error:
        raise type(error)(f"{keyword}=: {error}") from None


@functools.lru_cache(maxsize=64)
def check_keywords(program: str, name: str, keywords: tuple[str, ...]) -> None:
    """Only the program knows its flags. Without values and operands, it checks their names and then gives up."""
    done = subprocess.run(
        [program, name, "--events", "--flags-from=/dev/stdin"],
        input=json.dumps(dict.fromkeys(keywords)).encode(),
        env={name: value for name, value in os.environ.items() if not name.startswith("IGNAREO_")},
        capture_output=True,
        timeout=START_S,
        check=False,
    )
    error = messages.failure(name, done.returncode, done.stderr.decode(errors="replace"))
    if not isinstance(error, ValueError):
        raise error


class Process:
    """The program stops its job when the socket closes, so also when this process is killed.

    Guarded by: one loop reads it at a time; any thread may stop it.
    """

    def __init__(self, command: Command, tasks: IO[bytes] | None) -> None:
        self._name, self._owner = command.name, os.getpid()
        self._unread = bytearray()
        # Unlike a pipe, a socket cooperates with gevent, and its shutdown wakes a blocked reader.
        self._socket, theirs = socket.socketpair()
        with theirs, contextlib.ExitStack() as on_error, tempfile.TemporaryFile() as flags:
            _sockets.add(on_error.enter_context(self._socket))
            self._socket.settimeout(None)
            self._output = on_error.enter_context(tempfile.TemporaryFile())
            flags.write(json.dumps(command.flags).encode())
            flags.seek(0)
            # In its own session, so that Ctrl-C reaches only this process.
            self._process = subprocess.Popen(
                [command.program, command.name, "--events", f"--flags-from=/dev/fd/{flags.fileno()}"],
                stdin=tasks or subprocess.DEVNULL,
                stdout=theirs.fileno(),
                stderr=self._output,
                pass_fds=[flags.fileno()],
                env={**program_environment(), **command.environment},
                start_new_session=True,
            )
            on_error.pop_all()

    def read(self) -> list[dict[str, Any]] | None:
        """Waits for events, which the job's own timeouts bound. None once the program has ended."""
        if os.getpid() != self._owner:
            raise RuntimeError("a forked process cannot read its parent's job")
        data = self._socket.recv(READ_BYTES)
        self._unread += data
        if b"\n" not in data:
            return [] if data else None
        lines, _, self._unread = self._unread.rpartition(b"\n")
        # One call of the parser for all of them takes half the time.
        events: list[dict[str, Any]] = json.loads(b"[" + lines.replace(b"\n", b",") + b"]")
        return events

    async def readable(self) -> None:
        import asyncio  # noqa: PLC0415 - It takes longer to import than a small job takes to run.

        loop, ready = asyncio.get_running_loop(), asyncio.Event()
        # A duplicate stays registered if another task stops the job meanwhile.
        with self._socket.dup() as watched:
            _sockets.add(watched)
            loop.add_reader(watched.fileno(), ready.set)
            try:
                await ready.wait()
            finally:
                loop.remove_reader(watched.fileno())

    def failure(self, offset: int) -> Exception:
        """Why the program has ended early."""
        status = self._process.wait(START_S)
        self._output.seek(max(0, self._output.seek(0, os.SEEK_END) - OUTPUT_BYTES))
        return messages.failure(self._name, status, self._output.read().decode(errors="replace"), offset)

    def stop(self, *, waits: bool) -> None:
        with contextlib.suppress(OSError):  # A fork has closed it.
            self._socket.shutdown(socket.SHUT_RDWR)
        self._socket.close()
        self._output.close()
        try:
            self._process.wait(STOP_S if waits else 0)
        except subprocess.TimeoutExpired:
            with contextlib.suppress(RuntimeError):  # The interpreter is exiting.
                threading.Thread(target=self._process.wait, name="ignareo-job", daemon=True).start()


def _disown_all() -> None:
    """A forked child must neither stop its parent's jobs nor keep them alive."""
    for inherited in list(_sockets):
        inherited.close()


os.register_at_fork(after_in_child=_disown_all)
