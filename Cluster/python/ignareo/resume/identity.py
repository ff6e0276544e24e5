"""The key by which a later run recognizes a row. Keys are stored, so their derivation must never change."""

from __future__ import annotations

import dataclasses
import datetime
import decimal
import enum
import fractions
import hashlib
import math
import pathlib
import re
import sqlite3
import sys
import uuid
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from json.encoder import encode_basestring_ascii as quoted
from types import SimpleNamespace
from typing import Any

EMPTY = "null"
DIGEST_BYTES = 16
ADDED_FIELDS = 5
INDEX_COLUMN = re.compile(r'"(Unnamed: [\d.]+)?":')
"""By default, `DataFrame.to_csv` also adds a first column."""
SEEN_CACHE_KIB = 32 << 10
AS_TEXT = (uuid.UUID, fractions.Fraction, complex)


class Keys:
    """The keys of one run's rows. It counts equal rows on disk, because the input may be endless.

    Guarded by: the thread that reads the inputs.
    """

    def __init__(self, identify: Callable[..., object] | None) -> None:
        self._identify = identify
        # SQLite deletes a database without a name. The transaction stays open, so only a full cache is written.
        self._seen = sqlite3.connect("", isolation_level=None, check_same_thread=False)
        self._seen.executescript(
            f"PRAGMA journal_mode = OFF; PRAGMA cache_size = -{SEEN_CACHE_KIB};"
            "CREATE TABLE seen (digest BLOB PRIMARY KEY, count INTEGER) WITHOUT ROWID; BEGIN"
        )

    def next(self, args: tuple[Any, ...]) -> bytes:
        """Raises TypeError or ValueError for a row that cannot be identified."""
        if self._identify is None:
            digest = content_digest(args)
            occurrence = self._count(digest)
            return b"%b%d" % (digest, occurrence) if occurrence else digest
        name = self._identify(*args)
        digest = _digest(_name(name))
        if self._count(digest):
            raise ValueError(f"an earlier row also has the id {name!r}; each row needs its own")
        return digest

    def _count(self, digest: bytes) -> int:
        """Returns how often it has come before."""
        if self._seen.execute("INSERT OR IGNORE INTO seen VALUES (?, 0)", (digest,)).rowcount:
            return 0
        self._seen.execute("UPDATE seen SET count = count + 1 WHERE digest = ?", (digest,))
        return int(self._seen.execute("SELECT count FROM seen WHERE digest = ?", (digest,)).fetchone()[0])

    def close(self) -> None:
        self._seen.close()


def content_digest(args: tuple[Any, ...]) -> bytes:
    """Without `id`, the key of the row's first occurrence, and the start of the later ones' keys."""
    return _digest(_content(args))


def shortened(args: tuple[Any, ...]) -> Iterator[tuple[bytes, list[Any]]]:
    """The row's `content_digest` without the last fields of one argument, and the values of those fields."""
    texts = list(map(canonical, args))
    for index, argument in enumerate(args):
        for text, added in _without_last_fields(argument):
            yield _digest(f"[{','.join([*texts[:index], text, *texts[index + 1 :]])}]"), added


def _without_last_fields(row: Any) -> Iterator[tuple[str, list[Any]]]:
    """Its `canonical` text without one field, without two, and so on."""
    fields = dict(row) if isinstance(row, (Mapping, sqlite3.Row)) else fields_of(row)
    if fields is not None:
        name = "" if isinstance(row, (Mapping, sqlite3.Row)) else type(row).__name__
        entries, cells = _entries(fields), list(fields.values())
        starts = (0, 1) if entries and INDEX_COLUMN.match(entries[0]) else (0,)
        for start in starts:
            for count in range(1, min(ADDED_FIELDS + 1, len(cells) - start)):
                yield f"{name}{{{','.join(sorted(entries[start:-count]))}}}", cells[-count:]
    elif isinstance(row, (tuple, list)):
        for count in range(1, min(ADDED_FIELDS + 1, len(row))):
            # A list that grows by records, such as the messages of a conversation, is no row of a table.
            if _scalar(row[-count]) is None:
                return
            yield _sequence(row[:-count]), list(row[-count:])


def _digest(text: str) -> bytes:
    return hashlib.blake2b(text.encode(), digest_size=DIGEST_BYTES).digest()


def _content(args: tuple[Any, ...]) -> str:
    try:
        return canonical(args)
    except (TypeError, RecursionError) as error:
        raise TypeError(f"resume= cannot identify a row by its content: {error}; pass id=, a function of it") from None


def _name(name: object) -> str:
    try:
        text = canonical(name)
    except (TypeError, RecursionError) as error:
        raise TypeError(f"id= must return a value such as a string or a number: {error}") from None
    if text in (EMPTY, '""'):
        raise ValueError(f"id= has returned {name!r}; each row needs an id")
    # `csv` reads 17 as text, and pandas as a number.
    return text if text[0] not in "-0123456789" else f'"{text}"'


def canonical(value: Any) -> str:
    """The same text for the same data, whatever the order of its keys, the process or the version of Python.

    One empty cell makes pandas turn a column of integers into floats, so 1.0 is 1, and NaN is None.
    """
    kind = type(value)
    if kind is str:
        return quoted(value)
    if kind is int:
        return repr(value)
    if kind is dict:
        return _mapping(value)
    if kind in (tuple, list):
        return _sequence(value)
    return _scalar(value) or _collection(value)


def _scalar(value: Any) -> str | None:  # noqa: PLR0911
    numpy, pandas = sys.modules.get("numpy"), sys.modules.get("pandas")
    if value is None or (pandas and (value is pandas.NA or value is pandas.NaT)):
        return EMPTY
    if isinstance(value, enum.Enum):
        return f"{type(value).__name__}({canonical(value.value)})"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (str, int)):
        return quoted(value) if isinstance(value, str) else int.__repr__(value)
    if isinstance(value, float):
        return EMPTY if math.isnan(value) else repr(int(value) if value.is_integer() else float(value))
    if numpy and isinstance(value, (numpy.generic, numpy.ndarray)) and value.dtype.char not in "gG":
        # With nanoseconds, a time would become an integer.
        return canonical((value.astype(f"{value.dtype.kind}8[us]") if value.dtype.kind in "Mm" else value).tolist())
    return _standard_scalar(value)


def _standard_scalar(value: Any) -> str | None:  # noqa: PLR0911
    if isinstance(value, (bytes, bytearray)):
        return f"bytes({value.hex()})"
    if isinstance(value, (datetime.date, datetime.time)):
        return f"time({value.isoformat()})"
    if isinstance(value, datetime.timedelta):
        return f"duration({value.days},{value.seconds},{value.microseconds})"
    if isinstance(value, decimal.Decimal):
        return f"decimal({fractions.Fraction(value) if value.is_finite() else value})"
    if isinstance(value, pathlib.PurePath):
        return f"path({quoted(str(value))})"
    for kind in AS_TEXT:
        if isinstance(value, kind):
            return f"{kind.__name__}({value})"
    return None


def _collection(value: Any) -> str:
    kind = type(value)
    if isinstance(value, (Mapping, sqlite3.Row)):
        return _mapping(dict(value))
    if isinstance(value, (set, frozenset)):
        return f"set({','.join(sorted(map(canonical, value)))})"
    if (fields := fields_of(value)) is not None:
        return f"{kind.__name__}{_mapping(fields)}"
    if isinstance(value, (tuple, list, deque, range)):
        return _sequence(value)
    raise TypeError(f"it has an object of the type {kind.__name__}")


def fields_of(value: Any) -> dict[str, Any] | None:
    """Those of a named tuple, a dataclass or a model."""
    kind = type(value)
    if isinstance(value, tuple) and hasattr(kind, "_fields"):
        if kind.__name__ == "Pandas" and kind._fields[:1] == ("Index",):
            raise TypeError("without index=False, itertuples() adds the row's position")
        return dict(zip(kind._fields, value))
    if dataclasses.is_dataclass(kind):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if hasattr(kind, "model_dump"):  # A model of pydantic.
        return dict(value)
    return vars(value) if kind is SimpleNamespace else None


def _mapping(value: dict[Any, Any]) -> str:
    return f"{{{','.join(sorted(_entries(value)))}}}"


def _entries(value: dict[Any, Any]) -> list[str]:
    return [f"{canonical(key)}:{canonical(item)}" for key, item in value.items()]


def _sequence(value: Any) -> str:
    return f"[{','.join(map(canonical, value))}]"
