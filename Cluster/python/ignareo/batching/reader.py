"""The thread that follows a batch's results and settles its futures."""

from __future__ import annotations

import http.client
import json
import threading
import time
from concurrent.futures import InvalidStateError
from typing import Any

from ignareo.batching.backlog import READER, Backlog
from ignareo.batching.notices import Notices
from ignareo.batching.settings import Settings
from ignareo.connection import Line, Refusal, Stopped
from ignareo.errors import Unreachable
from ignareo.futures import AddedResult, TaskFuture, error_of, log, outcome_of
from ignareo.tasks import PLAIN
from ignareo.values import TAG_BYTES


class Reader:
    """Guarded by: its thread, except for the public fields, where an old value does no harm."""

    def __init__(self, settings: Settings, backlog: Backlog, notices: Notices, batch: str) -> None:
        self._settings = settings
        self._backlog = backlog
        self._notices = notices
        self._line = Line(settings.coordinator, backlog.cancelled)
        self.batch = batch
        self.seq = 0
        """That of the last result that it has taken."""
        self.added_kind = PLAIN
        """How the results of added tasks are decoded."""
        self.has_added = False
        self.result_count = 0
        self.byte_count = 0
        self.final_count: int | None = None
        """The number of submitted tasks, once another batch has replaced this one."""
        self.last_state: str | None = None
        """That of the batch, once its results are read."""

    @property
    def _is_complete(self) -> bool:
        return self.result_count == self.final_count and not self.has_added

    def start(self) -> None:
        threading.Thread(target=self._run, name=READER, daemon=True).start()

    def _run(self) -> None:
        try:
            self.last_state = self._follow()
        except Stopped:
            pass
        except BaseException as error:
            # Retention may delete a replaced batch as soon as it has sent the last result.
            if isinstance(error, Refusal) and error.status == 404 and self._is_complete:
                self.last_state = "done"
            else:
                self._backlog.lose(error)
        finally:
            self._line.close()
            self._backlog.wake_sender()

    def _follow(self) -> str:
        """Returns the batch's last state."""
        patience = self._settings.patience
        had_ended = False
        progressed_at = time.monotonic()
        while True:
            start = self.seq
            failure = self._read_stream()
            has_progressed = self.seq > start
            # This call finds the active coordinator, or waits for one; then the stream resumes.
            batch = self._line.call("GET", f"/batches/{self.batch}", patience=patience)
            state: str = batch["state"]
            is_exhausted = had_ended and not has_progressed and failure is None
            if state != "running" and (self.seq == ended_count(batch) or is_exhausted):
                return state
            if has_progressed or not had_ended:
                progressed_at = time.monotonic()
            elif time.monotonic() - progressed_at > patience:
                raise Unreachable(f"the results of batch {self.batch} cannot be read: {failure}")
            had_ended = state != "running"
            if (not has_progressed and self._backlog.cancelled.wait(0.1)) or self._backlog.failure:
                return state

    def _read_stream(self) -> Exception | None:
        """Returns the error if the stream broke off."""
        path = f"/batches/{self.batch}/results?follow=true&after={self.seq}&heartbeat=true"
        try:
            for lines in self._line.lines(path):
                with self._backlog.settling:
                    self._take_results(lines)
                # Else the last results stay in memory until the next ones come.
                del lines
        except (OSError, http.client.HTTPException, Refusal) as error:
            if isinstance(error, Refusal) and not error.passes:
                raise
            return error
        return None

    def _take_results(self, lines: list[bytes]) -> None:
        text = b"[%b]" % b",".join(lines)
        results, may_have_tags = json.loads(text), TAG_BYTES in text
        self.result_count += len(results)
        self.byte_count += len(text)
        # A flow's `again` inherits the id, but its result follows that of its parent.
        futures = self._backlog.remove([result.get("id", "") for result in results])
        ended = list(zip(futures or (), results))
        if recorder := self._settings.recorder:
            recorder.settle([(future, result) for future, result in ended if future], may_have_tags)
        for future, result in ended:
            if future is None:
                self._take_added(result, may_have_tags)
                continue
            if "worker" in result:
                self._notices.check_source(future.kind, result)
            if not recorder:
                _settle(future, result, may_have_tags)
        self.seq = int(results[-1]["seq"])

    def _take_added(self, result: dict[str, Any], may_have_tags: bool) -> None:
        self.has_added = True
        if self._settings.recorder:
            self._notices.added_task_is_not_recorded()
        invocation = self._settings.calls.find_added(result) if self._settings.calls else None
        if self._settings.on_added is not None:
            future = AddedResult(self.batch, result["index"])
            outcome_of(result, self.added_kind, may_have_tags, invocation).settle(future)
            try:
                self._settings.on_added(future)
            except Exception:
                log.exception("on_added failed for task %d of batch %s", future.index, self.batch)
            return
        if invocation:
            invocation.end(result)
        if result["status"] != "ok":
            self._notices.added_task_failed(error_of(result))


def _settle(future: TaskFuture, result: dict[str, Any], may_have_tags: bool) -> None:
    if future.cancel_requests and result["status"] == "cancelled":
        return future.set_cancelled()
    try:  # noqa: SIM105 (`suppress` costs a microsecond for each result)
        outcome_of(result, future.kind, may_have_tags, future.invocation).settle(future)
    except InvalidStateError:  # The program has settled it, which must not fail the other futures.
        pass


def ended_count(batch: dict[str, Any]) -> int:
    return sum(batch[state] for state in ("ok", "error", "cancelled", "unknown"))
