"""The thread that opens a batch at the coordinator, sends its tasks, and closes or cancels it."""

from __future__ import annotations

import contextlib
import threading
import time
import uuid
from collections.abc import Callable
from urllib.parse import quote

from ignareo.backlog import SENDER, Backlog, Outgoing, copier
from ignareo.connection import Line, Refusal, Stopped
from ignareo.control import TaskControl
from ignareo.errors import ClusterError, TaskError
from ignareo.futures import log
from ignareo.notices import Notices
from ignareo.settings import Settings
from ignareo.uploads import Uploads

CANCEL_S = 10.0
WATCH_S = 5.0
"""When no task has ended for so long, the coordinator is asked why."""


class Sender:
    """Guarded by: its thread; `_lock` for `_is_running` and `is_started`."""

    def __init__(
        self, settings: Settings, backlog: Backlog, *, uploads: Uploads, control: TaskControl, after: Backlog | None
    ) -> None:
        """`after` is a batch that must end before this one gets tasks."""
        self._settings = settings
        self._backlog = backlog
        self._uploads = uploads
        self._control = control
        self._after = after
        self._notices = Notices()
        self._line = Line(settings.coordinator, backlog.cancelled)
        self._lock = threading.Lock()
        self._is_running = False
        self._ended = threading.Event()
        self.is_started = False
        self.batch = ""
        """The id, once the coordinator has the batch."""

    def start(self, opened: Callable[[str], None]) -> None:
        """Only the first call has an effect. `opened` gets the batch's id."""
        with self._lock:
            if not self.is_started:
                threading.Thread(target=self._run, args=(opened,), name=SENDER, daemon=True).start()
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
            self._delete_batch()
        elif not self.wait():
            name = self.batch or self._settings.name
            log.warning("the batch could not be cancelled in time; run `ignareo cancel %s`", name)

    def _run(self, opened: Callable[[str], None]) -> None:
        backlog, patience = self._backlog, self._settings.patience
        try:
            path = f"/batches?open=true&name={quote(self._settings.name)}"
            self.batch = self._line.call("POST", path, key=uuid.uuid4().hex, patience=patience)["id"]
            opened(self.batch)
            while self._after and not self._after.over.is_set() and not backlog.cancelled.wait(0.05):
                pass
            self._after = None
            self._send_until(lambda: backlog.is_closed and not backlog.has_queued)
            self._line.call("POST", f"/batches/{self.batch}/close", patience=patience)
            self._send_until(backlog.over.is_set)
        except Stopped:
            pass
        except BaseException as error:
            backlog.lose(error)
        finally:
            self._line.close()
            self._control.close()
            with self._lock:
                # From now on it is up to `cancel`.
                self._is_running = False
                is_cancelled = backlog.cancelled.is_set()
            if is_cancelled:
                self._delete_batch()
            self._ended.set()
            if not self.batch:
                backlog.end()

    def _delete_batch(self) -> None:
        if not self.batch:
            return
        line = Line(self._settings.coordinator)
        try:
            # A client that has waited in vain for the coordinator does not wait once more.
            line.call("DELETE", f"/batches/{self.batch}", patience=0 if self._backlog.is_lost else CANCEL_S / 2)
        except ClusterError as error:
            if not isinstance(error, Refusal) or error.status != 404:
                log.warning("batch %s may still be running; it could not be cancelled: %s", self.batch, error)
        finally:
            line.close()

    def _send_until(self, is_done: Callable[[], bool]) -> None:
        backlog = self._backlog
        seen, seen_at = backlog.result_count, time.monotonic()
        while (work := backlog.take(is_done, WATCH_S)) is not None:
            self._control.cancel_queued(self.batch, work.unwanted)
            if work.tasks:
                self._deliver(work.tasks)
            if backlog.result_count != seen or not backlog.has_sent:
                seen, seen_at = backlog.result_count, time.monotonic()
            elif time.monotonic() - seen_at >= WATCH_S:
                seen_at = time.monotonic()
                # The reader notices an outage.
                with contextlib.suppress(ClusterError):
                    self._notices.check_waiting(self._line.call("GET", f"/batches/{self.batch}"))

    def _deliver(self, tasks: list[Outgoing]) -> None:
        try:
            self._uploads.send(self._line, self.batch, self._settings.patience)
            while tasks and not self._backlog.failure:
                tasks = self._post(tasks)
        finally:
            self._backlog.delivered()

    def _post(self, tasks: list[Outgoing]) -> list[Outgoing]:
        """Returns the tasks to send again: one that the coordinator refuses fails alone."""
        path, body = f"/batches/{self.batch}/tasks", b"".join([task for _, task, _ in tasks])
        try:
            batch = self._line.call("POST", path, body, key=uuid.uuid4().hex, patience=self._settings.patience)
        except Refusal as refusal:
            faults = refusal.faults(len(tasks))
            for number, (name, _, _) in enumerate(tasks, 1):
                if number in faults:
                    self._fail(name, TaskError(faults[number], code="bad_arguments", retryable=False))
                elif not faults:
                    self._fail(name, ClusterError(str(refusal)))
            if refusal.code == "batch_closed":
                self._backlog.fail(copier(refusal), only_queued=True)
            return [task for number, task in enumerate(tasks, 1) if faults and number not in faults]
        if "first_index" in batch:
            for index, (_, _, future) in enumerate(tasks, batch["first_index"]):
                future.index = index
        return []

    def _fail(self, name: str, error: BaseException) -> None:
        for future in filter(None, self._backlog.remove([name]) or ()):
            future.fail(error)
