"""The objects of `requests` as plain data. A request's headers and body stay behind, because they hold credentials."""

from __future__ import annotations

import datetime
import importlib
import sys
from collections.abc import Callable
from typing import Any

COOKIE_FIELDS = ("name", "value", "domain", "path", "secure", "expires")


def describe(value: Any) -> tuple[str, Any] | None:
    """The kind and the data of a value; None unless it is one of `requests`."""
    requests = sys.modules.get("requests")
    if requests is None or not type(value).__module__.startswith("requests"):
        return None
    if isinstance(value, requests.Response):
        return "requests.Response", describe_response(value)
    if isinstance(value, requests.PreparedRequest):
        return "requests.PreparedRequest", {"method": value.method, "url": value.url}
    if isinstance(value, requests.structures.CaseInsensitiveDict):
        return "requests.headers", dict(value)
    if isinstance(value, requests.cookies.RequestsCookieJar):
        return "requests.cookies", [{name: getattr(cookie, name) for name in COOKIE_FIELDS} for cookie in value]
    return None


def describe_response(response: Any, body_limit: int | None = None) -> dict[str, Any]:
    """With `body_limit`, a streamed body is not read."""
    try:
        body = (response.content if body_limit is None else response._content) or b""
    except RuntimeError:  # The task has consumed the stream.
        body = b""
    body = body[:body_limit]
    try:
        content: str | bytes = body.decode()
    except UnicodeDecodeError:
        content = body
    return {
        "status_code": response.status_code,
        "reason": response.reason,
        "url": response.url,
        "headers": dict(response.headers),
        "encoding": response.encoding,
        "elapsed_s": response.elapsed.total_seconds(),
        "content": content,
        "cookies": response.cookies,
        "request": response.request,
        "history": [] if body_limit else list(response.history),
    }


def _response(data: dict[str, Any]) -> Any:
    response = importlib.import_module("requests").Response()
    for name in ("status_code", "reason", "url", "encoding", "cookies", "request", "history"):
        setattr(response, name, data[name])
    response.headers.update(data["headers"])
    response.elapsed = datetime.timedelta(seconds=data["elapsed_s"])
    # As `requests` itself restores a pickled response.
    response._content = data["content"].encode() if isinstance(data["content"], str) else data["content"]
    response._content_consumed = True
    return response


def _request(data: dict[str, Any]) -> Any:
    request = importlib.import_module("requests").PreparedRequest()
    request.method, request.url, request.headers = data["method"], data["url"], _headers({})
    return request


def _headers(data: dict[str, str]) -> Any:
    return importlib.import_module("requests.structures").CaseInsensitiveDict(data)


def _cookies(data: list[dict[str, Any]]) -> Any:
    cookies = importlib.import_module("requests.cookies")
    jar = cookies.RequestsCookieJar()
    for fields in data:
        jar.set_cookie(cookies.create_cookie(**fields))
    return jar


DECODERS: dict[str, Callable[[Any], Any]] = {
    "requests.Response": _response,
    "requests.PreparedRequest": _request,
    "requests.headers": _headers,
    "requests.cookies": _cookies,
}
