"""The functions, arguments and outcomes that stay in this process while their tasks carry only a number."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from typing import Any, NamedTuple

from ignareo.gate.mailbox import Task

NO_KEYWORDS: Mapping[str, Any] = {}
OUTCOME = "outcome"
"""The member of an error's `exception` that has the number of its outcome."""


class Outcome(NamedTuple):
    """Of one attempt."""

    value: Any = None
    error: BaseException | None = None
    added: Sequence[Invocation] = ()

    def settle(self, future: Future[Any]) -> None:
        if self.error is None:
            future.set_result(self.value)
        else:
            future.set_exception(self.error)


class Invocation:
    """One submitted or added call. It has few objects, because the garbage collector scans those of all queued tasks.

    An attempt that has timed out may end after the next one, so only the task's result says which outcome counts.

    Guarded by: the GIL; each field is replaced or changed in a single operation.
    """

    __slots__ = ("_outcomes", "_table", "args", "call", "function", "has_started", "kwargs", "number", "once")

    def __init__(
        self, table: Invocations, function: Callable[..., Any], args: tuple[Any, ...], kwargs: Mapping[str, Any]
    ) -> None:
        self._table = table
        self._outcomes: dict[int, Outcome] = {}
        self.number = next(table.numbers)
        self.function: Callable[..., Any] | None = function
        """None once it is released, which happens before the arguments are dropped."""
        self.args = args
        self.kwargs = kwargs or NO_KEYWORDS
        self.once: str | None = None
        self.has_started = False
        self.call: Task | None = None
        """The latest attempt, while it runs."""

    @property
    def is_running(self) -> bool:
        call = self.call
        return call is not None and not call.is_cancelled

    @property
    def is_blocked(self) -> bool:
        """Whether it has not reacted to its interruption."""
        call = self.call
        return call is not None and call.is_cancelled

    @property
    def latest_outcome(self) -> Outcome | None:
        return next(reversed(self._outcomes.copy().values()), None)

    def keep(self, outcome: Outcome) -> int:
        """Returns the number by which the worker's response refers to it."""
        number = next(self._table.numbers)
        if self.function is not None:
            self._outcomes[number] = outcome
            for added in outcome.added:
                self._table.hold(added)
        return number

    def end(self, result: Mapping[str, Any]) -> Outcome | None:
        """Releases it, and returns the outcome that the task's result names. A timeout names none."""
        number = result["value"] if "value" in result else result.get("error", {}).get("exception", {}).get(OUTCOME)
        outcome = self._outcomes.pop(number, None)
        self.release()
        if self.once is not None:
            self._table.drop_duplicates(self.once)
        return outcome

    def release(self) -> None:
        """Drops the caller's objects, although a future or a thread may still refer to this invocation."""
        self.function = None
        self.args, self.kwargs, self.call = (), NO_KEYWORDS, None
        self._table.forget(self)
        for number in tuple(self._outcomes):
            for added in self._outcomes.pop(number, Outcome()).added:
                added.release()


class Invocations:
    """Those whose tasks have no result yet.

    Guarded by: the GIL, because a task may be interrupted anywhere. A race keeps a duplicate until the shutdown.
    """

    def __init__(self) -> None:
        self.numbers = itertools.count(1)
        self._all: dict[int, Invocation] = {}
        # The coordinator drops duplicates without a result. They are known once one task with their string has ended.
        self._candidates: dict[str, list[Invocation]] = {}
        self._ended_once: set[str] = set()

    def find(self, number: int) -> Invocation | None:
        return self._all.get(number)

    def started(self) -> list[Invocation]:
        return [one for one in self._all.copy().values() if one.has_started]

    def hold(self, invocation: Invocation) -> None:
        if invocation.once in self._ended_once:
            return
        self._all[invocation.number] = invocation
        if invocation.once is not None:
            self._candidates.setdefault(invocation.once, []).append(invocation)

    def forget(self, invocation: Invocation) -> None:
        self._all.pop(invocation.number, None)

    def drop_duplicates(self, once: str) -> None:
        self._ended_once.add(once)
        for invocation in self._candidates.pop(once, ()):
            invocation.release()

    def clear(self) -> None:
        for invocation in self._all.copy().values():
            invocation.release()
        self._candidates, self._ended_once = {}, set()
