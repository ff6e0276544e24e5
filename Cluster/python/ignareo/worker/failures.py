"""An exception as the `error` of a worker's response."""

from __future__ import annotations

import contextlib
import os
import sys
import traceback
from collections.abc import Iterable, Iterator
from typing import Any

from ignareo import classes, exceptions
from ignareo.errors import TaskError
from ignareo.gate import feedback

MESSAGE_CHARACTERS = 10_000
ENTRY_CHARACTERS = 2_000
PACKAGE = os.path.dirname(os.path.dirname(__file__)) + os.sep
EXTRACTED = os.path.dirname(os.path.dirname(sys.modules["ignareo"].__file__ or "")) + os.sep
"""In a local cluster, the package's `__init__.py` comes from the archive, and its other modules are installed."""
CODES = {
    **dict.fromkeys(("Timeout", "TimeoutError", "TimeoutException", "timeout"), "timeout"),
    **dict.fromkeys(("gaierror", "NameResolutionError", "ClientConnectorDNSError"), "dns"),
    **dict.fromkeys(("SSLError", "CertificateError", "ClientSSLError"), "tls"),
    **dict.fromkeys(
        ("ConnectionRefusedError", "ConnectError", "NewConnectionError", "ClientConnectorError"), "connect"
    ),
    **dict.fromkeys(("ConnectionResetError", "BrokenPipeError", "IncompleteRead", "ServerDisconnectedError"), "lost"),
}
"""By the names of classes, those of requests, urllib3, httpx and aiohttp too."""
WRAPPING_LIBRARIES = ("urllib", "urllib3", "requests", "httpx", "httpcore", "aiohttp")
STATUS_ATTRIBUTES = ("status_code", "status", "http_status")
CHAIN_LIMIT = 16


def describe(error: BaseException, *, has_exception: bool = True) -> dict[str, Any]:
    """`has_exception` adds the description from which a client rebuilds the exception."""
    described: dict[str, Any]
    if isinstance(error, TaskError) and "_ignareo" not in vars(error) and hasattr(error, "effect"):
        described = {"message": error.message, "code": error.code, "retryable": error.retryable, "effect": error.effect}
    else:
        described = {"message": "".join(traceback.format_exception_only(type(error), error)).strip(), **_code(error)}
    if response := next(filter(None, map(_response, _chain(error))), None):
        described["response"] = response
    # The worker's own frames would say nothing.
    frames = error.__traceback__
    while frames is not None and frames.tb_frame.f_code.co_filename.startswith(PACKAGE):
        frames = frames.tb_next
    described["message"] = readable([str(described["message"])])[:MESSAGE_CHARACTERS]
    # A node keeps only the end of a traceback, which a long message would fill.
    entries = traceback.format_exception(type(error), error, frames)
    described["traceback"] = readable(
        entry if len(entry) <= ENTRY_CHARACTERS else f"{entry[:ENTRY_CHARACTERS]}…\n" for entry in entries
    )
    if has_exception and type(error) is not TaskError:
        described["exception"] = describe_exception(error)
    return described


def describe_exception(error: BaseException) -> dict[str, Any]:
    """With the `status` of the response that has caused it, from which a resumable `map` learns of a refusal."""
    description = exceptions.describe(error)
    # Not an error that was only being handled: its request is an earlier one.
    for link in _chain(error, is_explicit=True):
        if response := _response(link):
            return description if _was_redirected(link) else {**description, "status": response["status"]}
    return description


def readable(lines: Iterable[str]) -> str:
    """Without the directory into which shipped code was extracted."""
    text = exceptions.printable(str, "".join(lines)).replace(f"{classes.SCRIPT}.", "")
    return text.replace(EXTRACTED, "") if classes.may_import else text


def _code(error: BaseException) -> dict[str, Any]:
    status = _status(error)
    if status is not None:
        # A node finds more cases in the response's headers, such as a 403 that is a rate limit.
        return {"code": "http_status", "retryable": status in (408, 429) or status >= 500 or None}
    if _is_rate_limit(error):
        return {"code": "http_status", "retryable": True}
    codes = [code for link in _chain(error) if (code := _own_code(link))]
    # A wrapper says that no connection was made, and its cause says why.
    return {"code": next((code for code in codes if code != "connect"), "connect") if codes else None}


def _own_code(error: BaseException) -> str | None:
    kinds = [kind for kind in type(error).__mro__ if kind.__name__ in CODES]
    return CODES[kinds[0].__name__] if kinds else None


def _is_wrapper(error: BaseException) -> bool:
    return any(kind.__module__.partition(".")[0] in WRAPPING_LIBRARIES for kind in type(error).__mro__)


def _status(error: BaseException) -> int | None:
    names = {kind.__name__ for kind in type(error).__mro__}
    if not _is_wrapper(error) or not names & {"HTTPError", "HTTPStatusError", "ClientResponseError"}:
        return None
    fields = vars(error)
    status = getattr(fields.get("response"), "status_code", None) or fields.get("status") or fields.get("code")
    return status if isinstance(status, int) and status >= 300 else None


def _is_rate_limit(error: BaseException) -> bool:
    """Whether it is an SDK's error for a 429. SDKs have no common base class, but keep the status in few places."""
    with contextlib.suppress(Exception):  # Any object may be here, with any `__getattr__`.
        fields = vars(error)
        return 429 in (getattr(fields.get("response"), "status_code", None), *map(fields.get, STATUS_ATTRIBUTES))
    return False


def _response(error: BaseException) -> dict[str, Any] | None:
    """From the errors of the HTTP libraries, and of the API clients that keep a response in the same way."""
    with contextlib.suppress(Exception):  # Any object may be here, with any `__getattr__`.
        response = vars(error).get("response")
        holder: Any = error if response is None else response
        status = 429 if _is_rate_limit(error) else _status(error) if response is None else response.status_code
        if isinstance(status, int):
            return feedback.of_response(status, holder.headers.items())
    return None


def _was_redirected(error: BaseException) -> bool:
    """Whether the failed request was another one, so that its status says nothing about the first."""
    with contextlib.suppress(Exception):  # Any object may be here, with any `__getattr__`.
        history = vars(error).get("response", error).history
        return any((getattr(hop, "status_code", None) or hop.status) in (301, 302, 303) for hop in history)
    return False


def _chain(error: BaseException, *, is_explicit: bool = False) -> Iterator[BaseException]:
    """The error and what it wraps. An error that merely happened while another was handled does not wrap that one."""
    for _ in range(CHAIN_LIMIT):
        yield error
        # The server has closed the connection without a response, which httpcore notices without an inner error.
        wraps = not is_explicit and _is_wrapper(error) and type(error).__name__ != "RemoteProtocolError"
        implicit = [vars(error).get("reason"), *error.args, error.__context__] if wraps else []
        cause = next((one for one in (error.__cause__, *implicit) if isinstance(one, BaseException)), None)
        if cause is None:
            return
        error = cause
