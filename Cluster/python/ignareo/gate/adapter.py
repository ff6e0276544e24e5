"""Takes the requests of any transport adapter through the gate."""

from __future__ import annotations

import datetime
import functools
from typing import Any, Literal
from urllib.parse import urlsplit

import requests
import urllib3

from ignareo.gate.mailbox import Task
from ignareo.gate.permit import Permit

LATENCY = "_ignareo_latency"
"""An attribute of a response: its `elapsed` without the time at the gate."""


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
        timeout = options.get("timeout")
        read_timeout = timeout[-1] if isinstance(timeout, tuple) and timeout else timeout
        target = f"{url.path}?{url.query}".encode(errors="replace")
        permit = Permit(host, target, self._limit, read_timeout, self._task)
        try:
            permit.acquire()
            response = _with_gated_retries(self._adapter, permit).send(request, *args, **options)
            latency = permit.record_response(response.status_code, response.headers.items())
            # `requests` reads the body of a redirect itself, and tolerates errors in it.
            if not options.get("stream") and not response.is_redirect:
                _ = response.content
        except Exception as error:
            permit.record_failure(_failure(error))
            raise
        finally:
            permit.release()
        # Digest authentication sends its second request through `connection`.
        vars(response).update({"connection": self, LATENCY: datetime.timedelta(seconds=latency)})
        return response


def _failure(error: BaseException | None) -> Literal["timeout", "connect"] | None:
    ours, theirs = requests.exceptions, urllib3.exceptions
    if isinstance(error, (ours.SSLError, ours.ProxyError)):
        return None
    if isinstance(error, (ours.ReadTimeout, theirs.ReadTimeoutError)):
        return "timeout"
    is_broken = isinstance(error, (ours.ConnectionError, theirs.ConnectTimeoutError, theirs.ProtocolError))
    return "connect" if is_broken else None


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
                self.permit.record_failure(_failure(details.get("error")))
            else:
                self.permit.record_response(response.status, response.headers.items())
            return super().increment(*args, **details)

        def sleep(self, response: Any = None) -> None:
            self.permit.release()
            super().sleep(response)
            self.permit.acquire()

    return GatedRetry
