"""Shipped modules under their original paths, for a cluster on the client's machine."""

from __future__ import annotations

import importlib.machinery
import importlib.util
import os
from collections.abc import Mapping
from types import CodeType


class Origins:
    """An import finder. The code is that of the archive, because the files may change while the job runs."""

    def __init__(self, directory: str, paths: Mapping[str, str]) -> None:
        """`paths` has the original path of each file in `directory`."""
        self._directory = directory
        self._paths = paths

    def find_spec(self, name: str, path: object = None, target: object = None) -> importlib.machinery.ModuleSpec | None:
        stem = name.replace(".", "/")
        for file in (f"{stem}/__init__.py", f"{stem}.py"):
            if file in self._paths:
                loader = CopyLoader(name, self._paths[file], os.path.join(self._directory, file))
                return importlib.util.spec_from_file_location(name, self._paths[file], loader=loader)
        return None


class CopyLoader(importlib.machinery.SourceFileLoader):
    def __init__(self, name: str, path: str, copy: str) -> None:
        super().__init__(name, path)
        self._copy = copy

    def get_code(self, fullname: str) -> CodeType:
        return compile(self.get_data(self._copy), self.path, "exec", dont_inherit=True)
