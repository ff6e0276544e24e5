"""What can go wrong: with a task, with the cluster, and with a job."""

from __future__ import annotations

from typing import Any


class TaskError(Exception):
    """A task that did not end well; its future raises it.

    A task may raise it itself, to choose the code and to say whether another attempt may succeed. `effect=False` says
    that nothing came of the task, so that it may run again though it is not repeatable.
    """

    node: str | None = None
    """Where the last attempt ran."""
    details: dict[str, Any] | None = None
    """The `error` object of the task's result."""

    def __init__(
        self,
        message: str,
        *,
        code: str = "internal",
        retryable: bool | None = None,
        effect: bool = True,
        http: dict[str, Any] | None = None,
    ) -> None:
        # The message alone: with it and the attributes the error can be pickled, as a process pool does with errors.
        super().__init__(message)
        self.message = message
        self.code = code
        self.retryable = retryable
        self.effect = effect
        self.http = http


class UnknownOutcome(TaskError):
    """The task may have taken effect or not: its node was lost, and it must not run twice."""


class ClusterError(Exception):
    """The cluster refused a call, or no longer knows the batch."""

    code = ""
    """That of the coordinator's error response, such as "key_reused"; empty for other errors."""


class Unreachable(ClusterError, ConnectionError):
    """No coordinator answers."""

    may_have_arrived = True
    """False only if no coordinator can have acted on the request."""
    idempotency_key: str | None = None
    """Of a `Queue.put`. Repeating that call with this key adds no second task."""


class QueueFull(ClusterError):
    """The queue has used its storage, and has accepted none of the call's tasks."""

    code = "full"


class NoSuchJob(ClusterError):
    """The id is not that of a job which the queue still has."""


class JobError(Exception):
    """`fetch`, `crawl` or a resumable `map` could not give all results, or its `fail_if` holds."""


class JobWarning(UserWarning):
    """The results of `fetch` or `crawl` may not be what was wanted."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code
