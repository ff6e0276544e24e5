"""The statements with which a module configures libraries, as settings for a worker."""

from __future__ import annotations

import ast
import copy
import functools
import os
import re
import sys
from collections.abc import Callable, Iterator
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from ignareo.capture.program import Program
from ignareo.capture.sources import dotted, executed, overwrites_file
from ignareo.worker import rebuilding

CONFIGURING_FUNCTIONS = re.compile(
    r"(?!(atexit|os|signal|gevent|multiprocessing|socket|urllib)\.).*\."
    r"((set|install|register|configure|enable|disable|patch|inject)\w*"
    r"|init|use|apply|filterwarnings|simplefilter|load_dotenv|field_size_limit|add_type|addLevelName)"
)
"""Functions whose effect stays in a library, where no pickle can reach it. A worker repeats their top-level calls."""
CONFIGURING_METHODS = re.compile(r"(os\.environ|sys\.path)\.\w+|loguru\.logger\.(add|remove|configure)")
QUERIES = re.compile(
    r"hasattr|range|getenv|(os\.path|os\.environ|platform)\.\w+|.*\.(getenv|items|exists|is_dir|startswith)"
)
"""Calls without an effect, which the condition or loop around a repeated statement may have."""
INHERITED = ("os.environ", "sys.path", "dotenv.load_dotenv")
"""A local cluster gets the outcome in `Process`."""


class Setting(NamedTuple):
    label: str
    apply: Callable[[], object] | None
    """None if a worker cannot repeat it."""
    module: str | None = None
    """The module whose top level makes it."""
    substitute: Callable[[], object] | None = None
    """For when `apply` cannot be pickled."""


class Statements:
    """Of one module."""

    def __init__(self, program: Program, module: str) -> None:
        self._program = program
        self._module = module
        self._source = program.sources[module]
        self._scope = vars(program.modules[module])

    def repeated(self) -> Iterator[Setting]:
        path = self._scope.get("__file__", "")
        for statement, variables in self._with_setup_functions():
            label = f"line {statement.lineno} of {os.path.basename(path)}"
            if not all(_is_repeatable(node, variables) for node in ast.walk(statement)):
                yield Setting(label, None)
                continue
            wrapper: Any = ast.parse("def setting(): pass")
            wrapper.body[0].body = [statement]
            compiled = compile(ast.fix_missing_locations(wrapper), path, "exec", dont_inherit=True)
            (code,) = (one for one in compiled.co_consts if isinstance(one, CodeType))
            yield Setting(label, FunctionType(code, self._scope), self._module)

    def _with_setup_functions(self) -> Iterator[tuple[ast.stmt, set[str]]]:
        """Also those of a function that the top level calls, each with the local variables that a worker lacks."""
        for statement in self._source.top_level:
            yield from ((one, set()) for one in self._configuring([statement]))
            call = getattr(statement, "value", None)
            if isinstance(call, ast.Call) and (function := self._source.function(".".join(dotted(call.func)))):
                nodes = list(ast.walk(function))
                variables = {
                    node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)
                }
                variables |= {node.arg for node in nodes if isinstance(node, ast.arg)}
                end = min((node.lineno for node in nodes if isinstance(node, ast.Return)), default=sys.maxsize)
                yield from ((one, variables) for one in self._configuring(function.body) if one.lineno < end)

    def assigned(self) -> Iterator[Setting]:
        """The current values of attributes such as `stripe.api_key`."""
        nodes = [node for one in self._source.run_so_far for node in ast.walk(one) if isinstance(node, ast.Assign)]
        for node, path in ((one, self._library_path(target)) for one in nodes for target in one.targets):
            if len(path) < 2 or path[0] == "sys" or self._is_repeated_assignment(node):
                continue
            # The longest prefix that is a module, because a package may not import its submodules.
            end = max(end for end in range(1, len(path)) if ".".join(path[:end]) in sys.modules)
            try:
                value = functools.reduce(getattr, path[end:], sys.modules[".".join(path[:end])])
            except Exception:  # The assignment has not run.
                continue
            apply = functools.partial(rebuilding.set_attribute, ".".join(path[:end]), path[end:], value)
            yield Setting(".".join(path), apply, self._module if node in self._top_level_nodes else None)

    @functools.cached_property
    def _top_level_nodes(self) -> set[ast.AST]:
        return set(executed(self._source.top_level))

    def _configuring(self, statements: list[ast.stmt]) -> list[ast.stmt]:
        """With the conditions around them."""
        kept: list[ast.stmt] = []
        for statement in statements:
            if isinstance(statement, (ast.If, ast.For)):
                body, orelse = self._configuring(statement.body), self._configuring(statement.orelse)
                if body or orelse:
                    pruned = copy.copy(statement)
                    pruned.body, pruned.orelse = body or [ast.Pass()], orelse
                    kept.append(pruned)
            elif isinstance(statement, ast.Try):
                kept += self._configuring(statement.body + statement.orelse)
            elif isinstance(statement, ast.Assign) and self._is_repeated_assignment(statement):
                kept.append(statement)
            elif isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Call):
                kept += [statement] if self._is_repeated_call(statement.value) else []
        return kept

    def _is_repeated_call(self, call: ast.Call) -> bool:
        callee = dotted(call.func)
        if callee == ["setattr"]:
            return any(map(self._library_path, call.args[:1]))
        # Tasks on a remote node need the directory there.
        if getattr(call.func, "attr", None) in ("mkdir", "makedirs"):
            return not self._program.is_local and (self._module != "__main__" or self._program.script.is_importable)
        *receiver, name = self._library_path(call.func) or [""]
        owner = sys.modules.get(".".join(receiver[:-1]))
        if name == "update" and owner and isinstance(vars(owner).get(receiver[-1]), dict):
            return True
        # A method of another object, such as `Customer.set_plan`, may send a request.
        is_function = ".".join(receiver) in sys.modules
        return bool(
            (CONFIGURING_FUNCTIONS if is_function else CONFIGURING_METHODS).fullmatch(".".join([*receiver, name]))
        )

    def _is_repeated_assignment(self, statement: ast.Assign) -> bool:
        """As `os.environ["TZ"] = ...`; and on a remote cluster, as `stripe.api_key = os.environ["KEY"]`."""
        containers = [self._library_path(one.value) for one in statement.targets if isinstance(one, ast.Subscript)]
        if any(path and path != ["sys", "modules"] for path in containers):
            return True
        if not any(map(self._library_path, statement.targets)):
            return False
        use = self._program.environment_use(self._module)
        return use is not None and statement in self._top_level_nodes and use.is_read_by(ast.walk(statement))

    def _library_path(self, node: ast.AST) -> list[str]:
        """The full name of an attribute of an installed module; empty for anything else."""
        root, *rest = dotted(node) or [""]
        is_rebinding = isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)
        if is_rebinding or root not in self._source.imported or root not in self._scope:
            return []
        module, name = self._source.imported[root]
        path = [*module.split("."), *filter(None, [name]), *rest]
        is_own = any(".".join(path[:end]) in self._program.modules for end in range(len(path)))
        is_inherited = self._program.is_local and ".".join(path[:2]) in INHERITED
        return [] if is_own or is_inherited or path[0] not in sys.modules else path


def _is_repeatable(node: ast.AST, local_variables: set[str]) -> bool:
    if isinstance(node, (ast.If, ast.For)):
        header = ast.walk(node.test if isinstance(node, ast.If) else node.iter)
        return all(QUERIES.fullmatch(ast.unparse(one.func)) for one in header if isinstance(one, ast.Call))
    return not overwrites_file(node) and not (isinstance(node, ast.Name) and node.id in local_variables)
