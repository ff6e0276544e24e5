"""The lines from the node: tasks for the server, and replies for the requests that wait at the gate."""

from __future__ import annotations

import os
from collections.abc import Callable

from ignareo.gate.client import REPLY, Gate
from ignareo.gate.mailbox import Mailbox, native

READ_BYTES = 1 << 18


class Inbox:
    """The server reads until a permit is needed, and then a thread does. The server itself may be what waits for the
    permit, in an initializer or an import.

    Guarded by: `_lock` for the handover. Only one thread at a time is in `_read`.
    """

    def __init__(self, descriptor: int, gate: Gate) -> None:
        self._descriptor = descriptor
        self._gate = gate
        self._unfinished: list[bytes] = []
        self._lock = native("allocate_lock")()
        self._server_reads = False
        self._needs_thread = False
        self._backlog: Mailbox[bytes | None] | None = None
        """Bounded by the tasks that the node gives a process."""

    def next(self, wait: Callable[[int], object]) -> bytes | None:
        """Whole lines, without replies; None at the end. `wait` returns once a descriptor may be read."""
        with self._lock:
            backlog = self._backlog
            self._server_reads = backlog is None
        if backlog is not None:
            return backlog.get()
        wait(self._descriptor)
        lines = self._read()
        with self._lock:
            self._server_reads = False
            self._hand_over()
        return lines

    def expect_replies(self) -> None:
        if not self._needs_thread:
            with self._lock:
                self._needs_thread = True
                self._hand_over()

    def _hand_over(self) -> None:
        if self._needs_thread and not self._server_reads and self._backlog is None:
            self._backlog = Mailbox()
            native("start_new_thread")(self._forward, (self._backlog,))

    def _forward(self, backlog: Mailbox[bytes | None]) -> None:
        try:
            while (lines := self._read()) is not None:
                if lines:
                    backlog.put(lines)
        finally:
            backlog.put(None)

    def _read(self) -> bytes | None:
        data = os.read(self._descriptor, READ_BYTES)
        if not data:
            self._gate.fail("the node is stopping")
            last, self._unfinished = b"".join(self._unfinished), []
            return last or None
        whole, has_break, rest = data.rpartition(b"\n")
        if not has_break:
            self._unfinished.append(rest)
            return b""
        text, self._unfinished = b"".join([*self._unfinished, whole]), [rest]
        if not self._needs_thread:
            return text
        lines = text.split(b"\n")
        self._gate.take([line for line in lines if line.startswith(REPLY)])
        return b"\n".join(line for line in lines if not line.startswith(REPLY))
