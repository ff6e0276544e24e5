"""The SQLite file of a resume directory. `Cluster/docs/reference/python-resume.md` describes its format."""

from __future__ import annotations

import contextlib
import sqlite3
from collections.abc import Iterator
from pathlib import Path

from ignareo.durability import sync_directory

FILE = "map.sqlite3"
FORMAT = 1
BUSY_S = 60.0
SCHEMA = (
    "CREATE TABLE job (run TEXT, name TEXT, python TEXT, code TEXT, id_code TEXT)",
    "CREATE TABLE rows (key BLOB PRIMARY KEY, run TEXT, batch TEXT, task TEXT, state TEXT, origin TEXT, outcome TEXT)",
    "CREATE INDEX submitted ON rows (batch, task) WHERE batch IS NOT NULL",
    f"PRAGMA user_version = {FORMAT}",
)
SETTINGS = "CREATE TABLE IF NOT EXISTS settings (name TEXT PRIMARY KEY, hash TEXT)"
"""A directory of 0.6.0 lacks this table, and that release ignores it."""
STARTED, OK, FAILED = "started", "ok", "failed"
"""The states of a row. One without a state has only waited."""


def create(directory: str) -> None:
    """The file gets its name only when it is whole, so one without a format is corrupt. It needs the lock."""
    draft = Path(directory, f"{FILE}.new")
    # SQLite would apply the log of a deleted database to the new one.
    for name in (draft.name, f"{draft.name}-journal", f"{FILE}-wal", f"{FILE}-shm", f"{FILE}-journal"):
        Path(directory, name).unlink(missing_ok=True)
    draft.touch(0o600)
    with contextlib.closing(connect(directory, draft.name)) as connection, transaction(connection):
        for statement in SCHEMA:
            connection.execute(statement)
    draft.rename(Path(directory, FILE))
    sync_directory(directory)


def connect(directory: str, file: str = FILE) -> sqlite3.Connection:
    """It creates no file, so a worker cannot revive a directory that was deleted."""
    uri = f"{Path(directory, file).as_uri()}?mode=rw"
    return sqlite3.connect(uri, timeout=BUSY_S, isolation_level=None, check_same_thread=False, uri=True)


@contextlib.contextmanager
def transaction(connection: sqlite3.Connection) -> Iterator[sqlite3.Connection]:
    """Durable also if the machine fails, since a lost claim would repeat a call."""
    connection.execute("PRAGMA synchronous = FULL")
    with connection:
        connection.execute("BEGIN IMMEDIATE")
        yield connection
