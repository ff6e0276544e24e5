"""The globals of the client's modules in a worker.

A global is in its module's dictionary, as usual, until the client sends a second version. From then on, tasks that run
side by side need different values, so the name is removed from the dictionary. Python next looks in the module's
`__builtins__`, which is a `Namespace` that returns the value for the running task.
"""

from __future__ import annotations

import builtins
import threading
import weakref
from collections.abc import Callable
from contextvars import ContextVar
from types import ModuleType
from typing import Any

from ignareo.state import ABSENT, Name, Reference


class Binding:
    """One version of a global."""

    def __init__(self, value: Any, owner: object) -> None:
        self.value = value
        # Keeps the value in the loader's weak cache.
        self._owner = owner


Scope = Callable[[Name], "Binding | None"]
scope: ContextVar[Scope | None] = ContextVar("ignareo.scope", default=None)
"""The globals of the running task. A thread that the task starts sees the latest versions."""
_lock = threading.Lock()
_last_bound: object = None
"""Guarded by: `_lock` for changes."""


def bind_all(bindings: list[tuple[Namespace, str, Binding]], *, is_reflective: bool) -> None:
    """Makes these versions the latest. `is_reflective` keeps them in their modules' dictionaries, for `globals()`."""
    global _last_bound
    if bindings is _last_bound:
        return
    with _lock:
        _last_bound = None
        for namespace, name, binding in bindings:
            namespace.bind(name, binding, is_reflective=is_reflective)
        _last_bound = bindings


class Namespace(dict[str, Any]):
    """Guarded by: `_lock` for `bind`, which leaves each name readable throughout; the main thread for the rest."""

    def __init__(self, name: str, module: ModuleType, last_resort: Callable[[str], Any]) -> None:
        super().__init__(vars(builtins))
        self._name = name
        self._globals = vars(module)
        self._last_resort = last_resort
        self._latest: dict[str, Binding] = {}
        self._versions: weakref.WeakValueDictionary[tuple[str, Reference], Binding] = weakref.WeakValueDictionary()
        self._pinned: set[str] = set()
        self._globals["__builtins__"] = self
        module.__class__ = _Module

    def binding(self, name: str, reference: Reference, load: Callable[[], Binding]) -> Binding:
        binding = self._versions.get((name, reference))
        if binding is None:
            binding = self._versions[name, reference] = load()
        return binding

    def bind(self, name: str, binding: Binding, *, is_reflective: bool) -> None:
        previous = self._latest.get(name)
        if name in self._pinned:
            return
        self._latest[name] = binding
        # A global may have the name of a builtin.
        self.pop(name, None)
        if previous is None:
            self._globals[name] = binding.value
        elif previous is not binding:
            # A task may have assigned it.
            previous.value = self._globals.pop(name, previous.value)
        if is_reflective:
            self._globals.setdefault(name, binding.value)

    def contents(self) -> dict[str, Any]:
        return dict(self._globals)

    def pin_changes(self, before: dict[str, Any]) -> None:
        """The client's values no longer replace the globals that were assigned since `contents` returned `before`."""
        self._pinned.update(name for name, value in self._globals.items() if before.get(name, ABSENT) is not value)

    def shipped(self) -> dict[str, Any]:
        return {name: self._globals.get(name, binding.value) for name, binding in list(self._latest.items())}

    def find(self, name: str) -> Any:
        """For a name that the module's dictionary lacks. Returns `ABSENT` if it has no value."""
        lookup = scope.get()
        binding = (lookup and lookup((self._name, name))) or self._latest.get(name)
        return binding.value if binding else self._last_resort(name)

    def __missing__(self, name: str) -> Any:
        value = self.find(name)
        return vars(builtins)[name] if value is ABSENT else value


class _Module(ModuleType):
    def __getattr__(self, name: str) -> Any:
        value = vars(self)["__builtins__"].find(name)
        if value is ABSENT:
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        return value
