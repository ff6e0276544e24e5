"""The code that one batch stores at the coordinator."""

from __future__ import annotations

from collections import deque

from ignareo.connection import Line
from ignareo.tasks import Code

COUNT_LIMIT = 900
BYTE_LIMIT = 32 << 20
"""A batch with so much code is full. The coordinator takes one more task's worth."""


class Uploads:
    """Guarded by: the sender's thread."""

    def __init__(self) -> None:
        self._hashes: set[str] = set()
        self._unsent: deque[Code] = deque()
        self.byte_count = 0

    @property
    def is_full(self) -> bool:
        return len(self._hashes) >= COUNT_LIMIT or self.byte_count >= BYTE_LIMIT

    def add(self, code: Code) -> None:
        if code.hash not in self._hashes:
            self._hashes.add(code.hash)
            self._unsent.append(code)
            self.byte_count += len(code.data)

    def send(self, line: Line, batch: str, patience: float) -> None:
        while self._unsent:
            code = self._unsent.popleft()
            line.call("PUT", f"/batches/{batch}/code/{code.hash}", code.data, patience=patience)
