"""The results of `Cluster.map`."""

from __future__ import annotations

import contextlib
import math
import os
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import CancelledError, Future
from typing import Any, Generic, NamedTuple, Protocol, TypedDict, TypeVar

from ignareo.futures import Submit, TaskFuture, log

T = TypeVar("T")
HEAD_START_S = 1.0
"""A lazy `map` reads its first inputs for so long before it gives the first result, if that is there."""


class MapOptions(TypedDict, total=False):
    """The keywords of `Cluster.map` that leave the type of its results as it is."""

    timeout: float | None
    chunksize: int
    buffersize: int | None
    resume: str | os.PathLike[str] | None
    id: Callable[..., object] | None
    resend: str | Iterable[str] | None


class Pending(Protocol):
    """The part of a future that a `map` uses."""

    @property
    def is_breakdown(self) -> bool:
        """Whether its error is one of the iterator, the cluster or the job, and so is not its input's result."""

    def done(self) -> bool: ...
    def exception(self, timeout: float | None = None) -> object: ...
    def result(self, timeout: float | None = None) -> Any: ...


class Tasks(Protocol):
    """Runs the inputs of one `map`."""

    def submit(self, args: tuple[Any, ...]) -> Pending:
        """TypeError and ValueError concern only this input."""

    def finish(self) -> None:
        """No more inputs come."""

    def cancel(self, pending: Iterable[Pending]) -> None:
        """No more results are read, so those that have not started are cancelled."""


class PlainTasks(NamedTuple):
    start: Submit

    def submit(self, args: tuple[Any, ...]) -> Pending:
        return self.start(args, {})

    def finish(self) -> None:
        """They share the cluster's batch."""

    def cancel(self, pending: Iterable[Pending]) -> None:
        for future in pending:
            if isinstance(future, TaskFuture) and not future.done():
                future.owner.withdraw_later(future)


class Inputs:
    """What a `map` has not submitted yet. It outlives the results, because nobody may read those.

    Guarded by: only one thread uses it at a time.
    """

    def __init__(self, calls: Iterator[tuple[Any, ...]], tasks: Tasks, *, is_sized: bool, runs_unread: bool) -> None:
        """With `runs_unread`, the cluster's shutdown submits the rest if the program has read no result."""
        self._calls = calls
        self._tasks = tasks
        self.is_sized = is_sized
        self.runs_unread = runs_unread
        self.is_begun = False
        """Whether the program has asked for a result."""
        self.is_exhausted = False
        self.window: int | None = None
        """Set when the results can no longer be read: only so many futures are kept."""
        self.ahead: deque[Pending] = deque()
        self.unreported: Exception | None = None
        """The first input that could not be sent, until the results are read."""

    def submit_next(self, *, stops_at_error: bool) -> None:
        args = None
        try:
            args = next(self._calls)
            self.ahead.append(self._tasks.submit(args))
        except StopIteration:
            self.finish()
        except Exception as error:
            is_of_input = isinstance(error, (TypeError, ValueError))
            # The results of the inputs before it come first.
            self.ahead.append(Unsubmitted(error, is_breakdown=args is None or not is_of_input))
            self.unreported = self.unreported or error
            if stops_at_error or not is_of_input or (args is None and not self.is_sized):
                self.finish()

    def submit_all(self) -> None:
        while not self.is_exhausted:
            self.submit_next(stops_at_error=False)
            while self.window is not None and len(self.ahead) > self.window:
                with contextlib.suppress(CancelledError):
                    self.ahead.popleft().exception()

    def finish(self) -> None:
        self.is_exhausted = True
        self._tasks.finish()

    def cancel(self) -> None:
        self.unreported = None
        pending, self.ahead = self.ahead, deque()
        self.finish()
        self._tasks.cancel(pending)


class Unsubmitted(Future):  # type: ignore[type-arg]
    def __init__(self, error: Exception, *, is_breakdown: bool) -> None:
        super().__init__()
        self.is_breakdown = is_breakdown
        self.set_exception(error)


class Results(Iterator[T], Generic[T]):
    """Submits more inputs while its results are taken.

    Guarded by: only one thread uses it.
    """

    def __init__(self, inputs: Inputs, size: int, deadline: float | None, *, returns_exceptions: bool) -> None:
        self._inputs = inputs
        self._returns_exceptions = returns_exceptions
        self._size = size
        self._deadline = deadline
        # A script for threads expects `map` to have read even a slow iterator when it returns.
        self._read(math.inf if inputs.runs_unread and not inputs.is_sized else time.monotonic() + HEAD_START_S)

    def _read(self, until: float = 0) -> None:
        """Starts one more task at least, and more until that time or while the next result is not there yet."""
        inputs = self._inputs
        while not inputs.is_exhausted and len(inputs.ahead) < self._size:
            inputs.submit_next(stops_at_error=not (inputs.is_sized or self._returns_exceptions))
            if inputs.ahead and inputs.ahead[0].done() and time.monotonic() >= until:
                break

    def __next__(self) -> T:
        inputs = self._inputs
        inputs.is_begun, inputs.unreported = True, None
        if not inputs.ahead:
            self.close()
            raise StopIteration
        future = inputs.ahead.popleft()
        try:
            if not inputs.is_exhausted:
                self._read()
            timeout = None if self._deadline is None else self._deadline - time.monotonic()
            value: T = _value_or_error(future, timeout) if self._returns_exceptions else future.result(timeout)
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
        self._inputs.cancel()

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
        inputs.unreported = None
        inputs.finish()


def _value_or_error(future: Pending, timeout: float | None) -> Any:
    """Raises an error that is not the call's own, because the results after it would be missing too."""
    future.exception(timeout)
    try:
        return future.result()
    except Exception as error:
        if future.is_breakdown or type(error) is CancelledError:
            raise
        return error
    finally:
        del future
