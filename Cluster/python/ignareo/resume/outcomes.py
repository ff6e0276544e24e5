"""The client's reads from a resume directory."""

from __future__ import annotations

import contextlib
import functools
import sqlite3
from collections.abc import Iterator
from typing import Any

from ignareo.errors import JobError
from ignareo.resume import database, records
from ignareo.resume.database import FAILED, OK, STARTED
from ignareo.resume.records import Record

INLINE_CHARACTERS = 200
"""A longer value is read only when it is yielded, so that a map's lookahead takes little memory."""
LOOKUP = (
    f"SELECT batch, state, origin, CASE WHEN state != '{OK}' OR length(outcome) <= {INLINE_CHARACTERS} "
    "THEN outcome END FROM rows WHERE key = ?"
)
OCCURRENCES = "SELECT batch, state, origin, outcome FROM rows WHERE key BETWEEN ? AND ? AND +rowid <= ? LIMIT 20"


class StoredOutcomes:
    """It has its own connection, because results may be read after the job has released its directory.

    Guarded by: as `Rows`.
    """

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._connection = database.connect(directory)
        # The rows of this run come after it.
        self._last_row = self._select("SELECT coalesce(max(rowid), 0) FROM rows")[0]

    @property
    def has_earlier_rows(self) -> bool:
        return bool(self._last_row)

    @functools.cached_property
    def has_successes(self) -> bool:
        """Those of earlier runs."""
        return bool(self._select("SELECT 1 FROM rows WHERE state = ? AND rowid <= ?", OK, self._last_row))

    def find(self, key: bytes) -> Record | None:
        """None if its call has never started. A long value is left out."""
        row = self._select(LOOKUP, key)
        return _record(*row) if row else None

    def occurrences(self, digest: bytes) -> Iterator[Record]:
        """Of the first few equal rows with this content, whose calls an earlier run has started."""
        with self._reporting():
            # A key is the digest, and the digits of its occurrence.
            rows = self._connection.execute(OCCURRENCES, (digest, digest + b":", self._last_row)).fetchall()
        return filter(None, (_record(*row) for row in rows))

    def failures(self) -> Iterator[Record]:
        query = "SELECT state, origin, outcome FROM rows WHERE state = ? AND batch IS NULL"
        with self._reporting():
            yield from map(Record._make, self._connection.execute(query, (FAILED,)))

    def value(self, key: bytes) -> str:
        return str(self._select("SELECT outcome FROM rows WHERE key = ?", key)[0])

    def _select(self, query: str, *parameters: object) -> Any:
        with self._reporting():
            return self._connection.execute(query, parameters).fetchone()

    @contextlib.contextmanager
    def _reporting(self) -> Iterator[None]:
        try:
            yield
        except sqlite3.Error as error:
            raise JobError(f"the job's state in {self._directory} cannot be read: {error}") from error

    def close(self) -> None:
        self._connection.close()

    def __del__(self) -> None:
        if hasattr(self, "_connection"):
            self.close()


def _record(batch: str | None, state: str | None, origin: str | None, outcome: str | None) -> Record | None:
    return Record(STARTED, None, None) if batch else Record(state, origin, outcome) if state else None


class StoredRow:
    """A `Pending` result that an earlier run has stored.

    Guarded by: as `Rows`.
    """

    __slots__ = ("_key", "_outcomes", "_position", "_record", "is_breakdown")

    def __init__(self, outcomes: StoredOutcomes, key: bytes, record: Record, position: int) -> None:
        self._outcomes = outcomes
        self._key = key
        self._record = record
        self._position = position
        self.is_breakdown = False

    def done(self) -> bool:
        return True

    def exception(self, timeout: float | None = None) -> None:
        """Only `result` decodes the outcome."""

    def result(self, timeout: float | None = None) -> Any:
        record = self._record
        if record.state == OK and record.outcome is None:
            try:
                record = record._replace(outcome=self._outcomes.value(self._key))
            except JobError:
                self.is_breakdown = True
                raise
        return records.load(record, self._position)
