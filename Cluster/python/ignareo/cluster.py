"""The client: a cluster as an executor of concurrent.futures."""

from __future__ import annotations

import functools
import inspect
import os
import sys
import threading
import time
import weakref
from collections.abc import Callable, Coroutine, Iterable, Iterator, Sequence, Sized
from concurrent.futures import Executor, Future
from types import BuiltinFunctionType, FunctionType, TracebackType
from typing import TYPE_CHECKING, Any, TypeVar, cast, overload

from ignareo import classes, loading, tasks
from ignareo.addresses import Coordinator
from ignareo.batching.batches import Batches
from ignareo.batching.settings import Settings
from ignareo.capture.shipper import ShippedFunction, Shipper
from ignareo.futures import Add, AddedResult, Submit
from ignareo.handles import Handle
from ignareo.inert import InertCluster
from ignareo.inprocess.calls import Calls
from ignareo.inprocess.host import Host
from ignareo.local import LocalCluster
from ignareo.mapping import Inputs, MapOptions, PlainTasks, Results
from ignareo.tasks import Callee, Prepared, checked_fields, program_name

if TYPE_CHECKING:
    from typing_extensions import ParamSpec, Self, Unpack

    from ignareo.resume.rows import Rows

    P = ParamSpec("P")

T = TypeVar("T")
BUFFER = 10_000
"""Tasks that a lazy `map` has under way, or ended and not yet asked for."""
EAGER_INPUTS = 1_000_000
"""A `map` of more inputs is lazy until the cluster shuts down, because each future takes memory."""
PREPARED_FUNCTIONS = 256


class Cluster(Executor):
    """Runs functions as tasks of an Ignareo cluster.

        with Cluster("http://127.0.0.1:55555") as cluster:
            future = cluster.submit(square, 3)

    Leaving the block waits for all tasks; an exception, such as that of Ctrl-C, cancels them.

    Args:
        url: the coordinator's, or those of it and its standbys as a list or with commas; else the environment's
            IGNAREO_COORDINATOR, or http://127.0.0.1:55555.
        token: an API token; else the environment's IGNAREO_TOKEN.
        ca: the CA bundle for the coordinator's certificate; else the environment's IGNAREO_CA.
        secure: a secured cluster's credentials directory, which holds both; else the environment's IGNAREO_SECURE.
        ship: send the script and its local modules to nodes that run with `--python`. Otherwise the nodes must have
            each function as a worker, and only its name is sent.
        max_workers: how many submitted tasks run at once; by default as many as the nodes have slots for.
        initializer: called with `initargs` once in each worker process, before its first task. It needs `ship`.
        timeout: seconds for which a coordinator that has gone away is awaited before futures fail.
        on_added: called with the result of each task that another task has added with `ignareo.add`.
        fields: fields of all tasks, such as `attempts=3`, `timeout_s=30`, `limit="5/s"` or `repeatable=True`.
    """

    def __new__(cls, *_: Any, **__: Any) -> Self:
        return cast("Self", InertCluster()) if is_imported_by_worker() else super().__new__(cls)

    def __init__(
        self,
        url: str | Sequence[str] | None = None,
        *,
        token: str | None = None,
        ca: str | None = None,
        secure: str | None = None,
        ship: bool = False,
        max_workers: int | None = None,
        initializer: Callable[..., object] | None = None,
        initargs: Iterable[Any] = (),
        timeout: float = 60,
        on_added: Callable[[AddedResult], object] | None = None,
        **fields: Any,
    ) -> None:
        check_creation(max_workers)
        self._fields = checked_fields(fields)
        check_initializer(initializer, ship)
        self._prepared: dict[Callee, Prepared] = {}
        self._shipper = Shipper(initializer and functools.partial(initializer, *initargs)) if ship else None
        self._coordinator = Coordinator(url, token, ca, secure)
        self._local: LocalCluster | None = None
        self._calls: Calls | None = None
        # Keeps one thread from stopping a local cluster while another cancels its batches.
        self._ending = threading.RLock()
        self._batches = Batches(Settings(self._coordinator, program_name(), timeout, max_workers, on_added))

    @classmethod
    def local(
        cls, max_workers: int | None = None, *, processes: int | None = None, ship: bool = True, **options: Any
    ) -> Self:
        """Starts a cluster on this machine that only this program can use, and that ends with it or at `shutdown`.

        Args:
            processes: how many Python processes run the tasks; by default one for each core. With 0, they run in this
                process and share its objects, as on a `ThreadPoolExecutor`.
            options: as for `Cluster`; with `processes=0`, also `thread_name_prefix`.
        """
        if is_imported_by_worker():
            return cls()
        check_creation(max_workers)
        local = LocalCluster(processes, max_workers)
        try:
            host = start_host(max_workers, options) if processes == 0 else None
            if host:
                local.on_end = host.close
            cluster = cls(local.url, token=local.token, ship=ship and not host, max_workers=max_workers, **options)
        except BaseException:
            local.stop()
            raise
        cluster._local, cluster._coordinator.is_private = local, True
        if host:
            cluster._calls = host.calls
            cluster._batches.run_in_process(host.calls)
        if cluster._shipper is not None:
            cluster._shipper.inherited = dict(os.environ)
        # Unfinished tasks keep the coordinator's address alive, and so the cluster.
        weakref.finalize(cluster._coordinator, local.release).atexit = False
        return cluster

    @property
    def url(self) -> str:
        return self._coordinator.url

    @property
    def token(self) -> str | None:
        """That of a local cluster, for its dashboard and for commands such as `ignareo why`."""
        return self._local.token if self._local else None

    def command_environment(self) -> dict[str, str]:
        """The environment variables with which the program `ignareo` reaches this cluster. They hold its token."""
        return self._coordinator.environment()

    def options(self, **fields: Any) -> Self:
        """The same cluster with other fields for the tasks: `cluster.options(attempts=3).submit(square, 3)`."""
        other = object.__new__(type(self))
        vars(other).update(vars(self), _fields={**self._fields, **checked_fields(fields)}, _prepared={})
        return other

    def __reduce__(self) -> tuple[Any, ...]:
        return InertCluster, ()

    def __copy__(self) -> Self:
        return self.options()

    def _prepare(self, fn: Callee, map_size: int | None = None) -> Prepared:
        is_cached = type(fn) in (str, FunctionType, BuiltinFunctionType) and map_size is None
        prepared = self._prepared.get(fn) if is_cached else None
        if prepared and (not isinstance(prepared, ShippedFunction) or prepared.is_current()):
            return prepared
        if isinstance(fn, functools.partial):
            return tasks.with_partial(lambda callee: self._prepare(callee, map_size), fn)
        if self._shipper is None or isinstance(fn, str):
            prepared = tasks.prepare(fn, self._fields)
        else:
            prepared = self._shipper.prepare(fn, self._fields, map_size)
            is_cached = is_cached and prepared.is_reusable
        if is_cached:
            if len(self._prepared) >= PREPARED_FUNCTIONS:
                self._prepared.clear()
            self._prepared[fn] = prepared
        return prepared

    def _submitter(self, fn: Callee, map_size: int | None = None, add: Add | None = None) -> Submit:
        add = add or self._batches.add
        if self._calls is not None and not isinstance(fn, str):
            return self._calls.prepare(fn, self._fields, add)
        encode = self._prepare(fn, map_size)
        return lambda args, kwargs: add(*encode(args, kwargs))

    @overload
    def submit(self, fn: Callable[P, Coroutine[Any, Any, T]], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]: ...
    @overload
    def submit(self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]: ...
    @overload
    def submit(self, fn: str, /, *args: Any, **kwargs: Any) -> Future[Any]: ...
    def submit(self, fn: str | Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        """Starts a task and gives its future.

        Args:
            fn: a function, or a task type's name: `submit("http", url="http://…")`. A type's
                arguments are named, or one value that is all of its args.
        """
        return self._submitter(fn)(args, kwargs)

    @overload
    def spawn(self, fn: Callable[P, Coroutine[Any, Any, T]], /, *args: P.args, **kwargs: P.kwargs) -> Handle[T]: ...
    @overload
    def spawn(self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Handle[T]: ...
    @overload
    def spawn(self, fn: str, /, *args: Any, **kwargs: Any) -> Handle[Any]: ...
    def spawn(self, fn: str | Callable[..., Any], /, *args: Any, **kwargs: Any) -> Handle[Any]:
        """`submit` with a handle that behaves like gevent's greenlet. `ignareo.joinall` waits for many."""
        return Handle(self._submitter(fn)(args, kwargs), self._batches.links)

    @overload
    def map(
        self, fn: Callable[..., Coroutine[Any, Any, T]], *iterables: Iterable[Any], **options: Unpack[MapOptions]
    ) -> Iterator[T]: ...
    @overload
    def map(self, fn: Callable[..., T], *iterables: Iterable[Any], **options: Unpack[MapOptions]) -> Iterator[T]: ...
    @overload
    def map(self, fn: str, *iterables: Iterable[Any], **options: Unpack[MapOptions]) -> Iterator[Any]: ...
    @overload
    def map(
        self, fn: Callee, *iterables: Iterable[Any], return_exceptions: bool, **options: Unpack[MapOptions]
    ) -> Iterator[Any]: ...
    def map(
        self,
        fn: str | Callable[..., Any],
        *iterables: Iterable[Any],
        timeout: float | None = None,
        chunksize: int = 1,
        buffersize: int | None = None,
        return_exceptions: bool = False,
        resume: str | os.PathLike[str] | None = None,
        id: Callable[..., object] | None = None,
        resend: str | Iterable[str] | None = None,
    ) -> Iterator[Any]:
        """The results of `fn` over the inputs, in their order.

        All inputs of a list, a range or anything else with a length run, whether or not the results are read. An
        iterator is read at most `buffersize` inputs (10,000) ahead of the results, so it may be endless.
        `chunksize` is there for the sake of other executors.

        Args:
            return_exceptions: yield a call's exception instead of raising it, and continue.
            resume: a directory that remembers the job. A later run yields its stored results, and calls `fn` only for
                rows whose call has not started.
            id: takes the arguments of `fn`, and returns the row's id. By default, its content identifies a row.
            resend: repeat the failed calls whose last request was "refused"; or all that are "failed" or "unknown",
                although they may have taken effect. It also takes a tuple of these.
        """
        if buffersize is not None and buffersize < 1:
            raise ValueError(f"buffersize must be at least 1, not {buffersize}")
        if not iterables:
            raise TypeError("map needs at least one iterable of inputs")
        if resume is None and (id or resend):
            raise TypeError("id= and resend= need resume=, the directory that remembers the job")
        self._batches.check_open()
        deadline = None if timeout is None else time.monotonic() + timeout
        count, calls = min(map(length, iterables)), zip(*iterables)
        is_sized = count < sys.maxsize
        runs_unread = is_sized or (self._calls is not None and buffersize is None)
        rows = None
        try:
            if resume is not None:
                rows = self._resume(fn, count, deadline, {"resume": resume, "id": id, "resend": resend})
                if all(isinstance(one, (list, tuple, range)) for one in iterables):
                    rows.preview(zip(*iterables))
            runner = rows or PlainTasks(self._submitter(fn, count))
            inputs = Inputs(calls, runner, is_sized=is_sized, runs_unread=runs_unread)
            if count <= EAGER_INPUTS and buffersize is None:
                inputs.submit_all()
            results: Results[Any] = Results(
                inputs, buffersize or BUFFER, deadline, returns_exceptions=return_exceptions
            )
            self._batches.track(inputs, results)
        except BaseException:
            if rows:
                rows.cancel(())
            raise
        return results

    def _resume(self, fn: Callee, count: int, deadline: float | None, options: dict[str, Any]) -> Rows:
        # Other programs start sooner without SQLite.
        from ignareo.resume.rows import Job, Rows  # noqa: PLC0415

        job = Job.of(fn, self._fields, options, is_local=self._local is not None, ships=self._shipper is not None)
        return Rows(job, self._batches, functools.partial(self._submitter, fn, count), deadline)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Takes no more tasks, and waits for those that there are; with `cancel_futures` it cancels them all, except
        for calls that are running in this process."""
        if self._calls:
            # A task cannot wait for itself.
            wait = wait and not self._calls.is_calling_task_ours
            cancel_futures = cancel_futures or self._calls.is_stopping
        if self._calls and cancel_futures and not wait:
            self._batches.cancel_waiting()
            threading.Thread(target=self._cancel, name="ignareo-shutdown", daemon=False).start()
        elif cancel_futures:
            self._cancel()
        else:
            try:
                self._batches.close(wait)
            finally:
                if wait:
                    self._stop_local()

    def _cancel(self, *, reports: bool = False) -> None:
        with self._ending:
            try:
                self._batches.cancel(reports=reports)
            finally:
                self._stop_local()

    def _stop_local(self) -> None:
        with self._ending:
            if self._local is not None:
                self._local.stop()

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        # A script for threads may leave the block in these ways, and expects all its tasks to run.
        is_regular = kind is GeneratorExit or (isinstance(error, SystemExit) and not error.code)
        if kind is None or (self._calls and is_regular):
            self.shutdown()
        else:
            self._cancel(reports=True)
            self.shutdown(cancel_futures=True)


def start_host(max_workers: int | None, options: dict[str, Any]) -> Host:
    """Removes the options that are for the host."""
    initializer, initargs = options.pop("initializer", None), options.pop("initargs", ())
    check_initializer(initializer, ship=True)
    prefix = options.pop("thread_name_prefix", "")
    return Host(max_workers, initializer and functools.partial(initializer, *initargs), prefix)


def is_imported_by_worker() -> bool:
    return bool(loading.module) and classes.may_import


def check_initializer(initializer: object, ship: bool) -> None:
    if initializer is None:
        return
    if not callable(initializer) or inspect.iscoroutinefunction(initializer):
        raise TypeError("initializer must be a callable, and not an `async def`")
    if not ship:
        raise ValueError("initializer needs ship=True; a preinstalled worker initializes at its module's top level")


def check_creation(max_workers: int | None) -> None:
    if loading.module:
        raise RuntimeError(
            f"a worker imports {loading.module!r} for its tasks, and the import creates a Cluster: put the "
            'main code under `if __name__ == "__main__":`'
        )
    if max_workers is not None and max_workers < 1:
        raise ValueError("max_workers must be greater than 0")


def length(inputs: Iterable[Any]) -> int:
    """`sys.maxsize` for what may be endless."""
    try:
        return len(inputs) if isinstance(inputs, Sized) else sys.maxsize
    except (OverflowError, TypeError):  # A huge range, or a progress bar around a generator.
        return sys.maxsize
