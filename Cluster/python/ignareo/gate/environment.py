"""The settings that requests derives from the environment, which it scans several times for every request."""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import Any

ENTRY_LIMIT = 1_024


class EnvironmentCache:
    """Remembers results for as long as no variable changes. The time saved pays for the gate.

    Guarded by: the GIL. `_state` is replaced as a whole.
    """

    def __init__(self) -> None:
        self._state: tuple[Any, dict[str, dict[str, Any]]] = (None, {})

    def get(self, key: str, compute: Callable[[], dict[str, Any]]) -> dict[str, Any]:
        # The public view decodes every variable, which is the cost to avoid.
        current = getattr(os.environ, "_data", None)
        if current is None:
            return compute()
        variables, entries = self._state
        if variables != current or len(entries) >= ENTRY_LIMIT:
            _, entries = self._state = (current.copy(), {})
        if key not in entries:
            entries[key] = compute()
        return {**entries[key], "proxies": dict(entries[key]["proxies"] or {})}


settings = EnvironmentCache()
