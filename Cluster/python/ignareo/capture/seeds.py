"""Which of a program's random number generators have a seed. Their state does not reveal that."""

from __future__ import annotations

import ast
import inspect
import sys
import traceback
from collections.abc import Iterator
from types import ModuleType
from typing import Any

from ignareo import generators, pickling
from ignareo.capture import sources
from ignareo.capture.program import Program
from ignareo.capture.seed_arguments import Path
from ignareo.capture.seeding import Seeding, TooManyCalls
from ignareo.state import ABSENT


class Seeds:
    """It searches the sources only when a task first uses a generator.

    Guarded by: the shipper's lock.
    """

    def __init__(self, program: Program) -> None:
        self._program = program
        self._searched: list[bytes] | None = None
        self._paths: dict[str, set[Path]] = {}
        self._unset: set[tuple[str, str, Path]] = set()
        """The variables that were None during the search. A seed in one of them outdates it."""

    def generators(self, holders: list[Any]) -> list[Any]:
        """The seeded ones that the values of these globals may hold."""
        addresses, found = set(map(id, holders)), []
        for *trail, seeded in self._trails():
            if library := self._library_of(seeded):
                found += self._generators_in(generators.shared_by(library))
            elif generators.is_generator(seeded) or not addresses.isdisjoint(map(id, (*trail, seeded))):
                found += self._generators_in([seeded])
        return found

    def _generators_in(self, values: list[Any]) -> list[Any]:
        """Without those of other globals, which travel by themselves."""
        others = self._program.addresses() - set(map(id, values))

        def refer(item: Any) -> Any:
            return id(item) if id(item) in others and self._program.has_identity(item) else None

        return pickling.dump(values, self._program.modules, refer, is_shared=True).generators

    def _trails(self) -> Iterator[list[Any]]:
        """For each seeded object, the objects that lead to it from a module."""
        script = self._script_texts()
        if script != self._searched or any(self._value_of(*one) is not None for one in list(self._unset)):
            self._unset.clear()
            self._paths = self._search(script)
            self._searched = script
        for name, module in self._program.modules.items():
            # Without paths, nothing shows that a generator of the module lacks a seed.
            paths = self._paths[name] if name in self._paths else {(one,) for one in list(vars(module))}
            trails = (_follow(module, path) for path in paths)
            yield from (trail for trail in trails if trail[-1] is not ABSENT)

    def _script_texts(self) -> list[bytes]:
        """A notebook has its cells instead of a file."""
        cells = vars(self._program.modules["__main__"]).get("_ih")
        script = self._program.script
        return [cell.encode() for cell in cells] if type(cells) is list else [script.text or sources.read(script.path)]

    def _search(self, script: list[bytes]) -> dict[str, set[Path]]:
        trees = {name: sources.parse(one.text) for name, one in self._program.sources.items() if name != "__main__"}
        # After `python -c`, the script has no source.
        if any(script):
            trees["__main__"] = ast.Module([node for text in script for node in sources.parse(text).body], [])
        try:
            found = Seeding(trees, self._value_of)
        except (TooManyCalls, RecursionError):  # An expression may have hundreds of operands.
            return {}
        # If all are created with a seed, it does not matter by which way they have reached a global.
        return {} if found.has_seed == {True} else found.globals

    def _value_of(self, module: str, function: str, path: Path) -> Any:
        scope = vars(self._program.modules[module])
        if function:
            frames = (frame for frame, _ in traceback.walk_stack(sys._getframe()) if frame.f_globals is scope)
            scope = next((dict(frame.f_locals) for frame in frames if frame.f_code.co_name == function), {})
        trail = _follow(scope, path)
        if len(trail) <= len(path):
            return ABSENT
        if trail[-1] is None:
            self._unset.add((module, function, path))
        return trail[-1]

    def _library_of(self, seeded: Any) -> str | None:
        """The package whose own generators a call such as `random.seed(1)` or `Faker.seed(1)` has seeded."""
        if not issubclass(type(seeded), (ModuleType, type)):
            return None
        module: str = seeded.__name__ if issubclass(type(seeded), ModuleType) else seeded.__module__
        return None if module in self._program.modules else module.partition(".")[0]


def _follow(start: object, path: Path) -> list[Any]:
    """It runs none of the objects' code, so it ends at an object whose member is computed."""
    trail: list[Any] = [start]
    for key in path:
        owner = trail[-1]
        if type(owner) in (list, tuple):
            member = owner[key] if type(key) is int and key < len(owner) else ABSENT
        elif issubclass(type(owner), dict):
            member = dict.get(owner, key, ABSENT)
        else:
            member = inspect.getattr_static(owner, key, ABSENT) if type(key) is str else ABSENT
        if member is ABSENT and issubclass(type(owner), ModuleType):
            return [ABSENT]
        if member is ABSENT or hasattr(type(member), "__set__"):
            break
        trail.append(member)
    return trail
