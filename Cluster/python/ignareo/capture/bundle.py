"""A program's own code as a zip archive that a node's Python can run."""

from __future__ import annotations

import hashlib
import importlib.machinery
import importlib.util
import io
import itertools
import json
import os
import pickle
import sys
import zipfile
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType

from ignareo.capture.program import Program
from ignareo.capture.sources import READS_ARGUMENTS, imports, read
from ignareo.futures import log
from ignareo.local_modules import LIBRARIES
from ignareo.state import PROTOCOL, PYTHON, Imports, Prelude
from ignareo.tasks import Code

PACKAGE = Path(__file__).absolute().parents[1]
BYTE_LIMIT = 16 << 20
DATA_BYTE_LIMIT = 8 << 20
DATA_FILE_LIMIT = 2_000
"""Of one package."""


def code_of(data: bytes) -> Code:
    return Code(hashlib.sha256(data).hexdigest(), data)


class Bundle:
    """The script, the local modules that are imported or that their source imports, and the `LIBRARIES`."""

    def __init__(self, program: Program) -> None:
        script = program.script
        self._files: dict[str, bytes] = {}
        self._paths: dict[str, str] = {}
        pending = [*program.modules, *imports(script.text, script.package)]
        seen = {"__main__"}
        while pending:
            name = pending.pop()
            if name not in seen and (spec := program.find_local(name)):
                self._add(spec)
                pending += imports(read(spec.origin or ""), spec.parent or "")
            seen.add(name)
        # A command line may hold secrets, so it leaves this machine only for code that may read it.
        reads_arguments = script.reads_arguments or any(map(READS_ARGUMENTS.search, self._files.values()))
        if script.is_importable:
            self._files[script.archive_name], self._paths[script.archive_name] = script.text, script.path
        self._manifest = {
            "python": PYTHON,
            "script": script.archive_name if script.is_importable else None,
            "script_path": script.path or None,
            "package": script.package,
            "arguments": sys.argv[1:] if reads_arguments or program.is_local else [],
            "modules": {name: _global_names(module) for name, module in program.modules.items()},
            # On this machine, modules keep their `__file__`, and so find their data files.
            "paths": {name: path if program.is_local else None for name, path in self._paths.items()},
        }
        if program.is_local:
            # Workers start sooner from the installed package, which has its bytecode.
            self._files["ignareo/__init__.py"] = b"__path__ = [%a]\n%b" % (
                str(PACKAGE),
                read(str(PACKAGE / "__init__.py")),
            )
        else:
            self._add_package_data()
            for spec in filter(None, map(importlib.util.find_spec, LIBRARIES)):
                self._add(spec)

    def archive(self, prelude: Prelude, imported: Imports, run: str | None) -> Code:
        """Archives that differ in `run` share no process."""
        entries = {f"code/{name}": data for name, data in self._files.items()}
        entries["manifest.json"] = json.dumps(
            {**self._manifest, "imports": imported, "run": run}, sort_keys=True
        ).encode()
        entries["prelude.pickle"] = pickle.dumps(prelude, PROTOCOL)
        entries["__main__.py"] = read(str(PACKAGE / "worker/bootstrap.py"))
        return code_of(_archive(entries))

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
        self._files[name], self._paths[name] = read(str(file)), os.path.abspath(file)


def _data_files(package: Path) -> Iterator[Path]:
    """Without hidden files, such as `.env`."""
    for directory, subdirectories, names in os.walk(package):
        subdirectories[:] = sorted(name for name in subdirectories if not name.startswith((".", "__pycache__")))
        files = (Path(directory, name) for name in sorted(names) if not name.startswith("."))
        yield from (file for file in files if file.suffix != ".py" and file.is_file() and os.access(file, os.R_OK))


def _global_names(module: ModuleType) -> list[str]:
    """Without submodules, which a worker imports by themselves."""
    return [name for name in list(vars(module)) if name[:2] != "__" and f"{module.__name__}.{name}" not in sys.modules]


def _archive(entries: dict[str, bytes]) -> bytes:
    """The same files give the same bytes."""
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
