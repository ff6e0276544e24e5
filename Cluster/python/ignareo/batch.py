"""One open batch at the coordinator: tasks go there in calls, results come back on one stream."""

from __future__ import annotations

import atexit
import http.client
import json
import logging
import os
import threading
import time
import uuid
import weakref
from collections import deque
from collections.abc import Callable
from concurrent.futures import CancelledError, Future
from typing import Any
from urllib.parse import quote

from ignareo.adding import AddedResult
from ignareo.addresses import Coordinator
from ignareo.connection import Line, Refusal, Stopped
from ignareo.errors import ClusterError, TaskError, UnknownOutcome, Unreachable

log = logging.getLogger("ignareo")

CALL_BYTES = 4 << 20
"""Tasks of one call; the coordinator takes 64 MiB, but answers sooner for less."""
TASK_COST = 256
"""Counted for a task beside its own bytes, as the coordinator does."""
QUEUED_BYTES = 16 << 20
"""Who submits more than that ahead of the network waits for it."""
TASKS = 1_000_000
"""A batch that has had so many takes no more, so that the coordinator can forget it in a program that never ends."""
CANCEL_S = 10.0
WATCH_S = 5.0
"""When no task has ended for so long, the coordinator is asked why."""

Pending = tuple[bytes, "Future[Any]"]
open_batches: weakref.WeakSet[Batch] = weakref.WeakSet()


class Closed(RuntimeError):
    """The batch takes no more tasks; the cluster may have a newer one."""


class Batch:
    """Guarded by: `_lock`. Without it, fields are read only where an old value does no harm."""

    def __init__(
        self,
        coordinator: Coordinator,
        name: str,
        patience: float,
        on_added: Callable[[AddedResult], object] | None = None,
    ) -> None:
        self._on_added = on_added
        self._has_added = False
        self._has_warned_of_added = False
        # Keeps the ids of submitted tasks apart from any id that an added task may have.
        self._prefix = uuid.uuid4().hex[:8].encode()
        self._coordinator = coordinator
        self._name = name
        self._patience = patience
        self._lock = threading.Lock()
        self._work = threading.Condition(self._lock)
        self._room = threading.Condition(self._lock)
        self._queue: deque[Pending] = deque()
        self._queued_bytes = 0
        self._count = 0
        self._results = 0
        # By the id that each task has in the batch.
        self._sent: dict[str, Future[Any]] = {}
        self._closing = False
        self._is_lost = False
        # The futures of sent tasks have failed or were cancelled here, so their results look like those of added tasks.
        self._ignores_results = False
        # Task types that no node has, and of which the log has heard.
        self._told: set[str] = set()
        self._sends = False
        self._failure: Callable[[], BaseException] | None = None
        self._loss: Callable[[], BaseException] | None = None
        self._threads: list[threading.Thread] = []
        self._id = ""
        # Set when the batch is cancelled, when no more is sent, and when no more is read.
        self._stopped = threading.Event()
        self._all_sent = threading.Event()
        self._over = threading.Event()
        self._pid = os.getpid()
        # Whether the program's end waits for it, and does not cancel it.
        self.finishes = False

    # From the program's threads.

    @property
    def is_full(self) -> bool:
        return self._count >= TASKS

    @property
    def is_over(self) -> bool:
        return self._over.is_set()

    @property
    def is_lost(self) -> bool:
        """The coordinator was away for too long, or has forgotten it: another batch may do better."""
        return self._is_lost

    @property
    def has_losses(self) -> bool:
        return self._loss is not None

    def add(self, task: bytes) -> Future[Any]:
        """Takes a task, a JSON object, and waits while too many are on their way already."""
        future: Future[Any] = Future()
        with self._lock:
            if threading.current_thread() not in self._threads:
                # What a future's callback submits must not wait for the thread that it holds up.
                while self._queued_bytes > QUEUED_BYTES and not self._failure and not self._closing:
                    self._room.wait()
            if self._failure:
                raise self._failure()
            if self._closing:
                raise Closed("cannot submit to a cluster that was shut down")
            self._count += 1
            line = b'%b,"id":"%b-%d"}\n' % (task[:-1], self._prefix, self._count)
            self._queue.append((line, future))
            self._queued_bytes += len(line) + TASK_COST
            if not self._threads:
                open_batches.add(self)
                self._sends = True
                self._start("ignareo-tasks", self._send)
            self._work.notify()
        return future

    def close(self) -> None:
        """Takes no more. The batch ends when its tasks have."""
        with self._lock:
            self._closing = True
            if not self._threads:
                self._over.set()
            self._work.notify()
            self._room.notify_all()

    def abandon(self) -> None:
        """The cluster was garbage. That may be found out in any thread, while it holds the lock: so none is taken here,
        and the thread that sends sees it after `WATCH_S`."""
        self._closing = True

    def wait(self) -> None:
        """Returns when every future is settled."""
        self._over.wait()

    def check(self) -> None:
        """Raises what has kept results from coming, if something has: nobody may have looked at the futures."""
        if self._loss and not self._stopped.is_set():
            raise self._loss()

    def cancel(self) -> None:
        """Ends all that is queued or running, here and on the nodes."""
        with self._lock:
            self._stopped.set()
            sends = self._sends
        self.close()
        self._fail(CancelledError)
        self._loss = None
        if not sends:
            self._cancel_there()
        elif not self._all_sent.wait(CANCEL_S):
            log.warning("the batch could not be cancelled in time; `ignareo cancel %s` does it", self._id or self._name)

    def end_with_program(self) -> None:
        """The program ends and has not closed it. A forked child leaves its parent's batch alone."""
        if self._pid != os.getpid() or (self.is_over and not self.has_losses):
            return
        with self._lock:
            has_tasks = self._queue or self._sent or self._loss or self._has_added
        if has_tasks and not self.finishes:
            self.cancel()
            return
        self.close()
        if self.finishes:
            self._over.wait()
        else:
            self._all_sent.wait(CANCEL_S)

    def _start(self, name: str, run: Callable[[], None]) -> None:
        thread = threading.Thread(target=run, name=name, daemon=True)
        self._threads.append(thread)
        thread.start()

    # The thread that sends.

    def _send(self) -> None:
        line = Line(self._coordinator, self._stopped)
        try:
            path = f"/batches?open=true&name={quote(self._name)}"
            batch = line.call("POST", path, key=uuid.uuid4().hex, patience=self._patience)
            with self._lock:
                self._id = batch["id"]
                self._start("ignareo-results", self._read)
            while tasks := self._next(line):
                self._deliver(line, tasks)
            line.call("POST", f"/batches/{self._id}/close", patience=self._patience)
        except Stopped:
            pass
        except BaseException as error:
            self._lose(error)
        finally:
            line.close()
            with self._lock:
                # From now on it is up to `cancel`.
                self._sends = False
                is_stopped = self._stopped.is_set()
            if is_stopped:
                self._cancel_there()
            self._all_sent.set()
            if not self._id:
                self._over.set()

    def _cancel_there(self) -> None:
        if not self._id:
            return
        line = Line(self._coordinator)
        try:
            # Who has waited in vain for the coordinator does not wait once more.
            line.call("DELETE", f"/batches/{self._id}", patience=0 if self._is_lost else CANCEL_S / 2)
        except ClusterError as error:
            if not isinstance(error, Refusal) or error.status != 404:
                log.warning("batch %s may run on, for it could not be cancelled: %s", self._id, error)
        finally:
            line.close()

    def _next(self, line: Line) -> list[bytes]:
        """The tasks of the next call; none when the batch is closed and all are sent."""
        while True:
            with self._lock:
                seen = self._results
                if not self._queue and not self._closing:
                    self._work.wait(WATCH_S)
                if tasks := self._take():
                    return tasks
                if self._stopped.is_set():
                    raise Stopped
                if self._closing and not self._queue:
                    return []
                waits = bool(self._sent) and seen == self._results
            if waits:
                self._warn(line)

    def _take(self) -> list[bytes]:
        tasks = []
        size = 0
        while self._queue and size < CALL_BYTES:
            task, future = self._queue.popleft()
            size += len(task) + TASK_COST
            if future.set_running_or_notify_cancel():
                tasks.append(task)
                # From now on `_fail` finds it here.
                self._sent[id_of(task)] = future
        self._queued_bytes -= size
        self._room.notify_all()
        return tasks

    def _deliver(self, line: Line, tasks: list[bytes]) -> None:
        """Sends them. A task that the coordinator refuses fails alone; the others are sent again without it."""
        path = f"/batches/{self._id}/tasks"
        while tasks and not self._failure:
            try:
                line.call("POST", path, b"".join(tasks), key=uuid.uuid4().hex, patience=self._patience)
                return
            except Refusal as refusal:
                faults = refusal.faults(len(tasks))
                for number, task in enumerate(tasks, 1):
                    if number in faults:
                        self._settle(id_of(task), TaskError(faults[number], code="bad_arguments", retryable=False))
                    elif not faults:
                        self._settle(id_of(task), ClusterError(str(refusal)))
                tasks = [task for number, task in enumerate(tasks, 1) if faults and number not in faults]
                if refusal.code == "batch_closed":
                    self._fail(copier(refusal), only_queued=True)

    def _warn(self, line: Line) -> None:
        batch = line.call("GET", f"/batches/{self._id}", patience=self._patience)
        for name in batch.get("missing_task_types", ()):
            if name not in self._told:
                self._told.add(name)
                log.warning(
                    "tasks wait: no node has the task type %r; `python3 -m ignareo up FILE.py` starts nodes that have "
                    "the functions of FILE.py, `ignareo tasks` lists what there is",
                    name,
                )

    # The thread that reads.

    def _read(self) -> None:
        line = Line(self._coordinator, self._stopped)
        seq = 0
        had_ended = False
        progressed_at = time.monotonic()
        try:
            while True:
                start = seq
                seq, failure = self._read_stream(line, seq)
                # This call finds the active coordinator, or waits for one; then the stream resumes at `seq`.
                batch = line.call("GET", f"/batches/{self._id}", patience=self._patience)
                is_exhausted = had_ended and seq == start and failure is None
                if batch["state"] != "running" and (seq == ended(batch) or is_exhausted):
                    break
                if seq > start or not had_ended:
                    progressed_at = time.monotonic()
                elif time.monotonic() - progressed_at > self._patience:
                    raise Unreachable(f"the results of batch {self._id} cannot be read: {failure}")
                had_ended = batch["state"] != "running"
                if seq == start and self._stopped.wait(0.1):
                    break
                if self._failure:
                    break
            if not self._closing or self._sent:
                state = batch["state"]
                self._fail(lambda: ClusterError(f"batch {self._id} has ended ({state}) and takes no more tasks"))
        except Stopped:
            pass
        except BaseException as error:
            self._lose(error)
        finally:
            line.close()
            self._over.set()

    def _read_stream(self, line: Line, seq: int) -> tuple[int, Exception | None]:
        """Returns the last `seq`, and the error if the stream broke off."""
        try:
            for text in line.lines(f"/batches/{self._id}/results?follow=true&after={seq}&heartbeat=true"):
                seq = self._take_result(text)
                # Else the last result stays in memory until the next one comes.
                del text
        except (OSError, http.client.HTTPException, Refusal) as error:
            if isinstance(error, Refusal) and not error.passes:
                raise
            return seq, error
        return seq, None

    def _take_result(self, text: bytes) -> int:
        """Returns its `seq`."""
        result = json.loads(text)
        with self._lock:
            self._results += 1
            # A flow's `again` inherits the id, but its result follows that of its parent.
            future = self._sent.pop(result.get("id", ""), None)
            is_ignored = self._ignores_results
        if future is not None:
            resolve(future, result)
        elif not is_ignored:
            self._take_added(result)
        return int(result["seq"])

    def _take_added(self, result: dict[str, Any]) -> None:
        self._has_added = True
        if self._on_added is not None:
            future = AddedResult(self._id, result["index"])
            resolve(future, result)
            try:
                self._on_added(future)
            except Exception:
                log.exception("on_added failed for task %d of batch %s", future.index, self._id)
        elif result["status"] != "ok" and not self._has_warned_of_added:
            self._has_warned_of_added = True
            log.warning("an added task failed: %r; Cluster(on_added=...) gets all their results", error_of(result))

    def _settle(self, name: str, error: BaseException) -> None:
        with self._lock:
            future = self._sent.pop(name, None)
        if future is not None:  # Otherwise it was cancelled here.
            future.set_exception(error)

    def _lose(self, error: BaseException) -> None:
        self._is_lost = isinstance(error, Unreachable) or (isinstance(error, Refusal) and error.status == 404)
        self._fail(copier(error))

    def _fail(self, error: Callable[[], BaseException], *, only_queued: bool = False) -> None:
        """Ends the futures that nobody will settle any more. Each gets an error of its own: raising one changes it."""
        with self._lock:
            self._failure = self._failure or error
            queued = [future for _, future in self._queue]
            self._queue.clear()
            self._queued_bytes = 0
            sent = [] if only_queued else list(self._sent.values())
            if not only_queued:
                self._sent.clear()
                self._ignores_results = True
            # The results of added tasks have no futures that could fail.
            if queued or sent or (self._on_added is not None and not only_queued):
                self._loss = self._loss or error
            self._work.notify()
            self._room.notify_all()
        for future in queued:
            if error is CancelledError:
                future.cancel()
                future.set_running_or_notify_cancel()
            elif future.set_running_or_notify_cancel():
                future.set_exception(error())
        for future in sent:
            future.set_exception(error())
        if not only_queued:
            self._over.set()


def resolve(future: Future[Any], result: dict[str, Any]) -> None:
    if result["status"] == "ok":
        future.set_result(result.get("value"))
    else:
        future.set_exception(error_of(result))


def id_of(task: bytes) -> str:
    return task[task.rindex(b':"') + 2 : -3].decode()


def ended(batch: dict[str, Any]) -> int:
    return sum(batch[state] for state in ("ok", "error", "cancelled", "unknown"))


def copier(error: BaseException) -> Callable[[], BaseException]:
    kind = type(error) if isinstance(error, ClusterError) and not isinstance(error, Refusal) else ClusterError
    text = str(error) if isinstance(error, ClusterError) else f"{type(error).__name__}: {error}"
    return lambda: kind(text)


def error_of(result: dict[str, Any]) -> BaseException:
    error = result.get("error")
    if error is None:
        return CancelledError() if result["status"] == "cancelled" else UnknownOutcome("nobody knows how it ended")
    kind = UnknownOutcome if result["status"] == "unknown" else TaskError
    return kind(error["message"], code=error["code"], retryable=error.get("retryable"), http=error.get("http"))


@atexit.register
def _end_with_program() -> None:
    for batch in list(open_batches):
        batch.end_with_program()
