"""The client's own modules, and where their globals come from."""

from __future__ import annotations

import enum
import importlib.machinery
import sys
from types import ModuleType
from typing import Any, NamedTuple

from ignareo import local_modules, pickling
from ignareo.capture.environment import EnvironmentUse
from ignareo.capture.sources import Script, Source, imports, read
from ignareo.local_modules import LIBRARIES, is_local
from ignareo.state import ABSENT, Name

CONSTANT_TYPES = frozenset({type(None), bool, int, float, complex, str, bytes, range})


def is_constant(value: Any) -> bool:
    return type(value) in CONSTANT_TYPES or (type(value) in (tuple, frozenset) and all(map(is_constant, value)))


class Origin(NamedTuple):
    """The global under which an object was created."""

    name: Name
    is_library: bool
    is_importable: bool
    """Whether a worker gets the object by running the module's top level."""
    reads_environment: bool
    constants: tuple[tuple[str, Any], ...] = ()
    """As in `Reference`."""
    is_definition: bool = False


class Program:
    """The script and the local modules that are imported at one moment.

    Guarded by: the shipper's lock.
    """

    def __init__(self, script: Script, *, is_local: bool) -> None:
        self.script = script
        self.is_local = is_local
        """Whether the workers run on this machine, with this environment."""
        self._module_count = len(sys.modules)
        self._specs, self._compiled = local_modules.imported()
        self.modules = {name: sys.modules[name] for name in ("__main__", *self._specs)}
        self.sources = {"__main__": script} | {
            name: Source(read(spec.origin or ""), spec.parent or "") for name, spec in self._specs.items()
        }
        self._decorated = [(module, name) for module, source in self.sources.items() for name in source.decorated]
        self._environment_uses: dict[str, EnvironmentUse | None] = {}

    def is_outdated(self) -> bool:
        """Whether a local module was imported or reloaded since."""
        for name, spec in self._specs.items():
            if getattr(sys.modules.get(name), "__spec__", None) is not spec:
                return True
        count = len(sys.modules)
        if count != self._module_count and local_modules.imported()[0].keys() != self._specs.keys():
            return True
        self._module_count = count
        return False

    def find_local(self, name: str) -> importlib.machinery.ModuleSpec | None:
        """A module that travels, whether or not it is imported."""
        spec = None if name.partition(".")[0] in {*LIBRARIES, *self._compiled} else _find(name)
        return spec if spec and spec.origin and spec.origin.endswith(".py") and is_local(spec.origin) else None

    def addresses(self) -> set[int]:
        """Of the values of all globals."""
        return set().union(*(map(id, list(vars(module).values())) for module in self.modules.values()))

    def has_identity(self, value: Any) -> bool:
        """Whether two copies of it in a worker would behave differently from one."""
        if issubclass(type(value), pickling.NAMED_TYPES):
            return value.__module__ in self.modules or not pickling.has_name(value)
        return not issubclass(type(value), ModuleType) and not is_constant(value)

    def is_definition(self, value: Any) -> bool:
        return self._defined_as(value) is not None

    def _defined_as(self, value: Any) -> Name | None:
        """The `def` or `class` at a top level that has created it."""
        if issubclass(type(value), pickling.NAMED_TYPES) and pickling.has_name(value):
            is_own = value.__module__ in self.modules and "." not in value.__qualname__
            return (value.__module__, value.__qualname__) if is_own else None
        # A decorator may have returned any callable.
        decorated = self._decorated if callable(value) else ()
        return next((name for name in decorated if vars(self.modules[name[0]]).get(name[1]) is value), None)

    def origin(self, value: Any, name: Name | None) -> Origin | None:
        """Without a `name`, all globals that hold the value count."""
        if defined := self._defined_as(value):
            return self._origin(defined)._replace(is_definition=True)
        scopes = [] if name else [(module, list(vars(one).items())) for module, one in self.modules.items()]
        names = [name] if name else [(module, key) for module, items in scopes for key, one in items if one is value]
        origins = [self._origin(self._follow_imports(one)) for one in names]
        return max(origins, key=lambda one: (one.is_library, one.is_importable, one.reads_environment), default=None)

    def _follow_imports(self, start: Name) -> Name:
        visited = [start]
        module, name = start
        value = vars(self.modules[module]).get(name)
        while module in self.sources:
            candidates = [one for one in self.sources[module].exporters(name) if one not in visited]
            found = [one for one in candidates if _scope(one[0]).get(one[1], ABSENT) is value]
            if not found:
                break
            module, name = found[0]
            visited.append(found[0])
        return module, name

    def _origin(self, found: Name) -> Origin:
        module, name = found
        if module not in self.modules:
            return Origin(found, is_library=True, is_importable=False, reads_environment=False)
        if module == "__main__":
            is_importable = self.script.defines(name)
        else:
            roots = (root for root, attribute in self.script.changed_attributes if attribute == name)
            is_importable = not any(vars(self.modules["__main__"]).get(root) is self.modules[module] for root in roots)
        use = self.environment_use(module)
        value = vars(self.modules[module]).get(name)
        reads_environment = use is not None and name in use.values and not self._is_switch(name, value)
        attributes = (
            vars(value).copy() if issubclass(type(value), type) and not isinstance(value, enum.EnumMeta) else {}
        )
        constants = [(key, one) for key, one in attributes.items() if key[0] != "_" and is_constant(one)]
        sent = tuple(entry for entry in constants if not reads_environment or self._is_switch(*entry))
        return Origin(found, False, is_importable, reads_environment, sent)

    def _is_switch(self, name: str, value: Any) -> bool:
        """Such as `DRY_RUN`, which the job may have set after a default from the environment. It holds no key."""
        return type(value) is bool and any(name in source.reassigned for source in self.sources.values())

    def environment_use(self, module: str) -> EnvironmentUse | None:
        """None if the workers have this program's environment."""
        if module not in self._environment_uses and not self.is_local:
            # For circular imports.
            self._environment_uses[module] = None
            source = self.sources[module]
            imported = [
                self.environment_use(one) for one in imports(source.text, source.package) if one in self.sources
            ]
            foreign = {name for use in imported if use for name in use.names}
            self._environment_uses[module] = EnvironmentUse(source, foreign)
        return self._environment_uses.get(module)

    def libraries_of(self, module: str) -> list[str]:
        """The installed modules that importing this one loads."""
        found = [module]
        for name in found:
            if source := self.sources.get(name):
                found += [one for one in source.top_level_imports if one in sys.modules and one not in found]
        return [name for name in found if name not in self.sources]


def _scope(module: str) -> dict[str, Any]:
    return getattr(sys.modules.get(module), "__dict__", {})


def _find(name: str) -> importlib.machinery.ModuleSpec | None:
    """Without importing it or its parents."""
    if name in sys.modules:
        spec: importlib.machinery.ModuleSpec | None = getattr(sys.modules[name], "__spec__", None)
        return spec if spec is not None and spec.name == name else None
    parent = name.rpartition(".")[0]
    package = _find(parent) if parent else None
    if parent and (package is None or package.submodule_search_locations is None):
        return None
    # By the last part of its name, because a namespace package would look for its parent in `sys.modules`.
    locations = list(package.submodule_search_locations or ()) if package else None
    spec = importlib.machinery.PathFinder.find_spec(name.rpartition(".")[2], locations)
    if spec is not None:
        spec.submodule_search_locations = spec.submodule_search_locations and list(spec.submodule_search_locations)
        spec.name = name
    return spec
