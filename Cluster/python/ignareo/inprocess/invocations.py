"""The functions, arguments and outcomes that stay in this process while their tasks carry only a number."""

from __future__ import annotations

import itertools
import weakref
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from typing import Any, NamedTuple

from ignareo.worker.call import Call

Target = tuple[Callable[..., Any], tuple[Any, ...], Mapping[str, Any]]
"""A function and its arguments."""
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
    """One submitted or added call.

    An attempt that has timed out may end after the next one, so only the task's result says which outcome counts.

    Guarded by: the GIL; each field is replaced or changed in a single operation.
    """

    __slots__ = ("__weakref__", "_outcomes", "_table", "call", "number", "once", "target")

    def __init__(self, table: Invocations, number: int, target: Target, once: str | None) -> None:
        self._table = table
        self._outcomes: dict[int, Outcome] = {}
        self.number = number
        self.once = once
        self.target: Target | None = target
        """None once it is released."""
        self.call: Call | None = None
        """The latest attempt that has started."""

    @property
    def is_running(self) -> bool:
        call = self.call
        return call is not None and call.is_running and not call.is_cancelled

    @property
    def is_blocked(self) -> bool:
        """Whether it has not reacted to its interruption."""
        call = self.call
        return call is not None and call.is_running and call.is_cancelled

    @property
    def latest_outcome(self) -> Outcome | None:
        return next(reversed(self._outcomes.copy().values()), None)

    def keep(self, outcome: Outcome) -> int:
        """Returns the number by which the worker's response refers to it."""
        number, outcomes = next(self._table.numbers), self._outcomes
        if self.target is not None:
            outcomes[number] = outcome
            self._table.hold(outcome.added)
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
        self.target = self.call = None
        outcomes, self._outcomes = self._outcomes, {}
        self._table.forget(self.number)
        for outcome in list(outcomes.values()):
            for added in outcome.added:
                added.release()


class Invocations:
    """Those whose tasks have no result yet.

    Guarded by: the GIL, because a task may be interrupted anywhere. A race keeps a duplicate until the shutdown.
    """

    def __init__(self) -> None:
        self.numbers = itertools.count(1)
        # A future keeps a submitted one alive, so a task that is never sent leaves nothing here.
        self._all: weakref.WeakValueDictionary[int, Invocation] = weakref.WeakValueDictionary()
        self._added: dict[int, Invocation] = {}
        # The coordinator drops duplicates without a result. They are known once one task with their string has ended.
        self._candidates: dict[str, list[Invocation]] = {}
        self._ended_once: set[str] = set()

    def create(self, target: Target, once: str | None) -> Invocation:
        invocation = Invocation(self, next(self.numbers), target, once)
        self._all[invocation.number] = invocation
        return invocation

    def find(self, number: int) -> Invocation | None:
        return self._all.get(number)

    def started(self) -> list[Invocation]:
        return [one for reference in self._all.valuerefs() if (one := reference()) and one.call]

    def hold(self, added: Sequence[Invocation]) -> None:
        """Added tasks have no future."""
        for invocation in added:
            if invocation.once in self._ended_once:
                invocation.release()
                continue
            self._added[invocation.number] = invocation
            if invocation.once is not None:
                self._candidates.setdefault(invocation.once, []).append(invocation)

    def forget(self, number: int) -> None:
        self._added.pop(number, None)

    def drop_duplicates(self, once: str) -> None:
        self._ended_once.add(once)
        for invocation in self._candidates.pop(once, ()):
            invocation.release()

    def clear(self) -> None:
        for invocation in list(self._added.values()):
            invocation.release()
        self._candidates, self._ended_once = {}, set()
