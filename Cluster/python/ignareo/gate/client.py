"""This process's end of the permit messages (Cluster/docs/reference/workers.md)."""

from __future__ import annotations

import atexit
import importlib
import itertools
import json
import os
import time
from collections.abc import Callable
from typing import Any, cast

from ignareo.errors import ClusterError
from ignareo.gate.mailbox import Mailbox, Task, native
from ignareo.gate.waits import Steps, Wait, run

REPLY = b'{"permit":'
"""The start of every reply."""
FIRST_LENIENCY_S = 0.1
Reply = dict[str, Any]
OnHold = Callable[[Reply], None]


class Gate:
    """Guarded by: the GIL; `_waiting` is changed by single dictionary operations."""

    def __init__(self, send: Callable[[bytes], None], *, is_replaceable: bool = False) -> None:
        self._send = send
        self._waiting: dict[int, Mailbox[Reply]] = {}
        self.numbers = itertools.count(1)
        self.failure: str | None = None
        """Why no reply will come any more."""
        self.is_replaceable = is_replaceable
        """Whether the process outlives it, and then sends its requests through another gate."""

    def acquisition(self, permit: int, fields: bytes, task: Task | None, on_hold: OnHold | None = None) -> Steps[None]:
        """Ends when the request may be sent. Call `release` even if this raises.

        Args:
            fields: the members of the message that describe the request, each after a comma.
            on_hold: gets the notice that the host has held the request for five seconds.
        """
        leniency = 0.0
        while True:
            reply = yield from self._ask(permit, fields, task, on_hold)
            if time.time() <= reply.get("expires_ms", float("inf")) / 1e3 + leniency:
                return
            # It grows, so that a process that always lags still makes progress.
            leniency = 2 * leniency + FIRST_LENIENCY_S

    def release(self, permit: int, fields: bytes) -> None:
        self._send(b'{"outcome":%d%b}\n' % (permit, fields))

    def batch_of(self, task: Task) -> str:
        """Empty for a task that was sent directly to its node."""
        if task.batch is None:
            run(self._look_up_batch(task))
        return task.batch or ""

    def expect_coroutines(self) -> None:
        """From now on, sending never blocks, and replies arrive without a call of `_block`."""

    def _look_up_batch(self, task: Task) -> Steps[None]:
        reply = yield from self._ask(next(self.numbers), b"", task, None)
        task.batch = str(reply.get("batch", ""))

    def _ask(self, permit: int, fields: bytes, task: Task | None, on_hold: OnHold | None) -> Steps[Reply]:
        mailbox: Mailbox[Reply] = Mailbox()
        try:
            self._waiting[permit] = mailbox
            if self.failure:
                raise ClusterError(self.failure)
            owner = b',"id":"%b"' % task.name.encode() if task else b""
            self._send(b'{"permit":%d%b%b%b}\n' % (permit, owner, fields, b',"notice":true' if on_hold else b""))
            while True:
                yield Wait(mailbox, task, self._block)
                reply = mailbox.get()
                if not (on_hold and "held" in reply):
                    break
                on_hold(reply)
        finally:
            self._leave(permit, mailbox)
        if task and reply.get("ended"):
            task.raise_if_cancelled()
            # This thread has outlived its task.
            return (yield from self._ask(permit, fields, None, on_hold))
        if "error" in reply:
            # It may be a redirect or a retry, so the message must not suggest that the call had no effect.
            raise ClusterError(f"the client got no permit for its next request: {reply['error']}")
        return reply

    def _block(self, mailbox: Mailbox[Reply], task: Task | None) -> None:
        mailbox.block(task)

    def _leave(self, permit: int, mailbox: Mailbox[Reply]) -> None:
        self._waiting.pop(permit, None)

    def take(self, lines: list[bytes]) -> None:
        for reply in json.loads(b"[%b]" % b",".join(lines)):
            if mailbox := self._waiting.get(reply["permit"]):
                mailbox.put(reply)

    def fail(self, reason: str) -> None:
        self.failure = reason
        for mailbox in list(self._waiting.values()):
            mailbox.put({"error": reason})


class _Source:
    """Finds the gate of this process.

    Guarded by: `_lock`, under which no greenlet yields. `node` is set before any user code runs, and `hosted` is
    changed by single dictionary operations.
    """

    def __init__(self) -> None:
        self.node: Callable[[], Gate] | None = None
        """That of a worker."""
        self.hosted: dict[Callable[[], Gate], Callable[[], bool]] = {}
        """Those of clusters that run their tasks in this process, each with a test for whether it has tasks now."""
        self._lock = native("allocate_lock")()
        self._program: Any = None

    def serves(self, task: Task) -> bool:
        """False in a forked child, and when the task's node has dropped its connection to this process."""
        return task.open_gate == self.node or task.open_gate in self.hosted

    def get(self, task: Task | None = None) -> Gate:
        if opener := task.open_gate if task else self.node:
            return cast(Gate, opener())
        # A request without a task shares the cluster's limits only at the gate of a worker that has tasks.
        for opener, _ in sorted(self.hosted.copy().items(), key=lambda entry: not entry[1]()):
            if not (hosted := opener()).failure:
                return hosted
        if (running := self._program) and not running.failure:
            return cast(Gate, running)
        # Workers never need it.
        start = importlib.import_module("ignareo.gate.program").ProgramGate
        with self._lock:
            if self._program is None or self._program.failure:
                self.stop()
                self._program = start()
            gate: Gate = self._program
            return gate

    def stop(self) -> None:
        if self._program:
            self._program.stop()

    def forget(self) -> None:
        """The replies go to the parent, so a forked child starts its own program."""
        if self._program:
            self._program.disown()
        self.node, self.hosted, self._program, self._lock = None, {}, None, native("allocate_lock")()


source = _Source()
atexit.register(source.stop)
os.register_at_fork(after_in_child=source.forget)
