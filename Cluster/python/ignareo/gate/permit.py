"""The passage of one request through the gate, whichever library sends it."""

from __future__ import annotations

import json
import time
import zlib
from collections.abc import Iterable
from typing import Any, Literal

from ignareo import limits
from ignareo.errors import ClusterError
from ignareo.gate import feedback, holds
from ignareo.gate.client import source
from ignareo.gate.mailbox import Task
from ignareo.gate.waits import Steps, run, run_async

HOST_CHARACTERS = 255
_dump = json.JSONEncoder(separators=(",", ":")).encode


def limit_field(limit: limits.Limit) -> bytes:
    """None means the default, as in `fetch`; "none" is no limit."""
    return b',"limit":%b' % json.dumps(limits.parse("auto" if limit is None else limit)).encode()


class Permit:
    """It can be acquired again for each retry of the request.

    Guarded by: the request's thread or event loop.
    """

    def __init__(self, host: str, target: bytes, limit: bytes, timeout: object, task: Task | None) -> None:
        """`target` is the URL's path and query, and `limit` comes from `limit_field`."""
        self._gate = source.get(task)
        self._host = host[:HOST_CHARACTERS]
        self._fields = b',"host":%b,"resource":%d%b' % (_dump(self._host).encode(), zlib.crc32(target), limit)
        if isinstance(timeout, (int, float)) and 0 < timeout < 1e9:
            self._fields += b',"timeout_s":%.3f' % timeout
        self._task = task
        self._number = 0
        self._outcome = b""
        self._sent_at = 0.0

    def acquire(self) -> None:
        """Returns when the request may be sent. Call `release` even if this raises."""
        run(self._acquisition(is_async=False))

    async def acquire_async(self) -> None:
        await run_async(self._acquisition(is_async=True))

    def _acquisition(self, *, is_async: bool) -> Steps[None]:
        while True:
            if is_async:
                self._gate.expect_coroutines()
            self._number, self._outcome = next(self._gate.numbers), b""
            try:
                yield from self._gate.acquisition(self._number, self._fields, self._task, holds.reporter(self._host))
                break
            except ClusterError:
                if not (self._gate.is_replaceable and self._gate.failure):
                    raise
            # The request has to wait at another gate.
            if self._task:
                self._task.raise_if_cancelled()
            self._gate, self._number, self._task = source.get(), 0, None
        self._sent_at = time.monotonic()

    def record_response(self, status: int, headers: Iterable[tuple[Any, Any]]) -> float:
        """Returns the latency in seconds."""
        latency = time.monotonic() - self._sent_at
        head = feedback.of_response(status, headers)
        response = _dump(head).encode() if "headers" in head else b'{"status":%d}' % status
        self._outcome = b',"response":%b,"latency_ms":%.3f' % (response, latency * 1e3)
        return latency

    def record_failure(self, failure: Literal["timeout", "connect"] | None) -> None:
        """None is an error that says nothing about the host's load, such as one of TLS or of a proxy."""
        if failure and not self._outcome:
            self._outcome = b',"failure":"%b"' % failure.encode()

    def release(self) -> None:
        if self._number:
            self._gate.release(self._number, self._outcome)
            self._number = 0
