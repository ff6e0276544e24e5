"""One task in a worker, from its request to its response."""

from __future__ import annotations

import contextlib
import functools
import importlib
import sys
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from typing import Any, NamedTuple, Protocol

from ignareo import adding, values
from ignareo.errors import TaskError
from ignareo.gate.client import Gate
from ignareo.gate.mailbox import Mailbox, current_task
from ignareo.tasks import Callee, Prepared
from ignareo.worker import failures, files, pipes
from ignareo.worker.channel import Channel

VALUE_BYTES = 64 << 20
"""What a task may return; a node ends a worker that writes a longer line."""
# The node logs less, but needs the rest to recognize a secret that its own cut would split.
LINE_CHARACTERS = 6_144


class Cancelled(BaseException):
    """Raised in a task that has timed out or was cancelled. Like KeyboardInterrupt, `except Exception` lets it pass."""


class Runnable(Protocol):
    """What a task runs, and how its outcome and the tasks that it adds are encoded."""

    @property
    def call(self) -> Callable[..., Any]: ...
    @property
    def is_async(self) -> bool: ...
    @property
    def dump(self) -> Callable[[Any], bytes]: ...
    @property
    def prepare(self) -> Callable[[Callee, Mapping[str, Any]], Prepared]: ...
    @property
    def activate(self) -> Callable[[], None] | None:
        """Gives the task its globals."""

    def keep_error(self, error: BaseException | None) -> dict[str, Any]:
        """Returns members that replace those of the response's `error`. It gets None after a cancellation."""


class Function(NamedTuple):
    """A `Runnable` for a client in another process."""

    call: Callable[..., Any]
    is_async: bool
    dump: Callable[[Any], bytes]
    prepare: Callable[[Callee, Mapping[str, Any]], Prepared]
    activate: Callable[[], None] | None = None

    def keep_error(self, error: BaseException | None) -> dict[str, Any]:
        return {}


def claim_of(args: Mapping[str, Any]) -> Callable[[], None] | None:
    """For a task of a resumable `map` on a local cluster, the function to call right before the task's own."""
    if "claim" not in args:
        return None
    # Other workers start sooner without SQLite.
    return functools.partial(importlib.import_module("ignareo.resume.claims").claim, *args["claim"])


class Call:
    """Guarded by: its engine, for `interrupt`. `is_cancelled` only ever becomes true."""

    is_cancelled = False
    interrupt: Callable[[], object] | None = None
    """Set by its engine while the task's code runs."""
    awaitable: Awaitable[Any] | None = None
    """What the function has returned instead of a value."""
    response: bytes | None = None
    batch: str | None = None
    _additions: adding.Additions | None = None
    """Not before the call starts: the objects of many queued calls would make the garbage collector run."""
    _unfinished_line = ""
    _has_unflushed_lines = False

    def __init__(
        self, name: str, function: Runnable, args: Any, kwargs: Any, *, channel: Channel, finish: Callable[[Call], None]
    ) -> None:
        self.name = name
        self.function = function
        self.is_async = function.is_async
        self.mailboxes: list[Mailbox[Any]] = []
        self._args = args
        self._kwargs = kwargs
        self._channel = channel
        self._finish = finish
        self._buffers = files.Buffers() if channel.owns_process else None

    def run(self) -> None:
        """Sets `response` or `awaitable`."""
        try:
            self._enter()
            value = self.function.call(*self._args, **self._kwargs)
            # In a client, any other awaitable may belong to the caller's own event loop.
            if hasattr(type(value), "__await__") and (self._channel.owns_process or isinstance(value, Coroutine)):
                self.awaitable = value
            else:
                self._succeed(value)
        except BaseException as error:  # SystemExit, too, is this task's own and not the worker's.
            self.fail(error)

    async def run_async(self) -> None:
        """Sets `response`."""
        try:
            self._enter()
            self._succeed(await (self.awaitable or self.function.call(*self._args, **self._kwargs)))
        except BaseException as error:
            self.fail(error)

    def finish(self) -> None:
        self._finish(self)

    @property
    def open_gate(self) -> Callable[[], Gate]:
        return self._channel.open_gate

    @property
    def is_running(self) -> bool:
        return self.response is None

    def raise_if_cancelled(self) -> None:
        if self.is_cancelled:
            raise Cancelled

    def _enter(self) -> None:
        self.raise_if_cancelled()
        current_task.set(self)
        self._additions = self._additions or adding.Additions(self.function.prepare)
        adding.current.set(self._additions)
        if self._buffers is not None:
            pipes.listener.set(self)
            files.buffers.set(self._buffers)
        if self.function.activate:
            self.function.activate()

    def _succeed(self, value: Any) -> None:
        if self._buffers is not None:
            self._buffers.close()
        try:
            text = self.function.dump(value) + self._close_additions()
        except (TypeError, ValueError) as error:
            raise TaskError(f"{self._label} returned an unserializable value: {error}", retryable=False) from None
        if len(text) > VALUE_BYTES:
            raise TaskError(
                f"{self._label} returned {len(text)} bytes as JSON; the limit for a result is {VALUE_BYTES}",
                code="too_large",
            )
        self.response = b'{"id":"%b","value":%b}\n' % (self.name.encode(), text)

    def _close_additions(self) -> bytes:
        return self._additions.close() if self._additions else b""

    @property
    def _label(self) -> str:
        return getattr(self.function.call, "__name__", "the function")

    def fail(self, error: BaseException) -> None:
        self._close_additions()
        if self._buffers is not None:
            # The task reports its own error.
            with contextlib.suppress(OSError, ValueError):
                self._buffers.close()
        kept = self.function.keep_error(None if self.is_cancelled else error)
        self.response = error_response(self.name, error, **kept)

    def printed(self, text: str) -> None:
        *lines, rest = (self._unfinished_line + text).split("\n")
        self._unfinished_line = rest[: LINE_CHARACTERS + 1]
        for line in lines:
            text = line[: LINE_CHARACTERS + 1].encode(errors="backslashreplace").decode()
            if self.response is None:
                self._channel.output.send(values.dump({"id": self.name, "log": text}) + b"\n")
                self._has_unflushed_lines = True
            elif sys.__stderr__ is not None:  # From something that the task has left running.
                print(text, file=sys.__stderr__)

    def flush(self) -> None:
        if self._has_unflushed_lines:
            self._has_unflushed_lines = False
            self._channel.output.flush()

    def respond(self) -> None:
        assert self.response is not None
        if self._unfinished_line:
            text = self._unfinished_line.encode(errors="backslashreplace").decode()
            self._channel.output.send(values.dump({"id": self.name, "log": text}) + b"\n")
        # A thread's context keeps its last call alive.
        response, self.response, self._unfinished_line = self.response, b"", ""
        self._args, self._kwargs, self.awaitable = (), {}, None
        self._channel.output.send(response)

    def report_running(self, stack: str) -> None:
        if self.response is None:
            self._channel.output.send(values.dump({"id": self.name, "running": True, "traceback": stack}) + b"\n")


def error_response(name: str, error: BaseException, **overrides: Any) -> bytes:
    try:
        described = {**failures.describe(error, has_exception="exception" not in overrides), **overrides}
        line = values.dump({"id": name, "error": described})
    except Exception:  # The error is an object of the user's, and the task needs a response whatever it does.
        described = {"message": f"{type(error).__name__} (it cannot be described)", **overrides}
        line = values.dump({"id": name, "error": described})
    return line + b"\n"
