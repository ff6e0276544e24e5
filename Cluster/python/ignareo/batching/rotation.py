"""Opens, replaces and purges the batches of a chain. Retention deletes only finished batches, so a program that never
ends has to finish its own."""

from __future__ import annotations

import contextlib
import uuid
from urllib.parse import quote

from ignareo.batching.backlog import Backlog
from ignareo.batching.batch import Batch
from ignareo.batching.notices import Notices
from ignareo.batching.reader import Reader
from ignareo.batching.settings import Settings
from ignareo.connection import Line
from ignareo.errors import ClusterError

OLDER_BATCHES = 32
"""Replaced batches that may still run, each with a thread and two connections."""
OLDER_CODE_BYTES = 64 << 20
"""Their code, which the coordinator keeps in memory."""
PURGE_S = 5.0


class Rotation:
    """Guarded by: the sender's thread. `_batches` is replaced whole, so others may read the properties."""

    def __init__(self, settings: Settings, backlog: Backlog, notices: Notices, line: Line) -> None:
        self._settings = settings
        self._backlog = backlog
        self._notices = notices
        self._line = line
        # The oldest first. The last one takes the tasks.
        self._batches: list[Batch] = []
        self._has_added = False

    @property
    def current(self) -> Batch:
        return self._batches[-1]

    @property
    def ids(self) -> list[str]:
        return [batch.id for batch in self._batches]

    @property
    def positions(self) -> dict[str, int]:
        """By batch, the `seq` of the last result that the program has."""
        return {batch.id: batch.reader.seq for batch in self._batches}

    @property
    def has_added(self) -> bool:
        return self._has_added or any(batch.reader.has_added for batch in self._batches)

    @property
    def have_ended(self) -> bool:
        return all(batch.reader.last_state for batch in self._batches)

    def open(self) -> None:
        path = f"/batches?open=true&name={quote(self._settings.name)}"
        opened = self._line.call("POST", path, key=uuid.uuid4().hex, patience=self._settings.patience)
        reader = Reader(self._settings, self._backlog, self._notices, opened["id"])
        self._batches = [*self._batches, Batch(reader)]
        reader.start()

    def close(self, batch: Batch) -> None:
        self._line.call("POST", f"/batches/{batch.id}/close", patience=self._settings.patience)

    def rotate_if_due(self) -> None:
        if self.current.is_full or (self.current.is_review_due and self._is_unnoticeable()):
            self._rotate()

    def rotate_for_space(self) -> bool:
        """The coordinator has refused tasks for the current batch. Returns whether another one has replaced it.

        A new batch is exempt from the quota, so only one replaced batch at a time may keep its space.
        """
        self.drop_ended()
        needed_share = 1 if len(self._batches) > 1 else 0.5
        if self.current.delivered_share < needed_share or not self._is_unnoticeable():
            return False
        self._rotate()
        return True

    def _rotate(self) -> None:
        self.current.retire()
        # In this order, because the coordinator may need the space of the finished batch for the new one.
        self.close(self.current)
        self.open()

    def _is_unnoticeable(self) -> bool:
        older = self._batches[:-1]
        # `once` holds per batch.
        if self._has_added or any(batch.adds_tasks for batch in self._batches):
            return False
        if len(older) >= OLDER_BATCHES or sum(batch.uploads.byte_count for batch in older) > OLDER_CODE_BYTES:
            return False
        document = self._line.call("GET", f"/batches/{self.current.id}", patience=self._settings.patience)
        return self.current.review(document) and not self._backlog.needs_batch(self.current.id)

    def drop_ended(self) -> None:
        ended = [batch for batch in self._batches[:-1] if batch.reader.last_state]
        if not ended:
            return
        self._has_added |= any(batch.reader.has_added for batch in ended)
        self._batches = [batch for batch in self._batches if batch not in ended]
        for batch in ended:
            # `AddedResult` names its batch, for the program to look its task up.
            if self._settings.coordinator.is_private and not batch.reader.has_added and not self._backlog.failure:
                # Retention deletes it otherwise.
                with contextlib.suppress(ClusterError):
                    self._line.call("DELETE", f"/batches/{batch.id}?purge=true", patience=PURGE_S)
