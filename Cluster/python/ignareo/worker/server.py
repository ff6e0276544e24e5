"""Reads a node's requests, and hands each call to its engine."""

from __future__ import annotations

import json
import os
import re
import select
import time
from typing import Any, Protocol

from ignareo import values
from ignareo.errors import TaskError
from ignareo.shipping import uses_gevent
from ignareo.worker.call import Call, Runnable, error_response
from ignareo.worker.channel import Channel
from ignareo.worker.engines import Engine, EventLoop, Greenlets, Threads


class Functions(Protocol):
    is_shipped: bool
    """Whether another node may load what `resolve` cannot, because it has other packages."""

    @property
    def source(self) -> str | None:
        """The fingerprint of the code that the latest call got, or the `deviations` of shipped code."""

    def resolve(self, args: Any, may_have_tags: bool) -> tuple[Runnable, Any, Any]:
        """The function of a task, with its positional and named arguments."""


def serve(channel: Channel, functions: Functions, threads: int) -> None:
    """Returns when the input has ended and every call has its response. Call it after the user's imports."""
    server = Server(channel, functions, Greenlets() if uses_gevent() else Threads(threads))
    server.run()
    # A node that closes the input and lives on wants the responses. When it is gone, nobody does.
    poll = select.poll()
    poll.register(channel.responses, select.POLLERR)
    while server.has_wanted_calls:
        if poll.poll(0):
            os._exit(1)
        time.sleep(0.01)
    channel.output.flush()


class Server:
    """Guarded by: the thread that runs it. `_calls` is changed by single dictionary operations. A race for `_source`
    repeats a hello."""

    def __init__(self, channel: Channel, functions: Functions, engine: Engine) -> None:
        self._channel = channel
        self._functions = functions
        self._engine = engine
        self._calls: dict[str, Call] = {}
        self._source: str | None = None
        channel.output = engine.buffered(channel.output)

    @property
    def has_calls(self) -> bool:
        return bool(self._calls)

    @property
    def has_wanted_calls(self) -> bool:
        return any(not call.is_cancelled for call in list(self._calls.values()))

    def run(self) -> None:
        """Returns when the input has ended."""
        self._greet()
        while (lines := self._channel.inbox.next()) is not None:
            self._take(lines)

    def cancel_all(self) -> None:
        for name in list(self._calls):
            self._cancel(name)

    def _greet(self) -> None:
        self._source = self._functions.source
        self._channel.send(values.dump({"hello": {"cancel": True, "source": self._source}}) + b"\n")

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
                if call.is_async:
                    coroutines.append(call)
                else:
                    self._engine.start(call)
        if coroutines:
            EventLoop.shared(self._engine).start(coroutines)

    def _parse(self, line: bytes) -> Any:
        try:
            return json.loads(line)
        except (ValueError, RecursionError) as error:
            # JSON that Python does not read, such as a number of 5,000 digits: the node wants a response all the same.
            found = re.match(rb'\{"id":"(\w+)"', line)
            if found is None:
                raise
            refusal = TaskError(f"Python cannot read the args: {error}", code="bad_arguments", retryable=False)
            self._channel.send(error_response(found.group(1).decode(), refusal, effect=False))
            return None

    def _resolve(self, request: dict[str, Any], may_have_tags: bool) -> Call | None:
        try:
            function, args, kwargs = self._functions.resolve(request["args"], may_have_tags)
        except BaseException as error:  # Whatever a module does when it is imported.
            mark = {"load_failed": True} if self._functions.is_shipped else {}
            self._channel.send(error_response(request["id"], error, effect=False, **mark))
            return None
        if self._functions.source != self._source:
            self._greet()
        return Call(request["id"], function, args, kwargs, channel=self._channel, finish=self._finish)

    def _cancel(self, name: str) -> None:
        call = self._calls.get(name)
        if call is None or call.is_cancelled:
            return
        (EventLoop.shared(self._engine) if call.is_async else self._engine).cancel(call)
        for mailbox in list(call.mailboxes):
            mailbox.wake()

    def _finish(self, call: Call) -> None:
        if call.response is None:
            call.is_async = True
            EventLoop.shared(self._engine).start([call])
        else:
            if self._functions.source != self._source:
                self._greet()
            call.respond()
            del self._calls[call.name]
