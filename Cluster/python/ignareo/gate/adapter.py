"""Takes the requests of any transport adapter through the gate."""

from __future__ import annotations

import datetime
import functools
import json
import time
import zlib
from collections.abc import Iterable
from typing import Any
from urllib.parse import urlsplit

import requests
import urllib3

from ignareo.errors import ClusterError
from ignareo.gate import feedback
from ignareo.gate.client import source
from ignareo.gate.mailbox import Task

LATENCY = "_ignareo_latency"
"""An attribute of a response: its `elapsed` without the time at the gate."""
HOST_CHARACTERS = 255
_dump = json.JSONEncoder(separators=(",", ":")).encode


class Permit:
    """The passage of one request through the gate, and of each retry that its adapter makes.

    Guarded by: the request's thread.
    """

    def __init__(self, fields: bytes, task: Task | None) -> None:
        self._gate = source.get(task)
        self._fields = fields
        self._task = task
        self._number = 0
        self._outcome = b""
        self._sent_at = 0.0

    def acquire(self) -> None:
        while not self._try_to_acquire():
            if self._task:
                self._task.raise_if_cancelled()
            self._gate, self._number, self._task = source.get(), 0, None
        self._sent_at = time.monotonic()

    def _try_to_acquire(self) -> bool:
        """False if the request has to wait at another gate."""
        self._number, self._outcome = next(self._gate.numbers), b""
        try:
            self._gate.acquire(self._number, self._fields, self._task)
        except ClusterError:
            if not (self._gate.is_replaceable and self._gate.failure):
                raise
            return False
        return True

    def note_response(self, status: int, headers: Iterable[tuple[Any, Any]]) -> float:
        """Returns the latency in seconds."""
        latency = time.monotonic() - self._sent_at
        head = feedback.of_response(status, headers)
        response = _dump(head).encode() if "headers" in head else b'{"status":%d}' % status
        self._outcome = b',"response":%b,"latency_ms":%.3f' % (response, latency * 1e3)
        return latency

    def note_error(self, error: BaseException | None) -> None:
        """An error of TLS or of a proxy says nothing about the host's load."""
        ours, theirs = requests.exceptions, urllib3.exceptions
        if self._outcome or isinstance(error, (ours.SSLError, ours.ProxyError)):
            return
        if isinstance(error, (ours.ReadTimeout, theirs.ReadTimeoutError)):
            self._outcome = b',"failure":"timeout"'
        elif isinstance(error, (ours.ConnectionError, theirs.ConnectTimeoutError, theirs.ProtocolError)):
            self._outcome = b',"failure":"connect"'

    def release(self) -> None:
        if self._number:
            self._gate.release(self._number, self._outcome)
            self._number = 0


class GatedAdapter:
    """A proxy for an adapter, with its attributes. A wrapper and no subclass, so that any mounted adapter is gated."""

    _adapter: Any
    _limit: bytes
    _task: Task | None

    def __init__(self, adapter: Any, limit: bytes, task: Task | None) -> None:
        vars(self).update(_adapter=adapter._adapter if type(adapter) is GatedAdapter else adapter)
        vars(self).update(_limit=limit, _task=task)

    @property  # type: ignore[misc]
    def __class__(self) -> Any:
        """For `isinstance`."""
        return type(self._adapter)

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "_adapter"), name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._adapter, name, value)

    def send(self, request: requests.PreparedRequest, *args: Any, **options: Any) -> Any:
        url = urlsplit(request.url or "")
        host = url.hostname if url.scheme in ("http", "https") else None
        if not host:
            return self._adapter.send(request, *args, **options)
        resource = zlib.crc32(f"{url.path}?{url.query}".encode(errors="replace"))
        fields = b',"host":%b,"resource":%d' % (_dump(host[:HOST_CHARACTERS]).encode(), resource)
        permit = Permit(fields + self._limit + _timeout_field(options.get("timeout")), self._task)
        try:
            permit.acquire()
            response = _with_gated_retries(self._adapter, permit).send(request, *args, **options)
            latency = permit.note_response(response.status_code, response.headers.items())
            # `requests` reads the body of a redirect itself, and tolerates errors in it.
            if not options.get("stream") and not response.is_redirect:
                _ = response.content
        except Exception as error:
            permit.note_error(error)
            raise
        finally:
            permit.release()
        # Digest authentication sends its second request through `connection`.
        vars(response).update({"connection": self, LATENCY: datetime.timedelta(seconds=latency)})
        return response


def _timeout_field(timeout: Any) -> bytes:
    seconds = timeout[-1] if isinstance(timeout, tuple) and timeout else timeout
    return b',"timeout_s":%.3f' % seconds if isinstance(seconds, (int, float)) and 0 < seconds < 1e9 else b""


def _with_gated_retries(adapter: Any, permit: Permit) -> Any:
    """urllib3 retries inside of `send`. A view of the adapter, which shares all its state, carries the permit."""
    retries = getattr(adapter, "max_retries", None)
    if not isinstance(retries, urllib3.Retry) or retries.total == 0:
        return adapter
    kinds: Any = type(adapter), type(retries)
    view: Any = object.__new__(_adapter_view(kinds[0]))
    view.__dict__, view.max_retries = vars(adapter), _with_permit(retries, _gated_retry(kinds[1]), permit)
    return view


def _with_permit(retries: Any, kind: type, permit: Permit) -> Any:
    gated: Any = object.__new__(kind)
    vars(gated).update(vars(retries), permit=permit)
    return gated


@functools.lru_cache(maxsize=64)
def _adapter_view(base: Any) -> type:
    """The slot hides the `max_retries` in the shared dictionary."""
    return type(base.__name__, (base,), {"__slots__": ("max_retries",)})


@functools.lru_cache(maxsize=64)
def _gated_retry(base: Any) -> type:
    class GatedRetry(base):  # type: ignore[misc]
        permit: Permit

        def new(self, **changes: Any) -> Any:
            return _with_permit(super().new(**changes), type(self), self.permit)

        def increment(self, *args: Any, **details: Any) -> Any:
            if (response := details.get("response")) is None:
                self.permit.note_error(details.get("error"))
            else:
                self.permit.note_response(response.status, response.headers.items())
            return super().increment(*args, **details)

        def sleep(self, response: Any = None) -> None:
            self.permit.release()
            super().sleep(response)
            self.permit.acquire()

    return GatedRetry
