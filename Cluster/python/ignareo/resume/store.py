"""The client's writes to a resume directory."""

from __future__ import annotations

import contextlib
import fcntl
import os
import sqlite3
import threading
import time
from collections.abc import Iterable, Iterator, Mapping

from ignareo.errors import JobError
from ignareo.resume import database
from ignareo.resume.records import Record
from ignareo.resume.signature import Signature

LOCK_FILE = "map.lock"
LOCK_S = 2.0
"""A program that was just killed may still hold the lock."""


class Store:
    """One run's exclusive access. Each method raises `JobError` if the directory cannot be read or written.

    The lock keeps out other processes only, and forked children do not inherit it.
    Guarded by: `_lock`.
    """

    def __init__(self, directory: str) -> None:
        self.directory = directory
        self.run = os.urandom(8).hex()
        # Reentrant, because the garbage collector may close it.
        self._lock = threading.RLock()
        with self._reporting(), contextlib.ExitStack() as resources:
            # Results may hold secrets, and their pickles run code.
            os.makedirs(directory, 0o700, exist_ok=True)
            descriptor = os.open(os.path.join(directory, LOCK_FILE), os.O_RDWR | os.O_CREAT, 0o600)
            resources.callback(os.close, descriptor)
            self._acquire(descriptor)
            # Not `open`: closing a descriptor would release SQLite's locks for an earlier map's unread results.
            if not os.path.lexists(path := os.path.join(directory, database.FILE)):
                database.create(directory)
            elif not os.path.getsize(path):
                # SQLite would delete its log.
                raise self._corruption("is empty")
            self._connection = resources.enter_context(contextlib.closing(database.connect(directory)))
            self._prepare()
            self._resources = resources.pop_all()

    def _acquire(self, descriptor: int) -> None:
        deadline = time.monotonic() + LOCK_S
        while True:
            try:
                return fcntl.lockf(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)  # type: ignore[no-any-return]
            except (BlockingIOError, PermissionError):
                if time.monotonic() > deadline:
                    raise JobError(f"another program is using {self.directory}; wait until it has ended") from None
            time.sleep(LOCK_S / 40)

    def _prepare(self) -> None:
        # Not from the file's header: after a kill of 0.6.0, only the log may have it.
        version = self._connection.execute("PRAGMA user_version").fetchone()[0]
        if version <= 0:
            raise self._corruption("has no format")
        if version > database.FORMAT:
            raise JobError(f"{self.directory} has format {version}, from a newer version of ignareo; upgrade this one")
        self._connection.execute("PRAGMA journal_mode = WAL")
        with self._transaction() as connection:
            connection.execute(database.SETTINGS)

    def _corruption(self, symptom: str) -> JobError:
        return JobError(
            f"the job's state in {self.directory} is corrupt: {database.FILE} {symptom}, as after a copy to a full "
            "disk. Restore the whole directory; if you delete it instead, all rows run again"
        )

    def begin(self, signature: Signature, settings: Mapping[str, str]) -> list[str]:
        """From now on, the workers of earlier runs start no call. Returns warnings.

        A setting keeps its first hash, so that every run with another value warns.
        """
        with self._transaction() as connection:
            stored = connection.execute("SELECT name, python, code, id_code FROM job").fetchone()
            has_rows = connection.execute("SELECT 1 FROM rows LIMIT 1").fetchone()
            warnings = signature.check(Signature(*stored), self.directory) if has_rows else []
            connection.execute("DELETE FROM job")
            connection.execute("INSERT INTO job VALUES (?, ?, ?, ?, ?)", (self.run, *signature))
            if not has_rows:
                connection.execute("DELETE FROM settings")
            connection.executemany("INSERT OR IGNORE INTO settings VALUES (?, ?)", settings.items())
            first = dict(connection.execute("SELECT name, hash FROM settings"))
        if changed := sorted(name for name in settings if settings[name] != first[name]):
            warnings.append(
                f"{signature.name} reads {', '.join(changed)}, which had another value in an earlier run; rows keep "
                f"their results in {self.directory}. For new results, give the job another directory"
            )
        return warnings

    def record_tasks(self, batch: str, tasks: list[tuple[str, bytes]]) -> None:
        """Takes each task's id and its row's key. A row keeps its earlier outcome, in case the task never starts."""
        with self._transaction() as connection:
            connection.executemany("INSERT OR IGNORE INTO rows (key) VALUES (?)", [(key,) for _, key in tasks])
            connection.executemany(
                "UPDATE rows SET batch = ?, task = ? WHERE key = ?", [(batch, task, key) for task, key in tasks]
            )

    def save(self, records: Iterable[tuple[bytes, Record | None]]) -> set[bytes]:
        """None is a task that has had no effect. Returns the keys of the other rows, except those whose task has
        ended before its worker claimed them."""
        saved = set()
        with self._transaction() as connection:
            for key, record in records:
                if record is None:
                    connection.execute("DELETE FROM rows WHERE key = ? AND (state IS NULL OR run = ?)", (key, self.run))
                    connection.execute("UPDATE rows SET batch = NULL, task = NULL WHERE key = ?", (key,))
                elif connection.execute(
                    "UPDATE rows SET state = ?, origin = ?, outcome = ?, batch = NULL, task = NULL "
                    "WHERE key = ? AND (run = ? OR batch IS NOT NULL)",
                    (*record, key, self.run),
                ).rowcount:
                    saved.add(key)
        return saved

    def batches(self) -> list[str]:
        """Those with tasks whose results are not stored."""
        with self._transaction() as connection:
            return [batch for (batch,) in connection.execute("SELECT DISTINCT batch FROM rows WHERE batch IS NOT NULL")]

    def tasks(self, batch: str) -> dict[str, bytes]:
        """The keys of its rows, by the ids of their tasks."""
        with self._transaction() as connection:
            return dict(connection.execute("SELECT task, key FROM rows WHERE batch = ?", (batch,)))

    def forget_batches(self) -> None:
        """Their rows stay unknown, even if the batches turn up again."""
        with self._transaction() as connection:
            connection.execute(
                "UPDATE rows SET state = ?, origin = NULL, outcome = NULL, batch = NULL, task = NULL "
                "WHERE batch IS NOT NULL",
                (database.STARTED,),
            )

    def close(self) -> None:
        with self._lock:
            self._resources.close()

    @contextlib.contextmanager
    def _transaction(self) -> Iterator[sqlite3.Connection]:
        with self._lock, self._reporting(), database.transaction(self._connection) as connection:
            yield connection

    @contextlib.contextmanager
    def _reporting(self) -> Iterator[None]:
        try:
            yield
        except (OSError, sqlite3.Error) as error:
            raise JobError(f"the job's state in {self.directory} cannot be read or written: {error}") from error
