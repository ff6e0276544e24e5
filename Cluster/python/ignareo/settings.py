"""What the batches of one `Cluster` have in common."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

from ignareo.addresses import Coordinator
from ignareo.futures import AddedResult

if TYPE_CHECKING:
    from ignareo.inprocess.calls import Calls
    from ignareo.resume.recorder import Recorder


class Settings(NamedTuple):
    coordinator: Coordinator
    name: str
    patience: float
    """Seconds for which requests are retried."""
    max_workers: int | None
    on_added: Callable[[AddedResult], object] | None
    calls: Calls | None = None
    """Set if the functions run in this process."""
    recorder: Recorder | None = None
    """Set for the batches of a resumable `map`."""
