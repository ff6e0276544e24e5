"""The thread that sends a chain's tasks, and closes or cancels its batches."""

from __future__ import annotations

import contextlib
import itertools
import threading
import time
import uuid
from collections.abc import Callable
from typing import Any

from ignareo.batching.backlog import SENDER, Backlog, Outgoing, copier
from ignareo.batching.control import TaskControl
from ignareo.batching.notices import Notices
from ignareo.batching.rotation import Rotation
from ignareo.batching.saturation import Saturation
from ignareo.batching.settings import Settings
from ignareo.connection import Line, Refusal, Stopped, Unavailable
from ignareo.errors import ClusterError, TaskError
from ignareo.futures import log

CANCEL_S = 10.0
WATCH_S = 5.0
"""When no task has ended for so long, the coordinator is asked why."""
BACKOFF_S = 1.0
"""Between requests that exceed the coordinator's storage quota."""


class Sender:
    """Guarded by: its thread; `_lock` for `_is_running` and `is_started`."""

    def __init__(self, settings: Settings, backlog: Backlog, control: TaskControl) -> None:
        self._settings = settings
        self._backlog = backlog
        self._control = control
        self._notices = Notices()
        self._saturation = Saturation()
        self._line = Line(settings.coordinator, backlog.cancelled)
        self._batches = Rotation(settings, backlog, self._notices, self._line)
        self._lock = threading.Lock()
        self._is_running = False
        self._threads = itertools.count()
        self._ended = threading.Event()
        # Since when requests exceed the quota, and since when no unfinished task of this chain could free any of it.
        self._refused_since: float | None = None
        self._stuck_since: float | None = None
        self.is_started = False

    @property
    def has_added(self) -> bool:
        return self._batches.has_added

    @property
    def positions(self) -> dict[str, int]:
        return self._batches.positions

    def start(self, owner: object) -> None:
        """Only the first call has an effect. The thread keeps `owner` alive, for the end of the program."""
        with self._lock:
            if not self.is_started:
                threading.Thread(target=self._run, args=(owner,), name=SENDER, daemon=True).start()
                self.is_started = self._is_running = True

    def wait(self) -> bool:
        return self._ended.wait(CANCEL_S)

    def cancel(self) -> None:
        """Ends all that is queued or running, here and on the nodes."""
        with self._lock:
            self._backlog.cancelled.set()
            is_running = self._is_running
        self._backlog.cancel()
        if not is_running:
            self._cancel_batches()
        elif not self.wait():
            for name in self._batches.ids or [self._settings.name]:
                log.warning("the batch could not be cancelled in time; run `ignareo cancel %s`", name)

    def _run(self, _owner: object) -> None:
        # Ctrl-C may have interrupted a `start` whose thread runs all the same.
        if next(self._threads):
            return
        try:
            self._send_all()
        except Stopped:
            pass
        except BaseException as error:
            self._backlog.lose(error)
        finally:
            self._line.close()
            self._control.close()
            with self._lock:
                # From now on it is up to `cancel`.
                self._is_running = False
                is_cancelled = self._backlog.cancelled.is_set()
            if is_cancelled:
                self._cancel_batches()
            self._ended.set()
            self._backlog.end()

    def _send_all(self) -> None:
        backlog, batches = self._backlog, self._batches

        def is_drained() -> bool:
            return backlog.is_closed and not backlog.has_queued

        def ended() -> ClusterError:
            last = batches.current
            return ClusterError(f"batch {last.id} has ended ({last.reader.last_state}) and accepts no more tasks")

        batches.open()
        self._send_until(lambda: is_drained() or batches.current.reader.last_state is not None)
        is_interrupted = not is_drained()
        if is_interrupted:
            backlog.fail(ended, only_queued=True)
        else:
            batches.close(batches.current)
        self._send_until(lambda: backlog.over.is_set() or batches.have_ended)
        if is_interrupted or backlog.has_sent:
            backlog.fail(ended)

    def _cancel_batches(self) -> None:
        # A client that has waited in vain for the coordinator does not wait once more.
        deadline = time.monotonic() + (0 if self._backlog.is_lost else CANCEL_S / 2)
        with contextlib.closing(Line(self._settings.coordinator)) as line:
            for batch in self._batches.ids:
                try:
                    line.call("DELETE", f"/batches/{batch}", patience=deadline - time.monotonic())
                except ClusterError as error:
                    if not isinstance(error, Refusal) or error.status != 404:
                        log.warning("batch %s may still be running; it could not be cancelled: %s", batch, error)

    def _send_until(self, is_done: Callable[[], bool]) -> None:
        backlog = self._backlog
        seen, seen_at = backlog.result_count, time.monotonic()
        while (work := backlog.take(is_done, WATCH_S)) is not None:
            self._control.cancel_queued(work.unwanted)
            if work.tasks:
                self._deliver(work.tasks)
                self._saturation.record_delivery(time.monotonic())
            else:
                self._refused_since = self._stuck_since = None
            # Else its futures keep their results in memory during the next wait.
            del work
            self._batches.drop_ended()
            if backlog.result_count != seen or not (backlog.has_sent or self.has_added):
                seen, seen_at = backlog.result_count, time.monotonic()
                self._saturation.record_progress(seen_at)
            elif time.monotonic() - seen_at >= WATCH_S:
                seen_at = time.monotonic()
                # The readers notice an outage.
                with contextlib.suppress(ClusterError):
                    self._explain_stall([self._line.call("GET", f"/batches/{batch}") for batch in self._batches.ids])

    def _explain_stall(self, batches: list[dict[str, Any]]) -> None:
        for batch in batches:
            self._notices.check_waiting(batch)
        if self._settings.coordinator.is_private and self._settings.max_workers is None:
            self._saturation.check(batches, time.monotonic())

    def _deliver(self, tasks: list[Outgoing]) -> None:
        over_quota = None
        try:
            while tasks and not self._backlog.failure and not over_quota:
                self._batches.rotate_if_due()
                batch = self._batches.current
                count = batch.prepare(tasks)
                batch.uploads.send(self._line, batch.id, self._settings.patience)
                try:
                    tasks = self._post(tasks[:count]) + tasks[count:]
                except Refusal as refusal:
                    over_quota = None if self._batches.rotate_for_space() else refusal
            self._backlog.put_back(tasks)
        finally:
            self._backlog.delivered()
        if over_quota:
            self._back_off(over_quota)

    def _back_off(self, refusal: Refusal) -> None:
        """Accepted tasks free their share of the quota as they finish, so the timeout runs only without any."""
        now = time.monotonic()
        self._refused_since = self._refused_since or now
        self._stuck_since = None if self._backlog.has_sent else self._stuck_since or now
        if self._stuck_since and now - self._stuck_since >= self._settings.patience:
            raise Unavailable(f"the coordinator is not accepting tasks: {refusal}")
        if now - self._refused_since >= WATCH_S:
            self._notices.over_quota(self._batches.current.id)
        self._backlog.cancelled.wait(BACKOFF_S)

    def _post(self, tasks: list[Outgoing]) -> list[Outgoing]:
        """Returns the tasks to send again: one that the coordinator refuses fails alone.

        Raises `Refusal` if they exceed the storage quota.
        """
        batch, patience = self._batches.current, self._settings.patience
        body = b"".join([b'%b,"id":"%b"}\n' % (task[:-1], name.encode()) for name, task, _ in tasks])
        if recorder := self._settings.recorder:
            recorder.record_tasks(batch.id, tasks)
        try:
            receipt = self._line.call(
                "POST", f"/batches/{batch.id}/tasks", body, key=uuid.uuid4().hex, patience=patience
            )
        except Refusal as refusal:
            if refusal.is_over_quota:
                raise
            return self._fail_refused(tasks, refusal)
        self._refused_since = self._stuck_since = None
        batch.count_accepted(len(tasks), len(body))
        for index, (_, _, future) in enumerate(tasks, receipt["first_index"]):
            future.batch, future.index = batch.id, index
        return []

    def _fail_refused(self, tasks: list[Outgoing], refusal: Refusal) -> list[Outgoing]:
        """Returns the tasks that are not at fault."""
        faults = refusal.faults(len(tasks))
        for number, (name, _, _) in enumerate(tasks, 1):
            if number in faults:
                self._fail(name, TaskError(faults[number], code="bad_arguments", retryable=False))
            elif not faults:
                self._fail(name, ClusterError(str(refusal)))
        if refusal.code == "batch_closed":
            self._backlog.fail(copier(refusal), only_queued=True)
        return [task for number, task in enumerate(tasks, 1) if faults and number not in faults]

    def _fail(self, name: str, error: BaseException) -> None:
        for future in filter(None, self._backlog.remove([name]) or ()):
            future.fail(error)
