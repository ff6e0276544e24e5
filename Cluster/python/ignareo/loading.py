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


def _load_file(path: str) -> ModuleType:
    if not os.path.isfile(path):
        raise ModuleNotFoundError(f"no such file: {path!r}")
    name = os.path.splitext(os.path.basename(path))[0]
    # As for a script: it finds what lies beside it.
    directory = os.path.dirname(os.path.abspath(path))
    if directory not in sys.path[:1]:
        sys.path.insert(0, directory)
    spec = importlib.util.spec_from_file_location(name, path)
    if spec is None or spec.loader is None:
        raise ImportError(f"{path!r} is not a Python file")
    loaded = importlib.util.module_from_spec(spec)
    sys.modules[name] = loaded
    spec.loader.exec_module(loaded)
    return loaded
