"""The globals that some functions can reach, with the values that they have now."""

from __future__ import annotations

import collections
import contextlib
import importlib.util
import pickle
import sys
from collections.abc import Callable, Container, Iterable
from types import CodeType, ModuleType
from typing import Any

from ignareo import adding, hints, pickling, resources
from ignareo.capture import bytecode, sources, unshared
from ignareo.capture.catalog import Catalog, Seen
from ignareo.capture.parts import Part
from ignareo.capture.program import Program
from ignareo.state import ABSENT, PROTOCOL, Blobs, Globals, Name, Reference, digest

REFLECTION = frozenset({"globals", "vars", "dir", "__dict__", "getmembers"})
OWN_MODULE_ACCESS = frozenset({"globals", "eval", "exec"})
ANY_MODULE_ACCESS = frozenset({("importlib", "import_module"), ("import_module",), ("__import__",), ("sys", "modules")})
MODULE_ATTRIBUTES = frozenset({*vars(ModuleType("")), "__builtins__", "__cached__", "__file__", "__path__"})
"""A worker has its own."""

Step = tuple[Any, ...]
"""A method of `Snapshot` and its arguments."""


class Snapshot:
    """It grows with each value that it pickles.

    A global is required if code names it. Code that computes names, as with `getattr(settings, name)`, gets all
    globals of that module that can travel.

    Guarded by: the shipper's lock.
    """

    def __init__(
        self, program: Program, catalog: Catalog, *, is_exact: bool, initialized: Container[Name] | None
    ) -> None:
        """`initialized` are the globals that the initializer assigns, and that no task requires of the client. It is
        None in the initializer's own snapshot."""
        self._program = program
        self._catalog = catalog
        self._seen = Seen(is_exact=is_exact)
        self._done: set[Step] = set()
        self._pending: collections.deque[Step] = collections.deque()
        self._values: dict[Name, Any] = {}
        self._sizes: dict[str, int] = {}
        self._references: dict[Name, Reference] = {}
        self._required: set[Name] = set()
        self._libraries: set[str] = set()
        self._names: set[str] = set()
        self._blobs: Blobs = {}
        self._encoded: tuple[bytes, Blobs] | None = None
        self.assigned: set[Name] = set()
        """The globals that the code assigns."""
        self._initialized = self.assigned if initialized is None else initialized
        self.imports: dict[Name, str] = {}
        """The required globals that cannot travel by value, each with the reason."""
        self.adds_tasks = False
        self.revision = 0
        """Counts how often it has grown."""
        self._checked_revision = 0

    def is_current(self, *, is_exact: bool) -> bool:
        modules = self._program.modules
        for (module, name), value in self._values.items():
            if vars(modules[module]).get(name, ABSENT) is not value:
                return False
        if any(len(vars(modules[module])) != size for module, size in self._sizes.items()):
            return False
        seen = Seen(is_exact=is_exact)
        return all(self._catalog.part(part.objects[0], seen) is part for part in self._seen.values())

    def dump(self, value: Any, *, is_shared: bool = False, is_required: bool = True) -> bytes:
        """Unless `is_shared`, the pickle has its own copy of all data, even of a global's. Raises TypeError.

        Without `is_required`, a worker ignores those of the value's globals that it cannot load.
        """
        steps: list[Step] = []
        addresses = self._program.addresses() if is_shared else ()

        def refer(item: Any) -> Reference | None:
            if not (self._program.has_identity(item) if id(item) in addresses else self._is_unique(item)):
                return None
            part = self._catalog.part(item, self._seen)
            if part.error:
                raise TypeError(part.error)
            steps.append((Snapshot._visit_part, part, True))
            return part.reference(item)

        program = self._program
        pickled = pickling.dump(value, program.modules, refer, is_shared=is_shared, is_local=program.is_local)
        data = pickled.checked()
        required = set(self._required) if not is_required else self._required
        self._grow([*steps, *self._steps_of(pickled, True)])
        self._required = required
        return data

    def include_class(self, kind: type) -> bool:
        """Returns whether a worker will find it by its name."""
        if not pickling.has_name(kind):
            return False
        if kind.__module__ in self._program.modules:
            self._grow([(Snapshot._visit_global, (kind.__module__, kind.__qualname__.partition(".")[0]), True)])
        return True

    def encode(self) -> tuple[bytes, Blobs]:
        """The digest of the pickled `Globals`, and all pickles."""
        if self._encoded is None:
            optional = sorted(self._references.keys() - self._required)
            is_reflective = bool(self._sizes and self._names & REFLECTION)
            used = Globals(self._references, optional, sorted(self.assigned), sorted(self._libraries), is_reflective)
            data = pickle.dumps(used, PROTOCOL)
            self._encoded = digest(data), {**self._blobs, digest(data): data}
        return self._encoded

    def unshared_globals(self) -> list[tuple[Name, str]]:
        """As `unshared.find`. Empty unless the snapshot has grown since the last call."""
        if self._checked_revision == self.revision:
            return []
        self._checked_revision = self.revision
        parts = self._seen.values()
        foreign = {id(part.objects[0]) for part in parts if part.is_library}
        variables = {
            name: self._values[name] for name in sorted(self._required) if id(self._values[name]) not in foreign
        }
        code = [step[2] for step in self._done if step[0] is Snapshot._visit_code]
        # A function's part has the globals in its defaults and closure, not those that its code names.
        return list(unshared.find(variables, code, {address for part in parts for address in part.children}))

    def _is_unique(self, item: Any) -> bool:
        """Whether a copy would be useless: that of a function, a class, or a global sentinel or lock."""
        if callable(item):
            return self._program.is_definition(item)
        return (type(item) is object or resources.is_lock(item)) and id(item) in self._program.addresses()

    def _grow(self, steps: list[Step]) -> None:
        if self._done.issuperset(steps):
            return
        before = set(self._done), dict(self.imports), dict(self._references)
        self._pending = collections.deque(steps)
        try:
            while self._pending:
                if (step := self._pending.popleft()) not in self._done:
                    self._done.add(step)
                    step[0](self, *step[1:])
        except BaseException:
            # The other inputs of a `map` still use this snapshot.
            self._done, self.imports, self._references = before
            raise
        self._encoded = None
        self.revision += 1

    def _later(self, visit: Callable[..., None], *arguments: Any) -> None:
        self._pending.append((visit, *arguments))

    def _steps_of(self, pickled: pickling.Pickled, is_required: bool) -> list[Step]:
        # Most tasks never evaluate an annotation.
        steps: list[Step] = [
            (Snapshot._visit_code, module, code, is_required and not hints.is_annotator(code))
            for module, code in pickled.code
        ]
        steps += [(Snapshot._visit_module, module.__name__) for module in pickled.modules]
        for kind in (kind for kind in pickled.classes if kind.__module__ in self._program.modules):
            # `typing.get_type_hints` evaluates these in the class's module.
            steps += [(Snapshot._visit_global, (kind.__module__, name), False) for name in hints.quoted_names(kind)]
        return steps

    def _visit_global(self, name: Name, is_required: bool) -> None:
        module, variable = name
        if variable in MODULE_ATTRIBUTES:
            return
        value = self._values.setdefault(name, vars(self._program.modules[module]).get(variable, ABSENT))
        if value is ABSENT:
            return
        part = self._catalog.bind(name, value, self._seen)
        is_required = is_required and name not in self._initialized
        if is_required and part.error:
            raise pickling.refusal(f"the task needs the global {display(name)}: {part.error}")
        if is_required:
            self._required.add(name)
        elif part.error or part.imports:
            return
        self._references[name] = part.reference(value)
        self._later(Snapshot._visit_part, part, is_required)

    def _visit_part(self, part: Part, is_required: bool) -> None:
        if part.error:
            # Its parent is imported.
            is_required = False
        elif part.blob:
            self._blobs[part.blob] = part.pickled.data
        if is_required:
            self.imports |= part.imports
        # Tasks look up functions and classes by name: in `ignareo.add`, and whenever they pickle one.
        for name in part.definitions:
            self._later(Snapshot._visit_global, name, is_required)
        for _, child in part.children.values():
            self._later(Snapshot._visit_part, child, is_required)
        # The code that names a module tells which of its globals are used.
        if not issubclass(type(part.objects[0]), ModuleType):
            self._pending += self._steps_of(part.pickled, is_required)

    def _visit_code(self, module: str, code: CodeType, is_required: bool) -> None:
        uses, owner = bytecode.uses(code), self._program.modules[module]
        self._names |= uses.names
        for chain in uses.reads:
            reached = self._follow(owner, chain, is_required)
            self.adds_tasks |= reached is adding.add
            if issubclass(type(reached), ModuleType):
                self._later(Snapshot._visit_module, reached.__name__)
            if chain[0] in OWN_MODULE_ACCESS:
                self._later(Snapshot._visit_module, module)
            if chain[:2] in ANY_MODULE_ACCESS:
                others = [name for name in self._program.modules if name != "__main__" or chain[0] == "sys"]
                self._pending += [(Snapshot._visit_module, name) for name in others]
        self._pending += [(Snapshot._visit_global, (module, name), False) for name in uses.quoted]
        if "__subclasses__" in uses.names:
            self._later(Snapshot._visit_classes)
        for *path, variable in uses.writes:
            reached = self._follow(owner, path, is_required)
            if issubclass(type(reached), ModuleType) and reached.__name__ in self._program.modules:
                self.assigned.add((reached.__name__, variable))
                self._later(Snapshot._visit_global, (reached.__name__, variable), False)
        self._visit_imports(uses, self._program.sources[module].package, is_required)

    def _follow(self, start: ModuleType, chain: Iterable[str], is_required: bool) -> Any:
        """Follows attributes for as long as they lead to modules, and returns the last value."""
        value: Any = start
        for name in chain:
            if not issubclass(type(value), ModuleType) or name == "__dict__":
                break
            owner, value = value.__name__, vars(value).get(name, ABSENT)
            if owner in self._program.modules:
                self._later(Snapshot._visit_global, (owner, name), is_required)
                if value is ABSENT and "__getattr__" in vars(self._program.modules[owner]):
                    self._later(Snapshot._visit_global, (owner, "__getattr__"), is_required)
            elif issubclass(type(value), ModuleType):
                self._libraries.add(value.__name__)
        return value

    def _visit_imports(self, uses: bytecode.Uses, package: str, is_required: bool) -> None:
        """An import in a function binds a local variable, so any name in the code may be an attribute of it."""
        for relative, names in uses.imports:
            with contextlib.suppress(ImportError):
                path = importlib.util.resolve_name(relative, package).split(".")
                modules = [".".join(path[:end]) for end in range(1, len(path) + 1)]
                if "*" in names:
                    self._later(Snapshot._visit_module, modules[-1])
                for module in modules:
                    used = () if names and module != modules[-1] else names or sorted(uses.names)
                    self._later(Snapshot._visit_import, module, tuple(used), is_required)
                for name in names:
                    self._later(Snapshot._visit_import, f"{modules[-1]}.{name}", tuple(sorted(uses.names)), is_required)

    def _visit_import(self, module: str, names: tuple[str, ...], is_required: bool) -> None:
        if module in self._program.modules:
            self._pending += [(Snapshot._visit_global, (module, name), is_required) for name in names]
            if "getattr" in names or REFLECTION.intersection(names):
                self._later(Snapshot._visit_module, module)
        elif module not in sys.modules and (spec := self._program.find_local(module)):
            # Only the worker imports this module, which may in turn import those of the client.
            with contextlib.suppress(SyntaxError):
                code = compile(sources.parse(sources.read(spec.origin or "")), module, "exec", dont_inherit=True)
                self._visit_imports(bytecode.uses(code), spec.parent or "", is_required)

    def _visit_classes(self) -> None:
        for module, owner in self._program.modules.items():
            names = [name for name, value in list(vars(owner).items()) if issubclass(type(value), type)]
            self._pending += [(Snapshot._visit_global, (module, name), False) for name in names]

    def _visit_module(self, module: str) -> None:
        if module in self._program.modules:
            scope = dict(vars(self._program.modules[module]))
            self._sizes[module] = len(scope)
            self._pending += [(Snapshot._visit_global, (module, name), False) for name in scope]


def display(name: Name) -> str:
    return ".".join(name).removeprefix("__main__.")
