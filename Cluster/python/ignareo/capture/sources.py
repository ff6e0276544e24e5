"""What a program's source shows without running it: its imports, and what its `__main__` block changes."""

from __future__ import annotations

import ast
import functools
import os
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from types import ModuleType

from ignareo.local_modules import is_local
from ignareo.state import Name

READS_ARGUMENTS = re.compile(rb"argv|parse_\w*args|docopt|getopt")
WRITE_MODE = re.compile(r"[wx][bt+]*")
MUTATORS = ("update", "setdefault", "append", "extend", "insert", "add", "remove", "discard", "pop", "clear", "mount")
DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)


class Source:
    """The source of a module."""

    def __init__(self, text: bytes, package: str) -> None:
        self.text = text
        self.package = package
        body = parse(text).body
        self.top_level = [node for node in body if not _is_main_block(node)]
        """What an import runs."""
        self._definitions = {node.name: node for node in self.top_level if isinstance(node, DEFINITIONS)}
        self.decorated = [name for name, node in self._definitions.items() if node.decorator_list]
        self._imports = [entry for node in _statements(body) for entry in _imported_by(node, package)]
        self.imported = dict(self._imports)
        """By the global that an import binds, the module and the name in it, which is empty for the module itself."""

    @property
    def top_level_imports(self) -> list[str]:
        return [
            *dict.fromkeys(name for node in _statements(self.top_level) for name in _modules_of(node, self.package))
        ]

    @property
    def run_so_far(self) -> list[ast.stmt]:
        """The statements and functions that have probably run before the first task."""
        return self._with_callees(self.top_level)

    @functools.cached_property
    def reassigned(self) -> set[str]:
        """The globals and attributes that any of its functions assigns."""
        nodes = [node for definition in self._definitions.values() for node in ast.walk(definition)]
        attributes = {
            node.attr for node in nodes if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)
        }
        return attributes.union(*(node.names for node in nodes if isinstance(node, ast.Global)))

    def function(self, name: str) -> ast.FunctionDef | None:
        found = self._definitions.get(name)
        return found if isinstance(found, ast.FunctionDef) else None

    def exporters(self, name: str) -> list[Name]:
        """Where `from ... import` may have got a global."""
        found = [
            (module, name if bound == "*" else one) for bound, (module, one) in self._imports if bound in (name, "*")
        ]
        return [entry for entry in found if entry[1]]

    def changed_by(self, statements: list[ast.stmt]) -> set[str]:
        """The globals that these statements, or the functions that they call, visibly assign or change."""
        job = self._with_callees(statements)
        return {
            *_assigned_in(ast.Module(statements, [])),
            *({root for root, _ in _mutations(job)} - self.imported.keys()),
            *(name for one in job for node in ast.walk(one) if isinstance(node, ast.Global) for name in node.names),
        }

    def _with_callees(self, statements: list[ast.stmt]) -> list[ast.stmt]:
        found = [node for node in statements if not isinstance(node, DEFINITIONS)]
        for node in found:
            callees = (self._definitions.get(name) for name in sorted(_called_in(node)))
            found += [callee for callee in callees if callee and callee not in found]
        return found


class Script(Source):
    """The program's `__main__`. A worker can import it only if it has a `__main__` block, which keeps the job out."""

    def __init__(self, module: ModuleType) -> None:
        path = getattr(module, "__file__", None) or ""
        super().__init__(read(path) if path and is_local(path) else b"", getattr(module, "__package__", None) or "")
        self.path = path and os.path.abspath(path)
        # A command often has the name of its package.
        name = os.path.basename(path) + ("" if path.endswith(".py") else ".script")
        self.archive_name = "/".join([*filter(None, self.package.split(".")), name])
        self._body = parse(self.text).body
        blocks = [node for node in self._body if _is_main_block(node)]
        # Another run of such statements would empty a file that the job is writing.
        self.is_importable = bool(blocks) and not any(map(overwrites_file, executed(self.top_level)))
        self.reads_arguments = any(READS_ARGUMENTS.search(ast.dump(one).encode()) for one in self.top_level)
        self._changed = self.changed_by(blocks)
        job = self._with_callees(blocks) if self.is_importable else self._body
        self.changed_attributes = {(root, path[0]) for root, path in _mutations(job) if path}
        """As in `settings.LIVE = False`."""

    @property
    def run_so_far(self) -> list[ast.stmt]:
        return self._with_callees(self._body)

    def defines(self, name: str) -> bool:
        """Whether an import gives a global the value that the job sees, as far as the source shows."""
        return self.is_importable and name not in self._changed


def read(path: str) -> bytes:
    return Path(path).read_bytes() if os.path.isfile(path) else b""


@functools.lru_cache(maxsize=256)
def parse(source: bytes) -> ast.Module:
    try:
        return ast.parse(source)
    except (SyntaxError, ValueError):  # Importing it raises that error.
        return ast.Module([], [])


@functools.lru_cache(maxsize=256)
def imports(source: bytes, package: str) -> list[str]:
    """All modules that the source may import, in functions too, with their parents."""
    return [name for node in ast.walk(parse(source)) for name in _modules_of(node, package)]


def _modules_of(node: ast.AST, package: str) -> Iterator[str]:
    names = [alias.name for alias in node.names] if isinstance(node, ast.Import) else []
    for parts in (name.split(".") for name in names or (".".join(one) for _, one in _imported_by(node, package))):
        yield from (".".join(parts[:end]) for end in range(1, len(parts) + 1))


def _imported_by(node: ast.AST, package: str) -> Iterator[tuple[str, Name]]:
    if isinstance(node, ast.Import):
        for alias in node.names:
            module = alias.name if alias.asname else alias.name.partition(".")[0]
            yield alias.asname or module, (module, "")
    elif isinstance(node, ast.ImportFrom) and (package or not node.level):
        base = package.rsplit(".", node.level - 1)[0] if node.level else ""
        module = ".".join(filter(None, (base, node.module)))
        yield from ((alias.asname or alias.name, (module, alias.name)) for alias in node.names)


def _statements(nodes: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """With those nested in them, outside of functions and classes."""
    for node in nodes:
        if not isinstance(node, (*DEFINITIONS, ast.expr)):
            yield node
            yield from _statements(ast.iter_child_nodes(node))


def dotted(node: ast.AST) -> list[str]:
    """The names in `a.b.c`; empty for any other expression."""
    if isinstance(node, ast.Attribute):
        return (path := dotted(node.value)) and [*path, node.attr]
    return [node.id] if isinstance(node, ast.Name) else []


def _is_main_block(node: ast.stmt) -> bool:
    return isinstance(node, ast.If) and any(map(_compares_with_main, ast.walk(node.test)))


def _compares_with_main(node: ast.AST) -> bool:
    if not isinstance(node, ast.Compare) or not isinstance(node.ops[0], (ast.Eq, ast.In)):
        return False
    parts = list(ast.walk(node))
    names_main = any(isinstance(part, ast.Constant) and part.value == "__main__" for part in parts)
    return names_main and any(isinstance(part, ast.Name) and part.id == "__name__" for part in parts)


def executed(statements: Iterable[ast.AST]) -> Iterator[ast.AST]:
    """Their parts, without the bodies of functions."""
    for node in statements:
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda)):
            yield from executed([node.args, *getattr(node, "decorator_list", ())])
        else:
            yield node
            yield from executed(ast.iter_child_nodes(node))


def overwrites_file(node: ast.AST) -> bool:
    if not isinstance(node, ast.Call):
        return False
    name = getattr(node.func, "attr", None) or getattr(node.func, "id", None)
    modes = [one.value for one in node.keywords if one.arg in ("mode", "filemode")]
    modes += node.args[:2] if name in ("open", "FileHandler") else []
    is_writing = any(isinstance(mode, ast.Constant) and WRITE_MODE.fullmatch(str(mode.value)) for mode in modes)
    return is_writing or name in ("write_text", "write_bytes")


def _called_in(node: ast.AST) -> set[str]:
    callees = [part.func for part in ast.walk(node) if isinstance(part, ast.Call)]
    return {callee.id for callee in callees if isinstance(callee, ast.Name)}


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
