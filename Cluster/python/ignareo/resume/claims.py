"""A local worker's record that a call is about to start.

The client submits rows far ahead, and its cluster's journal dies with it. Only the worker knows which rows have merely
waited.
"""

from __future__ import annotations

import contextlib
import itertools
import os
from _queue import SimpleQueue  # gevent patches the one in `queue`, even if it leaves threads alone.
from typing import NamedTuple

from ignareo.errors import TaskError
from ignareo.gate.mailbox import native
from ignareo.resume import database

REFUSAL = "a call of map cannot start, because "


class _Request(NamedTuple):
    job: tuple[str, str]
    """Its directory and its run."""
    key: bytes
    reply: SimpleQueue[str | None]


class _Claims:
    """A thread of its own commits the claims of many threads at once, and no timeout interrupts its transaction.

    Guarded by: the queue; `_starting` for `_is_started`.
    """

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._requests: SimpleQueue[_Request] = SimpleQueue()
        self._starting = native("allocate_lock")()
        self._is_started = False

    def claim(self, directory: str, run: str, key: str) -> None:
        """It also blocks other greenlets and coroutines: if they ran first, a claimed call could be left waiting."""
        with self._starting:
            if not self._is_started:
                native("start_new_thread")(self._serve, ())
                self._is_started = True
        request = _Request((directory, run), bytes.fromhex(key), SimpleQueue())
        self._requests.put(request)
        if failure := request.reply.get():
            message = f"{REFUSAL}{directory} cannot record it: {failure}"
            raise TaskError(message, code="rejected", retryable=False, effect=False)

    def _serve(self) -> None:
        while True:
            requests = [self._requests.get()]
            requests += [self._requests.get() for _ in range(self._requests.qsize())]
            for (directory, run), group in itertools.groupby(requests, lambda request: request.job):
                members = list(group)
                try:
                    failure = _commit(directory, run, [request.key for request in members])
                except Exception as error:  # Each request needs a reply.
                    failure = repr(error)
                for request in members:
                    request.reply.put(failure)


def _commit(directory: str, run: str, keys: list[bytes]) -> str | None:
    """The connection does not stay open: the last one to close deletes files, and that must be the client's."""
    with contextlib.closing(database.connect(directory)) as connection, database.transaction(connection):
        # A worker outlives its killed client for a moment.
        if connection.execute("SELECT run FROM job").fetchone() != (run,):
            return "a later run has taken over"
        # The second copy of a repeatable task may start after the first one's result is stored.
        connection.executemany(
            "INSERT OR REPLACE INTO rows (key, run, state) SELECT ?, ?, ? "
            "WHERE NOT EXISTS (SELECT 1 FROM rows WHERE key = ? AND state = ?)",
            [(key, run, database.STARTED, key, database.OK) for key in keys],
        )
    return None


_claims = _Claims()
claim = _claims.claim
os.register_at_fork(after_in_child=_claims.reset)
