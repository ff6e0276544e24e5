"""Turns calls into tasks that carry a number, and those tasks back into calls."""

from __future__ import annotations

import functools
import hashlib
import inspect
from collections.abc import Callable, Hashable, Mapping
from concurrent.futures import CancelledError
from types import FunctionType, MethodType
from typing import Any

from ignareo import shipping, tasks
from ignareo.errors import TaskError
from ignareo.futures import Add, Submit, TaskFuture
from ignareo.gate.mailbox import current_task
from ignareo.inprocess.callbacks import Callbacks
from ignareo.inprocess.initializer import Initializer
from ignareo.inprocess.invocations import OUTCOME, Invocation, Invocations, Outcome
from ignareo.tasks import Callee, Code, Kind, Prepared
from ignareo.worker.call import Runnable, claim_of

DEFAULTS = {"timeout_s": 30 * 86_400}
"""The longest that the coordinator takes, because a pool of threads has no timeout."""
CACHED_HEADS = 256


class Calls:
    """The client's side and the worker's side of one cluster's functions.

    Guarded by: its parts, and the GIL for `_heads`. `is_stopping` only ever becomes true.
    """

    source = None
    is_shipped = False

    def __init__(
        self, stub: bytes, initializer: Initializer | None, callbacks: Callbacks, *, uses_greenlets: bool
    ) -> None:
        self._code = Code(hashlib.sha256(stub).hexdigest(), stub)
        # A flow chooses the ids of the tasks that it adds, but cannot know this one.
        self._id_prefix = f"{self._code.hash[:8]}-call-"
        self._heads: dict[Hashable, tuple[bytes, Kind]] = {}
        self.initializer = initializer
        self.callbacks = callbacks
        self.uses_greenlets = uses_greenlets
        self.invocations = Invocations()
        self.is_stopping = False
        """Whether calls no longer start."""

    @property
    def is_calling_task_ours(self) -> bool:
        call = current_task.get()
        return call is not None and any(one.call is call for one in self.invocations.started())

    def prepare(self, fn: Callable[..., Any], fields: Mapping[str, Any], add: Add) -> Submit:
        head, kind = self._cached_head(fn, fields)

        def submit(args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> TaskFuture:
            invocation = Invocation(self.invocations, fn, args, kwargs)
            try:
                self.invocations.hold(invocation)
                return add(b"%b%d}}" % (head, invocation.number), kind, invocation)
            except BaseException:
                invocation.release()
                raise

        return submit

    def encode_added(self, fn: Callable[..., Any], fields: Mapping[str, Any], invocation: Invocation) -> bytes:
        """Its result has no future, so its id leads back to the invocation. It inherits its parent's timeout."""
        head, _ = self._head(fn, {**fields, "id": f"{self._id_prefix}{invocation.number}"}, {})
        return b"%b%d}}" % (head, invocation.number)

    def find_added(self, result: Mapping[str, Any]) -> Invocation | None:
        name = str(result.get("id"))
        number = name.removeprefix(self._id_prefix)
        return self.invocations.find(int(number)) if number != name else None

    def _cached_head(self, fn: Callable[..., Any], fields: Mapping[str, Any]) -> tuple[bytes, Kind]:
        """Only that of a plain function or method, by its code: a function as the key would stay alive."""
        function = fn.__func__ if type(fn) is MethodType else fn
        if type(function) is not FunctionType or vars(function):
            return self._head(fn, fields, DEFAULTS)
        key = (function.__code__, function.__module__, function.__qualname__, repr(fields))
        if (found := self._heads.get(key)) is None:
            if len(self._heads) >= CACHED_HEADS:
                self._heads.clear()
            found = self._heads[key] = self._head(fn, fields, DEFAULTS)
        return found

    def _head(self, fn: Callable[..., Any], fields: Mapping[str, Any], defaults: dict[str, Any]) -> tuple[bytes, Kind]:
        """A task's JSON up to its number. The function's name is for the dashboard."""
        shipping.check_callable(fn)
        while isinstance(fn, functools.partial):
            fn = fn.func
        engine = "gevent" if self.uses_greenlets else "asyncio" if inspect.iscoroutinefunction(fn) else "threads"
        shared = {"code": self._code.hash, "engine": engine, "function": shipping.full_name(fn)}
        head = shipping.task_head(fn, fields, shared, defaults) + b'"call":'
        return head, Kind(shipping.label(fn), code=(self._code,), is_serial=tasks.is_serial(fn, fields))

    def resolve(self, args: Any, may_have_tags: bool) -> tuple[Runnable, Any, Any]:
        invocation = self.invocations.find(args.get("call"))
        if invocation is None:
            raise TaskError("the program no longer has this call", code="rejected", retryable=False)
        # Under gevent, a call returns its coroutine first.
        return _Attempt(self, invocation, claim_of(args), is_async=args.get("engine") == "asyncio"), (), {}


class _Attempt:
    """A `Runnable`. A thread's context keeps its last one alive, so only the invocation has the caller's objects.

    Guarded by: the GIL.
    """

    __slots__ = ("_added", "_calls", "_claim", "_invocation", "is_async")
    activate = None

    def __init__(
        self, calls: Calls, invocation: Invocation, claim: Callable[[], None] | None, *, is_async: bool
    ) -> None:
        self._calls = calls
        self._claim = claim
        self._invocation = invocation
        self._added: list[Invocation] = []
        self.is_async = is_async

    def call(self) -> Any:
        invocation = self._invocation
        # Before `is_stopping` is read, so that a thread that sets it finds each call that has not seen it.
        invocation.call, invocation.has_started = current_task.get(), True
        if self._calls.initializer and not self._calls.is_stopping:
            self._calls.initializer.run_once_in_thread()
        args, kwargs, function = invocation.args, invocation.kwargs, invocation.function
        if function is None or self._calls.is_stopping:
            raise CancelledError
        if self._claim:
            self._claim()
        return function(*args, **kwargs)

    def prepare(self, fn: Callee, fields: Mapping[str, Any]) -> Prepared:
        if isinstance(fn, str):
            return tasks.prepare(fn, fields)

        def encode(args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> tuple[bytes, Kind]:
            invocation = Invocation(self._calls.invocations, fn, args, kwargs)
            invocation.once = fields.get("once")
            task = self._calls.encode_added(fn, fields, invocation)
            self._added.append(invocation)
            return task, tasks.PLAIN

        return encode

    def dump(self, value: Any) -> bytes:
        number = self._invocation.keep(Outcome(value, None, self._added or ()))
        self._end()
        return b"%d" % number

    def keep_error(self, error: BaseException | None) -> dict[str, Any]:
        reference = {} if error is None else {OUTCOME: self._invocation.keep(Outcome(error=error))}
        self._end()
        return {"exception": reference}

    def _end(self) -> None:
        if self._added:
            self._added = []
        if self._invocation.call is current_task.get():
            self._invocation.call = None
