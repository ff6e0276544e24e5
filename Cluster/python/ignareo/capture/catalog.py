"""Pickles each global by itself, so that a change of one leaves a worker's copies of the others alone."""

from __future__ import annotations

import contextlib
import itertools
import sys
import time
import weakref
from collections.abc import Callable, Container, Hashable, Iterator
from typing import Any

from ignareo import pickling
from ignareo.capture.parts import Dumped, Lineage, Part, is_stateless
from ignareo.capture.program import Program
from ignareo.capture.seeds import Seeds
from ignareo.state import Name, Reference

SMALL_BYTES = 4 << 10
"""Data up to this size, such as settings, is compared in full at every submission."""
BUDGET_S = 0.5
BUDGET_SHARE = 0.1
"""Other comparisons may take `BUDGET_S` at once, and then this share of the time."""
ATTEMPTS = 5


class _Cycle(BaseException):
    """Unwinds to the part that is being pickled, and collects the globals on the way. Picklers catch `Exception`."""

    def __init__(self, start: list[Any]) -> None:
        self.start = start
        self.members: list[Any] = []


class _FromLibrary:
    def __init__(self, name: Name) -> None:
        self._name = name

    def __reduce__(self) -> tuple[Any, ...]:
        return getattr, (sys.modules[self._name[0]], self._name[1])


class Budget:
    """A token bucket of seconds. Pickling a large table for each of a million `submit` calls would take hours."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._full_at = clock()

    @property
    def is_spent(self) -> bool:
        return (self._full_at - self._clock()) * BUDGET_SHARE > BUDGET_S

    @contextlib.contextmanager
    def spending(self) -> Iterator[None]:
        start = self._clock()
        yield
        self._full_at = max(self._full_at, start) + (self._clock() - start) / BUDGET_SHARE


class Catalog:
    """The latest part of each global that a task has used.

    Guarded by: the shipper's lock.
    """

    def __init__(self, program: Program) -> None:
        self._program = program
        self._versions = itertools.count()
        self._budget = Budget()
        self._seeds = Seeds(program)
        # Keeps the parts alive that `_latest` finds by the address of an object, or by the name of a constant.
        self._bound: dict[Name, Part] = {}
        self._latest: weakref.WeakValueDictionary[Hashable, Part] = weakref.WeakValueDictionary()
        self._unfinished: list[list[Any]] = []

    def bind(self, name: Name, value: Any, seen: Seen) -> Part:
        known = self._bound.get(name)
        if known and known is self._latest.get(name) and known.objects[0] is value:
            return known
        if self._program.has_identity(value):
            part = self.part(value, seen)
        else:
            part = self._latest[name] = self._create([value], seen, name=name)
        self._bound[name] = part
        return part

    def part(self, value: Any, seen: Seen) -> Part:
        if part := seen.get(id(value)):
            return part
        for objects in self._unfinished:
            if any(one is value for one in objects):
                raise _Cycle(objects)
        previous = self._latest.get(id(value))
        objects = list(previous.objects) if previous else [value]
        self._unfinished.append(objects)
        try:
            part = self._refresh(objects, previous, seen)
        finally:
            self._unfinished.pop()
        for one in objects:
            seen[id(one)] = part
            if part is not previous:
                self._latest[id(one)] = part
        return part

    def _refresh(self, objects: list[Any], previous: Part | None, seen: Seen) -> Part:
        while True:
            try:
                if previous and len(objects) == len(previous.objects) and self._is_current(previous, seen):
                    return previous
                return self._create(objects, seen, previous=previous)
            except _Cycle as cycle:
                if cycle.start is not objects:
                    cycle.members += objects
                    raise
                objects += cycle.members

    def _is_current(self, part: Part, seen: Seen) -> bool:
        if part.is_library:
            return True
        if any(self.part(value, seen) is not child for value, child in part.children.values()):
            return False
        is_cheap = part.blob and len(part.pickled.data) <= SMALL_BYTES and not part.pickled.code
        is_skipped = not part.blob or is_stateless(part.objects[0]) or (not seen.is_exact and self._budget.is_spent)
        if is_skipped and not is_cheap and not part.error and part.has_same_outline():
            return True
        with contextlib.nullcontext() if is_cheap else self._budget.spending():
            if part.has_same_plain_pickle():
                return True
            # With the same children: a loop variable that now points into a list does not change the list.
            pickled, _ = self._dump(part.objects, part.children, seen)
        if part.error and pickled.error:
            return True
        return not pickled.error and pickled.data == part.pickled.data

    def _create(
        self, objects: list[Any], seen: Seen, *, previous: Part | None = None, name: Name | None = None
    ) -> Part:
        origins = [self._program.origin(one, name) for one in objects]
        if origins[0] and origins[0].is_library:
            dumped: Dumped = pickling.dump([_FromLibrary(origins[0].name)]), {}
        else:
            dumped = self._dump(objects, () if name else self._program.addresses(), seen)
        version = next(self._versions)
        lineage = previous.lineage if previous else Lineage(version)
        lineage.latest = Part(objects, origins, dumped, lineage, version)
        return lineage.latest

    def _dump(self, objects: list[Any], addresses: Container[int], seen: Seen) -> Dumped:
        children: dict[int, tuple[Any, Part]] = {}
        members = set(map(id, objects))

        def refer(item: Any) -> Reference | None:
            if id(item) not in addresses or id(item) in members:
                return None
            if id(item) not in children:
                if not self._program.has_identity(item):
                    return None
                children[id(item)] = item, self.part(item, seen)
            return children[id(item)][1].reference(item)

        pickled = self._pickle(objects, refer=refer, keeps_state=lambda _: False)
        seeded = set(map(id, self._seeds.generators(objects))) if pickled.generators else set()
        if not seeded.isdisjoint(map(id, pickled.generators)):
            pickled = self._pickle(objects, refer=refer, keeps_state=lambda generator: id(generator) in seeded)
        return pickled, children

    def _pickle(self, value: Any, **options: Any) -> pickling.Pickled:
        for _ in range(ATTEMPTS):
            pickled = pickling.dump(
                value, self._program.modules, is_shared=True, is_local=self._program.is_local, **options
            )
            # Another thread has changed a container meanwhile.
            if "during iteration" not in (pickled.error or ""):
                break
        return pickled


class Seen(dict[int, Part]):
    """The parts of one submission by address. Each is compared once, so all tasks of a `map` get the same versions."""

    def __init__(self, *, is_exact: bool) -> None:
        super().__init__()
        self.is_exact = is_exact
        """Whether large globals are compared in full regardless of the `Budget`."""
