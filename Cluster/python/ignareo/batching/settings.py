"""What the batches of one `Cluster` have in common."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, Protocol

from ignareo.addresses import Coordinator
from ignareo.batching.backlog import Outgoing
from ignareo.errors import JobError
from ignareo.futures import AddedResult, TaskFuture
from ignareo.inprocess.calls import Calls


class Recording(Protocol):
    """What a chain needs of the `Recorder` of a resumable `map`."""

    failure: JobError | None
    is_failure_seen: bool

    def record_tasks(self, batch: str, tasks: Sequence[Outgoing]) -> None: ...
    def settle(self, results: Sequence[tuple[TaskFuture, dict[str, Any]]], may_have_tags: bool) -> None: ...
    def finish(self) -> None: ...
    def stop(self) -> None: ...
    def drain(self) -> None: ...


class Settings(NamedTuple):
    coordinator: Coordinator
    name: str
    patience: float
    """Seconds for which requests are retried."""
    max_workers: int | None
    on_added: Callable[[AddedResult], object] | None
    calls: Calls | None = None
    """Set if the functions run in this process."""
    recorder: Recording | None = None
    """Set for the batches of a resumable `map`."""
