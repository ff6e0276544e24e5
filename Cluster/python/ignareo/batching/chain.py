"""Tasks that go to the coordinator in one batch after another, as the program's threads see them."""

from __future__ import annotations

import itertools
import os
import time
import weakref
from collections.abc import Callable

from ignareo.batching.backlog import Backlog
from ignareo.batching.control import TaskControl
from ignareo.batching.sender import CANCEL_S, Sender
from ignareo.batching.settings import Settings
from ignareo.futures import TaskFuture, counted, log
from ignareo.inprocess.invocations import Invocation
from ignareo.resume.termination import termination
from ignareo.tasks import Kind

START_REPORT_S = 0.25
"""The first tasks wait for a new worker process, and their node reports their start a little after it."""
RETRIES_PER_CALL = 1_000
WAKE_S = 1.0
"""A signal that arrives just before a thread blocks does not interrupt it, and is handled only when it wakes."""

open_chains: weakref.WeakSet[Chain] = weakref.WeakSet()


class Chain:
    """Its batches share one backlog, and so `max_workers` and the order of sending.

    Guarded by: its parts; a race for `_start_known_by` lets two callers wait.
    """

    def __init__(self, settings: Settings, peer: Chain | None = None) -> None:
        """It shares `max_workers` with `peer`."""
        awaits_added, shared = settings.on_added is not None, peer._backlog if peer else None
        self._backlog: Backlog = Backlog(settings.max_workers, awaits_added=awaits_added, peer=shared)
        self._control = TaskControl(settings.coordinator)
        self._sender = Sender(settings, self._backlog, self._control)
        self._pid = os.getpid()
        self._start_known_by = 0.0
        self.calls = settings.calls
        self.recorder = settings.recorder
        self.finishes = self.runs_in_threads
        """Whether the program's end waits for it, and does not cancel it."""

    @property
    def runs_in_threads(self) -> bool:
        """Whether threads of this process run its tasks."""
        return self.calls is not None and not self.calls.uses_greenlets and self._pid == os.getpid()

    @property
    def is_over(self) -> bool:
        return self._backlog.over.is_set()

    @property
    def is_lost(self) -> bool:
        return self._backlog.is_lost

    @property
    def has_losses(self) -> bool:
        return self._backlog.loss is not None or self._unseen_failure is not None

    @property
    def _unseen_failure(self) -> BaseException | None:
        return self.recorder.failure if self.recorder and not self.recorder.is_failure_seen else None

    @property
    def unfinished(self) -> int:
        return sum(not future.cancel_requests for future in self._backlog.futures())

    def futures(self) -> list[TaskFuture]:
        """Those without a result from the coordinator."""
        return self._backlog.futures()

    def add(
        self, task: bytes, kind: Kind, invocation: Invocation | None = None, future: TaskFuture | None = None
    ) -> TaskFuture:
        """Takes a task, a JSON object, and waits while too many are on their way already."""
        future = future or TaskFuture()
        future.owner, future.kind = self, kind
        if invocation:
            future.invocation = invocation
        self._backlog.add(task, future)
        self._start_sender()
        return future

    def _start_sender(self) -> None:
        if not self._sender.is_started:
            open_chains.add(self)
            self._sender.start(owner=self)

    def withdraw(self, future: TaskFuture, *, interrupts: bool = False) -> bool:
        """Returns whether the task is cancelled, durably so if it was sent."""
        if future.has_started and not interrupts:
            return False
        if self._backlog.withdraw(future):
            return True
        index = self._backlog.index_of(future, CANCEL_S)
        state = None if index is None else self._control.cancel(future.batch, index, interrupts=interrupts)
        if state == "started":
            self._backlog.keep(future)
        return state == "cancelled"

    def interrupt(self, futures: list[TaskFuture]) -> None:
        """Cancels tasks, running or not, without waiting."""
        sent = []
        for future in futures:
            if self._backlog.withdraw(future):
                future.set_cancelled()
            else:
                sent.append(future)
        # At most one request is under way, and it has all tasks without an index.
        if undelivered := next((future for future in sent if future.index is None), None):
            self._backlog.index_of(undelivered, CANCEL_S)
        self._control.interrupt(sent)

    def withdraw_later(self, future: TaskFuture) -> None:
        self._backlog.withdraw_later(future)

    def run_callbacks(self, invoke: Callable[[], object]) -> None:
        """Those of a future. With calls in this process they may block, as on a pool of threads."""
        if self.calls:
            self.calls.callbacks.run(invoke)
        else:
            invoke()

    def discard(self, future: TaskFuture) -> None:
        """Cancels the future of a task that cannot start any more, without asking the coordinator."""
        self._backlog.withdraw(future)
        future.set_cancelled()

    def cancel_retries(self) -> bool:
        """Cancels tasks that wait for their next attempt. Returns whether there were any."""
        batches = list(filter(self._control.has_queued, self._sender.positions))
        sent = (future for future in self.futures() if future.batch in batches)
        oldest = [(future.batch, future.index) for future in itertools.islice(sent, RETRIES_PER_CALL)]
        return sum(self._control.cancel_retry(batch, index) for batch, index in oldest if index is not None) > 0

    def pause(self) -> None:
        """No more tasks start."""
        for batch in self._sender.positions:
            self._control.pause(batch)

    def is_running(self, future: TaskFuture) -> bool:
        if not future.is_sent or future.has_started:
            return future.is_sent
        index = self._backlog.index_of(future, CANCEL_S)
        # Only the first call waits, so that asking about many queued tasks stays quick.
        self._start_known_by = self._start_known_by or time.monotonic() + START_REPORT_S
        while index is not None and (state := self._control.state(future.batch, index)) not in ("running", None):
            if state != "queued" or self._backlog.result_count or time.monotonic() > self._start_known_by:
                return False
            time.sleep(START_REPORT_S / 20)
        return True

    def close(self) -> None:
        """Takes no more. Its batches end when their tasks have."""
        self._backlog.close()
        if self._backlog.task_count and not self.is_over:
            # Ctrl-C may have interrupted the first `add`.
            self._start_sender()

    def abandon(self) -> None:
        self._backlog.abandon()

    def wait(self, timeout: float | None = None) -> None:
        """Returns when every future is settled."""
        while not self._backlog.over.wait(WAKE_S if timeout is None else timeout):
            if timeout is not None:
                return
        if self.recorder:
            # In this thread, which may be the one that can restore the signals' default action.
            self.recorder.finish()

    def check(self) -> None:
        """Raises what has kept results from coming, because the program may not have looked at the futures."""
        if (loss := self._backlog.loss) and not self._backlog.cancelled.is_set():
            raise loss()
        if self.recorder and (failure := self._unseen_failure):
            self.recorder.is_failure_seen = True
            raise failure

    def cancel(self, *, reports: bool = False) -> None:
        """`reports` logs the running tasks that `unfinished` omits, because the program has withdrawn them too late."""
        if self.recorder and termination.has_begun:
            # The signal's `SystemExit` may have interrupted the wait for its calls.
            self.recorder.drain()
        is_doubtful = reports and any(one.is_sent and one.cancel_requests and not one.done() for one in self.futures())
        positions = self._sender.positions if is_doubtful and not self.is_lost else {}
        self._sender.cancel()
        if count := sum(self._control.count_interrupted(*position) for position in positions.items()):
            log.warning("the cancellation has cut off %s, which may have taken effect", counted(count, "running call"))

    def end_with_program(self) -> None:
        """The program ends and has not closed it. A forked child leaves its parent's batches alone."""
        if self._pid != os.getpid() or (self.is_over and not self.has_losses):
            return
        if self.finishes:
            self.close()
            self.wait()
        elif self._backlog.futures() or self.has_losses or self._sender.has_added:
            if unfinished := self.unfinished:
                log.warning(
                    "the program has ended and cancels %s; to wait for tasks, use `with Cluster(...)` or call "
                    "shutdown()",
                    counted(unfinished, "unfinished task"),
                )
            try:
                if self.recorder:
                    self.recorder.drain()
            finally:
                self.cancel(reports=True)
        else:
            self.close()
            self._sender.wait()
        if failure := self._unseen_failure:
            log.warning("%s", failure)
