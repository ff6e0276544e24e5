"""Interprets the events of a job's runs. `Cluster/docs/reference/output.md` specifies them."""

from __future__ import annotations

import logging
import math
import time
from typing import Any

from ignareo.errors import JobError
from ignareo.jobs import messages
from ignareo.jobs.ordering import Ordering
from ignareo.jobs.result import Result

log = logging.getLogger("ignareo")


class Events:
    """Those of one run of the program.

    Guarded by: one loop reads them at a time.
    """

    def __init__(
        self, inputs: list[Any] | None, previous: Events | None, *, is_ordered: bool = False, is_cached: bool = False
    ) -> None:
        """A crawl has no inputs. `previous` is the run of the chunk before."""
        self._denied: int = previous._denied if previous else 0
        if previous and self._denied >= previous._stop_after:
            raise JobError(f"stopped: the last {self._denied} responses were 401, 402 or 403; check the credentials")
        self._stop_after: float = math.inf
        self._inputs = inputs
        self._is_cached = is_cached
        self._ordering = Ordering() if is_ordered else None
        self._listings: dict[str, int] = {}
        self._known: set[str] = previous._known | previous._warned if previous else set()
        self._warned: set[str] = set()
        self.offset: int = previous.offset + len(previous._inputs or ()) if previous else 0
        """The number of inputs in earlier chunks."""
        self.next_start: float | None = None
        """Once the run is complete, the monotonic time from which another one keeps the rate limit."""

    def take(self, event: dict[str, Any]) -> list[Result]:
        kind = event["event"]
        if kind == "result":
            return self._accept(event)
        if kind == "log":
            level = logging.WARNING if event["level"] == "warning" else logging.INFO
            log.log(level, "%s", messages.with_keywords(event["message"]))
        elif kind == "warning" and event["code"] not in self._known:
            self._warned.add(event["code"])
            messages.warn(event["code"], messages.with_keywords(event["message"]))
        elif kind == "start" and self._inputs is not None and event["rows"] != len(self._inputs):
            raise JobError(
                f"{len(self._inputs)} inputs became {event['rows']} tasks, so the job was stopped; "
                "remove `once` from the template"
            )
        elif kind == "end":
            if self._ordering:
                self._ordering.finish()
            self.next_start = time.monotonic() + event.get("interval_s", 0)
            self._stop_after = event.get("stop_after", math.inf)
            self._denied = self._denied + len(self._inputs or ()) if "stop_after" in event else 0
        return []

    def next_in_order(self) -> list[Result] | None:
        """The results of one response that `take` has held back; None unless it is that one's turn."""
        event = self._ordering.pop() if self._ordering else None
        return None if event is None else self._results(event)

    def _accept(self, event: dict[str, Any]) -> list[Result]:
        if self._ordering is None:
            return self._results(event)
        self._ordering.add(self._position(event["result"]), _page(event["result"]), event)
        return []

    def _results(self, event: dict[str, Any]) -> list[Result]:
        details = event["result"]
        if self._inputs is None:
            source = details.get("id")
        else:
            source = None if (position := self._position(details)) is None else self._inputs[position]
        rows = event["rows"] if "rows" in event else [event["fields"]]
        objects = (row if isinstance(row, dict) else {"value": row} for row in rows)
        return [Result(source, details, fields, is_cached=self._is_cached) for fields in objects]

    def _position(self, details: dict[str, Any]) -> int | None:
        """That of the input which the result belongs to."""
        listing, index, count = _page(details).get("listing"), int(details["index"]), len(self._inputs or ())
        if index >= count:
            return 0 if count == 1 else self._listings.get(str(listing))
        if listing:
            self._listings[str(listing)] = index
        return index


def _page(details: dict[str, Any]) -> dict[str, Any]:
    """The result's value if it is a page of a listing."""
    value = details.get("value")
    return value if isinstance(value, dict) and isinstance(value.get("page"), int) and "listing" in value else {}
