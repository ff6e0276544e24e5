"""The client's script and local modules in a worker: empty until their globals arrive, or imported from the archive."""

from __future__ import annotations

import ast
import functools
import importlib
import importlib.machinery
import importlib.util
import os
import sys
import threading
from collections.abc import Callable
from types import CodeType, ModuleType
from typing import Any

from ignareo import classes, loading
from ignareo.state import ABSENT, PYTHON, Imports, Name
from ignareo.worker import deviations
from ignareo.worker.namespaces import Namespace
from ignareo.worker.rerunning import WithoutCleanup

IMPORT_ATTRIBUTES = ("__file__", "__package__", "__path__", "__spec__")


class Modules:
    """An import finder. The code is that of the archive, because the files may change while the job runs.

    Guarded by: `_lock` for running a top level on demand, and Python's import locks otherwise.
    """

    def __init__(self, directory: str, manifest: dict[str, Any]) -> None:
        self._directory = directory
        self._paths: dict[str, str] = manifest["paths"]
        self._client_names: dict[str, list[str]] = manifest["modules"]
        self._imports = Imports(manifest["imports"])
        if manifest["python"] != PYTHON:
            self._imports = Imports.SCRIPT if manifest["script"] else Imports.MODULES
            deviations.report(deviations.OTHER_PYTHON, PYTHON)
        self._lock = threading.RLock()
        self._loaders: dict[str, _Loader] = {}
        self._namespaces: dict[str, Namespace] = {}
        self._imported: dict[str, dict[str, Any]] = {}
        # A top level that fails is not run again for each task.
        self._errors: dict[str, tuple[BaseException, Any]] = {}
        self.script = ModuleType(classes.SCRIPT if self.imports("__main__") else "__main__")
        self.script.__package__ = manifest["package"]
        self.script.__file__ = manifest["script_path"]
        if manifest["script"]:
            self.script.__file__ = self._loader("__main__", manifest["script"]).path
        self._adopt("__main__", self.script)

    def imports(self, module: str) -> bool:
        return Imports.of(module) <= self._imports or module not in self._client_names

    @property
    def namespaces(self) -> list[Namespace]:
        return list(self._namespaces.values())

    def preload(self, module: str) -> None:
        if module in self._client_names:
            self.namespace(module)

    def namespace(self, module: str) -> Namespace:
        loaded = importlib.import_module(module)
        if module not in self._namespaces:
            # It was imported before the archive was, as `sitecustomize` is.
            self._imported[module] = dict(vars(loaded))
            self._adopt(module, loaded)
        if self.imports(module):
            self._run_once(module)
        return self._namespaces[module]

    def imported(self, origin: Name) -> Any:
        """The value that running its module's top level gives to a global, or `ABSENT`."""
        module, name = origin
        self.namespace(module)
        return self._run_once(module).get(name, ABSENT)

    def find_spec(self, name: str, path: object = None, target: object = None) -> importlib.machinery.ModuleSpec | None:
        stem = name.replace(".", "/")
        for file in (f"{stem}/__init__.py", f"{stem}.py"):
            if file in self._paths:
                loader = self._loader(name, file)
                return importlib.util.spec_from_file_location(name, loader.path, loader=loader)
        return None

    def _loader(self, name: str, file: str) -> _Loader:
        copy = os.path.join(self._directory, file)
        original = self._paths.get(file)
        has_run_here = bool(original) and name in self._client_names
        loader = self._loaders[name] = _Loader(name, original or copy, copy, self._create, spares_files=has_run_here)
        return loader

    def _create(self, name: str, module: ModuleType) -> None:
        self._adopt(name, module)
        if self.imports(name):
            self._run(name, vars(module))

    def _adopt(self, name: str, module: ModuleType) -> None:
        self._namespaces[name] = Namespace(name, module, functools.partial(self._missing, name))

    def _missing(self, module: str, name: str) -> Any:
        """A global that the client has but did not send, because no code names it."""
        if module not in self._loaders or name not in self._client_names.get(module, ()):
            return ABSENT
        if not self.imports(module):
            deviations.report(deviations.LATE_IMPORT, name)
        return self._run_once(module).get(name, ABSENT)

    def _run_once(self, module: str) -> dict[str, Any]:
        """The script runs only on demand, because it may import what only the client has."""
        with self._lock:
            if module not in self._imported:
                scope = vars(sys.modules[module])
                if self.imports(module):
                    self._run(module, scope)
                else:
                    self._run_copy(module, scope)
            return self._imported[module]

    def _run_copy(self, module: str, scope: dict[str, Any]) -> None:
        """In the module itself, the top level would reset the globals of running tasks."""
        copy = {name: value for name, value in list(scope.items()) if name in IMPORT_ATTRIBUTES}
        copy["__name__"] = classes.SCRIPT if module == "__main__" else module
        self._run(module, copy)
        copy.update(self._namespaces[module].shipped())

    def _run(self, module: str, scope: dict[str, Any]) -> None:
        if module in self._errors:
            error, frames = self._errors[module]
            raise error.with_traceback(frames)
        # For circular imports.
        self._imported[module] = scope
        try:
            with loading.importing(os.path.basename(scope["__file__"])):
                exec(self._loaders[module].get_code(module), scope)
        except BaseException as error:
            self._errors[module] = (error, error.__traceback__)
            del self._imported[module]
            raise
        self._imported[module] = dict(scope)


class _Loader(importlib.machinery.SourceFileLoader):
    def __init__(
        self, name: str, path: str, copy: str, create: Callable[[str, ModuleType], None], *, spares_files: bool
    ) -> None:
        super().__init__(name, path)
        self._copy = copy
        self._spares_files = spares_files
        self._create = create

    def get_code(self, fullname: str) -> CodeType:
        tree: Any = ast.parse(self.get_data(self._copy), self.path)
        if self._spares_files:
            tree = WithoutCleanup().visit(tree)
        code: CodeType = compile(tree, self.path, "exec", dont_inherit=True)
        return code

    def exec_module(self, module: ModuleType) -> None:
        self._create(self.name, module)
