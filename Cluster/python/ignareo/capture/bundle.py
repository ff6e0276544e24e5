"""A program's own code as a zip archive that a node's Python can run."""

from __future__ import annotations

import hashlib
import importlib.machinery
import importlib.util
import io
import itertools
import json
import logging
import os
import sys
import zipfile
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType
from typing import Any

from ignareo.futures import log
from ignareo.sources import READS_ARGUMENTS, Script, imports, is_local
from ignareo.tasks import Code

BYTE_LIMIT = 16 << 20
DATA_BYTE_LIMIT = 8 << 20
DATA_FILE_LIMIT = 2_000
"""Of one package."""
LIBRARIES = ("ignareo", "cloudpickle")
"""Shipped wherever they are installed, so that nodes need neither, and have the client's versions."""


def code_of(data: bytes) -> Code:
    return Code(hashlib.sha256(data).hexdigest(), data)


class Bundle:
    """The script, the local modules that are imported or that their source imports, and the `LIBRARIES`."""

    def __init__(self, script: Script, *, keeps_paths: bool) -> None:
        """`keeps_paths` is for nodes on this machine: modules keep their `__file__`, and so find their data files."""
        self._files: dict[str, bytes] = {}
        self._paths: dict[str, str] = {}
        self._specs, compiled = _local_modules()
        self._module_count = len(sys.modules)
        pending = [*self._specs, *imports(script.source, script.package)]
        seen: set[str] = set()
        excluded = {*LIBRARIES, *compiled}
        while pending:
            name = pending.pop()
            if name in seen or name.partition(".")[0] in excluded:
                continue
            seen.add(name)
            spec = _find(name)
            if spec is not None and spec.origin and spec.origin.endswith(".py") and is_local(spec.origin):
                self._add(spec)
                pending += imports(Path(spec.origin).read_bytes(), spec.parent or "")
        # Each command line needs its own archive and processes, so only code that may read it gets it.
        reads_arguments = script.reads_arguments or any(map(READS_ARGUMENTS.search, self._files.values()))
        manifest = {
            "script": script.archive_name if script.is_importable else None,
            "package": script.package,
            "arguments": sys.argv[1:] if reads_arguments else [],
            "run": script.run_id,
            "logging": _logging_configuration(),
            "paths": {**self._paths, script.archive_name: script.path} if keeps_paths else {},
        }
        if not keeps_paths:
            self._add_package_data()
        for spec in filter(None, map(importlib.util.find_spec, LIBRARIES)):
            self._add(spec)
        entries = {f"code/{name}": data for name, data in self._files.items()}
        if script.is_importable:
            entries[f"code/{script.archive_name}"] = script.source
        entries["manifest.json"] = json.dumps(manifest, sort_keys=True).encode()
        entries["__main__.py"] = self._files["ignareo/worker/bootstrap.py"]
        self.code = code_of(_archive(entries))

    def is_outdated(self, module: str) -> bool:
        """Whether a local module was imported since, or this one was reloaded."""
        if module in self._specs and getattr(sys.modules.get(module), "__spec__", None) is not self._specs[module]:
            return True
        if len(sys.modules) == self._module_count:
            return False
        self._module_count = len(sys.modules)
        return not _local_modules()[0].keys() <= self._specs.keys()

    def _add(self, spec: importlib.machinery.ModuleSpec) -> None:
        """A package goes whole, because it may import its parts by computed names."""
        path, origin = spec.name.replace(".", "/"), Path(spec.origin or "")
        if spec.submodule_search_locations is None:
            self._add_file(f"{path}.py", origin)
        elif f"{path}/__init__.py" not in self._files:
            for directory, subdirectories, names in os.walk(origin.parent):
                subdirectories[:] = [name for name in subdirectories if Path(directory, name, "__init__.py").exists()]
                for file in (Path(directory, name) for name in names if name.endswith(".py")):
                    if file.is_file():
                        self._add_file(f"{path}/{file.relative_to(origin.parent)}", file)

    def _add_package_data(self) -> None:
        """The smallest files first, so that a large download in a package's directory does not displace templates."""
        sizes = {}
        packages = {os.path.dirname(name) for name in self._paths if name.endswith("/__init__.py")}
        for package in sorted(name for name in packages if os.path.dirname(name) not in packages):
            directory = Path(self._paths[f"{package}/__init__.py"]).parent
            for file in itertools.islice(_data_files(directory), DATA_FILE_LIMIT):
                sizes[f"{package}/{file.relative_to(directory)}", file] = file.stat().st_size
        ordered = sorted(sizes, key=lambda entry: (sizes[entry], entry))
        for (name, file), total in zip(ordered, itertools.accumulate(sizes[entry] for entry in ordered)):
            if total > DATA_BYTE_LIMIT:
                log.warning("package data exceeds %d MiB: %s and larger files are skipped", DATA_BYTE_LIMIT >> 20, name)
                break
            self._files[name] = file.read_bytes()

    def _add_file(self, name: str, file: Path) -> None:
        self._files[name], self._paths[name] = file.read_bytes(), os.path.abspath(file)


def _data_files(package: Path) -> Iterator[Path]:
    """Without hidden files, such as `.env`."""
    for directory, subdirectories, names in os.walk(package):
        subdirectories[:] = sorted(name for name in subdirectories if not name.startswith((".", "__pycache__")))
        files = (Path(directory, name) for name in sorted(names) if not name.startswith("."))
        yield from (file for file in files if file.suffix != ".py" and file.is_file() and os.access(file, os.R_OK))


def _logging_configuration() -> dict[str, Any] | None:
    """Arguments for `logging.basicConfig`, because most scripts call that in their `__main__` block."""
    root = logging.getLogger()
    if not root.handlers:
        return None
    return {"level": root.level, "format": getattr(root.handlers[0].formatter, "_fmt", None) or "%(message)s"}


def _archive(entries: dict[str, bytes]) -> bytes:
    """The same files give the same bytes, so that a node keeps one copy for all runs."""
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name in sorted(entries):
            archive.writestr(zipfile.ZipInfo(name), entries[name], zipfile.ZIP_DEFLATED, compresslevel=1)
    if buffer.tell() > BYTE_LIMIT:
        largest = max(entries, key=lambda name: len(entries[name])).removeprefix("code/")
        raise ValueError(
            f"the program's local modules take more than {BYTE_LIMIT >> 20} MiB, the largest being {largest}; "
            "install the large ones as packages, here and on the nodes"
        )
    return buffer.getvalue()


def _local_modules() -> tuple[dict[str, importlib.machinery.ModuleSpec], set[str]]:
    """Those that are imported; and the packages with compiled parts, which must be installed on the nodes."""
    found, compiled = {}, set()
    verdicts: dict[str, bool] = {}
    for name, module in list(sys.modules.items()):
        spec = vars(module).get("__spec__") if isinstance(module, ModuleType) else None
        if spec is None or spec.name != name or not spec.has_location or name.partition(".")[0] in LIBRARIES:
            continue
        directory = os.path.dirname(spec.origin)
        if directory not in verdicts:
            verdicts[directory] = is_local(spec.origin)
        if verdicts[directory] and spec.origin.endswith(".py"):
            found[name] = spec
        elif verdicts[directory]:
            compiled.add(name.partition(".")[0])
    return found, compiled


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
