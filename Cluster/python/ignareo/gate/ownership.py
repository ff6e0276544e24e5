"""Finds the task that a request belongs to."""

from __future__ import annotations

from ignareo.gate.client import source
from ignareo.gate.mailbox import Task, current_task


class Ownership:
    """That of a session or a transport. A thread or greenlet that a task starts does not inherit its context, so its
    requests belong to the task that created the client.

    Guarded by: the GIL.
    """

    def __init__(self, creator: Task | None) -> None:
        self._creator = creator
        self._was_closed_by_creator = False

    def task(self) -> Task | None:
        """Raises the interruption of a task that was cancelled."""
        own = current_task.get()
        task = own or self._creator
        if task is None:
            return None
        if task.is_running and source.serves(task):
            return task
        # Otherwise the client may be a global, which the threads of later tasks use.
        if own or self._was_closed_by_creator:
            task.raise_if_cancelled()
        return None

    def close(self) -> None:
        self._was_closed_by_creator = current_task.get() is self._creator
