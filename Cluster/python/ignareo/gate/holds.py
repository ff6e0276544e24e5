"""The warning that a host, and not the program's own limit, makes its requests wait."""

from __future__ import annotations

import functools
import importlib
from collections.abc import Callable, Mapping
from typing import Any

HOSTS = 100
"""After so many warnings, there are no more."""
CAUSES = {"retry_after": "its Retry-After header", "quota": "the quota in its rate-limit headers"}

_reported: dict[str, object] = {}
"""By host. Guarded by: the GIL."""


def should_log(host: str) -> bool:
    """A worker replaces it before it runs tasks, so that its client sees the warning, and only once."""
    return True


def reporter(host: str) -> Callable[[Mapping[str, Any]], None] | None:
    """It takes the gate's notice. None once there is nothing more to report."""
    return None if host in _reported or len(_reported) >= HOSTS else functools.partial(_report, host)


def _report(host: str, notice: Mapping[str, Any]) -> None:
    if _reported.setdefault(host, notice) is notice and should_log(host):
        # Most workers start sooner without it.
        importlib.import_module("logging").getLogger("ignareo").warning(
            "requests to %s have waited for five seconds because of %s, not because of your limit; they continue in "
            "about %s s",
            *(host, CAUSES.get(notice["held"], "its responses"), notice["remaining_s"]),
        )
