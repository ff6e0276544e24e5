"""Puts the results of `fetch` into the order of their inputs."""

from __future__ import annotations

import heapq
import json
import math
import os
import tempfile
from collections.abc import Mapping
from typing import Any


class Ordering:
    """Those of one run. Early results wait in a file, so one slow request does not fill the memory.

    Guarded by: one loop reads it at a time.
    """

    def __init__(self) -> None:
        self._file = tempfile.TemporaryFile()  # noqa: SIM115
        # Each result's input, its page, its offset in the file, and whether it is the last of its input.
        self._waiting: list[tuple[float, float, int, bool]] = []
        self._next: float = 0
        """The input whose turn it is."""

    def add(self, position: int | None, page: Mapping[str, Any], event: dict[str, Any]) -> None:
        """`position` is that of its input, if known. `page` is its value if it is part of a listing."""
        offset = self._file.seek(0, os.SEEK_END)
        self._file.write(b"%b\n" % json.dumps(event).encode())
        # A failed page names no listing, so the inputs after such a listing wait for the end of the run.
        is_last = not page or "page_end" in page
        entry = (math.inf if position is None else position, page.get("page", math.inf), offset, is_last)
        heapq.heappush(self._waiting, entry)

    def finish(self) -> None:
        """No more results come."""
        self._next = math.inf

    def pop(self) -> dict[str, Any] | None:
        """The next result, unless an earlier one may still come."""
        if not self._waiting or self._waiting[0][0] > self._next:
            return None
        position, _, offset, is_last = heapq.heappop(self._waiting)
        if position == self._next and is_last:
            self._next += 1
        self._file.seek(offset)
        event: dict[str, Any] = json.loads(self._file.readline())
        if not self._waiting:
            self._file.truncate(0)
        return event

    def __del__(self) -> None:
        if hasattr(self, "_file"):
            self._file.close()
