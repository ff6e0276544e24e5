"""Decides for each input of a resumable `map` whether it runs, or has a stored outcome."""

from __future__ import annotations

import contextlib
import functools
import json
import os
import sqlite3
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from ignareo import tasks
from ignareo.batches import Batches
from ignareo.errors import JobError
from ignareo.futures import Add, Submit, TaskFuture, log
from ignareo.inprocess.invocations import Invocation
from ignareo.mapping import Pending
from ignareo.resume import database, records
from ignareo.resume.database import FAILED, OK, STARTED
from ignareo.resume.identity import Keys
from ignareo.resume.recorder import Recorder
from ignareo.resume.records import Record
from ignareo.resume.recovery import recover
from ignareo.resume.signature import Signature
from ignareo.tasks import Callee, Kind

RESENDABLE = {"unknown": STARTED, "failed": FAILED}
INLINE_CHARACTERS = 200
"""A longer value is read only when it is yielded, so that a map's lookahead takes little memory."""
LOOKUP = (
    f"SELECT batch, state, origin, CASE WHEN state != '{OK}' OR length(outcome) <= {INLINE_CHARACTERS} "
    "THEN outcome END FROM rows WHERE key = ?"
)
NOTICES = {
    STARTED: "some calls of an earlier run have no result, and raise UnknownOutcome. They may have taken effect, so "
    'they are repeated only with resend="unknown", or with repeatable=True if that is harmless',
    FAILED: "some calls have failed in an earlier run, and raise their errors again. They may have taken effect, so "
    'they are repeated only with resend="failed", or with repeatable=True if that is harmless',
}


class Job(NamedTuple):
    """What a call of `map` asks for."""

    fn: Callee
    directory: str
    identify: Callable[..., object] | None
    resends: frozenset[str]
    """The states of the rows that run again."""
    origin: str

    @classmethod
    def of(
        cls, fn: Callee, fields: Mapping[str, Any], options: Mapping[str, Any], *, is_local: bool, ships: bool
    ) -> Job:
        """`fields` are the cluster's, and `options` the keywords `resume`, `id` and `resend`."""
        directory, identify = options["resume"], options["id"]
        if not isinstance(directory, (str, os.PathLike)) or not os.fspath(directory):
            raise TypeError(f'resume= takes the path of a directory, such as "orders", not {directory!r}')
        if identify is not None and not callable(identify):
            raise TypeError(f"id= takes a function of the row, such as `lambda row: row[{identify!r}]`")
        if isinstance(fn, str) and is_local:
            raise ValueError(f"a local cluster resumes only functions, not {fn!r}; for requests, use ignareo.fetch")
        resends = _resends(options["resend"]) | (set(RESENDABLE.values()) if _is_repeatable(fn, fields) else set())
        remote = records.TASK_TYPE if isinstance(fn, str) else records.SHIPPED if ships else records.PREINSTALLED
        return cls(fn, os.path.realpath(directory), identify, resends, records.LOCAL if is_local else remote)


def _resends(given: str | Iterable[str] | None) -> frozenset[str]:
    names = given.replace(",", " ").split() if isinstance(given, str) else given or ()
    with contextlib.suppress(KeyError, TypeError):
        return frozenset(RESENDABLE[name] for name in names)
    raise ValueError(f'resend= takes "unknown", "failed" or ("unknown", "failed"), not {given!r}')


def _is_repeatable(fn: Callee, fields: Mapping[str, Any]) -> bool:
    while isinstance(fn, functools.partial):
        fn = fn.func
    declared = getattr(fn, tasks.MARK, None)
    return {**(declared.fields if isinstance(declared, tasks.Declaration) else {}), **fields}.get("repeatable") is True


class Rows:
    """The `Tasks` of a resumable `map`.

    Guarded by: only one thread uses it at a time.
    """

    def __init__(self, job: Job, batches: Batches, submitter: Callable[[Add], Submit], deadline: float | None) -> None:
        self._job = job
        # They would end with the last reference to their cluster.
        self._batches = batches
        self._submit = submitter(self._add)
        self._position = 0
        self._key = b""
        self._explained: set[str] = set()
        self._recorder = recorder = Recorder(job.directory, job.origin)
        try:
            for warning in recorder.store.begin(Signature.of(job.fn, job.identify)):
                log.warning("%s", warning)
            recover(recorder.store, batches.settings, job.origin, deadline)
            if STARTED in job.resends:
                recorder.store.forget_batches()
            self._claim = b',"claim":[%b,"%b","' % (json.dumps(job.directory).encode(), recorder.store.run.encode())
            self._keys = Keys(job.identify)
            self._outcomes = StoredOutcomes(job.directory)
            recorder.open(batches.open_chain)
        except BaseException:
            recorder.finish()
            raise

    def submit(self, args: tuple[Any, ...]) -> Pending:
        if failure := self._recorder.failure:
            raise failure
        self._position += 1
        self._key = self._keys.next(args)
        record = self._outcomes.find(self._key)
        if record is None or record.state in self._job.resends:
            return self._submit(args, {})
        if record.state != OK and record.state not in self._explained:
            self._explained.add(record.state)
            log.warning("%s: %s", self._job.directory, NOTICES[record.state])
        return StoredRow(self._outcomes, self._key, record, self._position)

    def _add(self, task: bytes, kind: Kind, invocation: Invocation | None = None) -> TaskFuture:
        if kind.is_crawl:
            raise ValueError("map cannot resume crawls; use ignareo.crawl(resume=...)")
        if self._job.origin == records.LOCAL:
            task = b'%b%b%b"]}}' % (task[:-2], self._claim, self._key.hex().encode())
        return self._recorder.add(self._key, self._position, task, kind, invocation)

    def finish(self) -> None:
        self._keys.close()
        self._recorder.finish()

    def cancel(self, _pending: Iterable[Pending]) -> None:
        self._recorder.is_failure_seen = True
        self._recorder.stop()
        self._outcomes.close()


class StoredOutcomes:
    """It has its own connection, because results may be read after the job has released its directory.

    Guarded by: as `Rows`.
    """

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._connection = database.connect(directory)

    def find(self, key: bytes) -> Record | None:
        """None if its call has never started. A long value is left out."""
        batch, *fields = self._select(LOOKUP, key) or (None, None)
        return Record(STARTED, None, None) if batch else Record(*fields) if fields[0] else None

    def value(self, key: bytes) -> str:
        return str(self._select("SELECT outcome FROM rows WHERE key = ?", key)[0])

    def _select(self, query: str, key: bytes) -> Any:
        try:
            return self._connection.execute(query, (key,)).fetchone()
        except sqlite3.Error as error:
            raise JobError(f"the job's state in {self._directory} cannot be read: {error}") from error

    def close(self) -> None:
        self._connection.close()

    def __del__(self) -> None:
        if hasattr(self, "_connection"):
            self.close()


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
