"""Stores what happens to the tasks of one resumable `map`, before the program can see it."""

from __future__ import annotations

import contextlib
import itertools
import os
import re
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import CancelledError, InvalidStateError
from typing import Any

from ignareo.batching.backlog import Outgoing
from ignareo.batching.chain import Chain
from ignareo.errors import JobError
from ignareo.futures import TaskFuture, log, outcome_of
from ignareo.inprocess.invocations import Invocation, Outcome
from ignareo.resume import claims, records
from ignareo.resume.database import STARTED
from ignareo.resume.records import Record
from ignareo.resume.store import Store
from ignareo.resume.termination import termination
from ignareo.tasks import Kind

SILENT_S = 1.0
"""A longer wait for running calls is explained."""
UNSENDABLE_RESULT = re.compile(r"\S+ returned (an unserializable value|\d+ bytes as JSON)")
"""The message of a worker whose function has succeeded."""

_holders: dict[str, Recorder] = {}
"""By directory, because its file lock only keeps out other processes. Guarded by: the GIL."""
os.register_at_fork(after_in_child=_holders.clear)


class RowFuture(TaskFuture):
    def __init__(self, recorder: Recorder, key: bytes, position: int) -> None:
        super().__init__()
        self._recorder = recorder
        self.key = key
        self.position = position

    def set_cancelled(self) -> None:
        if failure := self._recorder.failure:
            self.fail(failure)
        else:
            super().set_cancelled()


class Recorder:
    """It holds the directory until no more rows come, and every task has ended.

    Guarded by: the GIL. It takes no lock, because the garbage collector may stop it in any thread. `_unfinished` is
    changed by single dictionary operations, and the flags only ever become true.
    """

    _chain: Chain

    def __init__(self, directory: str, origin: str) -> None:
        self._directory = directory
        self._origin = origin
        self._unfinished: dict[RowFuture, None] = {}
        self._is_finished = self._is_stopped = self._is_wait_explained = False
        self._releases = itertools.count()
        self._ended = threading.Event()
        self.failure: JobError | None = None
        """Why it has stopped by itself."""
        self.is_failure_seen = False
        """Also true once the program has left the results, since it then wants no more of them."""
        while (holder := _holders.setdefault(directory, self)) is not self:
            if not holder._is_stopped and (holder._unfinished or not holder._is_finished):
                raise JobError(f"another map of this program is using {directory}; read or close() its results first")
            holder.drain()
        try:
            self.store = Store(directory)
        except BaseException:
            del _holders[directory]
            raise

    def open(self, open_chain: Callable[[Recorder], Chain]) -> None:
        """Call it before `add`."""
        self._chain = open_chain(self)
        termination.watch(self)

    # For the thread that reads the inputs.

    def add(self, key: bytes, position: int, task: bytes, kind: Kind, invocation: Invocation | None) -> RowFuture:
        future = RowFuture(self, key, position)
        future.add_quick_callback(self._remove)
        try:
            # First, so that no Ctrl-C can leave a task behind that `stop` would not find.
            self._unfinished[future] = None
            self._chain.add(task, kind, invocation, future)
        except Exception:
            self._remove(future)
            if self.failure:
                raise self.failure from None
            raise
        return future

    # For any thread.

    def finish(self) -> None:
        """No more rows come."""
        if hasattr(self, "_chain"):
            self._chain.close()
        self._is_finished = True
        self._release_if_idle()

    def stop(self) -> None:
        """Also cancels the calls that have not started, without waiting."""
        was_stopped, self._is_stopped = self._is_stopped, True
        self.finish()
        for future in list(self._unfinished):
            if not (was_stopped and future.cancel_requests):
                self._chain.withdraw_later(future)
            if not future.is_sent:
                future.set_cancelled()

    def drain(self) -> None:
        """Stops it, and returns when the results of the running calls are stored."""
        self.stop()
        while not self._ended.wait(SILENT_S):
            if not self._chain.cancel_retries() and not self._is_wait_explained:
                self._is_wait_explained = True
                log.warning("waiting for the running calls of map, to store their results; Ctrl-C would cut them off")
        self._release_if_idle()

    def abort(self, error: JobError) -> None:
        """Stops it. The cancelled calls raise the error."""
        self._fail(error)
        self.stop()

    def _remove(self, future: RowFuture) -> None:
        self._unfinished.pop(future, None)
        self._release_if_idle()

    def _release_if_idle(self) -> None:
        if not self._is_finished or self._unfinished:
            return
        if next(self._releases) == 0:
            try:
                self.store.close()
            finally:
                _holders.pop(self._directory, None)
                self._ended.set()
        # Each time, because only the main thread can restore the signals' default action.
        termination.forget(self)

    # For the chain's threads.

    def record_tasks(self, batch: str, tasks: Sequence[Outgoing]) -> None:
        """Call it before they are sent. A local worker claims its rows instead."""
        if self._origin != records.LOCAL:
            self.store.record_tasks(batch, [(name, _row(future).key) for name, _, future in tasks])

    def settle(self, results: Sequence[tuple[TaskFuture, dict[str, Any]]], may_have_tags: bool) -> None:
        ended = [(_row(future), *self._interpret(_row(future), result, may_have_tags)) for future, result in results]
        try:
            saved = self.store.save((future.key, record) for future, _, record in ended)
        except JobError as error:
            saved, ended = set(), [(future, Outcome(error=self._fail(error)), None) for future, _, _ in ended]
        if self.failure:
            self.stop()
        # A program that has its last result may delete the directory at once.
        for future, _, _ in ended:
            self._remove(future)
        for future, outcome, record in ended:
            if self.failure and outcome.error is self.failure:
                future.fail(self.failure)
            elif record and record.state == STARTED and future.key in saved:
                future.fail(records.unknown_outcome(record, future.position))
            elif type(outcome.error) is CancelledError:
                future.set_cancelled()
            else:
                with contextlib.suppress(InvalidStateError):
                    outcome.settle(future)

    def _interpret(
        self, future: RowFuture, result: dict[str, Any], may_have_tags: bool
    ) -> tuple[Outcome, Record | None]:
        outcome = outcome_of(result, future.kind, may_have_tags, future.invocation)
        error = outcome.error
        if future.invocation and result["status"] != "cancelled" and type(error) is CancelledError:
            # The cluster is shutting down, and has dropped the outcome or refused a retry.
            return outcome, Record(STARTED, None, None)
        if result["status"] == "ok" and self._origin == records.LOCAL:
            try:
                if error:
                    raise error
                return outcome, records.of_own_value(outcome.value)
            except Exception as cause:  # Pickling runs the value's own code.
                return self._unstorable(future, f"{type(cause).__name__}: {cause}")
        message = result["error"]["message"] if result["status"] == "error" else ""
        if UNSENDABLE_RESULT.match(message):
            return self._unstorable(future, message)
        if message.startswith(claims.REFUSAL):
            # An earlier attempt may have claimed the row, and keeps it unknown.
            return Outcome(error=self._fail(JobError(message))), Record(STARTED, None, None)
        if future.invocation and result["status"] == "error" and error:
            result = records.with_own_error(result, error)
        return outcome, records.of_result(result, self._origin)

    def _unstorable(self, future: RowFuture, reason: str) -> tuple[Outcome, Record | None]:
        """The job stops, because the results of further calls would probably be lost too."""
        message = f"the call has returned, but its result cannot be stored ({reason})"
        advice = 'return a plain value instead. The row counts as failed, and resend="failed" would repeat its call'
        failure = self._fail(JobError(f"map has stopped at input {future.position}: {message}; {advice}"))
        return Outcome(error=failure), records.of_error(message, self._origin)

    def _fail(self, error: JobError) -> JobError:
        self.failure = self.failure or error
        return self.failure


def _row(future: TaskFuture) -> RowFuture:
    assert isinstance(future, RowFuture)
    return future
