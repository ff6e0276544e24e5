"""The part of an HTTP response from which a node learns when to send again."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

HEADER_BYTES = 3_000
"""Keeps an outcome below the 4 KiB that a pipe writes at once."""


def of_response(status: int, headers: Iterable[tuple[Any, Any]]) -> dict[str, Any]:
    """It has only `Retry-After`, the rate-limit headers, and the `Date` that their times count from."""
    kept, date, size = {}, None, 0
    for name, value in headers:
        lower = str(name).lower()
        if lower == "date":
            date = value
        elif "limit" in lower or lower.startswith("retry-after"):
            # As in JSON, where a character may take six bytes.
            length = len(ascii(f"{lower}{value}")) * 3 // 2 + 6
            if size + length <= HEADER_BYTES and str(value).isprintable():
                kept[lower], size = str(value), size + length
    if kept and date:
        kept["date"] = str(date)[:64]
    return {"status": status, "headers": kept} if kept else {"status": status}
