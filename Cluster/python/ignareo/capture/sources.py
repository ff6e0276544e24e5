"""What a program's source shows without running it: its imports, and what its `__main__` block changes."""

from __future__ import annotations

import ast
import functools
import os
import re
import symtable
import sysconfig
import uuid
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from types import ModuleType

from ignareo.pickling import Overrides

STANDARD_LIBRARY = os.path.realpath(sysconfig.get_path("stdlib")) + os.sep
READS_ARGUMENTS = re.compile(rb"argv|parse_\w*args|docopt|getopt")
WRITE_MODE = re.compile(r"[wx][bt+]*")
MUTATORS = ("update", "setdefault", "append", "extend", "insert", "add", "remove", "discard", "pop", "clear", "mount")
DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)


class Script:
    """The program's `__main__`. A worker imports it only if it has a `__main__` block, which keeps the job out."""

    def __init__(self, module: ModuleType) -> None:
        self.package = getattr(module, "__package__", None) or ""
        path = getattr(module, "__file__", None) or ""
        self.path = os.path.abspath(path)
        self.source = Path(path).read_bytes() if path and is_local(path) and os.path.isfile(path) else b""
        # A command often has the name of its package.
        name = os.path.basename(path) + ("" if path.endswith(".py") else ".script")
        self.archive_name = "/".join([*filter(None, self.package.split(".")), name])
        body = parse(self.source).body
        blocks = [node for node in body if _is_main_block(node)]
        imported = [node for node in body if node not in blocks]
        self._module = module
        # Another run of such statements would empty a file that the job is writing.
        self.is_importable = bool(blocks) and not any(map(_overwrites_file, _executed(imported)))
        self.reads_arguments = bool(blocks) and any(READS_ARGUMENTS.search(ast.dump(one).encode()) for one in imported)
        job = _job(blocks, imported) if self.is_importable else body
        self._changed = _changed_globals(blocks, job, imported) if self.is_importable else set()
        self._needs = _needs(self._changed, imported) if self.is_importable else {}
        self._attributes = sorted({(root, path[0]) for root, path in _mutations(job) if path})
        self.run_id = uuid.uuid4().hex if self._needs or self.common_overrides() else None
        """Overrides change a process for all its tasks, so a program that has any shares none with other runs."""

    def defines(self, name: str) -> bool:
        return self.is_importable and name not in self._changed

    def overrides_for(self, names: Iterable[str]) -> Overrides:
        current = vars(self._module)
        return {
            ("__main__", one): current[one] for name in names for one in self._needs.get(name, ()) if one in current
        }

    def common_overrides(self) -> Overrides:
        """The attributes of local modules that the job sets, as in `settings.LIVE = False`."""
        modules = ((vars(self._module).get(root), name) for root, name in self._attributes)
        return {
            (module.__name__, name): vars(module)[name]
            for module, name in modules
            if type(module) is ModuleType and name in vars(module) and _is_local_module(module)
        }


@functools.lru_cache(maxsize=256)
def _is_local_module(module: ModuleType) -> bool:
    path = getattr(module, "__file__", None)
    return path is not None and is_local(path)


def is_local(path: str) -> bool:
    path = os.path.realpath(path)
    return not path.startswith(STANDARD_LIBRARY) and not {"site-packages", "dist-packages"} & set(path.split(os.sep))


def parse(source: bytes) -> ast.Module:
    try:
        return ast.parse(source)
    except (SyntaxError, ValueError):  # Importing it raises that error.
        return ast.Module([], [])


def imports(source: bytes, package: str) -> Iterator[str]:
    """All modules that the source may import, in functions too, with their parents."""
    for node in ast.walk(parse(source)):
        names = []
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and (package or not node.level):
            base = package.rsplit(".", node.level - 1)[0] if node.level else ""
            names = [".".join(filter(None, (base, node.module, alias.name))) for alias in node.names]
        for parts in (name.split(".") for name in names):
            yield from (".".join(parts[:end]) for end in range(1, len(parts) + 1))


def _is_main_block(node: ast.stmt) -> bool:
    return isinstance(node, ast.If) and any(map(_compares_with_main, ast.walk(node.test)))


def _compares_with_main(node: ast.AST) -> bool:
    if not isinstance(node, ast.Compare) or not isinstance(node.ops[0], (ast.Eq, ast.In)):
        return False
    parts = list(ast.walk(node))
    names_main = any(isinstance(part, ast.Constant) and part.value == "__main__" for part in parts)
    return names_main and any(isinstance(part, ast.Name) and part.id == "__name__" for part in parts)


def _executed(statements: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """Their parts, without the bodies of functions."""
    for node in statements:
        if not isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)):
            yield node
            yield from _executed(ast.iter_child_nodes(node))


def _overwrites_file(node: ast.AST) -> bool:
    if not isinstance(node, ast.Call):
        return False
    name = getattr(node.func, "attr", None) or getattr(node.func, "id", None)
    modes = [one.value for one in node.keywords if one.arg in ("mode", "filemode")]
    modes += node.args[:2] if name in ("open", "FileHandler") else []
    is_writing = any(isinstance(mode, ast.Constant) and WRITE_MODE.fullmatch(str(mode.value)) for mode in modes)
    return is_writing or name in ("write_text", "write_bytes")


def _job(blocks: list[ast.stmt], imported: list[ast.stmt]) -> list[ast.stmt]:
    """The `__main__` blocks, and the functions that they call."""
    definitions = {node.name: node for node in imported if isinstance(node, DEFINITIONS)}
    calls = {name: _called_in([node]) for name, node in definitions.items()}
    return [*blocks, *(definitions[name] for name in _reachable(_called_in(blocks), calls) & definitions.keys())]


def _changed_globals(blocks: list[ast.stmt], job: list[ast.stmt], imported: list[ast.stmt]) -> set[str]:
    """What an import would lack or get wrong."""
    modules = _imported_in(node for node in imported if not isinstance(node, DEFINITIONS))
    return {
        *(name for block in blocks for name in _assigned_in(block)),
        *({root for root, _ in _mutations(job)} - modules),
        *(_imported_in(blocks) - modules),
        *(name for one in job for node in ast.walk(one) if isinstance(node, ast.Global) for name in node.names),
    }


def _needs(changed: set[str], imported: list[ast.stmt]) -> dict[str, list[str]]:
    """By function or class, the changed globals that it uses, also through others."""
    uses: dict[str, set[str]] = {}
    for scope in symtable.symtable(ast.unparse(ast.Module(imported, [])), "script", "exec").get_children():
        uses.setdefault(scope.get_name(), set()).update(_globals_of(scope))
    for node in _executed(imported):
        # An instance, or a table of functions, leads to code as well.
        if isinstance(node, (ast.Assign, ast.AnnAssign)):
            names = [part for part in ast.walk(node) if isinstance(part, ast.Name)]
            for target in (name for name in names if isinstance(name.ctx, ast.Store)):
                uses.setdefault(target.id, set()).update(name.id for name in names if name is not target)
    return {name: sorted(found) for name in uses if (found := _reachable(uses[name], uses) & changed)}


def _reachable(names: set[str], edges: Mapping[str, set[str]]) -> set[str]:
    found: set[str] = set()
    while names:
        found |= names
        names = {other for name in names for other in edges.get(name, ())} - found
    return found


def _called_in(nodes: Iterable[ast.AST]) -> set[str]:
    callees = [part.func for node in nodes for part in ast.walk(node) if isinstance(part, ast.Call)]
    return {callee.id for callee in callees if isinstance(callee, ast.Name)}


def _imported_in(nodes: Iterable[ast.AST]) -> set[str]:
    aliases = [part for node in nodes for part in ast.walk(node) if isinstance(part, ast.alias)]
    return {(alias.asname or alias.name).partition(".")[0] for alias in aliases}


def _assigned_in(node: ast.AST) -> Iterator[str]:
    for child in ast.iter_child_nodes(node):
        if isinstance(child, DEFINITIONS):
            yield child.name
        elif isinstance(child, ast.Name) and isinstance(child.ctx, ast.Store):
            yield child.id
        elif not isinstance(child, ast.comprehension):
            yield from _assigned_in(child)


def _mutations(nodes: Iterable[ast.AST]) -> Iterator[tuple[str, list[str]]]:
    """As in `CONFIG["live"] = False` or `SESSION.headers.update(...)`: the first name, and the attributes after it."""
    for part in (part for node in nodes for part in ast.walk(node)):
        if not isinstance(part, (ast.Attribute, ast.Subscript)):
            continue
        is_read = isinstance(part.ctx, ast.Load)
        if is_read and getattr(part, "attr", None) not in MUTATORS:
            continue
        target: ast.expr = part.value if is_read else part
        path: list[str] = []
        while isinstance(target, (ast.Attribute, ast.Subscript)):
            path[:0] = [target.attr] if isinstance(target, ast.Attribute) else []
            target = target.value
        if isinstance(target, ast.Name):
            yield target.id, path


def _globals_of(scope: symtable.SymbolTable) -> Iterator[str]:
    yield from (symbol.get_name() for symbol in scope.get_symbols() if symbol.is_global())
    for child in scope.get_children():
        yield from _globals_of(child)
