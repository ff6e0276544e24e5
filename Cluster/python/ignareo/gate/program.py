"""The gate of a script that is no worker."""

from __future__ import annotations

import contextlib
import os
import posix  # Its functions stay unpatched, so they work in every thread under gevent.
import signal
from _queue import SimpleQueue  # gevent patches the one in `queue`, even if it leaves threads alone.

from ignareo.executable import find_program, program_environment
from ignareo.gate.client import Gate, Reply
from ignareo.gate.mailbox import Mailbox, Task, native, wait_readable

READ_BYTES = 1 << 16


class ProgramGate(Gate):
    """The process `ignareo gate`. It ends when its standard input does, so also when this program is killed.

    One of the waiting requests reads the replies for all. A thread for that would cost each request a context switch,
    which adds about a third to the CPU time of a sequential script. An event loop must not block, and may stop while
    others need their replies, so from the first coroutine on, two threads write and read for all.

    Guarded by: the pipe, which keeps lines of up to 4 KiB whole, and `_reader` for `_unread`. `_relay` is set
    once, by `setdefault`.
    """

    def __init__(self) -> None:
        super().__init__(self._send_line)
        self._path = find_program()
        its_input, requests = os.pipe()
        replies, its_output = os.pipe()
        self._requests, self._replies = os.fdopen(requests, "wb", 0), os.fdopen(replies, "rb", 0)
        streams = [(os.POSIX_SPAWN_DUP2, its_input, 0), (os.POSIX_SPAWN_DUP2, its_output, 1)]
        try:
            # In its own process group, so that a script can still send requests after Ctrl-C.
            self.pid = posix.posix_spawn(
                self._path, [self._path, "gate"], program_environment(), file_actions=streams, setpgroup=0
            )
        finally:
            posix.close(its_input)
            posix.close(its_output)
        self._reader: dict[str, Mailbox[Reply]] = {}
        """The mailbox of the request that reads. `setdefault` claims that role in one step, which a lock cannot."""
        self._unread: list[bytes] = []
        self._relay: dict[str, Mailbox[Reply]] = {}
        """The mailbox at which the reading thread waits for that role."""
        self._unwritten: SimpleQueue[bytes] = SimpleQueue()

    def expect_coroutines(self) -> None:
        if not self._relay and self._relay.setdefault("thread", relay := Mailbox[Reply]()) is relay:
            native("start_new_thread")(self._write_for_all, ())
            native("start_new_thread")(self._read_for_all, (relay,))

    def _send_line(self, line: bytes) -> None:
        if self._relay:
            self._unwritten.put(line)
        else:
            self._write(line)

    def _write_for_all(self) -> None:
        while line := self._unwritten.get():
            self._write(line)

    def _read_for_all(self, relay: Mailbox[Reply]) -> None:
        while not self.failure:
            self._read_or_wait(relay)
        self._unwritten.put(b"")
        self._replies.close()

    def _write(self, line: bytes) -> None:
        # The reader reports that the process has ended.
        with contextlib.suppress(BrokenPipeError, ValueError):
            self._requests.write(line)

    def _block(self, mailbox: Mailbox[Reply], task: Task | None) -> None:
        while mailbox.is_empty:
            self._read_or_wait(mailbox)

    def _read_or_wait(self, mailbox: Mailbox[Reply]) -> None:
        if self._reader.setdefault("role", mailbox) is mailbox:
            self._read()
        else:
            mailbox.wait(unless=lambda: not self._reader)

    def _leave(self, permit: int, mailbox: Mailbox[Reply]) -> None:
        """Passes the reader's role to the thread, or else to the newest request, which will likely wait longest."""
        super()._leave(permit, mailbox)
        if self._reader.get("role") is mailbox:
            self._reader.clear()
        if not self._reader and self._relay:
            self._relay["thread"].wake()
        elif not self._reader:
            # In one step: if another thread replaces an entry after `reversed`, CPython may read beyond the dictionary.
            for newest in map(next, map(reversed, [self._waiting.values()])):
                newest.wake()

    def _read(self) -> None:
        if not any(b"\n" in piece for piece in self._unread):
            wait_readable(self._replies.fileno())
            # In one step, so that Ctrl-C loses no reply to another thread.
            self._unread.extend(map(self._replies.read, [READ_BYTES]))
            if not self._unread[-1]:
                self.fail(f"`{self._path} gate` has exited; see its message above, and check its version")
        *lines, rest = b"".join(self._unread).split(b"\n")
        self.take(lines)
        self._unread = [rest]

    def stop(self) -> None:
        """The process has no state to save, so it is killed. It stays for daemon threads that wait at exit."""
        if self._waiting or self._requests.closed:
            return
        self.failure = self.failure or "the program is exiting"
        self._requests.close()
        # Otherwise the thread that reads from it closes it.
        if not self._relay:
            self._replies.close()
        # gevent may have reaped it.
        with contextlib.suppress(ChildProcessError):
            if posix.waitpid(self.pid, os.WNOHANG)[0] == 0:
                posix.kill(self.pid, signal.SIGKILL)
                posix.waitpid(self.pid, 0)

    def disown(self) -> None:
        self._requests.close()
        self._replies.close()
