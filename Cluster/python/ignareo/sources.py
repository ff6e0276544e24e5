"""What a program's source shows without running it: its imports, and what its `__main__` block changes."""

from __future__ import annotations

import ast
import os
import re
import symtable
import sysconfig
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from types import ModuleType

STANDARD_LIBRARY = os.path.realpath(sysconfig.get_path("stdlib")) + os.sep
READS_ARGUMENTS = re.compile(rb"argv|parse_\w*args|docopt|getopt")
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
        self.is_importable = bool(blocks)
        self.reads_arguments = bool(blocks) and any(READS_ARGUMENTS.search(ast.dump(one).encode()) for one in imported)
        self.hidden_names = _hidden_names(blocks, imported) if blocks else set()
        """What an import would lack or get wrong: the globals that the block sets, and the code that uses them."""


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


def _hidden_names(blocks: list[ast.stmt], imported: list[ast.stmt]) -> set[str]:
    definitions = {node.name: node for node in imported if isinstance(node, DEFINITIONS)}
    calls = {name: _called_in([node]) for name, node in definitions.items()}
    called = [definitions[name] for name in _reachable(_called_in(blocks), calls) & definitions.keys()]
    changed = {
        *(name for block in blocks for name in _assigned_in(block)),
        # A module is not pickled with its state, so `os.environ["A"] = ...` is no reason to pickle what uses `os`.
        *(set(_mutated_in([*blocks, *called])) - _imported_in(imported)),
        *(_imported_in(blocks) - _imported_in(node for node in imported if not isinstance(node, DEFINITIONS))),
        *(name for one in called for node in ast.walk(one) if isinstance(node, ast.Global) for name in node.names),
    }
    users: dict[str, set[str]] = {}
    for scope in symtable.symtable(ast.unparse(ast.Module(imported, [])), "script", "exec").get_children():
        for name in _globals_of(scope):
            users.setdefault(name, set()).add(scope.get_name())
    return _reachable(changed, users)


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


def _mutated_in(nodes: Iterable[ast.AST]) -> Iterator[str]:
    """As in `CONFIG["live"] = False` or `SESSION.headers.update(...)`."""
    for part in (part for node in nodes for part in ast.walk(node)):
        if not isinstance(part, (ast.Attribute, ast.Subscript)):
            continue
        if isinstance(part.ctx, ast.Load) and getattr(part, "attr", None) not in MUTATORS:
            continue
        target = part.value
        while isinstance(target, (ast.Attribute, ast.Subscript)):
            target = target.value
        if isinstance(target, ast.Name):
            yield target.id


def _globals_of(scope: symtable.SymbolTable) -> Iterator[str]:
    yield from (symbol.get_name() for symbol in scope.get_symbols() if symbol.is_global())
    for child in scope.get_children():
        yield from _globals_of(child)
