"""Exceptions as JSON, and as instances of their own classes again, without running any of their code."""

from __future__ import annotations

import contextlib
import functools
from contextvars import ContextVar
from typing import Any

from ignareo import classes, responses, values

BYTE_LIMIT = 12_000
"""Of arguments and attributes together. A node drops a description of more than 16 KiB."""
TEXT_LIMIT = 500
BODY_LIMIT = 2_000
DEPTH_LIMIT = 24
NESTING_LIMIT = 3
"""Exceptions refer to each other, also in cycles."""
SLOTS = {
    OSError: ("errno", "strerror", "filename", "filename2"),
    ImportError: ("name", "path"),
    SyntaxError: ("msg", "filename", "lineno", "offset", "text"),
    UnicodeDecodeError: ("encoding", "start", "end", "reason"),
    UnicodeEncodeError: ("encoding", "start", "end", "reason"),
}
"""Attributes that are not in `vars`."""
CONTROL_FLOW = ("SystemExit", "KeyboardInterrupt", "GeneratorExit", "StopIteration", "StopAsyncIteration")
"""Raised in the client, these would end a loop or the program without a word."""
INTERRUPTION = "ignareo.worker.call:Cancelled"
"""How a worker stops a task. The result's own message says why."""
ENCODER = values.Encoder(is_exact=True)
_nesting = ContextVar("ignareo.nesting", default=0)


def describe(error: BaseException) -> dict[str, Any]:
    """What does not fit into the limit, or into JSON, is described by the start of its `repr`."""
    if _nesting.get() == NESTING_LIMIT:
        raise ValueError("exceptions are nested too deeply")
    outer = _nesting.set(_nesting.get() + 1)
    try:
        return _describe(error)
    finally:
        _nesting.reset(outer)


def _describe(error: BaseException) -> dict[str, Any]:
    bytes_left = BYTE_LIMIT

    def bounded(value: Any) -> Any:
        nonlocal bytes_left
        encoded = _encode(value)
        if encoded is None or len(values.dump(encoded)) > bytes_left:
            encoded = [printable(repr, value)[: min(TEXT_LIMIT, max(0, bytes_left) // 4)]]
        bytes_left -= len(values.dump(encoded))
        return encoded[0]

    slots = [name for kind, names in SLOTS.items() if isinstance(error, kind) for name in names]
    attributes = {**{name: getattr(error, name) for name in slots}, **vars(error)}
    return {
        "classes": [classes.name_of(kind) for kind in type(error).__mro__ if issubclass(kind, BaseException)][:16],
        "text": printable(str, error)[:TEXT_LIMIT],
        "attributes": {name: bounded(attributes[name]) for name in list(attributes)[:32] if not name.startswith("_")},
        "args": [bounded(argument) for argument in error.args[:16]],
    }


def _encode(value: Any) -> list[Any] | None:
    """The encoded value in a list; None if there is none."""
    try:
        if classes.name_of(type(value)) == "requests.models:Response":
            return [values.tagged("requests.Response", ENCODER.encode(responses.describe_response(value, BODY_LIMIT)))]
        encoded = [ENCODER.encode(value)]
        return encoded if _depth(encoded) <= DEPTH_LIMIT and values.dump(encoded) else None
    except Exception:  # Any object may be here, with any `__getattr__`.
        return None


def _depth(value: Any) -> int:
    children = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return 1 + max(map(_depth, children), default=0)


def printable(convert: Any, value: Any) -> str:
    try:
        return str(convert(value)).encode(errors="backslashreplace").decode()
    except Exception:
        return f"<unprintable {type(value).__name__}>"


def rebuild(description: dict[str, Any], also: type = BaseException) -> BaseException:
    """An instance of `also` and of the nearest class that this program has imported."""
    for name in description["classes"]:
        own: Any = None if name == INTERRUPTION else classes.find_class(name)
        if own is None or not issubclass(own, BaseException) or own.__name__ in (*CONTROL_FLOW, "CancelledError"):
            continue
        try:
            kind = _combined(own, also)
            builtin = next(base for base in kind.__mro__ if base.__module__ == "builtins")
            members = values.decode(description["args"]) if builtin.__name__.endswith("ExceptionGroup") else ()
            error: BaseException = builtin.__new__(kind, *members)
        except Exception:  # The class takes no subclass, or no instance without arguments.
            continue
        break
    else:
        error = _combined(Exception, also)()
    vars(error)["_ignareo"] = (description, also)
    with contextlib.suppress(Exception):
        error.args = tuple(values.decode(description["args"]))
    for name, value in description["attributes"].items():
        with contextlib.suppress(Exception):
            if not name.startswith("_"):
                object.__setattr__(error, name, values.decode(value))
    return error


@functools.lru_cache(maxsize=256)
def _combined(own: type, also: type) -> type[BaseException]:
    bases = (own,) if issubclass(own, also) else (also,) if issubclass(also, own) else (own, also)
    members = {
        "__module__": bases[0].__module__,
        "__qualname__": bases[0].__qualname__,
        # The class's own methods may need attributes that stayed behind.
        "__str__": lambda self: vars(self)["_ignareo"][0]["text"],
        "__repr__": BaseException.__repr__,
        "__reduce__": lambda self: (rebuild, vars(self)["_ignareo"], {**vars(self), "args": self.args}),
    }
    return type(bases[0].__name__, bases, members)
