"""The client: a cluster as an executor of concurrent.futures."""

from __future__ import annotations

import os
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Coroutine, Iterable, Iterator, Sequence
from concurrent.futures import Executor, Future
from types import TracebackType
from typing import TYPE_CHECKING, Any, Generic, TypeVar, overload

from ignareo import loading
from ignareo.adding import AddedResult
from ignareo.addresses import Coordinator
from ignareo.batch import Batch, Closed, log
from ignareo.connection import Line, Refusal, Unavailable
from ignareo.errors import ClusterError
from ignareo.tasks import check_fields, task_of

if TYPE_CHECKING:
    from typing_extensions import ParamSpec, Self

    P = ParamSpec("P")

T = TypeVar("T")
BUFFER = 10_000
"""Tasks that `map` has under way, or ended and not yet asked for."""
HEAD_START_S = 1.0
"""A `map` reads its first inputs for so long before it gives the first result, if that is there."""


class Cluster(Executor):
    """Runs functions as tasks of an Ignareo cluster.

        with Cluster("http://127.0.0.1:55555") as cluster:
            future = cluster.submit(square, 3)

    The nodes know a function by its name; what goes there is the name and the arguments as JSON, never code. Leaving
    the block waits for all tasks; an exception, such as that of Ctrl-C, cancels them.

    Args:
        url: the coordinator's, or those of it and its standbys as a list or with commas; else the environment's
            IGNAREO_COORDINATOR, or http://127.0.0.1:55555.
        token: an API token; else the environment's IGNAREO_TOKEN.
        ca: a file with who vouches for the coordinator's certificate; else the environment's IGNAREO_CA.
        secure: a locked cluster's folder, which holds both; else the environment's IGNAREO_SECURE.
        timeout: seconds for which a coordinator that has gone away is awaited before futures fail.
        on_added: called with the result of each task that another task has added with `ignareo.add`.
        fields: fields of all tasks, such as `attempts=3`, `timeout_s=30` or `repeatable=True`.
    """

    def __init__(
        self,
        url: str | Sequence[str] | None = None,
        *,
        token: str | None = None,
        ca: str | None = None,
        secure: str | None = None,
        timeout: float = 60,
        on_added: Callable[[AddedResult], object] | None = None,
        **fields: Any,
    ) -> None:
        if loading.module:
            raise RuntimeError(
                f"a worker imports {loading.module!r} for its tasks, and that makes a Cluster meanwhile: put what the "
                'program does under `if __name__ == "__main__":`'
            )
        check_fields(fields)
        self._fields = fields
        self._batches = _Batches(Coordinator(url, token, ca, secure), timeout, on_added)

    def options(self, **fields: Any) -> Self:
        """The same cluster with other fields for the tasks: `cluster.options(attempts=3).submit(square, 3)`."""
        check_fields(fields)
        other = object.__new__(type(self))
        other._fields = {**self._fields, **fields}
        other._batches = self._batches
        return other

    @overload
    def submit(self, fn: Callable[P, Coroutine[Any, Any, T]], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]: ...
    @overload
    def submit(self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]: ...
    @overload
    def submit(self, fn: str, /, *args: Any, **kwargs: Any) -> Future[Any]: ...
    def submit(self, fn: str | Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        """Starts a task and gives its future.

        Args:
            fn: a function that the nodes know, or a task type's name: `submit("http", url="http://…")`. A type's
                arguments are named, or one value that is all of its args.
        """
        return self._batches.add(task_of(fn, args, kwargs, self._fields))

    @overload
    def map(
        self,
        fn: Callable[..., Coroutine[Any, Any, T]],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        buffersize: int = BUFFER,
    ) -> Iterator[T]: ...
    @overload
    def map(
        self,
        fn: Callable[..., T],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        buffersize: int = BUFFER,
    ) -> Iterator[T]: ...
    @overload
    def map(
        self,
        fn: str,
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        buffersize: int = BUFFER,
    ) -> Iterator[Any]: ...
    def map(
        self,
        fn: str | Callable[..., Any],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        buffersize: int = BUFFER,
    ) -> Iterator[Any]:
        """The results of `fn` over the inputs, in their order.

        At most `buffersize` inputs are read ahead of the results that were taken, so an endless generator is fine.
        Where nobody takes results, no more tasks than that are started.
        `chunksize` is there for the sake of other executors.
        """
        if buffersize < 1:
            raise ValueError(f"buffersize must be at least 1, not {buffersize}")
        if not iterables:
            raise TypeError("map needs at least one iterable of inputs")
        deadline = None if timeout is None else time.monotonic() + timeout
        return _Results((self.submit(fn, *args) for args in zip(*iterables)), buffersize, deadline)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Takes no more tasks, and waits for those that there are; with `cancel_futures` it cancels them all."""
        if cancel_futures:
            self._batches.cancel()
        else:
            self._batches.close(wait)

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.shutdown(cancel_futures=kind is not None)


def program_name() -> str:
    """By which people find the batch again."""
    folder, name = os.path.split(sys.argv[0] if sys.argv else "")
    if name == "__main__.py":
        name = os.path.basename(folder)
    return name[:60] if name.strip("-c") else "python"


class _Batches:
    """The batch that takes the tasks now, and those before it that have not ended.

    Guarded by: `_lock`.
    """

    def __init__(
        self, coordinator: Coordinator, patience: float, on_added: Callable[[AddedResult], object] | None
    ) -> None:
        self._coordinator = coordinator
        self._on_added = on_added
        self._patience = patience
        self._lock = threading.Lock()
        self._pid = os.getpid()
        self._all = [self._new()]
        # Whoever misspells the URL hears of it here, and not from the first future.
        line = Line(coordinator)
        try:
            try:
                line.call("GET", "/batches?limit=1")
            except Unavailable:
                line.call("GET", "/batches?limit=1", patience=patience)
        except Refusal as refusal:
            if refusal.status != 404:
                raise
            raise ClusterError(f"{coordinator.url} is no coordinator; a node has another port than those") from None
        finally:
            line.close()

    def _new(self) -> Batch:
        return Batch(self._coordinator, program_name(), self._patience, self._on_added)

    def add(self, task: bytes) -> Future[Any]:
        if os.getpid() != self._pid:
            raise RuntimeError("a Cluster does not work in a forked process: make a new one there")
        while True:
            with self._lock:
                if self._all[-1].is_full or self._all[-1].is_lost:
                    self._all[-1].close()
                    kept = [batch for batch in self._all if batch.has_losses or not batch.is_over]
                    self._all = [*kept, self._new()]
                batch = self._all[-1]
            try:
                return batch.add(task)
            except Closed:
                # Another thread may have filled it up meanwhile, and holds the lock until it has replaced it.
                with self._lock:
                    if batch is self._all[-1]:
                        raise

    def __del__(self) -> None:
        for batch in getattr(self, "_all", ()):
            batch.abandon()

    def close(self, wait: bool) -> None:
        if os.getpid() != self._pid:
            return
        with self._lock:
            batches = list(self._all)
        for batch in batches:
            # Whoever does not wait has the program wait at its end, as with any Executor.
            batch.finishes = True
        try:
            batches[-1].close()
            for batch in batches if wait else ():
                batch.wait()
            for batch in batches if wait else ():
                batch.check()
        except BaseException:
            self.cancel()
            raise

    def cancel(self) -> None:
        if os.getpid() != self._pid:
            return
        with self._lock:
            batches = list(self._all)
        for batch in batches:
            # What was lost may run on there.
            if batch.has_losses or not batch.is_over:
                batch.cancel()


class _Results(Iterator[T], Generic[T]):
    """The results of a `map`, which reads its inputs while they are taken.

    Guarded by: only one thread uses it.
    """

    def __init__(self, futures: Iterator[Future[T]], size: int, deadline: float | None) -> None:
        self._futures = futures
        self._size = size
        self._deadline = deadline
        self._ahead: deque[Future[T]] = deque()
        self._is_read = False
        self._failure: Exception | None = None
        self._is_begun = False
        self._read(time.monotonic() + HEAD_START_S)

    def _read(self, until: float = 0) -> None:
        """Starts one more task at least, and more until that time or while the next result is not there yet."""
        while not self._is_read and len(self._ahead) < self._size:
            try:
                self._ahead.append(next(self._futures))
            except StopIteration:
                self._is_read = True
            except Exception as error:
                # The results of the inputs before it come first.
                self._is_read, self._failure = True, error
            if self._ahead and self._ahead[0].done() and time.monotonic() >= until:
                break

    def __next__(self) -> T:
        self._is_begun = True
        if not self._ahead:
            failure, self._failure = self._failure, None
            raise failure or StopIteration
        future = self._ahead.popleft()
        self._read()
        try:
            return future.result(None if self._deadline is None else self._deadline - time.monotonic())
        except BaseException:
            self.close()
            raise
        finally:
            # An error's traceback holds this frame, and that its future.
            del future

    def close(self) -> None:
        """Starts no more, and cancels what has not been sent."""
        self._is_read = True
        while self._ahead:
            self._ahead.pop().cancel()

    def __del__(self) -> None:
        if self._is_begun:
            self.close()
        elif not self._is_read:
            log.warning("map has left inputs unread: it reads %d, and more as its results are taken", len(self._ahead))
