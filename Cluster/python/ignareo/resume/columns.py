"""Notices rows that are new only because their table has gained columns."""

from __future__ import annotations

import collections
import itertools
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from ignareo.errors import JobError
from ignareo.futures import counted, log
from ignareo.resume import cells, identity
from ignareo.resume.cells import Evidence
from ignareo.resume.database import OK
from ignareo.resume.outcomes import StoredOutcomes

PREVIEWED_ROWS = 10_000
DECISIVE_ROWS = 100
"""With this lead of rows whose new cells are not their results, the columns are parameters."""


class _Match(NamedTuple):
    """An earlier row that a new one extends."""

    evidence: Evidence
    added: list[Any]
    has_result: bool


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
        """For inputs that can be read twice. A job that has to stop then does so before any call, and later rows can
        show what the new cells of earlier ones are."""
        doubt = suspicion = None
        spellings: dict[Evidence, set[str]] = collections.defaultdict(set)
        for position, args in enumerate(itertools.islice(calls, PREVIEWED_ROWS), 1):
            if self._is_settled:
                doubt = None
                break
            if (match := self._weigh(args, position)) is None:
                continue
            spellings[match.evidence].add(identity.canonical(match.added))
            if match.evidence is Evidence.DOUBT:
                doubt = doubt or self._refusal(match, position)
            elif match.evidence is Evidence.RESULT and self._lead <= 0:
                suspicion = suspicion or self._refusal(match, position)
                if not match.has_result or len(spellings[Evidence.RESULT]) > 1:
                    raise suspicion
        # One of a parameter's values, such as 1, may be in every result. A mark such as "pending" does not vary.
        is_chance = self._lead > 0 and len(spellings[Evidence.RESULT]) == 1 and len(spellings[Evidence.PARAMETER]) > 1
        if suspicion and not is_chance:
            raise suspicion
        if doubt and self._lead <= 0:
            raise doubt

    def check(self, args: tuple[Any, ...], position: int) -> None:
        """Raises JobError if the row's call would be repeated."""
        if self._is_settled or position <= self._checked:
            return
        match = self._weigh(args, position)
        if match is None or self._lead > 0:
            return
        # If any call has succeeded, a later row may still show that the cells are outcomes.
        if match.evidence >= Evidence.DOUBT or (match.evidence is Evidence.CORRECTION and self._outcomes.has_successes):
            raise self._refusal(match, position)

    def _weigh(self, args: tuple[Any, ...], position: int) -> _Match | None:
        """Returns the earlier row that weighs most."""
        self._checked = position
        try:
            known = list(self._outcomes.occurrences(identity.content_digest(args)))
            match = None if known else max(self._matches(args), key=lambda one: one.evidence, default=None)
        except (TypeError, ValueError):  # Its submission reports that it has no key.
            return None
        if match is None:
            # A program may add its fields only to the rows that have succeeded.
            self._is_settled = any(record.state == OK for record in known)
            return None
        self._added = len(match.added)
        self._lead += (match.evidence is Evidence.PARAMETER) - (match.evidence is Evidence.RESULT)
        self._is_settled = self._may_repeat or self._lead >= DECISIVE_ROWS
        return match

    def warn(self) -> None:
        """Once, if rows are called again with more fields."""
        if self._added and not self._has_warned:
            self._has_warned = True
            log.warning(
                "%s has rows that lack only the last %s of this run's rows, which count as new and are called. If "
                "those fields are not parameters, stop the program and leave them out",
                *(self._directory, counted(self._added, "field")),
            )

    def _matches(self, args: tuple[Any, ...]) -> Iterator[_Match]:
        for digest, added in identity.shortened(args):
            for record in self._outcomes.occurrences(digest):
                evidence = Evidence.NONE if self._may_repeat else cells.judge(added, record)
                yield _Match(evidence, added, has_result=record.state == OK)

    def _refusal(self, match: _Match, position: int) -> JobError:
        reason = "its result seems to be in the row now" if match.has_result else "it has no result, but may have acted"
        return JobError(
            f"map has stopped at input {position}: without its last {counted(len(match.added), 'field')}, it is a row "
            f"of {self._directory}. That row's call would be repeated, and {reason}. Leave out all added fields to "
            "continue the job, or give a new job another directory, where all rows run"
        )
