"""`work --reload`: imports the tasks' module again when its file, or that of a local module, has changed."""

from __future__ import annotations

import contextlib
import importlib
import importlib.util
import os
import sys
import time
import traceback
from types import ModuleType

from ignareo import loading, local_modules
from ignareo.capture.sources import Source, read

FEW_FILES = 32
"""So many are checked before each task."""
CHECK_S = 0.05
"""Between the checks of a larger project."""
TICK_NS = 10_000_000
"""The kernel stamps files with a coarse clock, which is up to this far behind."""
RESTART = "If the file is right, a library refuses a second version of it, as SQLAlchemy does: restart the node"


class _ImportTimes:
    """A finder that finds nothing. A task may import a module, whose file may change before the next check."""

    def __init__(self) -> None:
        self.by_name: dict[str, int] = {}

    def find_spec(self, name: str, *_: object) -> None:
        self.by_name[name] = time.time_ns() - TICK_NS


class Watch:
    """Guarded by: the thread that asks."""

    def __init__(self, loaded: ModuleType, target: str) -> None:
        """`target` is what `loading.load` has returned the module for."""
        self._module = loaded
        self._target = os.path.abspath(target) if target.endswith(".py") else target
        self._failure: BaseException | None = None
        self._imported_at = _ImportTimes()
        # By file, the time of its last change. None if that was after its import.
        self._versions: dict[str, int | None] = {}
        self._module_count = 0
        self._check_at = 0.0
        # Files that have changed since the last load that succeeded.
        self._changed: set[str] = set()
        sys.meta_path.insert(0, self._imported_at)
        self._track_new_modules()

    def current(self) -> ModuleType:
        """The module as its files are now. Raises what is wrong with them, until one has changed again."""
        if len(self._versions) <= FEW_FILES or time.monotonic() >= self._check_at:
            self._check_at = time.monotonic() + CHECK_S
            if changed := self._changed_files():
                self._changed.update(changed)
                self._reload()
        if self._failure is not None:
            raise self._failure
        return self._module

    def _changed_files(self) -> list[str]:
        if len(sys.modules) != self._module_count:
            self._track_new_modules()
        changed = {path: now for path, old in self._versions.items() if (now := _version(path)) not in (0, old)}
        self._versions.update(changed)
        return list(changed)

    def _files(self) -> dict[str, str]:
        """By the name of each module."""
        found = {name: spec.origin or "" for name, spec in local_modules.imported()[0].items()}
        return {**found, self._module.__name__: self._module.__file__ or ""}

    def _track_new_modules(self) -> None:
        self._module_count = len(sys.modules)
        for name, path in self._files().items():
            if path not in self._versions:
                version = _version(path)
                self._versions[path] = version if version <= self._imported_at.by_name.get(name, version) else None

    def _outdated_modules(self) -> set[str]:
        """The tasks' module, the changed ones, and those that hold their objects. The others keep their state."""
        files = self._files()
        outdated = {name for name, path in files.items() if path in self._changed}
        if outdated != {self._module.__name__}:
            needs = {name: _needed_by(name, path) for name, path in files.items()}
            while more := {name for name in files.keys() - outdated if needs[name] & outdated}:
                outdated |= more
        return outdated | {self._module.__name__}

    def _reload(self) -> None:
        """Whole or not at all."""
        old = {
            name: _unregister(name) for name in sorted(self._outdated_modules(), reverse=True) if name in sys.modules
        }
        for path in self._changed:
            # Python's cache of compiled files misses a change within one second.
            with contextlib.suppress(OSError, NotImplementedError):
                os.remove(importlib.util.cache_from_source(path))
        importlib.invalidate_caches()
        try:
            self._module, self._failure = loading.load(self._target), None
        except BaseException as error:  # Whatever the new files do when they are imported.
            self._failure = error
            for name in sorted(old):
                _register(name, old[name])
            self._versions.update({path: _version(path) for path in _files_of(error) - self._versions.keys()})
            # Importing the other modules again would help too, but would repeat their side effects after any mistake.
            if not isinstance(error, (SyntaxError, NameError, ImportError)):
                print(f"{min(self._changed)} has changed, and tasks fail with {error!r}. {RESTART}", file=sys.stderr)
        else:
            print(f"{min(self._changed)} has changed: tasks now run the new version", file=sys.stderr)
            self._changed.clear()
        self._track_new_modules()


def _needed_by(name: str, path: str) -> set[str]:
    """The modules that a top level imports, and its own package, whose new version would lack it as an attribute."""
    package = getattr(sys.modules.get(name), "__package__", None) or ""
    return {name.rpartition(".")[0], *Source(read(path), package).top_level_imports}


def _unregister(name: str) -> ModuleType:
    """`from package import module` would find the package's attribute."""
    module = sys.modules.pop(name)
    package, _, attribute = name.rpartition(".")
    if getattr(sys.modules.get(package), "__dict__", {}).get(attribute) is module:
        delattr(sys.modules[package], attribute)
    return module


def _register(name: str, module: ModuleType) -> None:
    sys.modules[name] = module
    package, _, attribute = name.rpartition(".")
    if package in sys.modules:
        vars(sys.modules[package]).setdefault(attribute, module)


def _version(path: str) -> int:
    """0 while there is no file, as for a moment when an editor saves it."""
    try:
        return os.stat(path).st_mtime_ns
    except OSError:
        return 0


def _files_of(error: BaseException) -> set[str]:
    """A new module whose import has failed is not in `sys.modules`."""
    paths = [frame.filename for frame in traceback.extract_tb(error.__traceback__)]
    paths += [error.filename] if isinstance(error, SyntaxError) and error.filename else []
    return {path for path in paths if os.path.isfile(path) and local_modules.is_local(path)}
