"""Inputs as JSON, also with the values of a DataFrame's records."""

from __future__ import annotations

import datetime
import json
import math
import sys
from collections.abc import Mapping
from typing import Any

_dump = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode


def to_json(value: Any, empty: str | None) -> str:
    """`empty` replaces a missing value, such as NaN. Raises TypeError or ValueError."""
    try:
        return _dump(value)
    except (TypeError, ValueError):
        try:
            return _dump(plain(value, empty))
        except RecursionError:
            raise ValueError("it contains itself, or is nested too deeply") from None


def plain(value: Any, empty: str | None) -> Any:
    numpy = sys.modules.get("numpy")
    if is_missing(value):
        return empty
    if isinstance(value, Mapping):
        return {name: plain(item, empty) for name, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [plain(item, empty) for item in value]
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if numpy and isinstance(value, numpy.generic):
        return str(value) if isinstance(value, numpy.datetime64) else value.item()
    return value


def is_missing(value: Any) -> bool:
    numpy, pandas = sys.modules.get("numpy"), sys.modules.get("pandas")
    if numpy and isinstance(value, (numpy.floating, numpy.datetime64)):
        return bool(numpy.isnan(value))
    is_marker = pandas is not None and (value is pandas.NA or value is pandas.NaT)
    return is_marker or (isinstance(value, float) and math.isnan(value))
