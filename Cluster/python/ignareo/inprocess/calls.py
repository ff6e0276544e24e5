"""Turns calls into tasks that carry a number, and those tasks back into calls."""

from __future__ import annotations

import hashlib
import inspect
from collections.abc import Callable, Mapping
from concurrent.futures import CancelledError
from typing import Any, cast

from ignareo import shipping, tasks
from ignareo.errors import TaskError
from ignareo.gate.mailbox import current_task
from ignareo.inprocess.initializer import Initializer
from ignareo.inprocess.invocations import OUTCOME, Invocation, Invocations, Outcome
from ignareo.tasks import Callee, Code, Kind, Prepared
from ignareo.worker.call import Call, Function

LONGEST_TIMEOUT_S = 30 * 86_400
"""What the coordinator takes. A pool of threads has no timeout."""


class Calls:
    """The client's side and the worker's side of one cluster's functions.

    Guarded by: its parts. `is_stopping` only ever becomes true.
    """

    source = None

    def __init__(self, stub: bytes, initializer: Initializer | None, *, uses_greenlets: bool) -> None:
        self._code = Code(hashlib.sha256(stub).hexdigest(), stub)
        # A flow chooses the ids of the tasks that it adds, but cannot know this one.
        self._id_prefix = f"{self._code.hash[:8]}-call-"
        self.initializer = initializer
        self.uses_greenlets = uses_greenlets
        self.invocations = Invocations()
        self.is_stopping = False
        """Whether calls no longer start."""

    @property
    def is_calling_task_ours(self) -> bool:
        call = current_task.get()
        return call is not None and any(one.call is call for one in self.invocations.started())

    def prepare(self, fn: Callable[..., Any], fields: Mapping[str, Any]) -> Prepared:
        head, kind = self._head(fn, fields, {"timeout_s": LONGEST_TIMEOUT_S})

        def encode(args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> tuple[bytes, Kind]:
            invocation = self.invocations.create((fn, args, kwargs), None)
            return b"%b%d}}" % (head, invocation.number), kind._replace(invocation=invocation)

        return encode

    def encode_added(self, fn: Callable[..., Any], fields: Mapping[str, Any], invocation: Invocation) -> bytes:
        """Its result has no future, so its id leads back to the invocation. It inherits its parent's timeout."""
        head, _ = self._head(fn, {**fields, "id": f"{self._id_prefix}{invocation.number}"}, {})
        return b"%b%d}}" % (head, invocation.number)

    def kind_of_added(self, result: Mapping[str, Any]) -> Kind:
        name = str(result.get("id"))
        number = name.removeprefix(self._id_prefix)
        return Kind("", invocation=self.invocations.find(int(number)) if number != name else None)

    def _head(self, fn: Callable[..., Any], fields: Mapping[str, Any], defaults: dict[str, Any]) -> tuple[bytes, Kind]:
        """A task's JSON up to its number. The function's name is for the dashboard."""
        shipping.check_callable(fn)
        engine = "gevent" if self.uses_greenlets else "asyncio" if inspect.iscoroutinefunction(fn) else "threads"
        shared = {"code": self._code.hash, "engine": engine, "function": shipping.full_name(fn)}
        head = shipping.task_head(fn, fields, shared, defaults) + b'"call":'
        return head, Kind(shipping.label(fn), code=(self._code,), is_serial=tasks.is_serial(fn, fields))

    def resolve(self, args: Any, may_have_tags: bool) -> tuple[Function, Any, Any]:
        invocation = self.invocations.find(args.get("call"))
        target = invocation.target if invocation else None
        if invocation is None or target is None:
            raise TaskError("the program no longer has this call", code="rejected", retryable=False)
        attempt = _Attempt(self, invocation)
        is_async = inspect.iscoroutinefunction(target[0])
        return Function(attempt.run, is_async, attempt.keep_value, attempt.prepare, None, attempt.keep_error), (), {}


class _Attempt:
    """A thread's context keeps its last attempt alive, so only the invocation has the caller's objects.

    Guarded by: the GIL.
    """

    __slots__ = ("_added", "_calls", "_invocation")

    def __init__(self, calls: Calls, invocation: Invocation) -> None:
        self._calls = calls
        self._invocation = invocation
        self._added: list[Invocation] = []

    def run(self) -> Any:
        # In this order, a thread that sets `is_stopping` finds each call that has not seen it.
        self._invocation.call = cast(Call, current_task.get())
        self._check_wanted()
        if initializer := self._calls.initializer:
            initializer.run_once_in_thread()
            self._check_wanted()
        fn, args, kwargs = cast(Any, self._invocation.target)
        return fn(*args, **kwargs)

    def _check_wanted(self) -> None:
        if self._calls.is_stopping or self._invocation.target is None:
            raise CancelledError

    def prepare(self, fn: Callee, fields: Mapping[str, Any]) -> Prepared:
        if isinstance(fn, str):
            return tasks.prepare(fn, fields)

        def encode(args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> tuple[bytes, Kind]:
            invocation = self._calls.invocations.create((fn, args, kwargs), fields.get("once"))
            task = self._calls.encode_added(fn, fields, invocation)
            self._added.append(invocation)
            return task, tasks.PLAIN

        return encode

    def keep_value(self, value: Any) -> bytes:
        added, self._added = self._added, []
        return b"%d" % self._invocation.keep(Outcome(value, added=added))

    def keep_error(self, error: BaseException | None) -> dict[str, int]:
        self._added = []
        return {} if error is None else {OUTCOME: self._invocation.keep(Outcome(error=error))}
