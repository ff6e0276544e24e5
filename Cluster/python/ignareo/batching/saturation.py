"""Warns when long tasks fill all slots of a local cluster, so that the others do not start."""

from __future__ import annotations

from typing import Any

from ignareo.futures import counted, log

PATIENCE_S = 10.0


class Saturation:
    """Guarded by: the sender's thread."""

    def __init__(self) -> None:
        self._changed_at = 0.0
        self._full_since: float | None = None
        self._has_warned = False

    def record_delivery(self, now: float) -> None:
        self._changed_at = now

    def record_progress(self, now: float) -> None:
        """A task has ended."""
        self._changed_at, self._full_since = now, None

    def check(self, batches: list[dict[str, Any]], now: float) -> None:
        """`batches` are the coordinator's descriptions. Tasks that wait now have done so since the last change."""
        running = sum(batch["running"] for batch in batches)
        waiting = sum(batch.get("waiting", {}).get("capacity", 0) for batch in batches)
        # While none runs, the tasks wait for a process to start.
        if not (running and waiting):
            self._changed_at, self._full_since = now, None
            return
        if self._full_since is None:
            self._full_since = self._changed_at
        if now - self._full_since >= PATIENCE_S and not self._has_warned:
            self._has_warned = True
            log.warning(
                "%s cannot start: %d run at once, and none has ended for %d s. If more must run at once, set "
                "Cluster.local(max_workers=...); for thousands, use gevent or `async def` instead of threads",
                *(counted(waiting, "task"), running, PATIENCE_S),
            )
