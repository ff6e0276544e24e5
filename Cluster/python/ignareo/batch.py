"""One open batch at the coordinator: tasks go there in calls, results come back on one stream."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import threading
import time
import uuid
import weakref
from collections import deque
from collections.abc import Callable
from concurrent.futures import CancelledError
from typing import Any, NamedTuple
from urllib.parse import quote

from ignareo.addresses import Coordinator
from ignareo.connection import Line, Refusal, Stopped
from ignareo.control import TaskControl
from ignareo.errors import ClusterError, TaskError, Unreachable
from ignareo.futures import AddedResult, TaskFuture, error_of, log, resolve
from ignareo.notices import Notices
from ignareo.tasks import Code, Kind
from ignareo.values import TAG_BYTES

CALL_BYTES = 4 << 20
"""Tasks of one call; the coordinator takes 64 MiB, but answers sooner for less."""
TASK_COST = 256
"""Counted for a task beside its own bytes, as the coordinator does."""
QUEUED_BYTES = 16 << 20
"""Who submits more than that ahead of the network waits for it."""
TASKS = 1_000_000
"""A batch that has had so many takes no more, so that the coordinator can forget it in a program that never ends."""
CODE_COUNT = 900
CODE_BYTES = 32 << 20
"""Likewise a batch with so much code. The coordinator takes one more task's worth."""
CANCEL_S = 10.0
WATCH_S = 5.0
"""When no task has ended for so long, the coordinator is asked why."""

Outgoing = tuple[str, bytes, TaskFuture]
"""A task's id, its line and its future."""
open_batches: weakref.WeakSet[Batch] = weakref.WeakSet()


class Settings(NamedTuple):
    """What the batches of one `Cluster` have in common."""

    coordinator: Coordinator
    name: str
    patience: float
    max_workers: int | None
    on_added: Callable[[AddedResult], object] | None


class Closed(RuntimeError):
    """The batch takes no more tasks; the cluster may have a newer one."""

    def __str__(self) -> str:
        return "cannot submit to a cluster that was shut down"


class Batch:
    """Guarded by: `_lock`. Without it, fields are read only where an old value does no harm."""

    def __init__(self, settings: Settings, previous: Batch | None = None) -> None:
        self._coordinator, self._name, self._patience, self._max_workers, self._on_added = settings
        # `max_workers` holds over all batches, so with it they run one after the other.
        self._previous = previous if self._max_workers else None
        self._has_added = False
        self._notices = Notices()
        self._control = TaskControl(self._coordinator)
        # Keeps the ids of submitted tasks apart from any id that an added task may have.
        self._prefix = uuid.uuid4().hex[:8]
        # Reentrant, because the garbage collector may call `withdraw_later` in a thread that holds it.
        self._lock = threading.RLock()
        self._work = threading.Condition(self._lock)
        self._room = threading.Condition(self._lock)
        self._queue: deque[tuple[bytes, TaskFuture]] = deque()
        self._queued_bytes = 0
        self._count = 0
        self._taken = 0
        self._results = 0
        self._code_sizes: dict[str, int] = {}
        self._has_much_code = False
        self._uploads: deque[Code] = deque()
        # How the results of added tasks are read.
        self._added_kind = Kind("")
        self._unwanted: deque[TaskFuture] = deque()
        # By the id that each task has in the batch. The last ones may be in a request that has no response yet.
        self._sent: dict[str, TaskFuture] = {}
        self._is_delivering = False
        self._is_sender_waiting = False
        self._closing = False
        self._is_lost = False
        # The futures of sent tasks have failed or were cancelled here, so their results look like those of added tasks.
        self._ignores_results = False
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
        return self._count >= TASKS or self._has_much_code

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

    def add(self, task: bytes, kind: Kind) -> TaskFuture:
        """Takes a task, a JSON object, and waits while too many are on their way already."""
        future = TaskFuture()
        future.owner, future.kind = self, kind
        with self._lock:
            if self._queued_bytes > QUEUED_BYTES:
                self._wait_for_network()
            if self._failure:
                raise self._failure()
            if self._closing:
                raise Closed
            if kind is not self._added_kind and kind.is_function:
                self._add_kind(kind)
            self._count += 1
            self._queue.append((task, future))
            self._queued_bytes += len(task) + TASK_COST
            if not self._threads:
                open_batches.add(self)
                self._sends = True
                self._start("ignareo-tasks", self._send)
            if self._is_sender_waiting:
                self._wake_sender()
        return future

    def _wait_for_network(self) -> None:
        # What a future's callback submits must not wait for the thread that it holds up. With `max_workers`, the queue
        # waits for other tasks instead of the network, and a thread pool does not block its caller for that.
        if self._max_workers is None and threading.current_thread() not in self._threads:
            self._room.wait_for(lambda: self._queued_bytes <= QUEUED_BYTES or self._failure or self._closing)

    def _add_kind(self, kind: Kind) -> None:
        self._added_kind = kind
        for code in kind.code:
            if code.hash not in self._code_sizes:
                self._code_sizes[code.hash] = len(code.data)
                self._uploads.append(code)
                self._has_much_code = (
                    len(self._code_sizes) >= CODE_COUNT or sum(self._code_sizes.values()) >= CODE_BYTES
                )

    def _wake_sender(self) -> None:
        self._is_sender_waiting = False
        self._work.notify()

    def withdraw(self, future: TaskFuture, *, interrupts: bool = False) -> bool:
        """Returns whether the task is cancelled, durably so if it was sent."""
        with self._lock:
            if not future.is_sent:
                future.is_withdrawn = True
                return True
            if future.has_started and not interrupts:
                return False
            was_withdrawn, future.is_withdrawn = future.is_withdrawn, True
        index = self._index_of(future)
        state = None if index is None else self._control.cancel(self._id, index, interrupts=interrupts)
        if state == "running" and not interrupts:
            future.has_started, future.is_withdrawn = True, was_withdrawn
        return state == "cancelled"

    def withdraw_later(self, future: TaskFuture) -> None:
        """Cancels a task unless it has started, together with others and without waiting."""
        with self._lock:
            future.is_withdrawn = True
            if future.is_sent:
                self._unwanted.append(future)
                self._wake_sender()

    def is_running(self, future: TaskFuture) -> bool:
        if not future.is_sent or future.has_started:
            return future.is_sent
        index = self._index_of(future)
        state = None if index is None else self._control.state(self._id, index)
        return state in ("running", None)

    def _index_of(self, future: TaskFuture) -> int | None:
        with self._lock:
            if threading.current_thread() is not self._threads[0]:
                self._room.wait_for(lambda: future.index is not None or not self._is_delivering, CANCEL_S)
            return future.index

    @property
    def unfinished(self) -> int:
        with self._lock:
            futures = [*(future for _, future in self._queue), *self._sent.values()]
        return sum(not future.is_withdrawn for future in futures)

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
            if unfinished := self.unfinished:
                log.warning(
                    "the program has ended and cancels %s; to wait for tasks, use `with Cluster(...)` or call "
                    "shutdown()",
                    "1 unfinished task" if unfinished == 1 else f"{unfinished} unfinished tasks",
                )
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
            while self._previous and not self._previous.is_over and not self._stopped.wait(0.05):
                pass
            self._previous = None
            self._send_until(line, lambda: self._closing and not self._queue)
            line.call("POST", f"/batches/{self._id}/close", patience=self._patience)
            self._send_until(line, self._over.is_set)
        except Stopped:
            pass
        except BaseException as error:
            self._lose(error)
        finally:
            line.close()
            self._control.close()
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

    def _send_until(self, line: Line, is_done: Callable[[], bool]) -> None:
        seen, seen_at = self._results, time.monotonic()
        while True:
            with self._lock:
                if not (self._may_take() or self._unwanted or is_done() or self._stopped.is_set()):
                    self._is_sender_waiting = True
                    self._work.wait(WATCH_S)
                if self._stopped.is_set():
                    raise Stopped
                tasks = self._take()
                unwanted = [self._unwanted.popleft().index for _ in range(len(self._unwanted))]
                if not tasks and not unwanted and is_done():
                    return
            self._control.cancel_queued(self._id, [index for index in unwanted if index is not None])
            if tasks:
                self._deliver(line, tasks)
            if self._results != seen or not self._sent:
                seen, seen_at = self._results, time.monotonic()
            elif time.monotonic() - seen_at >= WATCH_S:
                seen_at = time.monotonic()
                # The thread that reads notices an outage.
                with contextlib.suppress(ClusterError):
                    self._notices.check_waiting(line.call("GET", f"/batches/{self._id}"))

    def _may_take(self) -> bool:
        return bool(self._queue) and (self._max_workers is None or len(self._sent) < self._max_workers)

    def _take(self) -> list[Outgoing]:
        """The tasks of the next call."""
        tasks = []
        size = 0
        while size < CALL_BYTES and self._may_take():
            task, future = self._queue.popleft()
            size += len(task) + TASK_COST
            if not future.is_withdrawn:
                self._taken += 1
                name = f"{self._prefix}-{self._taken}"
                # From now on `_fail` finds it here.
                self._sent[name], future.is_sent = future, True
                tasks.append((name, b'%b,"id":"%b"}\n' % (task[:-1], name.encode()), future))
        self._queued_bytes -= size
        self._is_delivering = bool(tasks)
        self._room.notify_all()
        return tasks

    def _deliver(self, line: Line, tasks: list[Outgoing]) -> None:
        try:
            while self._uploads:
                self._upload(line, self._uploads.popleft())
            while tasks and not self._failure:
                tasks = self._post(line, tasks)
        finally:
            with self._lock:
                self._is_delivering = False
                self._room.notify_all()

    def _upload(self, line: Line, code: Code) -> None:
        try:
            line.call("PUT", f"/batches/{self._id}/code/{code.hash}", code.data, patience=self._patience)
        except Refusal as refusal:
            if refusal.status == 404 and refusal.code != "no_batch":
                raise ClusterError("the coordinator is too old for ship=True; upgrade it") from None
            raise

    def _post(self, line: Line, tasks: list[Outgoing]) -> list[Outgoing]:
        """Returns the tasks to send again: one that the coordinator refuses fails alone."""
        body = b"".join([task for _, task, _ in tasks])
        try:
            batch = line.call("POST", f"/batches/{self._id}/tasks", body, key=uuid.uuid4().hex, patience=self._patience)
        except Refusal as refusal:
            faults = refusal.faults(len(tasks))
            for number, (name, _, _) in enumerate(tasks, 1):
                if number in faults:
                    self._settle(name, TaskError(faults[number], code="bad_arguments", retryable=False))
                elif not faults:
                    self._settle(name, ClusterError(str(refusal)))
            if refusal.code == "batch_closed":
                self._fail(copier(refusal), only_queued=True)
            return [task for number, task in enumerate(tasks, 1) if faults and number not in faults]
        if "first_index" in batch:
            for index, (_, _, future) in enumerate(tasks, batch["first_index"]):
                future.index = index
        return []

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
            with self._lock:
                self._over.set()
                self._wake_sender()

    def _read_stream(self, line: Line, seq: int) -> tuple[int, Exception | None]:
        """Returns the last `seq`, and the error if the stream broke off."""
        try:
            for lines in line.lines(f"/batches/{self._id}/results?follow=true&after={seq}&heartbeat=true"):
                seq = self._take_results(lines)
                # Else the last results stay in memory until the next ones come.
                del lines
        except (OSError, http.client.HTTPException, Refusal) as error:
            if isinstance(error, Refusal) and not error.passes:
                raise
            return seq, error
        return seq, None

    def _take_results(self, lines: list[bytes]) -> int:
        """Returns the last `seq`."""
        text = b"[%b]" % b",".join(lines)
        results, may_have_tags = json.loads(text), TAG_BYTES in text
        with self._lock:
            self._results += len(results)
            # A flow's `again` inherits the id, but its result follows that of its parent.
            futures = [self._sent.pop(result.get("id", ""), None) for result in results]
            is_ignored = self._ignores_results
            if self._max_workers is not None:
                self._wake_sender()
        for future, result in zip(futures, results):
            if future is None:
                if not is_ignored:
                    self._take_added(result, may_have_tags)
            elif future.is_withdrawn and result["status"] == "cancelled":
                future.set_cancelled()
            else:
                if "worker" in result:
                    self._notices.check_source(future.kind, result)
                resolve(future, result, future.kind, may_have_tags)
        return int(results[-1]["seq"])

    def _take_added(self, result: dict[str, Any], may_have_tags: bool) -> None:
        self._has_added = True
        if self._on_added is not None:
            future = AddedResult(self._id, result["index"])
            resolve(future, result, self._added_kind, may_have_tags)
            try:
                self._on_added(future)
            except Exception:
                log.exception("on_added failed for task %d of batch %s", future.index, self._id)
        elif result["status"] != "ok":
            self._notices.added_task_failed(error_of(result))

    def _settle(self, name: str, error: BaseException) -> None:
        with self._lock:
            future = self._sent.pop(name, None)
        if future is not None:  # Otherwise it was cancelled here.
            future.fail(error)

    def _lose(self, error: BaseException) -> None:
        self._is_lost = isinstance(error, Unreachable) or (isinstance(error, Refusal) and error.status == 404)
        self._fail(copier(error))

    def _fail(self, error: Callable[[], BaseException], *, only_queued: bool = False) -> None:
        """Ends the futures that nobody will settle any more. Each gets an error of its own: raising one changes it."""
        with self._lock:
            self._failure = self._failure or error
            queued = [future for _, future in self._queue]
            for future in queued:
                # It is too late to withdraw it here.
                future.is_sent = True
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
            if error is CancelledError or future.is_withdrawn:
                future.set_cancelled()
            else:
                future.fail(error())
        for future in sent:
            future.fail(error())
        if not only_queued:
            with self._lock:
                self._over.set()
                self._wake_sender()


def ended(batch: dict[str, Any]) -> int:
    return sum(batch[state] for state in ("ok", "error", "cancelled", "unknown"))


def copier(error: BaseException) -> Callable[[], BaseException]:
    kind = type(error) if isinstance(error, ClusterError) and not isinstance(error, Refusal) else ClusterError
    text = str(error) if isinstance(error, ClusterError) else f"{type(error).__name__}: {error}"
    return lambda: kind(text)
