"""Warnings about a chain's batches that no future would show."""

from __future__ import annotations

from typing import Any

from ignareo.futures import log
from ignareo.shipping import TASK_TYPE
from ignareo.tasks import Kind
from ignareo.worker import deviations


class Notices:
    """Logs each warning once.

    Guarded by: the GIL; at worst a warning appears twice.
    """

    def __init__(self) -> None:
        self._logged: set[tuple[str, ...]] = set()

    def check_waiting(self, batch: dict[str, Any]) -> None:
        if "storage_full" in batch:
            self._warn("tasks wait: the coordinator has reached its --keep; see `ignareo why %s`", batch["id"])
        for name in batch.get("missing_task_types", ()):
            if name == TASK_TYPE:
                self._warn("tasks wait: no node runs code that clients send; start nodes with --python")
            else:
                self._warn(
                    "tasks wait: no node has the task type %r; Cluster(ship=True) sends your functions to nodes with "
                    "--python, `python3 -m ignareo up FILE.py` starts nodes that have those of FILE.py, and "
                    "`ignareo tasks` lists the task types",
                    name,
                )

    def over_quota(self, batch: str) -> None:
        self._warn(
            "further tasks for batch %s wait until others free storage, or the coordinator's --keep is raised", batch
        )

    def check_source(self, kind: Kind, result: dict[str, Any]) -> None:
        source = result["worker"].get("source")
        if source and kind.code:
            for entry in source.split("/"):
                self._check_deviation(entry[0], result["node"], entry[1:])
        elif source and kind.source and source != kind.source:
            self._warn(
                "node %s runs %r from a file that differs from this program's (%s there, %s here); copy the file to "
                "the node and restart it, or use Cluster(ship=True)",
                *(result["node"], kind.name, source, kind.source),
            )

    def _check_deviation(self, kind: str, node: str, detail: str) -> None:
        if kind == deviations.HELD:
            # A host holds the requests of all nodes.
            self._warn(deviations.WARNINGS[kind], detail)
        else:
            self._warn(deviations.WARNINGS[kind], node, detail)

    def added_task_is_not_recorded(self) -> None:
        self._warn("resume= does not remember the tasks of ignareo.add: if this run stops, the next one omits them")

    def added_task_failed(self, error: BaseException) -> None:
        if ("added",) not in self._logged:
            self._logged.add(("added",))
            log.warning("an added task failed: %r; Cluster(on_added=...) gets all their results", error)

    def _warn(self, message: str, *args: str) -> None:
        if (message, *args) not in self._logged:
            self._logged.add((message, *args))
            log.warning(message, *args)
