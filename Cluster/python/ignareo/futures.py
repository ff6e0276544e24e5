"""The futures of tasks, and how results settle them."""

from __future__ import annotations

import contextlib
import logging
import threading
from collections.abc import Callable, Mapping
from concurrent.futures import CancelledError, Future, InvalidStateError
from typing import Any, Protocol

from ignareo import exceptions, pickled_values, values
from ignareo.errors import TaskError, UnknownOutcome
from ignareo.inprocess.invocations import Invocation, Outcome
from ignareo.tasks import PLAIN, Kind

log = logging.getLogger("ignareo")
_notifying = threading.Lock()


class _LazyCondition:
    """A `Condition` takes over 1 KB and eight objects that the garbage collector scans, and few futures are awaited.

    Guarded by: `_lock`.
    """

    __slots__ = ("_awaited", "_lock")

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._awaited: threading.Condition | None = None

    def acquire(self) -> bool:
        return self._lock.acquire()

    def release(self, *_: object) -> None:
        self._lock.release()

    __enter__, __exit__ = acquire, release

    def wait(self, timeout: float | None = None) -> bool:
        self._awaited = self._awaited or threading.Condition(self._lock)
        return self._awaited.wait(timeout)

    def notify_all(self) -> None:
        if self._awaited:
            self._awaited.notify_all()


class Owner(Protocol):
    """The chain that has a future's task."""

    def is_running(self, future: TaskFuture) -> bool: ...
    def withdraw(self, future: TaskFuture, *, interrupts: bool = False) -> bool: ...
    def withdraw_later(self, future: TaskFuture) -> None: ...
    def interrupt(self, futures: list[TaskFuture]) -> None: ...
    def run_callbacks(self, invoke: Callable[[], object]) -> None: ...


class TaskFuture(Future):  # type: ignore[type-arg]
    """Stays pending until its result comes. `running` and `cancel` ask the coordinator.

    Guarded by: its backlog's lock, for the fields below; `_notifying` for `_is_notified`.
    """

    owner: Owner
    kind = PLAIN
    invocation: Invocation | None = None
    """Set if its function runs in this process."""
    is_sent = False
    batch = ""
    index: int | None = None
    """In that batch; None until the coordinator has the task."""
    cancel_requests = 0
    """Of this program, without those that came after its start."""
    has_started = False
    is_read = False
    """Whether the program has asked for its outcome. It only ever becomes true."""
    is_breakdown = False
    """Whether its error is not the task's own, but one of the cluster. Set before that error."""
    _is_notified = False
    _may_block = False
    """Whether it has callbacks of the program. It only ever becomes true."""

    def __init__(self) -> None:
        super().__init__()
        self._condition: Any = _LazyCondition()

    def result(self, timeout: float | None = None) -> Any:
        try:
            return super().result(timeout)
        except BaseException:
            self.is_read |= self.done()
            raise
        finally:
            # The error's traceback holds this frame.
            del self

    def exception(self, timeout: float | None = None) -> BaseException | None:
        error = super().exception(timeout)
        self.is_read = True
        return error

    @property
    def failure(self) -> BaseException | None:
        """The error of a task that has ended, unless it was cancelled. It does not count as read."""
        error = None if super().cancelled() else super().exception()
        return None if type(error) is CancelledError else error

    def add_done_callback(self, fn: Callable[[Any], object]) -> None:
        self._may_block = True
        super().add_done_callback(fn)

    def add_quick_callback(self, fn: Callable[[Any], object]) -> None:
        """`add_done_callback` for one that never blocks."""
        super().add_done_callback(fn)

    def _invoke_callbacks(self) -> None:
        invoke = super()._invoke_callbacks  # type: ignore[misc]
        if self._may_block and not super().cancelled():
            self.owner.run_callbacks(invoke)
        else:
            invoke()

    def running(self) -> bool:
        return not self.done() and self.owner.is_running(self)

    def cancel(self) -> bool:
        if self.done() or not self.owner.withdraw(self):
            return self.cancelled()
        self.set_cancelled()
        return self.cancelled()

    def cancelled(self) -> bool:
        return super().cancelled() or (self.done() and type(super().exception()) is CancelledError)

    def fail(self, error: BaseException) -> None:
        """Unless its cancellation came first."""
        self.release()
        self.is_breakdown |= not (self.done() or isinstance(error, TaskError))
        with contextlib.suppress(InvalidStateError):
            self.set_exception(error)

    def set_cancelled(self) -> None:
        """Its result and the response to its cancellation may both call this."""
        self.release()
        if not super().cancel():
            return
        with _notifying:
            is_notified, self._is_notified = self._is_notified, True
        if not is_notified:
            self.set_running_or_notify_cancel()

    def release(self) -> None:
        """Its task will not run, or no longer matters."""
        if self.invocation:
            self.invocation.release()


Submit = Callable[[tuple[Any, ...], Mapping[str, Any]], TaskFuture]
"""Starts a task for the arguments of a call."""


class Add(Protocol):
    """Starts a task, a JSON object."""

    def __call__(self, task: bytes, kind: Kind, invocation: Invocation | None = None) -> TaskFuture: ...


class AddedResult(Future):  # type: ignore[type-arg]
    """The finished future of an added task. `GET /batches/BATCH/tasks/INDEX` shows the task itself."""

    def __init__(self, batch: str, index: int) -> None:
        super().__init__()
        self.batch = batch
        self.index = index


class RemoteTraceback(Exception):
    """The `__cause__` of a task's error, so that Python prints the worker's frames before the client's."""


def counted(count: int, noun: str) -> str:
    return f"{count} {noun}" if count == 1 else f"{count} {noun}s"


def outcome_of(result: dict[str, Any], kind: Kind, may_have_tags: bool, invocation: Invocation | None) -> Outcome:
    if invocation:
        if invocation.is_blocked and result.get("error", {}).get("code") == "timeout":
            # The node takes its stub for the call's process.
            result["error"]["message"] = "the attempt's timeout_s expired; the call blocks, and so keeps its thread"
        if outcome := invocation.end(result):
            return outcome
        if result["status"] == "ok":
            # The shutdown has released the invocation, and the result has only the number of its value.
            return Outcome(error=CancelledError())
    if result["status"] != "ok":
        return Outcome(error=error_of(result, is_shipped=bool(kind.code)))
    value = result.get("value")
    if may_have_tags and kind.is_function:
        try:
            value = values.decode(value, pickled_values.loads if kind.may_be_pickled else None)
        except Exception as error:  # Such as a package that only the node has.
            return Outcome(error=error)
    return Outcome(value)


def error_of(result: dict[str, Any], *, is_shipped: bool = False) -> BaseException:
    details = result.get("error")
    if details is None:
        return CancelledError() if result["status"] == "cancelled" else UnknownOutcome("the task's outcome is unknown")
    base = UnknownOutcome if result["status"] == "unknown" else TaskError
    error = base(details["message"], code=details["code"], retryable=details.get("retryable"), http=details.get("http"))
    error.node, error.details = result.get("node"), details
    description = details.get("exception")
    raised = _with_own_class(error, description, is_shipped) if _is_description(description) else error
    if "traceback" in details:
        cause = RemoteTraceback(f"on node {error.node}\n{details['traceback'].rstrip()}")
        # The exception's class may be frozen.
        object.__setattr__(raised, "__cause__", cause)
    return raised


def _is_description(value: Any) -> bool:
    """A worker in another language may describe its exceptions in its own way."""
    types = {"classes": list, "text": str, "attributes": dict, "args": list}
    has_members = isinstance(value, dict) and all(isinstance(value.get(name), types[name]) for name in types)
    return has_members and all(isinstance(name, str) for name in value["classes"])


def _with_own_class(error: TaskError, description: dict[str, Any], is_shipped: bool) -> BaseException:
    """Where both have an attribute, a shipped function's exception keeps its own, as with a thread pool. For a
    preinstalled worker, programs rely on those of `TaskError`."""
    text = description["text"] if is_shipped else error.message
    if "builtins:ImportError" in description["classes"]:
        advice = f" (on node {error.node}; install the package there)"
        text, error.message = text + advice, error.message + advice
    raised = exceptions.rebuild({**description, "text": text}, type(error))
    if is_shipped and type(raised).__qualname__ != description["classes"][0].partition(":")[2]:
        # This program lacks the class, so the text has to name it.
        raised = exceptions.rebuild({**description, "text": error.message}, type(error))
    own = description["attributes"] if is_shipped and "ignareo.errors:TaskError" not in description["classes"] else ()
    vars(raised).update({name: value for name, value in vars(error).items() if name not in own})
    if not is_shipped:
        with contextlib.suppress(AttributeError):  # The class has a property of that name.
            object.__setattr__(raised, "args", error.args)
    return raised
