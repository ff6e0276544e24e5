"""Decides for each input of a resumable `map` whether it runs, or has a stored outcome."""

from __future__ import annotations

import functools
import json
import os
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from ignareo import tasks
from ignareo.batching.batches import Batches
from ignareo.errors import JobError
from ignareo.futures import Add, Submit, TaskFuture, log
from ignareo.inprocess.invocations import Invocation
from ignareo.mapping import Pending
from ignareo.resume import records, resending, variables
from ignareo.resume.columns import NewColumns
from ignareo.resume.database import OK, STARTED
from ignareo.resume.identity import Keys
from ignareo.resume.outcomes import StoredOutcomes, StoredRow
from ignareo.resume.recorder import Recorder
from ignareo.resume.recovery import recover
from ignareo.resume.signature import Signature
from ignareo.tasks import Callee, Kind


class Job(NamedTuple):
    """What a call of `map` asks for."""

    fn: Callee
    directory: str
    identify: Callable[..., object] | None
    resends: frozenset[str]
    """Which calls run again, as in `resending`."""
    is_repeatable: bool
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
        is_repeatable = _is_repeatable(fn, fields)
        resends = resending.parse(options["resend"]) | (resending.EVERYTHING if is_repeatable else set())
        remote = records.TASK_TYPE if isinstance(fn, str) else records.SHIPPED if ships else records.PREINSTALLED
        origin = records.LOCAL if is_local else remote
        return cls(fn, os.path.realpath(directory), identify, resends, is_repeatable, origin)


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
            for warning in recorder.store.begin(Signature.of(job.fn, job.identify), variables.hashes(job.fn)):
                log.warning("%s", warning)
            recover(recorder.store, batches.settings, job.origin, deadline)
            if STARTED in job.resends:
                recorder.store.forget_batches()
            self._claim = b',"claim":[%b,"%b","' % (json.dumps(job.directory).encode(), recorder.store.run.encode())
            self._keys = Keys(job.identify)
            self._outcomes = StoredOutcomes(job.directory)
            self._columns = NewColumns(
                self._outcomes, job.directory, has_ids=job.identify is not None, may_repeat=job.is_repeatable
            )
            recorder.open(batches.open_chain)
        except BaseException:
            recorder.finish()
            raise

    def preview(self, calls: Iterable[tuple[Any, ...]]) -> None:
        self._columns.preview(calls)

    def submit(self, args: tuple[Any, ...]) -> Pending:
        if failure := self._recorder.failure:
            raise failure
        self._position += 1
        self._key = self._keys.next(args)
        record = self._outcomes.find(self._key)
        try:
            self._columns.check(args, self._position)
        except JobError as error:
            self._recorder.abort(error)
            raise
        if record is None or resending.covers(self._job.resends, record):
            self._columns.warn()
            return self._submit(args, {})
        if record.state != OK and record.state not in self._explained:
            self._explained.add(record.state)
            log.warning("%s: %s", self._job.directory, self._notice(record.state))
        return StoredRow(self._outcomes, self._key, record, self._position)

    def _notice(self, state: str) -> str:
        if state == STARTED:
            return resending.UNKNOWN_NOTICE
        return resending.failure_notice(self._outcomes.failures(), self._job.resends)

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
