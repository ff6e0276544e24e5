"""The code that one batch stores at the coordinator."""

from __future__ import annotations

import threading
from collections import deque

from ignareo.connection import Line, Refusal
from ignareo.errors import ClusterError
from ignareo.tasks import Code

COUNT_LIMIT = 900
BYTE_LIMIT = 32 << 20
"""A batch with so much code is full. The coordinator takes one more task's worth."""


class Uploads:
    """Guarded by: `_lock`; only the sender removes from `_unsent`."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._sizes: dict[str, int] = {}
        self._unsent: deque[Code] = deque()
        self.is_full = False

    def add(self, code: Code) -> None:
        with self._lock:
            if code.hash not in self._sizes:
                self._unsent.append(code)
                self._sizes[code.hash] = len(code.data)
                self.is_full = len(self._sizes) >= COUNT_LIMIT or sum(self._sizes.values()) >= BYTE_LIMIT

    def send(self, line: Line, batch: str, patience: float) -> None:
        try:
            while self._unsent:
                code = self._unsent.popleft()
                line.call("PUT", f"/batches/{batch}/code/{code.hash}", code.data, patience=patience)
        except Refusal as refusal:
            if refusal.status == 404 and refusal.code != "no_batch":
                raise ClusterError("the coordinator is too old for ship=True; upgrade it") from None
            raise
