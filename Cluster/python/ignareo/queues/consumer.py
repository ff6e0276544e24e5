"""Reads a queue's results page by page, at least once."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any
from urllib.parse import quote

from ignareo import connection
from ignareo.connection import Refusal
from ignareo.errors import ClusterError
from ignareo.futures import log
from ignareo.queues.client import QueueClient, require
from ignareo.queues.cursor import CursorFile
from ignareo.queues.job import JobResult


class Consumer:
    """Guarded by: the thread that runs the loop."""

    def __init__(self, client: QueueClient, file: CursorFile | None, *, follows: bool) -> None:
        self._client = client
        self._file = file
        self._follows = follows
        self._cursor = file.read() if file else ""
        self._acknowledges = True

    def results(self) -> Iterator[JobResult]:
        try:
            # From here on, the queue keeps the results that follow.
            self._acknowledge()
            while True:
                page = self._next_page()
                yield from map(JobResult.of, page["results"])
                # The loop has asked for more, so it is done with the page's last result.
                self._advance(page["cursor"])
                if not page["results"] and not self._follows:
                    return
        except Refusal as refusal:
            if refusal.code == "cursor_gone":
                raise self._cursor_gone(refusal) from None
            if refusal.code == "bad_request" and self._file and self._cursor:
                raise self._file.not_a_cursor() from None
            raise

    def _next_page(self) -> dict[str, Any]:
        # A longer wait would look like a frozen coordinator.
        wait_s = connection.SILENCE_S / 2 if self._follows else 0
        path = f"{self._client.path}/results?wait={wait_s}&after={quote(self._cursor)}"
        return require(self._client.call("GET", path, wait_s=wait_s), "results", "cursor")

    def _advance(self, cursor: str) -> None:
        if self._file and cursor != self._cursor:
            self._file.save(cursor)
        self._cursor = cursor
        # Also an unchanged cursor, because a restarted coordinator may have an older one.
        self._acknowledge()

    def _acknowledge(self) -> None:
        # Without a file, a crash would lose the position, and the acknowledged results would be gone.
        if self._file is None or not self._acknowledges:
            return
        try:
            self._client.call("POST", f"{self._client.path}/ack", {"cursor": self._cursor, "name": self._file.name})
        except Refusal as refusal:
            if refusal.code not in ("forbidden", "too_many_cursors"):
                raise
            self._acknowledges = False
            log.warning("results are not acknowledged, so the queue keeps none for this reader: %s", refusal)

    def _cursor_gone(self, refusal: Refusal) -> ClusterError:
        cursor = refusal.problem.get("resume_cursor") or refusal.problem["cursor"]
        destination = self._file.path if self._file else "a file, and pass that as cursor="
        return ClusterError(f"{refusal} To continue, write {cursor} into {destination}")
