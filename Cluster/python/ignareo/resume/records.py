"""The stored outcome of a row, from a task's result and back to a value or an error."""

from __future__ import annotations

import collections
import contextlib
import datetime
import io
import json
import pickle
from typing import Any, NamedTuple

from ignareo import exceptions, values
from ignareo.errors import TaskError, UnknownOutcome
from ignareo.futures import error_of
from ignareo.pickled_values import ModelPickler
from ignareo.resume.database import FAILED, OK, STARTED
from ignareo.worker import failures

LOCAL, SHIPPED, PREINSTALLED, TASK_TYPE = "local", "shipped", "preinstalled", "type"
"""Where a result came from, which decides how it is decoded. Only this program's own values are unpickled."""
PICKLE_PROTOCOL = 5
INTERRUPTIONS = {exceptions.INTERRUPTION, "asyncio.exceptions:CancelledError"}
CUT_OFF_CODES = ("timeout", "lost", "worker_crashed")
REFUSAL_CODES = ("connect", "dns")
REFUSAL_STATUSES = (400, 401, 402, 403, 413, 415, 422, 429)
"""Those that `Cluster/docs/reference/tasks.md` lists as without effect."""
CONTAINERS_AND_TIMES = (dict, list, datetime.date, datetime.timedelta)
EXACT_TYPES = {*CONTAINERS_AND_TIMES, datetime.datetime, collections.Counter, collections.OrderedDict}
UNKNOWN_ADVICE = (
    'Check that at its target. With return_exceptions=True, the other rows continue; resend="unknown" repeats every '
    "unknown call among the rows that you pass"
)
_dump = json.JSONEncoder(separators=(",", ":")).encode


class Record(NamedTuple):
    state: str
    origin: str | None
    outcome: str | None
    """In JSON: the value, or the error and its node."""


def of_result(result: dict[str, Any], origin: str) -> Record | None:
    """None for a task that was cancelled before its first attempt, or between two that it is safe to repeat."""
    if result["status"] == "ok":
        return Record(OK, origin, _dump(result.get("value")))
    if result["status"] == "cancelled" and not (result.get("attempts") and "node" in result):
        return None
    state = FAILED if result["status"] == "error" and not _was_cut_off(result["error"]) else STARTED
    return Record(state, origin, _dump({name: result[name] for name in ("error", "node") if name in result}))


def _was_cut_off(error: dict[str, Any]) -> bool:
    """Whether the call neither returned nor raised an error of its own."""
    classes = set(error.get("exception", {}).get("classes", INTERRUPTIONS))
    return error["code"] in CUT_OFF_CODES and bool(classes & INTERRUPTIONS) and error.get("may_have_executed", True)


def stored_error(record: Record) -> dict[str, Any]:
    """The `error` of its task's result, or nothing."""
    error: dict[str, Any] = json.loads(record.outcome or "{}").get("error", {})
    return error


def is_refused(record: Record) -> bool:
    """Whether the call has failed, with evidence that its last request had no effect."""
    if record.state != FAILED:
        return False
    error = stored_error(record)
    if error.get("may_have_executed") is False:
        return True
    # The node has seen all requests of a built-in task, such as the one before a redirect.
    if record.origin == TASK_TYPE and error.get("may_have_executed") and "exception" not in error:
        return False
    return error["code"] in REFUSAL_CODES or error.get("exception", {}).get("status") in REFUSAL_STATUSES


def of_error(message: str, origin: str) -> Record:
    return Record(FAILED, origin, _dump({"error": {"code": "internal", "message": message, "retryable": False}}))


def of_own_value(value: Any) -> Record:
    """A local worker's pickles name classes by ids that last for one run, so the client encodes the value again."""
    return Record(OK, LOCAL, _dump(_ENCODER.encode(value)))


def with_own_error(result: dict[str, Any], error: BaseException) -> dict[str, Any]:
    """The result of a call in this process only refers to its exception."""
    details = {name: value for name, value in result["error"].items() if name != "exception"}
    if type(error) is not TaskError:
        with contextlib.suppress(Exception):  # The error is an object of the user's.
            details["exception"] = failures.describe_exception(error)
    return {**result, "error": details}


def load(record: Record, position: int) -> Any:
    """Returns the row's value, or raises its error. `position` counts the inputs of this run, from 1."""
    outcome = json.loads(record.outcome or "{}")
    if record.state == OK:
        return outcome if record.origin == TASK_TYPE else _decode(outcome, record.origin, position)
    if record.state == FAILED:
        raise error_of({**outcome, "status": "error"}, is_shipped=record.origin in (LOCAL, SHIPPED))
    raise unknown_outcome(record, position)


def _decode(value: Any, origin: str | None, position: int) -> Any:
    try:
        return values.decode(value, pickle.loads if origin == LOCAL else None)
    except Exception as error:  # Such as a class that was renamed.
        message = f"the call for input {position} has succeeded, but this program cannot load its result: {error}"
        raise TaskError(message, retryable=False) from error


def unknown_outcome(record: Record, position: int) -> UnknownOutcome:
    outcome = json.loads(record.outcome or "{}")
    details = {name: value for name, value in outcome.get("error", {}).items() if name != "exception"}
    cause = f" ({details['message']})" if details else ""
    message = f"the call for input {position} may have taken effect, but has no result{cause}. {UNKNOWN_ADVICE}"
    error = error_of({**outcome, "status": "unknown", "error": {"code": "lost", **details, "message": message}})
    assert isinstance(error, UnknownOutcome)
    return error


def _pickled(value: Any) -> bytes:
    buffer = io.BytesIO()
    ModelPickler(buffer, PICKLE_PROTOCOL).dump(value)
    data = buffer.getvalue()
    # Some objects can be pickled but not unpickled, which the next run would find out too late.
    pickle.loads(data)
    return data


class _ExactEncoder(values.Encoder):
    """A call in this process returns its own `defaultdict` or `Timestamp`, and so must the next run."""

    def encode(self, value: Any) -> Any:
        if isinstance(value, CONTAINERS_AND_TIMES) and type(value) not in EXACT_TYPES:
            with contextlib.suppress(Exception):  # Its base type is better than no result.
                return values.pickled(_pickled(value))
        return super().encode(value)


_ENCODER = _ExactEncoder(is_exact=True, last_resort=_pickled)
