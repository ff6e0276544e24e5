"""One open batch at the coordinator, and when the sender continues in a new one."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ignareo.batching.backlog import Outgoing
from ignareo.batching.reader import Reader
from ignareo.uploads import Uploads

TASKS = 1_000_000
"""A batch that has had so many takes no more, so that the coordinator can forget it in a program that never ends."""
DELIVERED_BYTES = 64 << 20
"""After so much of tasks and results, a batch is replaced as soon as the program would not notice."""
OPERATOR_FIELDS = ("paused", "in_doubt", "limits", "priority", "stop_after")
"""Fields of a batch that its successor would not have."""


class Batch:
    """Guarded by: the sender's thread."""

    def __init__(self, reader: Reader) -> None:
        self.id = reader.batch
        self.reader = reader
        self.uploads = Uploads()
        self._task_count = 0
        self._task_bytes = 0
        self._review_at = DELIVERED_BYTES
        self._may_add = False

    @property
    def is_full(self) -> bool:
        return self._task_count >= TASKS or self.uploads.is_full

    @property
    def adds_tasks(self) -> bool:
        """Whether its tasks have added tasks, or look as if they might."""
        return self._may_add or self.reader.has_added

    @property
    def delivered_share(self) -> float:
        return min(1, self.reader.result_count / self._task_count) if self._task_count else 0

    @property
    def is_review_due(self) -> bool:
        """Whether the sender should ask the coordinator if the batch can be replaced."""
        return self._delivered_bytes >= self._review_at

    @property
    def _delivered_bytes(self) -> int:
        return self.reader.byte_count + int(self._task_bytes * self.delivered_share)

    def prepare(self, tasks: Sequence[Outgoing]) -> int:
        """Queues the code of the first tasks for upload, and returns how many of them fit: at least one."""
        last = None
        fitting = tasks[: TASKS - self._task_count]
        for count, (_, _, future) in enumerate(fitting, 1):
            if future.kind is last:
                continue
            last = future.kind
            self._may_add |= last.may_add
            if last.is_function:
                self.reader.added_kind = last
            for code in last.code:
                self.uploads.add(code)
            if self.uploads.is_full:
                return count
        return len(fitting)

    def count_accepted(self, tasks: int, size: int) -> None:
        self._task_count += tasks
        self._task_bytes += size

    def retire(self) -> None:
        self.reader.final_count = self._task_count

    def review(self, document: dict[str, Any]) -> bool:
        """Whether a successor would run further tasks as this batch would. The next review is due later.

        `document` is the coordinator's description of the batch.
        """
        self._review_at = max(self._review_at, self._delivered_bytes + DELIVERED_BYTES // 8)
        self._may_add |= bool(document.get("added") or document.get("skipped"))
        is_unchanged = document["open"] and not any(name in document for name in OPERATOR_FIELDS)
        return is_unchanged and not self.adds_tasks
