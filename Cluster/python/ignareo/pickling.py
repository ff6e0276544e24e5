"""Pickles what a worker cannot find by its name alone, with the globals that the client's program has changed."""

from __future__ import annotations

import functools
import importlib
import io
import pickle
import sys
from collections.abc import Iterable
from types import FunctionType, ModuleType
from typing import Any, Protocol

from ignareo.identity import Globals, globals_of, is_stateless

PYTHON = "{}.{}".format(*sys.version_info)

Overrides = Globals
"""By module and name, the values of globals that importing the module does not produce."""

applied: Overrides = {}
"""What this worker has got so far. Guarded by: the main thread; others only copy it."""


class Program(Protocol):
    """What a worker's import of the script lacks."""

    def defines(self, name: str) -> bool:
        """Whether importing the script defines a function or class."""

    def overrides_for(self, names: Iterable[str]) -> Overrides:
        """What these functions and classes of the script need."""

    def common_overrides(self) -> Overrides:
        """What any function may need."""


class Pickler:
    """Pickles by reference what a worker can import, so that a class or a lock exists once in its process."""

    def __init__(self, program: Program) -> None:
        self._program = program

    def is_importable(self, item: Any) -> bool:
        """Whether its name is all that a worker needs of a class."""
        return self._has_reference(item) and not self._program.overrides_for(_script_names(item))

    def is_named(self, function: Any) -> bool:
        """The same for the function of a task."""
        return self.is_importable(function) and not self._program.common_overrides()

    def is_shareable(self, function: Any) -> bool:
        """Whether separately submitted tasks can use one copy of it."""
        return self._has_reference(function) or is_stateless(function)

    def _has_reference(self, item: Any) -> bool:
        module, name = getattr(item, "__module__", None), getattr(item, "__qualname__", None)
        if not isinstance(module, str) or not isinstance(name, str) or "<" in name:
            return False
        if module == "__main__" and not self._program.defines(name.partition(".")[0]):
            return False
        try:
            return functools.reduce(getattr, name.split("."), sys.modules[module]) is item
        except (KeyError, AttributeError):
            return False

    def dumps(self, value: Any) -> bytes:
        """The client's Python version if it contains bytecode, a line break, and the pickle."""
        return self._dump_with_globals(value, {})[0]

    def dump_function(self, function: Any) -> tuple[bytes, Globals]:
        """As `dumps`, and the globals of which the pickle has a copy."""
        return self._dump_with_globals(function, self._program.common_overrides())

    def _dump_with_globals(self, value: Any, common: Overrides) -> tuple[bytes, Globals]:
        used: set[str] = set()
        copied: Globals = {}
        pickled = self._dump(value, used, copied)
        overrides: Overrides = {}
        # An override may refer to functions that need further ones.
        while new := {
            key: one for key, one in (common | self._program.overrides_for(used)).items() if key not in overrides
        }:
            for (module, name), one in new.items():
                try:
                    self._dump(one, used, copied)
                except TypeError as error:
                    raise TypeError(f"the task needs the global {module}.{name}, which was changed: {error}") from None
            overrides |= new
        if overrides:
            pickled = self._dump(_Overriding(value, overrides), used, copied)
        return pickled, copied | overrides

    def _dump(self, value: Any, used: set[str], copied: Globals) -> bytes:
        try:
            return b"\n" + self._dump_with(pickle.Pickler, value, used, copied)
        except (pickle.PicklingError, AttributeError, TypeError) as error:
            cause = error
        try:
            cloudpickle = importlib.import_module("cloudpickle")
        except ImportError:
            raise TypeError(
                f"{cause}. Define functions and classes at the top level of a module, or of a script whose job runs "
                """under `if __name__ == "__main__":`; or install cloudpickle: pip install 'ignareo[cloudpickle]'"""
            ) from None
        try:
            return b"%b\n%b" % (PYTHON.encode(), self._dump_with(cloudpickle.CloudPickler, value, used, copied))
        except (pickle.PicklingError, TypeError) as error:
            raise TypeError(
                f"{error}; create such an object in the task, or at the top level of a module that the node imports"
            ) from None

    def _dump_with(self, base: Any, value: Any, used: set[str], copied: Globals) -> bytes:
        """Adds to `used` the names of the script that the pickle refers to, and to `copied` the globals in it."""
        has_reference = self._has_reference

        class Referring(base):  # type: ignore[misc]
            def reducer_override(self, item: Any) -> Any:
                if type(item) is ModuleType and sys.modules.get(item.__name__) is item and item.__name__ != "__main__":
                    return importlib.import_module, (item.__name__,)
                is_named = isinstance(item, (type, FunctionType)) or hasattr(type(item), "cache_info")
                if not is_named:
                    return NotImplemented
                if has_reference(item):
                    used.update(_script_names(item))
                    return NotImplemented
                if base is pickle.Pickler and item.__module__ != "builtins":
                    raise pickle.PicklingError(f"a node cannot import {item.__qualname__}")
                if isinstance(item, FunctionType):
                    copied.update(globals_of(item))
                return NotImplemented if base is pickle.Pickler else super().reducer_override(item)

        buffer = io.BytesIO()
        Referring(buffer, protocol=4).dump(value)
        return buffer.getvalue()


def _script_names(item: Any) -> list[str]:
    return [item.__qualname__.partition(".")[0]] if item.__module__ == "__main__" else []


class _Overriding:
    """Unpickles as the value, and applies the overrides on the way."""

    def __init__(self, value: Any, overrides: Overrides) -> None:
        self._arguments = (value, overrides)

    def __reduce__(self) -> tuple[Any, ...]:
        return apply, self._arguments


def apply(value: Any, overrides: Overrides) -> Any:
    for (name, attribute), override in overrides.items():
        module = importlib.import_module(name)
        # The script runs when it is first asked for a name, and must not undo the override then.
        hasattr(module, attribute)
        setattr(module, attribute, override)
    applied.update(overrides)
    return value


class _KeepingGlobals(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        found = super().find_class(module, name)
        return (lambda value, _: value) if found is apply else found


def unpickle(data: bytes, *, keeps_globals: bool = False) -> Any:
    """The reverse of `Pickler.dumps`. Only a worker calls it."""
    version, _, pickled = data.partition(b"\n")
    if version and version.decode() != PYTHON:
        raise RuntimeError(
            f"the function was pickled by Python {version.decode()}, and this node has {PYTHON}; define it in a "
            "module, or give the node another --python-interpreter"
        )
    return _KeepingGlobals(io.BytesIO(pickled)).load() if keeps_globals else pickle.loads(pickled)
