"""The lines from the node: tasks for the server, and replies for the requests that wait at the gate."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable

from ignareo.gate.client import REPLY, Gate
from ignareo.gate.mailbox import Mailbox, native, wait_readable
from ignareo.shipping import uses_gevent

READ_BYTES = 1 << 18


class Inbox:
    """The server reads until a permit is needed, and then a thread or greenlet does. The server itself may be what
    waits for the permit, in an initializer or an import.

    Guarded by: `_lock` for the handover. Only one thread at a time is in `_read`.
    """

    def __init__(self, descriptor: int, gate: Gate) -> None:
        self._descriptor = descriptor
        self._gate = gate
        self._unfinished: list[bytes] = []
        self._lock = native("allocate_lock")()
        self._main_thread = native("get_ident")()
        self._server_reads = False
        self._needs_thread = False
        self._backlog: Mailbox[bytes | None] | None = None
        """Bounded by the tasks that the node gives a process."""

    def next(self) -> bytes | None:
        """Whole lines, without replies; None at the end."""
        with self._lock:
            backlog = self._backlog
            self._server_reads = backlog is None
        if backlog is not None:
            return backlog.get()
        lines = self._read(wait_readable)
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
            if self._is_cooperative():
                sys.modules["gevent"].spawn_raw(self._forward, self._backlog, wait_readable)
            else:
                native("start_new_thread")(self._forward, (self._backlog, lambda _: None))

    def _is_cooperative(self) -> bool:
        """A thread would contend with the greenlets for the GIL. Only the main thread's hub is sure to keep running."""
        return uses_gevent() and native("get_ident")() == self._main_thread

    def _forward(self, backlog: Mailbox[bytes | None], wait: Callable[[int], object]) -> None:
        try:
            while (lines := self._read(wait)) is not None:
                if lines:
                    backlog.put(lines)
        finally:
            backlog.put(None)

    def _read(self, wait: Callable[[int], object]) -> bytes | None:
        wait(self._descriptor)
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
