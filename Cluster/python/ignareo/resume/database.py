"""The SQLite file of a resume directory. `Cluster/docs/reference/python-resume.md` describes its format."""

from __future__ import annotations

import contextlib
import sqlite3
from collections.abc import Iterator
from pathlib import Path

FILE = "map.sqlite3"
FORMAT = 1
BUSY_S = 60.0
SCHEMA = (
    "CREATE TABLE job (run TEXT, name TEXT, python TEXT, code TEXT, id_code TEXT)",
    "CREATE TABLE rows (key BLOB PRIMARY KEY, run TEXT, batch TEXT, task TEXT, state TEXT, origin TEXT, outcome TEXT)",
    "CREATE INDEX submitted ON rows (batch, task) WHERE batch IS NOT NULL",
    f"PRAGMA user_version = {FORMAT}",
)
STARTED, OK, FAILED = "started", "ok", "failed"
"""The states of a row. One without a state has only waited."""


def connect(directory: str) -> sqlite3.Connection:
    """It creates no file, so a worker cannot revive a directory that was deleted."""
    uri = f"{Path(directory, FILE).as_uri()}?mode=rw"
    return sqlite3.connect(uri, timeout=BUSY_S, isolation_level=None, check_same_thread=False, uri=True)


@contextlib.contextmanager
def transaction(connection: sqlite3.Connection) -> Iterator[sqlite3.Connection]:
    """Durable also if the machine fails, since a lost claim would repeat a call."""
    connection.execute("PRAGMA synchronous = FULL")
    with connection:
        connection.execute("BEGIN IMMEDIATE")
        yield connection
