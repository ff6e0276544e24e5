"""A mock node's leases. It asks for a host's lease before it starts a task, and keeps it until it is recalled."""

import asyncio
import time
from collections.abc import Callable
from typing import Any

from .connection import Connection

POLL_SECONDS = 5
REPORTS_IN_MESSAGE = 2000
ORDERS_ACKNOWLEDGED_AT_ONCE = 64


class Gate:
    def __init__(self, start: Callable[[list[Any]], None]) -> None:
        """start: gets the tasks whose lease was granted."""
        self.start = start
        self.held: set[str] = set()
        self.waiting: dict[str, list[Any]] = {}
        self.session = 0
        # The reports from `offset` on, which the coordinator has not acknowledged.
        self.reports: list[list[object]] = []
        self.offset = 0
        self.received = 0
        self.poll: tuple[Connection, asyncio.TimerHandle] | None = None

    def admits(self, host: bytes, task: object) -> bool:
        """If not, the task waits for the lease. Call `flush` after the last one."""
        key = f"{hash(host) % 2**64:x}"
        if key in self.held:
            return True
        if key not in self.waiting:
            self.reports.append(["want", key, 0])
        self.waiting.setdefault(key, []).append(task)
        return False

    def flush(self) -> None:
        if self.reports:
            self.end_poll()

    def serve(self, message: dict[str, Any], connection: Connection) -> None:
        if message["session"] != self.session:
            self.end_poll()
            self.begin_session(message["session"])
        del self.reports[: max(0, message["received"] - self.offset)]
        self.offset = max(self.offset, message["received"])
        orders = message.get("orders", [])[self.received - message["offset"] :]
        self.received += len(orders)
        self.end_poll()
        self.obey(orders)
        self.poll = connection, asyncio.get_running_loop().call_later(POLL_SECONDS, self.end_poll)
        if self.reports or "overrides" in message or len(orders) >= ORDERS_ACKNOWLEDGED_AT_ONCE:
            self.end_poll()

    def begin_session(self, session: int) -> None:
        self.session, self.offset, self.received = session, 0, 0
        self.reports = [["hold", key, 0] for key in self.held]
        self.reports += [["want", key, 0] for key in self.waiting]
        self.reports.append(["synced"])

    def obey(self, orders: list[list[Any]]) -> None:
        granted = []
        for kind, key, *_ in orders:
            if kind == "grant":
                self.held.add(key)
                granted += self.waiting.pop(key, [])
            elif kind == "recall":
                self.held.discard(key)
                self.reports.append(["release", key, 0, 0])
        self.start(granted)

    def end_poll(self) -> None:
        if self.poll is None:
            return
        (connection, timer), self.poll = self.poll, None
        timer.cancel()
        message: dict[str, object] = {"session": self.session, "received": self.received, "offset": self.offset}
        message["stamp"] = int(time.monotonic() * 1000)
        if self.reports:
            message["reports"] = self.reports[:REPORTS_IN_MESSAGE]
        connection.respond(message)
