"""The client of a queue, for services that hand over their jobs, and for consumers of the results."""

from __future__ import annotations

import contextlib
import copy
import functools
import os
import re
import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, overload

from ignareo import tasks
from ignareo.addresses import Coordinator
from ignareo.connection import Refusal
from ignareo.errors import QueueFull, Unreachable
from ignareo.queues.client import QueueClient
from ignareo.queues.consumer import Consumer
from ignareo.queues.cursor import CursorFile
from ignareo.queues.job import Job, JobResult, job_id
from ignareo.queues.lines import LinePool
from ignareo.tasks import Callee

if TYPE_CHECKING:
    from typing_extensions import ParamSpec, Self

    P = ParamSpec("P")

NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_-]{0,63}")
KEY_BYTES = 256
REQUEST_BYTES = 64 << 20
"""What the coordinator takes in one request, with `TASK_COST` for each task."""


class Queue:
    """Adds tasks to a queue of an Ignareo cluster, where they run whether or not this process lives.

        jobs = Queue("orders", "host-1:55555", secure="cluster")
        id = jobs.put(order, row)
        print(jobs.job(id).result(timeout=5))

    It neither connects nor reads credentials before its first call. Threads, greenlets and forks may share it.

    Args:
        name: the queue's name on the coordinator.
        url, token, ca, secure: as for `Cluster`.
        timeout: seconds for which a call is retried while no coordinator responds.
        fields: fields of all tasks, as for `options`.
    """

    def __init__(
        self,
        name: str,
        url: str | Sequence[str] | None = None,
        *,
        token: str | None = None,
        ca: str | None = None,
        secure: str | None = None,
        timeout: float = 20,
        **fields: Any,
    ) -> None:
        if not NAME.fullmatch(name):
            raise ValueError(
                f"{name!r} is not a valid queue name: use a letter or _, then letters, digits, _ and -, at most 64 "
                "characters. The coordinator's URL is the second argument"
            )
        # A server may change its working directory before the first call.
        ca, secure = (path and os.path.abspath(path) for path in (ca, secure))
        self._client = QueueClient(name, LinePool(functools.partial(Coordinator, url, token, ca, secure)), timeout)
        self._fields = tasks.checked_fields(fields)
        self._key: str | None = None

    @property
    def name(self) -> str:
        return self._client.name

    def __repr__(self) -> str:
        return f"<Queue {self.name!r}>"

    def create(
        self,
        *,
        hold: bool = False,
        defaults: dict[str, Any] | None = None,
        secrets: dict[str, str] | None = None,
        stop_after: int | None = None,
    ) -> None:
        """Creates the queue. Repeating that replaces the values of `secrets`. Other options raise `ClusterError`.

        Args:
            hold: keep results even before the first loop over `results(cursor=...)`, and delete acknowledged ones.
            defaults, secrets, stop_after: as in `PUT /queues/NAME`.
        """
        options = {"hold": hold, "defaults": defaults, "secrets": secrets, "stop_after": stop_after}
        self._client.call("PUT", self._client.path, {name: value for name, value in options.items() if value})

    def options(self, **fields: Any) -> Self:
        """The same queue with other fields for the tasks: `jobs.options(attempts=3).put(order, row)`.

        It also takes `idempotency_key`: repeating a `put` with that key adds nothing, and returns the same id.
        """
        other = copy.copy(self)
        key = fields.pop("idempotency_key", self._key)
        other._key = None if key is None else _checked_key(str(key))
        other._fields = {**self._fields, **tasks.checked_fields(fields)}
        return other

    @overload
    def put(self, fn: Callable[P, object], /, *args: P.args, **kwargs: P.kwargs) -> str: ...
    @overload
    def put(self, fn: str, /, *args: Any, **kwargs: Any) -> str: ...
    def put(self, fn: Callee, /, *args: Any, **kwargs: Any) -> str:
        """Adds a task, and returns its job's id once it is durable. Raises `QueueFull` or `Unreachable`.

        Args:
            fn: a function that the nodes have as a worker, or a task type's name: `put("http", url="http://…")`.
        """
        return self._add(fn, [(args, kwargs)])[0]

    def put_many(self, fn: Callee, rows: Iterable[Any], /) -> list[str]:
        """Adds a task with each row as its one argument, all or none. Returns the ids in the order of the rows."""
        return self._add(fn, (((row,), {}) for row in rows))

    def job(self, id: str) -> Job:
        """Raises `NoSuchJob` for a malformed id. For an unknown one, the job raises it when it is used."""
        return Job(self._client, id)

    def results(self, cursor: str | os.PathLike[str] | None = None, *, follow: bool = False) -> Iterator[JobResult]:
        """The results in the order in which their tasks have ended, until the loop has caught up.

        Args:
            cursor: a file that remembers the position. It advances when the loop is done with a page of results, so a
                crash or a `break` repeats that page. The queue keeps the results that it has not passed. Without it,
                the loop starts at the oldest result that is kept.
            follow: wait for more results, without end.
        """
        with contextlib.nullcontext() if cursor is None else contextlib.closing(CursorFile(cursor)) as file:
            yield from Consumer(self._client, file, follows=follow).results()

    def _add(self, fn: Callee, calls: Iterable[tuple[tuple[Any, ...], Mapping[str, Any]]]) -> list[str]:
        encode = tasks.with_partial(lambda callee: tasks.prepare(callee, self._fields, self.name), fn)
        lines: list[bytes] = []
        size = 0
        for args, kwargs in calls:
            task, kind = encode(args, kwargs)
            if kind.is_crawl:
                raise ValueError("a queue's crawls would skip each other's pages; use ignareo.crawl(cluster=...)")
            size += len(task) + tasks.TASK_COST
            if size > REQUEST_BYTES:
                raise ValueError(f"put_many takes {REQUEST_BYTES >> 20} MiB, which are {len(lines)} of these rows")
            lines.append(task + b"\n")
        if not lines:
            return []
        self._client.check_name(kind.name)
        batch, first = self._send(b"".join(lines))
        return [job_id(batch, index) for index in range(first, first + len(lines))]

    def _send(self, body: bytes) -> tuple[str, int]:
        key = self._key or uuid.uuid4().hex
        try:
            return self._client.add(body, key)
        except Refusal as refusal:
            if refusal.is_full:
                raise QueueFull(str(refusal)) from None
            raise
        except Unreachable as error:
            outcome = (
                f"the task may have arrived, so repeat the call only with options(idempotency_key={key!r})"
                if error.may_have_arrived
                else "this call has added no task"
            )
            error.args, error.idempotency_key = (f"queue {self.name!r}: {outcome}: {error}",), key
            raise


def _checked_key(key: str) -> str:
    """It may come from a service's own client, and becomes a header."""
    if re.search(r"[\x00-\x1f\x7f]|^ | $", key) or len(key.encode()) > KEY_BYTES:
        raise ValueError(
            f"idempotency_key must have at most {KEY_BYTES} bytes, and no control characters or outer spaces"
        )
    return key
