"""Names functions and classes as `module:qualified.name`, and finds them by those names."""

from __future__ import annotations

import importlib
import os
import sys
from typing import Any

SCRIPT = "__mp_main__"
"""The `__name__` of a client's script in a worker, where its `__main__` block must not run.

It is that of `multiprocessing`, so that processes which a task spawns find the script's functions.
"""

script_alias = "__main__"
"""The module that stands for the client's script. Guarded by: a worker sets it before it runs tasks."""
may_import = False
"""True only in a worker that runs the client's code anyway. Guarded by: as `script_alias`."""


def name_of(item: Any) -> str:
    module = item.__module__
    return f"{'__main__' if module == SCRIPT else module}:{item.__qualname__}"


def load(name: str) -> Any:
    """Raises ImportError or AttributeError if there is no such item."""
    module, _, path = name.partition(":")
    if module == "__main__":
        module = script_alias
    elif module not in sys.modules and module == _script_name():
        module = "__main__"
    item: Any = importlib.import_module(module) if may_import else sys.modules.get(module)
    if item is None:
        raise ImportError(f"{module} is not imported")
    for part in path.split("."):
        # A name from a result must not trigger a module's lazy imports.
        if not may_import and part not in getattr(item, "__dict__", ()):
            raise AttributeError(f"{module} has no {path}")
        item = getattr(item, part)
    return item


def find_class(name: str) -> type | None:
    try:
        found = load(name)
    except (ImportError, AttributeError):
        return None
    return found if isinstance(found, type) else None


def _script_name() -> str:
    """A preinstalled worker imports this program's script under that name."""
    script = sys.modules.get("__main__")
    spec = getattr(script, "__spec__", None)
    return str(spec.name) if spec else os.path.basename(getattr(script, "__file__", None) or "").removesuffix(".py")
