"""The results of `Cluster.map`."""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Future, wait
from typing import Any, Generic, TypeVar

from ignareo.futures import TaskFuture, log

T = TypeVar("T")
HEAD_START_S = 1.0
"""A lazy `map` reads its first inputs for so long before it gives the first result, if that is there."""


class Inputs:
    """What a `map` has not submitted yet. It outlives the results, because nobody may read those.

    Guarded by: only one thread uses it at a time.
    """

    def __init__(
        self,
        calls: Iterator[tuple[Any, ...]],
        submit: Callable[[tuple[Any, ...]], Future[Any]],
        *,
        is_sized: bool,
        runs_unread: bool,
    ) -> None:
        """With `runs_unread`, the cluster's shutdown submits the rest if the program has read no result."""
        self._calls = calls
        self._submit = submit
        self.is_sized = is_sized
        self.runs_unread = runs_unread
        self.is_begun = False
        """Whether the program has asked for a result."""
        self.is_exhausted = False
        self.window: int | None = None
        """Set when the results can no longer be read: only so many futures are kept."""
        self.ahead: deque[Future[Any]] = deque()
        self.unreported: Exception | None = None
        """The first input that could not be sent, until the results are read."""

    def submit_next(self, *, stops_at_error: bool) -> None:
        try:
            self.ahead.append(self._submit(next(self._calls)))
        except StopIteration:
            self.is_exhausted = True
        except Exception as error:
            # The results of the inputs before it come first.
            failed: Future[Any] = Future()
            failed.set_exception(error)
            self.ahead.append(failed)
            self.unreported = self.unreported or error
            self.is_exhausted = stops_at_error or not isinstance(error, (TypeError, ValueError))

    def submit_all(self) -> None:
        while not self.is_exhausted:
            self.submit_next(stops_at_error=False)
            while self.window is not None and len(self.ahead) > self.window:
                wait([self.ahead.popleft()])


class Results(Iterator[T], Generic[T]):
    """Submits more inputs while its results are taken.

    Guarded by: only one thread uses it.
    """

    def __init__(self, inputs: Inputs, size: int, deadline: float | None) -> None:
        self._inputs = inputs
        self._size = size
        self._deadline = deadline
        # A script for threads expects `map` to have read even a slow iterator when it returns.
        self._read(math.inf if inputs.runs_unread and not inputs.is_sized else time.monotonic() + HEAD_START_S)

    def _read(self, until: float = 0) -> None:
        """Starts one more task at least, and more until that time or while the next result is not there yet."""
        inputs = self._inputs
        while not inputs.is_exhausted and len(inputs.ahead) < self._size:
            inputs.submit_next(stops_at_error=not inputs.is_sized)
            if inputs.ahead and inputs.ahead[0].done() and time.monotonic() >= until:
                break

    def __next__(self) -> T:
        inputs = self._inputs
        inputs.is_begun, inputs.unreported = True, None
        if not inputs.ahead:
            raise StopIteration
        future = inputs.ahead.popleft()
        if not inputs.is_exhausted:
            self._read()
        try:
            value: T = future.result(None if self._deadline is None else self._deadline - time.monotonic())
            return value
        except BaseException:
            inputs.ahead.appendleft(future)
            self.close()
            raise
        finally:
            # An error's traceback holds this frame, and that its future.
            del future

    def close(self) -> None:
        """Submits no more, and cancels the tasks that have not started."""
        self._inputs.is_exhausted, self._inputs.unreported = True, None
        futures, self._inputs.ahead = self._inputs.ahead, deque()
        for future in futures:
            if isinstance(future, TaskFuture) and not future.done():
                future.owner.withdraw_later(future)

    def __del__(self) -> None:
        if self._inputs.is_begun:
            self.close()
        elif self._inputs.runs_unread:
            self._inputs.window = self._size
        else:
            self.report_unread()

    def report_unread(self) -> None:
        inputs = self._inputs
        if inputs.unreported is not None:
            log.warning("map has stopped at an input that it could not submit: %r", inputs.unreported)
        elif not inputs.is_exhausted:
            log.warning("map has left inputs unread: it reads %d ahead, more as results are taken", len(inputs.ahead))
        inputs.is_exhausted, inputs.unreported = True, None
