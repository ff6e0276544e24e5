"""A worker's process: reads a task a line on standard input, calls the function, writes an answer a line.

The protocol is that of Cluster/docs/workers.md.
"""

from __future__ import annotations

import asyncio
import inspect
import json
import os
import re
import select
import sys
import threading
import traceback
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from ignareo.adding import Additions, collecting
from ignareo.errors import TaskError
from ignareo.tasks import call_of, declaration, signature, to_json

VALUE_BYTES = 64 << 20
"""What a task may give; a node ends a worker that writes a longer line."""
MESSAGE_CHARACTERS = 10_000
CODES = {
    **dict.fromkeys(("Timeout", "TimeoutError", "TimeoutException", "timeout"), "timeout"),
    **dict.fromkeys(("ConnectionRefusedError", "ConnectError"), "connect"),
    "gaierror": "dns",
    "SSLError": "tls",
}
"""Codes of errors by their classes' names, those of requests, httpx and aiohttp too."""


def claim_pipes() -> tuple[Iterable[bytes], int]:
    """Takes standard input and output for the protocol. Everything else here, subprocesses and libraries in C too,
    finds an empty input, and writes into the log instead."""
    tasks = open(os.dup(0), "rb")  # noqa: SIM115
    answers = os.dup(1)
    nothing = os.open(os.devnull, os.O_RDONLY)
    os.dup2(nothing, 0)
    os.close(nothing)
    os.dup2(2, 1)
    # In a pipe it would keep what is printed until there are 8 KiB of it.
    sys.stdout.reconfigure(line_buffering=True)  # type: ignore[union-attr]
    return tasks, answers


class Worker:
    """Guarded by: `_lock`, for `_running` and the order of answers."""

    def __init__(
        self,
        function: Callable[..., Any],
        answers: int,
        threads: int,
        current: Callable[[], Callable[..., Any]] | None = None,
    ) -> None:
        """`current` is asked before each task for the function as it is then; without it, it stays as it is."""
        self._current = current
        self._function = function
        self._name = declaration(function).name
        self._is_async = inspect.iscoroutinefunction(function)
        self._answers = answers
        self._lock = threading.Lock()
        self._running = 0
        self._idle = threading.Event()
        # It starts a thread only when none is free.
        self._threads = ThreadPoolExecutor(threads, thread_name_prefix=self._name)
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, name="asyncio", daemon=True).start()

    def run(self, tasks: Iterable[bytes]) -> None:
        """Returns when the input has ended and all that was running has been answered."""
        for line in tasks:
            self._begin(line)
        threading.Thread(target=self._end_with_node, daemon=True).start()
        with self._lock:
            if self._running == 0:
                self._idle.set()
            self._running -= 1
        self._idle.wait()

    def _end_with_node(self) -> None:
        """A node that closes the input and lives on wants the answers. When it is gone, nobody does."""
        poll = select.poll()
        poll.register(self._answers, 0)
        poll.poll()
        os._exit(1)

    def _begin(self, line: bytes) -> None:
        try:
            task = json.loads(line)
        except (ValueError, RecursionError) as error:
            # JSON that Python does not read, such as a number of 5,000 digits: the node wants an answer all the same.
            found = re.match(rb'\{"id":"(\w+)"', line)
            if found is None:
                raise
            return self._answer(found.group(1).decode(), bad_arguments(f"Python cannot read the args: {error}"))
        if self._current is not None:
            try:
                self._function = self._current()
            except BaseException as error:  # Whatever the new file does when it is loaded.
                return self._answer(task["id"], failure(error))
            self._is_async = inspect.iscoroutinefunction(self._function)
        with self._lock:
            self._running += 1
        if self._is_async:
            asyncio.run_coroutine_threadsafe(self._run_async(task), self._loop)
        else:
            self._threads.submit(self._run, task)
        return None

    def _run(self, task: dict[str, Any]) -> None:
        try:
            args, kwargs = self._arguments(task)
            with collecting() as additions:
                value = self._function(*args, **kwargs)
                if inspect.isawaitable(value):
                    value = asyncio.run_coroutine_threadsafe(_result_of(value), self._loop).result()
            answer = self._answer_with(value, additions)
        except BaseException as error:  # SystemExit, too, is this task's own and not the worker's.
            answer = failure(error)
        self._finish(task["id"], answer)

    async def _run_async(self, task: dict[str, Any]) -> None:
        try:
            args, kwargs = self._arguments(task)
            with collecting() as additions:
                value = await self._function(*args, **kwargs)
            answer = self._answer_with(value, additions)
        except BaseException as error:
            answer = failure(error)
        self._finish(task["id"], answer)

    def _arguments(self, task: dict[str, Any]) -> tuple[list[Any], dict[str, Any]]:
        try:
            return call_of(self._function, task["args"])
        except TypeError as error:
            text = f"{self._name}{signature(self._function)}: {error}"
            raise TaskError(text, code="bad_arguments", retryable=False, effect=False) from None

    def _answer_with(self, value: Any, additions: Additions) -> bytes:
        try:
            text = to_json(value) + additions.close()
        except (TypeError, ValueError) as error:
            raise TaskError(f"{self._name} returned what no result can hold: {error}", retryable=False) from None
        if len(text) > VALUE_BYTES:
            raise TaskError(
                f"{self._name} returned {len(text)} bytes as JSON, of {VALUE_BYTES} that a result may have",
                code="too_large",
            )
        return b'"value":' + text

    def _finish(self, name: str, answer: bytes) -> None:
        self._answer(name, answer)
        with self._lock:
            self._running -= 1
            if self._running < 0:
                self._idle.set()

    def _answer(self, name: str, answer: bytes) -> None:
        line = memoryview(b'{"id":"%b",%b}\n' % (name.encode(), answer))
        with self._lock:
            while line:
                line = line[os.write(self._answers, line) :]


async def _result_of(value: Any) -> Any:
    return await value


def failure(error: BaseException) -> bytes:
    """What a node is told of an error; the whole traceback goes into its log."""
    # Without the frame of this module, which says nothing.
    trace = error.__traceback__ and error.__traceback__.tb_next
    sys.stderr.write("".join(traceback.format_exception(type(error), error, trace)))
    sys.stderr.flush()
    if isinstance(error, TaskError):
        told = {"message": error.message, "code": error.code, "retryable": error.retryable, "effect": error.effect}
    else:
        message = "".join(traceback.format_exception_only(type(error), error)).strip()
        code = next((CODES[kind.__name__] for kind in type(error).__mro__ if kind.__name__ in CODES), None)
        told = {"message": message, "code": code}
    message = str(told["message"])[:MESSAGE_CHARACTERS].encode(errors="backslashreplace").decode()
    return b'"error":' + to_json({**told, "message": message})


def bad_arguments(message: str) -> bytes:
    return b'"error":' + to_json({"message": message, "code": "bad_arguments", "retryable": False, "effect": False})
