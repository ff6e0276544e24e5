"""Which calls of earlier runs are repeated, and the notices about the others."""

from __future__ import annotations

import collections
import contextlib
from collections.abc import Iterable

from ignareo.futures import counted
from ignareo.resume import records
from ignareo.resume.database import FAILED, STARTED
from ignareo.resume.records import Record

REFUSED = "refused"
CHOICES = {"unknown": STARTED, "failed": FAILED, REFUSED: REFUSED}
EVERYTHING = frozenset(CHOICES.values())
UNKNOWN_NOTICE = (
    "some calls of an earlier run have no result, and raise UnknownOutcome. They may have taken effect, so they are "
    'repeated only with resend="unknown", or with repeatable=True if that is harmless'
)


def parse(given: str | Iterable[str] | None) -> frozenset[str]:
    names = given.replace(",", " ").split() if isinstance(given, str) else given or ()
    with contextlib.suppress(KeyError, TypeError):
        return frozenset(CHOICES[name] for name in names)
    raise ValueError(f'resend= takes "refused", "failed", "unknown", or a tuple of these, not {given!r}')


def covers(resends: frozenset[str], record: Record) -> bool:
    return record.state in resends or (REFUSED in resends and records.is_refused(record))


def failure_notice(failures: Iterable[Record], resends: frozenset[str]) -> str:
    counts = collections.Counter(records.is_refused(record) for record in failures if not covers(resends, record))
    refused, others = counts[True], counts[False]
    sentences = [f"{counted(refused + others, 'call')} failed in an earlier run, and the same errors are raised again"]
    if refused:
        sentences.append(
            f'resend="refused" repeats the {refused} whose last request was refused; the whole function runs again, '
            "also what it did before that request"
        )
    if others:
        sentences.append(
            f"{f'The other {others}' if refused else 'Each'} may have taken effect, as after a timeout or a "
            '5xx; resend="failed" repeats all failed calls, and so does repeatable=True, if that is harmless'
        )
    return ". ".join(sentences)
