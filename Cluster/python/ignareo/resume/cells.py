"""Whether the cells that were added to a row hold the outcome of its call."""

from __future__ import annotations

import collections
import contextlib
import enum
import itertools
import json
from collections.abc import Iterator, Mapping, Sequence
from types import ModuleType
from typing import Any

from ignareo.errors import TaskError
from ignareo.resume import records
from ignareo.resume.database import OK
from ignareo.resume.identity import EMPTY, canonical
from ignareo.resume.records import Record

VALUES = 2_000
"""So many values inside a result are compared, the outer ones first."""
MISSING_FIELD = {"builtins:LookupError", "builtins:AttributeError", "builtins:TypeError"}


class Evidence(enum.IntEnum):
    """In the order of their weight, for a row that matches several earlier ones."""

    NONE = enum.auto()
    PARAMETER = enum.auto()
    """The call has a result, and the cells are something else."""
    CORRECTION = enum.auto()
    """The call was refused or has missed a field, so the cells may be what it lacked."""
    DOUBT = enum.auto()
    """The call has failed otherwise or is unknown, and the cells may be a mark such as "failed"."""
    RESULT = enum.auto()
    """The cells are the call's outcome, or are as empty as that."""


def judge(cells: Sequence[Any], record: Record) -> Evidence:
    texts = set(map(_text, cells))
    if record.state != OK:
        return _judge_failure(texts - {""}, record)
    try:
        result = records.load(record, 0)
    except TaskError:
        return Evidence.RESULT
    if texts == {""}:
        # Many values inside a response are empty.
        return Evidence.NONE if _text(result) else Evidence.RESULT
    is_found = not (texts - {""}).isdisjoint(_spellings(result))
    return Evidence.RESULT if is_found else Evidence.PARAMETER


def _judge_failure(texts: set[str], record: Record) -> Evidence:
    error = records.stored_error(record)
    description = error.get("exception", {})
    classes = description.get("classes", ())
    names = [name.rpartition(":")[2] for name in classes[:1]] + ["UnknownOutcome"]
    quotes = set(map(_text, [error.get("message"), description.get("text"), description.get("status"), *names])) - {""}
    if not texts or any(quote in text for quote in quotes for text in texts):
        return Evidence.RESULT
    return Evidence.CORRECTION if records.is_refused(record) or MISSING_FIELD.intersection(classes) else Evidence.DOUBT


def _spellings(result: object) -> Iterator[str]:
    for value in itertools.islice(_values(result), VALUES):
        yield _text(value)
        if isinstance(value, bytes):
            yield _text(value.decode(errors="replace"))
        elif isinstance(value, (dict, list, tuple)):
            with contextlib.suppress(TypeError, ValueError, RecursionError):
                yield from (_text(json.dumps(value, ensure_ascii=is_ascii)) for is_ascii in (True, False))


def _values(result: object) -> Iterator[object]:
    waiting = collections.deque([result])
    while waiting:
        yield (value := waiting.popleft())
        waiting.extend(itertools.islice(_members(value), VALUES - len(waiting)))


def _members(value: Any) -> Any:
    if isinstance(value, Mapping):
        return value.values()
    if isinstance(value, (list, tuple, set, frozenset)):
        return value
    if isinstance(value, (str, bytes)) and value[:1] in ("{", b"{"):
        # The function has returned a response's body, and the program has parsed it.
        with contextlib.suppress(ValueError, RecursionError):
            return json.loads(value).values()
    if callable(value) or isinstance(value, ModuleType):
        return ()
    with contextlib.suppress(Exception):  # Any object may be here, with any `__getattr__`.
        return vars(value).values() if hasattr(value, "__dict__") else [getattr(value, one) for one in value.__slots__]
    return ()


def _text(value: object) -> str:
    """The same for a value and for what a CSV file or pandas gives back: `None` and NaN, `"007"` and `7.0`."""
    if not isinstance(value, (str, Mapping, list, tuple)):
        with contextlib.suppress(TypeError, ValueError, RecursionError):
            if canonical(value) == EMPTY:
                return ""
    try:
        text = " ".join(str(value).split()).casefold()
    except Exception:  # `str` runs the value's own code.
        return ""
    with contextlib.suppress(ValueError):
        return repr(float(text)).removesuffix(".0")
    return text
