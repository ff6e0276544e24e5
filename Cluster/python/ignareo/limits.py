"""Limits in the syntax of `--limit`, such as "5/s", and in the form of the API."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from typing import Any, Union

Limit = Union[str, int, Mapping[str, Any], None]

FORMS = '"20/s", "500/min", "100/h", 2 (at once), "20/s,2", "auto", "auto,20/s" (a ceiling) or "none"'
UNIT_SECONDS = {"s": 1, "m": 60, "min": 60, "h": 3_600}
LOWEST_RATE, HIGHEST_RATE = 0.000_01, 1_000_000


def parse(limit: Limit) -> dict[str, Any] | None:
    """None is no limit. A mapping is already in the API's form, and is checked by the member that receives it."""
    if limit is None or limit == "none":
        return None
    if isinstance(limit, Mapping):
        return dict(limit)
    words = str(limit).split(",")
    fields = dict(filter(None, map(_field, words)))
    if len(fields) != len(words):
        raise ValueError(f"{limit!r} is not a valid limit; use {FORMS}")
    if not LOWEST_RATE <= fields.get("rate_per_s", 1) <= HIGHEST_RATE:
        raise ValueError(f"{limit!r} is not a valid limit: the rate must be from 0.036/h to 1000000/s")
    return fields


def _field(word: str) -> tuple[str, Any] | None:
    number, has_unit, unit = word.strip().partition("/")
    with contextlib.suppress(ValueError, KeyError):
        if has_unit:
            return "rate_per_s", float(number) / UNIT_SECONDS[unit]
        if number == "auto":
            return "auto", True
        if int(number) > 0:
            return "concurrency", int(number)
    return None
