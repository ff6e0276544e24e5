"""Collects the results of tasks that an earlier run has left on a remote cluster."""

from __future__ import annotations

import contextlib
import http.client
import json
import time
from typing import Any

from ignareo.batching.control import TaskControl
from ignareo.batching.reader import ended_count
from ignareo.batching.settings import Settings
from ignareo.connection import Line, Refusal
from ignareo.errors import Unreachable
from ignareo.futures import counted, log
from ignareo.resume import records
from ignareo.resume.database import STARTED
from ignareo.resume.records import Record
from ignareo.resume.store import Store

SHORTEST_POLL_S, LONGEST_POLL_S = 0.02, 1.0
SILENT_S = 2.0
"""A longer wait is explained."""


def recover(store: Store, settings: Settings, origin: str, deadline: float | None) -> None:
    """The rows of a batch that the coordinator does not have stay submitted, since it may be the wrong coordinator."""
    for batch in store.batches():
        try:
            with contextlib.closing(_Collection(store, settings, origin, batch)) as collection:
                collection.run(deadline)
        except Refusal as refusal:
            if refusal.status != 404:
                raise
            log.warning(
                "the outcome of %s is unknown, because this cluster does not have their batch %s; if it ran on "
                "another cluster, resume there",
                counted(len(store.tasks(batch)), "row"),
                batch,
            )


class _Collection:
    """Guarded by: the thread that calls `map`."""

    def __init__(self, store: Store, settings: Settings, origin: str, batch: str) -> None:
        self._store = store
        self._patience = settings.patience
        self._origin = origin
        self._batch = batch
        self._line = Line(settings.coordinator)
        self._control = TaskControl(settings.coordinator)
        self._keys = store.tasks(batch)
        self._seq = 0
        self._is_doubtful = False
        """Whether the coordinator may have forgotten that a task was accepted, or that it ran."""

    def close(self) -> None:
        self._line.close()
        self._control.close()

    def run(self, deadline: float | None) -> None:
        # A request of the killed program that is still on its way adds nothing after this.
        self._call("POST", "/close")
        explain_at, pause = time.monotonic() + SILENT_S, SHORTEST_POLL_S
        while (batch := self._poll())["state"] == "running":
            if deadline is not None and time.monotonic() > deadline:
                raise TimeoutError(f"batch {self._batch} of an earlier run has not ended yet")
            if time.monotonic() > explain_at:
                explain_at = float("inf")
                calls = counted(batch["running"] + batch["queued"], "call")
                log.warning("waiting for %s of an earlier run to finish; see `ignareo why %s`", calls, self._batch)
            time.sleep(pause)
            pause = min(pause * 1.5, LONGEST_POLL_S)
        self._read_all(ended_count(batch))
        # These tasks never arrived.
        self._store.save((key, self._unstarted()) for key in self._keys.values())

    def _poll(self) -> dict[str, Any]:
        batch = self._call("GET")
        self._is_doubtful |= "in_doubt" in batch or "damaged" in batch
        if batch["state"] == "running" and batch["queued"]:
            if batch.get("paused") and not batch["running"]:
                # Its retries would never start.
                self._call("DELETE")
            else:
                self._control.cancel_queued_indexes(self._batch, range(batch["total"]))
        return batch

    def _read_all(self, count: int) -> None:
        deadline = time.monotonic() + self._patience
        while True:
            start = self._seq
            try:
                for lines in self._line.lines(f"/batches/{self._batch}/results?after={self._seq}"):
                    self._save(list(map(json.loads, lines)))
                if self._seq >= count or self._is_doubtful:
                    return
            except (OSError, http.client.HTTPException):
                # This call finds the active coordinator, or waits for one.
                self._call("GET")
            if self._seq > start:
                deadline = time.monotonic() + self._patience
            elif time.monotonic() > deadline:
                raise Unreachable(f"the results of batch {self._batch} cannot be read")
            time.sleep(SHORTEST_POLL_S)

    def _save(self, results: list[dict[str, Any]]) -> None:
        # Added tasks have no row.
        own = [(key, result) for result in results if (key := self._keys.pop(result.get("id", ""), None))]
        self._store.save((key, records.of_result(result, self._origin) or self._unstarted()) for key, result in own)
        self._seq = int(results[-1]["seq"])

    def _unstarted(self) -> Record | None:
        return Record(STARTED, None, None) if self._is_doubtful else None

    def _call(self, method: str, path: str = "") -> dict[str, Any]:
        return self._line.call(method, f"/batches/{self._batch}{path}", patience=self._patience)
