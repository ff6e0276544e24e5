"""A program's own code as a zip archive that a node's Python can run."""

from __future__ import annotations

import ast
import hashlib
import importlib.machinery
import importlib.util
import io
import json
import os
import sys
import sysconfig
import zipfile
from collections.abc import Iterator
from pathlib import Path
from types import ModuleType

from ignareo.tasks import Code

BYTE_LIMIT = 16 << 20
LIBRARIES = ("ignareo", "cloudpickle")
"""Shipped wherever they are installed, so that nodes need neither, and have the client's versions."""
STANDARD_LIBRARY = os.path.realpath(sysconfig.get_path("stdlib")) + os.sep


def code_of(data: bytes) -> Code:
    return Code(hashlib.sha256(data).hexdigest(), data)


class Script:
    """The program's `__main__`. A worker imports it only if it has a `__main__` block, which keeps the job out."""

    def __init__(self, module: ModuleType) -> None:
        self.package = getattr(module, "__package__", None) or ""
        path = getattr(module, "__file__", None) or ""
        self.source = Path(path).read_bytes() if path and _is_local(path) and os.path.isfile(path) else b""
        self.archive_name = "/".join([*filter(None, self.package.split(".")), os.path.basename(path)])
        blocks = [node for node in _parse(self.source).body if _is_main_block(node)]
        self.is_importable = bool(blocks)
        self.hidden_names = {name for block in blocks for name in _defined_in(block)}
        """What the `__main__` block defines, which an import does not."""


class Bundle:
    """The script, the local modules that are imported or that their source imports, and the `LIBRARIES`."""

    def __init__(self, script: Script) -> None:
        self._files: dict[str, bytes] = {}
        self._specs, compiled = _local_modules()
        self._module_count = len(sys.modules)
        pending = [*self._specs, *_imports(script.source, script.package)]
        seen: set[str] = set()
        excluded = {*LIBRARIES, *compiled}
        while pending:
            name = pending.pop()
            if name in seen or name.partition(".")[0] in excluded:
                continue
            seen.add(name)
            spec = _find(name)
            if spec is not None and spec.origin and spec.origin.endswith(".py") and _is_local(spec.origin):
                self._add(spec)
                pending += _imports(Path(spec.origin).read_bytes(), spec.parent or "")
        for spec in filter(None, map(importlib.util.find_spec, LIBRARIES)):
            self._add(spec)
        manifest = {"script": script.archive_name if script.is_importable else None, "package": script.package}
        entries = {f"code/{name}": data for name, data in self._files.items()}
        if script.is_importable:
            entries[f"code/{script.archive_name}"] = script.source
        entries["manifest.json"] = json.dumps(manifest).encode()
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
            self._files[f"{path}.py"] = origin.read_bytes()
        elif f"{path}/__init__.py" not in self._files:
            for directory, subdirectories, names in os.walk(origin.parent):
                subdirectories[:] = [name for name in subdirectories if Path(directory, name, "__init__.py").exists()]
                for file in (Path(directory, name) for name in names if name.endswith(".py")):
                    if file.is_file():
                        self._files[f"{path}/{file.relative_to(origin.parent)}"] = file.read_bytes()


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


def _is_local(path: str) -> bool:
    path = os.path.realpath(path)
    return not path.startswith(STANDARD_LIBRARY) and not {"site-packages", "dist-packages"} & set(path.split(os.sep))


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
            verdicts[directory] = _is_local(spec.origin)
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
    try:
        return importlib.machinery.PathFinder.find_spec(name, package.submodule_search_locations if package else None)
    except KeyError:  # A namespace package inside of a package that is not imported.
        return None


def _parse(source: bytes) -> ast.Module:
    try:
        return ast.parse(source)
    except (SyntaxError, ValueError):  # Whoever imports it gets that error.
        return ast.Module([], [])


def _imports(source: bytes, package: str) -> Iterator[str]:
    """All modules that the source may import, in functions too, with their parents."""
    for node in ast.walk(_parse(source)):
        names = []
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and (package or not node.level):
            base = package.rsplit(".", node.level - 1)[0] if node.level else ""
            names = [".".join(filter(None, (base, node.module, alias.name))) for alias in node.names]
        for parts in (name.split(".") for name in names):
            yield from (".".join(parts[:end]) for end in range(1, len(parts) + 1))


def _is_main_block(node: ast.stmt) -> bool:
    if not isinstance(node, ast.If):
        return False
    parts = list(ast.walk(node.test))
    names_main = any(isinstance(part, ast.Constant) and part.value == "__main__" for part in parts)
    return names_main and any(isinstance(part, ast.Name) and part.id == "__name__" for part in parts)


def _defined_in(node: ast.AST) -> Iterator[str]:
    for child in ast.iter_child_nodes(node):
        if isinstance(child, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
            yield child.name
        elif isinstance(child, ast.Name) and isinstance(child.ctx, ast.Store):
            yield child.id
        else:
            yield from _defined_in(child)
