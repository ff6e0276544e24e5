"""Notices rows that are new only because their table has gained columns."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator
from typing import Any

from ignareo.errors import JobError
from ignareo.futures import counted, log
from ignareo.resume import cells, identity
from ignareo.resume.cells import Evidence
from ignareo.resume.database import OK
from ignareo.resume.outcomes import StoredOutcomes
from ignareo.resume.records import Record

PREVIEWED_ROWS = 10_000
DECISIVE_ROWS = 100
"""With this lead of rows whose new cells are not their results, the columns are parameters."""


class NewColumns:
    """A program that writes its results into its input would pay for each row again.

    A cell may equal a value in its result by chance, so it stops the job only while such rows are no minority.
    Guarded by: as `Rows`.
    """

    def __init__(self, outcomes: StoredOutcomes, directory: str, *, has_ids: bool, may_repeat: bool) -> None:
        self._outcomes = outcomes
        self._directory = directory
        self._may_repeat = may_repeat
        self._is_settled = has_ids or not outcomes.has_earlier_rows
        self._checked = 0
        self._lead = 0
        """How many more rows have gained a parameter than a result."""
        self._added = 0
        """How many fields a row has gained."""
        self._has_warned = False

    def preview(self, calls: Iterable[tuple[Any, ...]]) -> None:
        """For inputs that can be read twice. A job that has to stop then does so before any call."""
        for position, args in enumerate(itertools.islice(calls, PREVIEWED_ROWS), 1):
            if self._is_settled:
                break
            self.check(args, position)

    def check(self, args: tuple[Any, ...], position: int) -> None:
        """Raises JobError if the row's call would be repeated."""
        if self._is_settled or position <= self._checked:
            return
        self._checked = position
        try:
            known = list(self._outcomes.occurrences(identity.content_digest(args)))
            matches = [] if known else list(self._matches(args))
        except (TypeError, ValueError):  # Its submission reports that it has no key.
            return
        # A program may add its fields only to the rows that have succeeded.
        self._is_settled = any(record.state == OK for record in known)
        if matches:
            self._added = len(matches[0][0])
            if not self._may_repeat:
                self._weigh(matches, position)
            self._is_settled = self._may_repeat or self._lead >= DECISIVE_ROWS

    def _weigh(self, matches: list[tuple[list[Any], Record]], position: int) -> None:
        is_parameter = False
        for added, record in matches:
            evidence = cells.judge(added, record)
            if evidence is Evidence.RESULT:
                self._lead -= 1
                if self._lead <= 0:
                    raise self._refusal(position, len(added), record)
                return
            is_parameter |= evidence is Evidence.PARAMETER
        self._lead += is_parameter

    def warn(self) -> None:
        """Once, if rows are called again with more fields."""
        if self._added and not self._has_warned:
            self._has_warned = True
            log.warning(
                "%s has rows that lack only the last %s of this run's rows, which count as new and are called. If "
                "those fields are not parameters, stop the program and leave them out",
                *(self._directory, counted(self._added, "field")),
            )

    def _matches(self, args: tuple[Any, ...]) -> Iterator[tuple[list[Any], Record]]:
        for digest, added in identity.shortened(args):
            for record in self._outcomes.occurrences(digest):
                yield added, record

    def _refusal(self, position: int, count: int, record: Record) -> JobError:
        reason = "whose result is now in the row" if record.state == OK else "which has no result but may have acted"
        return JobError(
            f"map has stopped at input {position}: without its last {counted(count, 'field')}, it is a row of "
            f"{self._directory}, and a call would repeat an earlier one, {reason}. Leave out the added fields to "
            "continue the job, or give a new job another directory, where all rows run"
        )
