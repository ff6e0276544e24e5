"""Reads a node's requests, and hands each call to its engine."""

from __future__ import annotations

import json
import os
import re
import select
import threading
import time
from typing import Any, Protocol

from ignareo import values
from ignareo.errors import TaskError
from ignareo.shipping import uses_gevent
from ignareo.worker.call import Call, Function, error_response
from ignareo.worker.engines import Engine, EventLoop, Greenlets, Threads
from ignareo.worker.pipes import Pipes


class Functions(Protocol):
    @property
    def source(self) -> str | None:
        """The fingerprint of the code that the latest call got, or the `deviations` of shipped code."""

    def resolve(self, args: Any, may_have_tags: bool) -> tuple[Function, Any, Any]:
        """The function of a task, with its positional and named arguments."""


def serve(pipes: Pipes, functions: Functions, threads: int) -> None:
    """Returns when the input has ended and every call has its response. Call it after the user's imports."""
    Server(pipes, functions, threads).run()


class Server:
    """Guarded by: the main thread. `_calls` is changed by single dictionary operations, and `_loop` under `_lock`.
    A race for `_source` repeats a hello."""

    def __init__(self, pipes: Pipes, functions: Functions, threads: int) -> None:
        self._pipes = pipes
        self._functions = functions
        self._calls: dict[str, Call] = {}
        self._engine: Engine = (
            Greenlets(pipes.responses, self._finish)
            if uses_gevent()
            else Threads(pipes.responses, self._finish, threads)
        )
        pipes.send = self._engine.send
        self._lock = threading.Lock()
        self._loop: EventLoop | None = None
        self._source: str | None = None

    def run(self) -> None:
        self._greet()
        while (lines := self._pipes.inbox.next(self._engine.wait_readable)) is not None:
            self._take(lines)
        self._wait_for_calls()

    def _greet(self) -> None:
        self._source = self._functions.source
        if self._pipes.has_extensions:
            self._engine.send(values.dump({"hello": {"cancel": True, "source": self._source}}) + b"\n")

    def _take(self, text: bytes) -> None:
        may_have_tags = values.TAG_BYTES in text
        try:
            requests = json.loads(b"[%b]" % text.replace(b"\n", b","))
        except (ValueError, RecursionError):
            requests = [request for line in text.split(b"\n") if line.strip() and (request := self._parse(line))]
        coroutines = []
        for request in requests:
            if "cancel" in request:
                self._cancel(request["cancel"])
            elif call := self._resolve(request, may_have_tags):
                self._calls[call.name] = call
                if call.function.is_async:
                    coroutines.append(call)
                else:
                    self._engine.start(call, len(self._calls))
        if coroutines:
            self._event_loop().start(coroutines)

    def _parse(self, line: bytes) -> Any:
        try:
            return json.loads(line)
        except (ValueError, RecursionError) as error:
            # JSON that Python does not read, such as a number of 5,000 digits: the node wants a response all the same.
            found = re.match(rb'\{"id":"(\w+)"', line)
            if found is None:
                raise
            refusal = TaskError(f"Python cannot read the args: {error}", code="bad_arguments", retryable=False)
            self._engine.send(error_response(found.group(1).decode(), refusal, effect=False))
            return None

    def _resolve(self, request: dict[str, Any], may_have_tags: bool) -> Call | None:
        try:
            function, args, kwargs = self._functions.resolve(request["args"], may_have_tags)
        except BaseException as error:  # Whatever a module does when it is imported.
            self._engine.send(error_response(request["id"], error, effect=False))
            return None
        if self._functions.source != self._source:
            self._greet()
        return Call(request["id"], function, args, kwargs, self._engine)

    def _event_loop(self) -> EventLoop:
        with self._lock:
            self._loop = self._loop or EventLoop(self._engine, self._finish)
            return self._loop

    def _cancel(self, name: str) -> None:
        call = self._calls.get(name)
        if call is None or call.is_cancelled:
            return
        (self._event_loop() if call.function.is_async else self._engine).cancel(call)
        for mailbox in list(call.mailboxes):
            mailbox.wake()

    def _finish(self, call: Call) -> None:
        if call.response is None:
            call.function = call.function._replace(is_async=True)
            self._event_loop().start([call])
        else:
            if self._functions.source != self._source:
                self._greet()
            call.respond()
            del self._calls[call.name]

    def _wait_for_calls(self) -> None:
        """A node that closes the input and lives on wants the responses. When it is gone, nobody does."""
        poll = select.poll()
        poll.register(self._pipes.responses, select.POLLERR)
        while any(not call.is_cancelled for call in list(self._calls.values())):
            if poll.poll(0):
                os._exit(1)
            time.sleep(0.01)
        self._engine.flush()
