"""The tasks of one chain that have no result yet, shared by the program's threads, the sender and the readers."""

from __future__ import annotations

import math
import threading
import uuid
from collections import deque
from collections.abc import Callable, Iterable
from concurrent.futures import CancelledError
from typing import NamedTuple

from ignareo.connection import Refusal, Stopped
from ignareo.errors import ClusterError, Unreachable
from ignareo.futures import TaskFuture
from ignareo.tasks import TASK_COST

REQUEST_BYTES = 4 << 20
"""Tasks of one request; the coordinator takes 64 MiB, but responds sooner for less."""
QUEUED_BYTES = 16 << 20
"""Backpressure: `add` waits while more than that is unsent."""
SENDER, READER = "ignareo-tasks", "ignareo-results"
"""The names of a chain's threads."""

Outgoing = tuple[str, bytes, TaskFuture]
"""A task's id, its JSON and its future."""
Failure = Callable[[], BaseException]
"""Makes an error for each future, because raising one changes it."""


class Work(NamedTuple):
    tasks: list[Outgoing]
    unwanted: list[TaskFuture]
    """Sent tasks to cancel."""


class Closed(RuntimeError):
    """The chain takes no more tasks; the cluster may have a newer one."""

    def __str__(self) -> str:
        return "cannot submit to a cluster that was shut down"


class Backlog:
    """Guarded by: `_lock`. Others only read the public fields, and only where an old value does no harm."""

    def __init__(self, max_workers: int | None, *, awaits_added: bool, peer: Backlog | None = None) -> None:
        """`awaits_added` says that the program wants the results of added tasks, which have no futures.

        It shares `max_workers`, and therefore its lock, with `peer` and that one's peers.
        """
        self._max_workers = max_workers
        self._awaits_added = awaits_added
        # Keeps the ids of submitted tasks apart from any id that an added task may have.
        self._prefix = uuid.uuid4().hex[:8]
        # Reentrant, because the garbage collector may call `withdraw_later` in a thread that holds it.
        self._lock: threading.RLock = peer._lock if peer else threading.RLock()
        self._work = threading.Condition(self._lock)
        self._progress = threading.Condition(self._lock)
        self._queue: deque[tuple[bytes, TaskFuture]] = deque()
        self._queued_bytes = 0
        self._taken = 0
        # By the id that each task has in its batch. The last ones may be in a request that has no response yet.
        self._sent: dict[str, TaskFuture] = {}
        # The preinstalled task types that have had a result.
        self._finished: set[str] = set()
        self._unwanted: deque[TaskFuture] = deque()
        self._is_delivering = False
        self._is_sender_waiting = False
        # The futures of sent tasks have failed here, so their results would look like those of added tasks.
        self._ignores_results = False
        self.task_count = 0
        self.result_count = 0
        self.is_closed = False
        self.failure: Failure | None = None
        """Why it takes no more tasks."""
        self.loss: Failure | None = None
        """The failure, if it has kept results from coming."""
        self.is_lost = False
        """The coordinator was away for too long, or has forgotten the batch: another one may do better."""
        self.settling = threading.Lock()
        """Readers hold it while they settle futures, so that the program's callbacks run one at a time."""
        self.cancelled = threading.Event()
        self.over = threading.Event()
        """Set when no more results are taken."""
        self._peers: deque[Backlog] = peer._peers if peer else deque()
        with self._lock:
            for ended in [one for one in self._peers if one.over.is_set()]:
                self._peers.remove(ended)
            self._peers.append(self)

    # For the program's threads.

    def add(self, task: bytes, future: TaskFuture) -> None:
        with self._lock:
            if self._queued_bytes > QUEUED_BYTES:
                self._wait_for_network()
            if self.failure:
                raise self.failure()
            if self.is_closed:
                raise Closed
            self.task_count += 1
            self._queue.append((task, future))
            self._queued_bytes += len(task) + TASK_COST
            if self._is_sender_waiting:
                self._wake_sender()

    def _wait_for_network(self) -> None:
        # What a future's callback submits must not wait for the thread that it holds up. With `max_workers`, the queue
        # waits for other tasks instead of the network, and a thread pool does not block its caller for that.
        if self._max_workers is None and threading.current_thread().name not in (SENDER, READER):
            self._progress.wait_for(lambda: self._queued_bytes <= QUEUED_BYTES or self.failure or self.is_closed)

    def _wake_sender(self) -> None:
        self._is_sender_waiting = False
        self._work.notify()

    def withdraw(self, future: TaskFuture) -> bool:
        """Counts a request to cancel. Returns whether that was enough, because the task is not sent yet."""
        with self._lock:
            future.cancel_requests += 1
            if future.is_sent:
                return False
        future.release()
        return True

    def keep(self, future: TaskFuture) -> None:
        """Takes back one `withdraw`, because the task has started."""
        with self._lock:
            future.cancel_requests -= 1
            future.has_started = True

    def withdraw_later(self, future: TaskFuture) -> None:
        """Cancels a task unless it has started, together with others and without waiting."""
        with self._lock:
            if not self.withdraw(future):
                self._unwanted.append(future)
                self._wake_sender()

    def index_of(self, future: TaskFuture, timeout: float) -> int | None:
        """Waits for the request that delivers the task."""
        with self._lock:
            if threading.current_thread().name != SENDER:
                self._progress.wait_for(lambda: future.index is not None or not self._is_delivering, timeout)
            return future.index

    @property
    def has_queued(self) -> bool:
        return bool(self._queue)

    @property
    def has_sent(self) -> bool:
        return bool(self._sent)

    def needs_batch(self, batch: str) -> bool:
        """Whether unfinished tasks would notice if later ones went to another batch.

        Batches take turns, so those could overtake serial tasks. And `once` holds per batch, which matters for a
        worker that has not shown yet whether it adds tasks.
        """
        with self._lock:
            kinds = (future.kind for future in self._sent.values() if future.batch == batch)
            return any(kind.is_serial or (kind.is_preinstalled and kind.name not in self._finished) for kind in kinds)

    def futures(self) -> list[TaskFuture]:
        with self._lock:
            return [*(future for _, future in self._queue), *self._sent.values()]

    def close(self) -> None:
        with self._lock:
            self.is_closed = True
            if not self.task_count:
                self.over.set()
            self._work.notify()
            self._progress.notify_all()

    def abandon(self) -> None:
        """`close` for the garbage collector, which may run while any thread holds the lock. The sender sees it when
        its wait ends."""
        self.is_closed = True

    def cancel(self) -> None:
        self.cancelled.set()
        self.close()
        self.fail(CancelledError)
        self.loss = None

    # For the sender and the readers.

    def take(self, is_done: Callable[[], bool], timeout: float) -> Work | None:
        """Waits for work, which is empty after the timeout. None if there is none and `is_done`.

        Call `delivered` after work that has tasks.
        """
        with self._lock:
            if not (self._may_take() or self._unwanted or is_done() or self.cancelled.is_set()):
                self._is_sender_waiting = True
                self._work.wait(timeout)
            if self.cancelled.is_set():
                raise Stopped
            tasks = self._take_tasks()
            unwanted = [self._unwanted.popleft() for _ in range(len(self._unwanted))]
            if not tasks and not unwanted and is_done():
                return None
        return Work(tasks, unwanted)

    def _may_take(self) -> bool:
        return bool(self._queue) and self._free_slots() > 0

    def _free_slots(self) -> float:
        return math.inf if self._max_workers is None else self._max_workers - sum(len(one._sent) for one in self._peers)

    def _offer_slots(self) -> None:
        """The backlog that is woken first usually gets them, so they take turns."""
        if self._max_workers is not None:
            self._peers.rotate()
            for peer in self._peers:
                if peer is self or peer._queue:
                    peer._wake_sender()

    def _take_tasks(self) -> list[Outgoing]:
        tasks: list[Outgoing] = []
        size, slots = 0, self._free_slots()
        while size < REQUEST_BYTES and self._queue and len(tasks) < slots:
            task, future = self._queue.popleft()
            size += len(task) + TASK_COST
            if not future.cancel_requests:
                self._taken += 1
                name = f"{self._prefix}-{self._taken}"
                # From now on `fail` finds it here.
                self._sent[name], future.is_sent = future, True
                tasks.append((name, task, future))
        self._queued_bytes -= size
        self._is_delivering = bool(tasks)
        self._progress.notify_all()
        return tasks

    def put_back(self, tasks: list[Outgoing]) -> None:
        """Returns tasks that the coordinator has not accepted to the front of the queue."""
        withdrawn = []
        with self._lock:
            for name, task, future in reversed(tasks):
                if self._sent.pop(name, None) is None:
                    continue
                if future.cancel_requests:
                    withdrawn.append(future)
                else:
                    future.is_sent = False
                    self._queue.appendleft((task, future))
                    self._queued_bytes += len(task) + TASK_COST
            self._offer_slots()
            failure = self.failure
        for future in withdrawn:
            future.set_cancelled()
        if failure:
            self.fail(failure, only_queued=True)

    def delivered(self) -> None:
        with self._lock:
            self._is_delivering = False
            self._progress.notify_all()

    def remove(self, names: Iterable[str]) -> list[TaskFuture | None] | None:
        """The futures of tasks that have ended, with None for an added task; None if all futures have failed."""
        with self._lock:
            if self._ignores_results:
                return None
            futures = [self._sent.pop(name, None) for name in names]
            self.result_count += len(futures)
            self._finished.update([future.kind.name for future in futures if future and future.kind.is_preinstalled])
            self._offer_slots()
            return futures

    def wake_sender(self) -> None:
        with self._lock:
            self._wake_sender()

    def end(self) -> None:
        with self._lock:
            self.over.set()
            self._wake_sender()

    def lose(self, error: BaseException) -> None:
        self.is_lost = isinstance(error, Unreachable) or (isinstance(error, Refusal) and error.status == 404)
        self.fail(copier(error))

    def fail(self, error: Failure, *, only_queued: bool = False) -> None:
        """Ends the futures that no result will settle."""
        with self._lock:
            self.failure = self.failure or error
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
                self._offer_slots()
            if queued or sent or (self._awaits_added and not only_queued):
                self.loss = self.loss or error
            self._work.notify()
            self._progress.notify_all()
        for future in queued:
            if error is CancelledError or future.cancel_requests:
                future.set_cancelled()
            else:
                future.fail(error())
        for future in sent:
            future.fail(error())
        if not only_queued:
            self.end()


def copier(error: BaseException) -> Failure:
    kind = type(error) if isinstance(error, ClusterError) and not isinstance(error, Refusal) else ClusterError
    text = str(error) if isinstance(error, ClusterError) else f"{type(error).__name__}: {error}"
    return lambda: kind(text)
