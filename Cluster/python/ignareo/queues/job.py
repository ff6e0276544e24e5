"""One task of a queue: its id, its state and its result."""

from __future__ import annotations

import concurrent.futures
import math
import re
import time
from dataclasses import dataclass
from typing import Any

from ignareo import values
from ignareo.connection import Refusal
from ignareo.errors import ClusterError, NoSuchJob, Unreachable
from ignareo.futures import error_of, log
from ignareo.queues.client import QueueClient

ID = re.compile(r"([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})\.(0|[1-9][0-9]{0,9})")
SHORTEST_POLL_S, LONGEST_POLL_S = 0.005, 1.0
CANCEL_WAIT_S = 2.0
"""After so long, the coordinator responds although the task's node has not said whether it has started."""


def job_id(batch: str, index: int) -> str:
    return f"{batch}.{index}"


class Job:
    """A task of a queue, like a future that any process can make from the id.

    Until it has seen the result, each use asks the coordinator, and may raise `NoSuchJob` or `Unreachable`.

    Guarded by: the GIL; `_result` only changes from None to the one result.
    """

    def __init__(self, client: QueueClient, id: str) -> None:
        match = ID.fullmatch(id) if isinstance(id, str) else None
        if match is None:
            raise NoSuchJob(f"{id!r:.80} is not a job's id; use one that put has returned")
        self.id = id
        self._client = client
        self._batch = match[1]
        self._path = f"/batches/{match[1]}/tasks/{match[2]}"
        self._result: dict[str, Any] | None = None

    def __repr__(self) -> str:
        return f"<Job {self.id} of queue {self._client.name!r}>"

    @property
    def state(self) -> str:
        """One of "queued" and "running", and at the end "ok", "error", "cancelled" or "unknown"."""
        state: str = self._request(self._client.patience)["state"]
        return state

    def result(self, timeout: float | None = None) -> Any:
        """Waits for the value. Raises the task's error, or the TimeoutError of `concurrent.futures`."""
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        pause = SHORTEST_POLL_S
        while "result" not in (task := self._poll(deadline)):
            remaining = deadline - time.monotonic()
            if remaining <= 0:
                reason = f" (waiting for: {task['waiting_for']})" if "waiting_for" in task else ""
                raise concurrent.futures.TimeoutError(f"job {self.id} is still {task['state']}{reason}")
            time.sleep(min(pause, remaining))
            pause = min(pause * 1.5, LONGEST_POLL_S)
        if task["state"] != "ok":
            raise error_of(task["result"])
        return _value_of(task["result"])

    def cancel(self) -> bool:
        """Cancels the task unless it has started. Returns whether it is cancelled, and durably so."""
        deadline = time.monotonic() + self._client.patience
        try:
            while "result" not in (task := self._request(deadline - time.monotonic(), cancels=True)):
                if time.monotonic() >= deadline:
                    raise ClusterError(f"job {self.id} may have started: its node has not responded; cancel it again")
        except Refusal as refusal:
            if refusal.code != "task_started":
                raise
            return False
        return bool(task["state"] == "cancelled")

    def _poll(self, deadline: float) -> dict[str, Any]:
        remaining = deadline - time.monotonic()
        try:
            return self._request(min(remaining, self._client.patience))
        except Unreachable as error:
            if remaining >= self._client.patience:
                raise
            raise concurrent.futures.TimeoutError(f"the state of job {self.id} is not known: {error}") from error

    def _request(self, patience: float, *, cancels: bool = False) -> dict[str, Any]:
        """Returns the task's document."""
        if result := self._result:
            return {"state": result["status"], "result": result}
        deadline = time.monotonic() + patience
        try:
            # An id from a URL must not reach the tasks of other batches, which the same token may read or cancel.
            if not self._client.has_segment(self._batch, patience):
                raise self._missing()
            patience = deadline - time.monotonic()
            if cancels:
                task = self._client.call("DELETE", f"{self._path}?if=queued", patience=patience, wait_s=CANCEL_WAIT_S)
            else:
                task = self._client.call("GET", self._path, patience=patience)
        except Refusal as refusal:
            if refusal.code in ("no_batch", "no_task"):
                raise self._missing() from None
            raise
        if "result" in task:
            self._result = task["result"]
        return task

    def _missing(self) -> NoSuchJob:
        return NoSuchJob(f"queue {self._client.name!r} has no job {self.id}: it never existed, or has been deleted")


@dataclass(frozen=True)
class JobResult:
    """How a job has ended."""

    id: str
    state: str
    """One of "ok", "error", "cancelled" and "unknown"."""
    value: Any = None
    error: BaseException | None = None
    """What `Job.result` raises; None if it is `ok`."""

    @property
    def ok(self) -> bool:
        return self.state == "ok"

    @classmethod
    def of(cls, result: dict[str, Any]) -> JobResult:
        id = job_id(result["batch"], result["index"])
        if result["status"] != "ok":
            return cls(id, result["status"], error=error_of(result))
        try:
            return cls(id, "ok", _value_of(result))
        except Exception as error:  # Raising would stop the consumer at this result on each run.
            log.warning("the value of job %s is left as JSON, because it cannot be decoded: %r", id, error)
            return cls(id, "ok", result.get("value"))


def _value_of(result: dict[str, Any]) -> Any:
    """Only a Python worker tags values, and escapes what looks like a tag. Other tasks may return a site's JSON."""
    value = result.get("value")
    return values.decode(value) if "source" in result.get("worker", ()) else value
