"""Reads the inputs of `fetch` in chunks, each of which becomes one run of the program."""

from __future__ import annotations

import contextlib
import math
import tempfile
import time
from collections.abc import AsyncIterable, AsyncIterator, Callable, Iterable, Iterator, Mapping, Sized
from typing import TYPE_CHECKING, Any

from ignareo.jobs import cells, messages

if TYPE_CHECKING:
    import asyncio

CHUNK = 10_000
CHUNK_S = 1.0
"""A chunk of a slow iterator ends after this time, or with the next input if the iterator blocks."""
WHOLE = 1_000_000
"""An iterator that must be read whole counts as endless beyond this."""


def http_task(request: Any) -> str:
    if not isinstance(request, Mapping):
        # The program judges the URL, and so also a table's empty cell, which is None or NaN.
        return cells.to_json({"task": "http", "args": {"url": str(request).strip()}}, None)
    args = dict(request)
    name = {"id": str(args.pop("id"))} if "id" in args else {}
    if "form" in args:
        args["form"] = cells.plain(args["form"], "")
    if cells.is_missing(args.get("url")):
        args["url"] = ""
    return cells.to_json({"task": "http", **name, "args": args}, None)


def template_row(row: Any) -> str:
    """A template would write `null` where a CSV file's empty cell gives nothing."""
    return cells.to_json(row, "")


class Chunk:
    """Some inputs, and a file without a name that has a line for each."""

    def __init__(self) -> None:
        self.inputs: list[Any] = []
        self.file = tempfile.TemporaryFile()  # noqa: SIM115
        self.deadline = time.monotonic() + CHUNK_S

    def __del__(self) -> None:
        if hasattr(self, "file"):
            self.file.close()


class Inputs:
    """Guarded by: one loop reads it at a time."""

    def __init__(
        self,
        source: Iterable[Any] | AsyncIterable[Any],
        line: Callable[[Any], str],
        *,
        whole_for: str | None,
        first: object,
    ) -> None:
        """`whole_for` names a keyword that rules out chunks."""
        self._source: Iterator[Any] | AsyncIterator[Any] = (
            source.__aiter__() if isinstance(source, AsyncIterable) else iter(source)
        )
        self._line, self._whole_for, self._is_sized = line, whole_for, has_length(source)
        # A remembered job must also see the inputs that it leaves for later.
        self._limit = int(str(first)) if str(first).isdecimal() and not whole_for else math.inf
        self._chunk: Chunk | None = None
        self._filling: asyncio.Task[None] | None = None
        self._count = self._taken = 0
        self._is_exhausted = self._is_closed = False

    def take(self) -> Chunk | None:
        """None after the last one."""
        if isinstance(self._source, AsyncIterator):
            raise TypeError("the input is asynchronous, so read the results with `async for`")
        while self._wants_more():
            self._add(next(self._source, StopIteration))
        return self._finish()

    async def take_async(self) -> Chunk | None:
        import asyncio  # noqa: PLC0415 - It takes longer to import than a small job takes to run.

        # The task outlives a chunk that ends while the source waits, and then fills the next one.
        filling = self._filling = self._filling or asyncio.create_task(self._fill())
        while not filling.done():
            await asyncio.wait([filling], timeout=CHUNK_S)
            if self._chunk and not (filling.done() or self._is_sized or self._whole_for):
                return self._finish()
        self._filling = None
        if not self._is_closed:
            filling.result()
        return self._finish()

    def close(self) -> None:
        self._is_closed = True
        if filling := self._filling:
            with contextlib.suppress(RuntimeError):  # Its event loop is closed.
                filling.get_loop().call_soon_threadsafe(filling.cancel)

    async def _fill(self) -> None:
        import asyncio  # noqa: PLC0415

        while self._wants_more():
            try:
                source = self._source
                item = await source.__anext__() if isinstance(source, AsyncIterator) else next(source)
            except (StopIteration, StopAsyncIteration):
                item = StopIteration
            self._add(item)
            if self._count % 1000 == 0:
                await asyncio.sleep(0)

    def _wants_more(self) -> bool:
        if self._is_exhausted or self._count >= self._limit:
            return False
        if self._is_sized or self._chunk is None:
            return True
        if self._whole_for and self._count > WHOLE:
            raise ValueError(
                f"{self._whole_for}= needs all inputs before the first request, but this iterator has more than "
                f"{WHOLE:,}; if it ends, pass a list"
            )
        return bool(self._whole_for) or (len(self._chunk.inputs) < CHUNK and time.monotonic() < self._chunk.deadline)

    def _add(self, item: Any) -> None:
        self._is_exhausted = item is StopIteration
        is_blank_line = isinstance(item, str) and item.endswith("\n") and item.isspace()
        if self._is_exhausted or is_blank_line:
            return
        self._count += 1
        try:
            line = self._line(item)
        except (TypeError, ValueError) as error:
            raise type(error)(messages.after_chunks(f"input {self._count}: {error}", self._taken)) from None
        self._chunk = self._chunk or Chunk()
        # A generator may fill one dictionary over and over.
        self._chunk.inputs.append(item.copy() if isinstance(item, dict) and not self._is_sized else item)
        self._chunk.file.write(b"%b\n" % line.encode())

    def _finish(self) -> Chunk | None:
        chunk, self._chunk, self._taken = self._chunk, None, self._count
        if chunk:
            chunk.file.seek(0)
        return chunk


def has_length(source: object) -> bool:
    try:
        return isinstance(source, Sized) and len(source) >= 0
    except TypeError:  # A progress bar around a generator.
        return False
