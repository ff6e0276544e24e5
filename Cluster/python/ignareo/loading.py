"""Imports the module that has the tasks, by its name or its file."""

from __future__ import annotations

import contextlib
import importlib
import importlib.util
import os
import sys
from collections.abc import Iterator
from types import ModuleType

module = ""
"""The module that is being imported for its tasks. Guarded by: the main thread, before it starts others."""


@contextlib.contextmanager
def importing(target: str) -> Iterator[None]:
    global module
    outer, module = module, target
    try:
        yield
    finally:
        module = outer


def load(target: str) -> ModuleType:
    """Raises ImportError when there is no such module; what the module itself raises comes through."""
    with importing(target):
        return _load_file(target) if target.endswith(".py") else importlib.import_module(target)


class Watch:
    """Loads a module anew when its file has changed: what runs is then what the person in front has just written.

    Guarded by: the thread that asks.
    """

    def __init__(self, loaded: ModuleType) -> None:
        self._module = loaded
        self._age = self._changed_at()
        self._fault: BaseException | None = None

    def current(self) -> ModuleType:
        """The module as its file is now. Raises what is wrong with that, until the file has changed again."""
        age = self._changed_at()
        if age not in (0, self._age):
            self._age, self._fault = age, None
            try:
                self._module = self._fresh()
            except BaseException as error:  # Whatever the new file does when it is loaded.
                self._fault = error
            else:
                print(f"{self._module.__file__} has changed: tasks now run the new version", file=sys.stderr)
        if self._fault is not None:
            raise self._fault
        return self._module

    def _fresh(self) -> ModuleType:
        """Whole or not at all: half a new module would run beside half of the old one. Python's own cache of compiled
        files may be as old as a second."""
        old = self._module
        new = ModuleType(old.__name__, None)
        for name in ("__file__", "__loader__", "__package__", "__path__", "__spec__"):
            if hasattr(old, name):
                setattr(new, name, getattr(old, name))
        with open(old.__file__ or "", "rb") as source:
            code = compile(source.read(), old.__file__ or "", "exec", dont_inherit=True)
        sys.modules[old.__name__] = new
        try:
            exec(code, new.__dict__)
        except BaseException:
            sys.modules[old.__name__] = old
            raise
        return new

    def _changed_at(self) -> int:
        """0 while there is no file, as for a moment when an editor saves it."""
        try:
            return os.stat(self._module.__file__ or "").st_mtime_ns
        except OSError:
            return 0


def _load_file(path: str) -> ModuleType:
    if not os.path.isfile(path):
        raise ModuleNotFoundError(f"no such file: {path!r}")
    name = os.path.splitext(os.path.basename(path))[0]
    # As for a script: it finds what lies beside it.
    sys.path.insert(0, os.path.dirname(os.path.abspath(path)))
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        raise ImportError(f"{path!r} is not a Python file")
    loaded = importlib.util.module_from_spec(spec)
    sys.modules[name] = loaded
    spec.loader.exec_module(loaded)
    return loaded
