"""A program's own modules, as opposed to the standard library and installed packages."""

from __future__ import annotations

import importlib.machinery
import os
import sys
import sysconfig
from types import ModuleType

STANDARD_LIBRARY = os.path.realpath(sysconfig.get_path("stdlib")) + os.sep
LIBRARIES = ("ignareo", "cloudpickle")
"""Shipped wherever they are installed, so that nodes need neither, and have the client's versions."""


def is_local(path: str) -> bool:
    path = os.path.realpath(path) + os.sep
    return not path.startswith(STANDARD_LIBRARY) and not {"site-packages", "dist-packages"} & set(path.split(os.sep))


def imported() -> tuple[dict[str, importlib.machinery.ModuleSpec], set[str]]:
    """Those that are imported; and the packages with compiled parts, which must be installed on the nodes."""
    found, compiled = {}, set()
    verdicts: dict[str, bool] = {}
    for name, module in list(sys.modules.items()):
        spec = vars(module).get("__spec__") if isinstance(module, ModuleType) else None
        if spec is None or spec.name != name or not spec.has_location or name.partition(".")[0] in LIBRARIES:
            continue
        directory = os.path.dirname(spec.origin)
        if directory not in verdicts:
            verdicts[directory] = is_local(directory)
        # Either may be a symbolic link: Debian's standard library has one to /etc.
        if not verdicts[directory] or not is_local(spec.origin):
            continue
        if spec.origin.endswith(".py"):
            found[name] = spec
        else:
            compiled.add(name.partition(".")[0])
    return {name: spec for name, spec in found.items() if name.partition(".")[0] not in compiled}, compiled
