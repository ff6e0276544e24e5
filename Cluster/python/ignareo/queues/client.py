"""Requests about one queue."""

from __future__ import annotations

from typing import Any

from ignareo import tasks
from ignareo.connection import Body, Refusal
from ignareo.errors import ClusterError
from ignareo.futures import log
from ignareo.queues.lines import LinePool

KNOWN_SEGMENTS = 1_024


class QueueClient:
    """Guarded by: the GIL. A race for one of the sets costs a request, or repeats a warning."""

    def __init__(self, name: str, lines: LinePool, patience: float) -> None:
        self.name = name
        self.path = f"/queues/{name}"
        self.patience = patience
        """Seconds for which requests are retried."""
        self._lines = lines
        self._segments: set[str] = set()
        self._missing_types: set[str] = set()
        self._ambiguous_types: set[str] = set()

    def call(
        self,
        method: str,
        path: str,
        body: Body = b"",
        *,
        key: str | None = None,
        patience: float | None = None,
        wait_s: float = 0,
    ) -> dict[str, Any]:
        """Ends about when its patience does, since a service's own client may be waiting."""
        patience = self.patience + wait_s if patience is None else patience
        try:
            with self._lines.borrow() as line:
                return line.call(method, path, body, key=key, patience=patience, is_prompt=True, wait_s=wait_s)
        except Refusal as refusal:
            raise Refusal(refusal.status, {**refusal.problem, "detail": self._explain(refusal)}) from None

    def _explain(self, refusal: Refusal) -> str:
        if refusal.code == "no_queue":
            return f"there is no queue {self.name!r}; call create(), or run `ignareo queue {self.name} create`"
        if refusal.status == 404 and refusal.code not in ("no_batch", "no_task"):
            return "the server has no queues; check that the URL is a coordinator's"
        title = f"{refusal.problem['title']}: " if {"title", "detail"} <= refusal.problem.keys() else ""
        return f"queue {self.name!r}: {title}{refusal}"

    def add(self, lines: bytes, key: str) -> tuple[str, int]:
        """Returns the batch id of the tasks' segment, and the index of the first one."""
        receipt = require(self.call("POST", f"{self.path}/tasks", lines, key=key), "batch", "first_index")
        self._remember(receipt["batch"])
        for name in set(receipt.get("missing_task_types", ())) - self._missing_types:
            self._missing_types.add(name)
            log.warning(
                "tasks of queue %r wait: no node has the task type %r; decorate the function with @ignareo.task, "
                "and start or restart `python3 -m ignareo up FILE.py`, or give your nodes a --worker for it",
                self.name,
                name,
            )
        return receipt["batch"], receipt["first_index"]

    def check_name(self, name: str) -> None:
        """A node knows a function only by its name, so it would run the other one without an error."""
        files = tasks.declaring_files.get(name, ())
        if len(files) > 1 and name not in self._ambiguous_types:
            self._ambiguous_types.add(name)
            log.warning(
                "a job of queue %r may run another function: %s each have a task %r; rename one with @task(name=…)",
                *(self.name, " and ".join(sorted(files)), name),
            )

    def has_segment(self, batch: str, patience: float) -> bool:
        """Raises `Refusal` if the coordinator has no such batch."""
        if batch not in self._segments:
            if self.call("GET", f"/batches/{batch}", patience=patience).get("queue") != self.name:
                return False
            self._remember(batch)
        return True

    def _remember(self, batch: str) -> None:
        if len(self._segments) >= KNOWN_SEGMENTS:
            self._segments.clear()
        self._segments.add(batch)


def require(document: dict[str, Any], *members: str) -> dict[str, Any]:
    if not document.keys() >= set(members):
        raise ClusterError(f"the response is not from a coordinator: {document!s:.80}")
    return document
