"""The gate of a script that is no worker."""

from __future__ import annotations

import contextlib
import os
import posix  # Its functions stay unpatched, so they work in every thread under gevent.

from ignareo.executable import find_program, program_environment
from ignareo.gate.client import Gate
from ignareo.gate.mailbox import native

READ_BYTES = 1 << 16
STOP_S = 2.0


class GateProgram:
    """The process `ignareo gate`. It ends when its standard input does, so also when this program is killed.

    Guarded by: the pipe, which keeps lines of up to 4 KiB whole. Only the thread of `_read` reads.
    """

    def __init__(self) -> None:
        self._path = find_program()
        its_input, requests = os.pipe()
        replies, its_output = os.pipe()
        self._requests, self._replies = os.fdopen(requests, "wb", 0), os.fdopen(replies, "rb", 0)
        streams = [(os.POSIX_SPAWN_DUP2, its_input, 0), (os.POSIX_SPAWN_DUP2, its_output, 1)]
        try:
            # In its own process group, so that a script can still send requests after Ctrl-C.
            self._pid = posix.posix_spawn(
                self._path, [self._path, "gate"], program_environment(), file_actions=streams, setpgroup=0
            )
        finally:
            posix.close(its_input)
            posix.close(its_output)
        self.gate = Gate(self._write)
        self._running = native("allocate_lock")()
        self._running.acquire()
        native("start_new_thread")(self._read, ())

    def _write(self, line: bytes) -> None:
        # `_read` reports that the process has ended.
        with contextlib.suppress(BrokenPipeError, ValueError):
            self._requests.write(line)

    def _read(self) -> None:
        rest = b""
        try:
            while data := self._replies.read(READ_BYTES):
                *lines, rest = (rest + data).split(b"\n")
                self.gate.take(lines)
        finally:
            self.gate.fail(f"`{self._path} gate` has exited; see its message above, and check its version")
            self.disown()
            with contextlib.suppress(ChildProcessError):
                posix.waitpid(self._pid, 0)
            self._running.release()

    def stop(self) -> None:
        self._requests.close()
        self._running.acquire(timeout=STOP_S)

    def disown(self) -> None:
        self._requests.close()
        self._replies.close()
