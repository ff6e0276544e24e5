"""What happens in a worker differently from its client's plan.

The client gets these as `worker.source` in results, and warns about each.
"""

from __future__ import annotations

import threading

OTHER_PYTHON, OTHER_FILE, LATE_IMPORT, SETTING, HELD = "p", "f", "i", "s", "h"
WARNINGS = {
    OTHER_PYTHON: "node %s has Python %s, another version than this program, so its workers import the script and its "
    "modules and run their top level again; to avoid that, give the node another --python-interpreter",
    OTHER_FILE: "tasks on node %s append to that node's own %s, not to this program's; return the rows instead",
    LATE_IMPORT: "workers on node %s got %s by running its module's top level again, because it could not be unpickled "
    "or was looked up by a computed name; changes that this program has made to it are missing there",
    SETTING: "workers on node %s could not configure a library as this program has (%s); see their output",
    HELD: "requests to %s have waited for five seconds or more because of its Retry-After header or its "
    "quota, not because of your limit",
}
SUMMARY_BYTES = 64
"""A node drops a longer `source`."""

_lock = threading.Lock()
_details: dict[str, str] = {}
"""The first of each kind. Guarded by: `_lock`."""
summary: str | None = None
"""Guarded by: `_lock` for changes."""


def report(kind: str, detail: str) -> None:
    global summary
    with _lock:
        _details.setdefault(kind, detail)
        size = SUMMARY_BYTES // len(_details) - 1
        entries = ["".join(entry).encode(errors="replace")[:size] for entry in _details.items()]
        summary = b"/".join(entries).decode(errors="ignore")
