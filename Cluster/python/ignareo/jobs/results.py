"""The iterator of `fetch` and `crawl`, which ties the job's life to the loop that reads it."""

from __future__ import annotations

import contextlib
import threading
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Iterator
from typing import Any

from ignareo.errors import JobError
from ignareo.jobs import messages, notebooks
from ignareo.jobs.events import Events
from ignareo.jobs.inputs import Chunk, Inputs
from ignareo.jobs.process import Command, Process
from ignareo.jobs.result import Result


class Results(Iterator[Result], AsyncIterator[Result]):
    """The results of a job, for one `for` or `async for` loop.

    The job stops when that loop is left, at `close()` or the end of a `with` block, and with the last reference.
    Guarded by: `_is_reading`; any thread may close it.
    """

    def __init__(self, command: Command, inputs: Inputs | None, *, is_ordered: bool = False) -> None:
        self._command, self._inputs, self._is_ordered = command, inputs, is_ordered
        self._process: Process | None = None
        self._events: Events | None = None
        self._unread: deque[dict[str, Any]] = deque()
        self._ready: deque[Result] = deque()
        self._is_reading = threading.Lock()
        self._is_async = self._is_closed = self._is_cut_short = False

    def __iter__(self) -> Iterator[Result]:
        with self._stopping_on_error():
            while (result := next(self, None)) is not None:
                yield result

    def __aiter__(self) -> AsyncIterator[Result]:
        return AsyncLoop(self)

    def __next__(self) -> Result:
        if not self._ready:
            with self._reading():
                while self._needs_events():
                    if process := self._process:
                        self._read(process)
                        continue
                    if chunk := self._inputs and self._inputs.take():
                        time.sleep(self._pause())
                    self._start(chunk or None)
        return self._pop(StopIteration)

    async def __anext__(self) -> Result:
        import asyncio  # noqa: PLC0415 - It takes longer to import than a small job takes to run.

        self._is_async = True
        if not self._ready:
            with self._reading():
                while self._needs_events():
                    if process := self._process:
                        await process.readable()
                        self._read(process)
                        continue
                    if chunk := self._inputs and await self._inputs.take_async():
                        await asyncio.sleep(self._pause())
                    self._start(chunk or None)
        return self._pop(StopAsyncIteration)

    def _needs_events(self) -> bool:
        """Interprets those that were read, but reports a warning only after the results before it."""
        while events := self._events:
            if not self._ready and (results := events.next_in_order()) is not None:
                self._ready += results
            elif self._unread and (not self._ready or self._unread[0]["event"] == "result"):
                self._ready += events.take(self._unread.popleft())
            else:
                break
        return not self._ready and not self._is_closed

    def _pop(self, end: type[Exception]) -> Result:
        if self._is_cut_short:
            raise JobError(
                "this job stopped when its loop was left or failed; to read a job in parts, keep `iter(results)` in a "
                "variable and loop over that"
            )
        if self._is_closed:
            raise end
        return self._ready.popleft()

    def _pause(self) -> float:
        return max(0, (self._events.next_start or 0) - time.monotonic()) if self._events else 0

    def _start(self, chunk: Chunk | None) -> None:
        """Starts the next run, if there is one. A crawl has one, without a chunk."""
        has_run = not self._is_closed and (chunk is not None if self._inputs else self._events is None)
        if has_run:
            notebooks.watch_cells()
            inputs, is_cached = chunk.inputs if chunk else None, self._command.flags.get("cache") is not None
            self._events = Events(inputs, self._events, is_ordered=self._is_ordered, is_cached=is_cached)
            self._process = Process(self._command, chunk.file if chunk else None)
            # For a later chunk, the same time of day would mean tomorrow.
            self._command.flags.pop("at", None)
        # Another thread may have closed it meanwhile.
        if not has_run or self._is_closed:
            self.close()

    def _read(self, process: Process) -> None:
        assert self._events is not None
        try:
            events = process.read()
        except OSError:
            if self._is_closed:
                return
            raise
        if self._is_closed:
            return
        if events is not None:
            self._unread += events
        elif self._events.next_start is None:
            raise process.failure(self._events.offset)
        else:
            self._stop_process()

    def _stop_process(self) -> None:
        process, self._process = self._process, None
        if process:
            process.stop(waits=not self._is_async)

    @contextlib.contextmanager
    def _stopping_on_error(self) -> Iterator[None]:
        try:
            yield
        except BaseException:
            self._abandon()
            raise

    @contextlib.contextmanager
    def _reading(self) -> Iterator[None]:
        if not self._is_reading.acquire(blocking=False):
            raise RuntimeError("another thread or task is reading these results; pass them on from one loop")
        try:
            with self._stopping_on_error():
                yield
        finally:
            self._is_reading.release()

    def _abandon(self) -> None:
        """Another loop must not mistake the missing results for the job's end."""
        self._is_cut_short |= not self._is_closed
        self.close()

    def close(self) -> None:
        """Stops the job. Requests that it has sent ahead of the loop are not reported."""
        self._is_closed = True
        if self._inputs:
            self._inputs.close()
        self._stop_process()

    async def aclose(self) -> None:
        self._is_async = True
        self.close()

    def __enter__(self) -> Results:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Results:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    def __del__(self) -> None:
        if not self._is_closed and self._events is None:
            messages.warn("never_read", "nothing was sent, because the results were never read; loop over them")
        self.close()

    def __repr__(self) -> str:
        state = "ended" if self._is_closed else "running" if self._events else "not started; loop over them"
        return f"<ignareo.Results, {state}>"


class AsyncLoop(AsyncIterator[Result]):
    """Lives as long as one `async for`. An asynchronous generator would be finalized only later, by the event loop."""

    def __init__(self, results: Results) -> None:
        self._results, self._is_used = results, False

    def __anext__(self) -> Awaitable[Result]:
        self._is_used = True
        return self._results.__anext__()

    def __del__(self) -> None:
        if self._is_used:
            self._results._abandon()
