"""The state of libraries that a forked child would inherit, as callables that a worker runs when it starts."""

from __future__ import annotations

import ast
import functools
import logging
import os
import re
import socket
import sys
from collections.abc import Callable, Iterator, Mapping
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from ignareo.capture.program import Program
from ignareo.capture.sources import dotted, executed
from ignareo.state import Process
from ignareo.worker import rebuilding

CONFIGURING = re.compile(
    r"(os\.environ|sys\.path|loguru\.logger(?=\.(add|remove)$))\.\w+"
    r"|(?!(atexit|os|signal|gevent|multiprocessing)\.).*\."
    r"((set|install|register|configure|enable|disable|patch|inject)\w*"
    r"|init|use|apply|filterwarnings|simplefilter|load_dotenv|field_size_limit|add_type|addLevelName)"
)
"""Functions whose effect stays in a library, where no pickle can reach it. A worker repeats their top-level calls."""
INHERITED = ("os.environ", "sys.path", "dotenv.load_dotenv")
"""A local cluster gets the outcome in `Process`."""
LOGGER_ATTRIBUTES = ("level", "propagate", "disabled", "filters")


class Setting(NamedTuple):
    label: str
    apply: Callable[[], object]
    module: str | None = None
    """The module whose top level makes it."""
    substitute: Callable[[], object] | None = None
    """For when `apply` cannot be pickled."""


def process(inherited: Mapping[str, str]) -> Process:
    """`inherited` is the environment with which the local cluster was started."""
    names = sorted({*inherited, *os.environ})
    changes = {name: os.environ.get(name) for name in names if os.environ.get(name) != inherited.get(name)}
    return Process(os.getcwd(), [os.fspath(entry) for entry in sys.path], changes)


def settings(program: Program) -> Iterator[Setting]:
    # `sys.modules` has modules in the order in which their imports ended, except for the script.
    modules = [_Statements(program, name) for name in sorted(program.modules, key=lambda name: name == "__main__")]
    for module in modules:
        yield from module.repeated()
    for module in modules:
        yield from module.assigned()
    if timeout := socket.getdefaulttimeout():
        yield Setting("the default timeout", functools.partial(socket.setdefaulttimeout, timeout))
    for logger in (logging.root, *list(logging.root.manager.loggerDict.values())):
        if isinstance(logger, logging.Logger) and _is_configured(logger):
            handlers = [one if _travels(one, program) else _printing(one) for one in logger.handlers]
            plain = _configuring(logger, handlers=list(map(_printing, logger.handlers)), filters=[])
            yield Setting(f"the logger {logger.name}", _configuring(logger, handlers=handlers), substitute=plain)


class _Statements:
    """The statements with which one module configures libraries."""

    def __init__(self, program: Program, module: str) -> None:
        self._program = program
        self._module = module
        self._source = program.sources[module]
        self._scope = vars(program.modules[module])

    def repeated(self) -> Iterator[Setting]:
        for statement in self._configuring(self._source.top_level):
            wrapper: Any = ast.parse("def setting(): pass")
            wrapper.body[0].body = [statement]
            path = self._scope.get("__file__", "")
            compiled = compile(ast.fix_missing_locations(wrapper), path, "exec", dont_inherit=True)
            (code,) = (one for one in compiled.co_consts if isinstance(one, CodeType))
            label = f"line {statement.lineno} of {os.path.basename(path)}"
            yield Setting(label, FunctionType(code, self._scope), self._module)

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
            if isinstance(statement, ast.If):
                body, orelse = self._configuring(statement.body), self._configuring(statement.orelse)
                if body or orelse:
                    kept.append(ast.copy_location(ast.If(statement.test, body or [ast.Pass()], orelse), statement))
            elif isinstance(statement, ast.Try):
                kept += self._configuring(statement.body + statement.orelse)
            elif isinstance(statement, ast.Assign) and self._is_repeated_assignment(statement):
                kept.append(statement)
            elif isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Call):
                kept += [statement] if CONFIGURING.fullmatch(".".join(self._library_path(statement.value.func))) else []
        return kept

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


def _is_configured(logger: logging.Logger) -> bool:
    has_output = any(not isinstance(handler, logging.NullHandler) for handler in logger.handlers)
    has_level = logger.level != (logging.WARNING if logger is logging.root else logging.NOTSET)
    return has_output or has_level or logger.disabled or not logger.propagate or bool(logger.filters)


def _configuring(logger: logging.Logger, **overrides: Any) -> Callable[[], object]:
    attributes = {name: getattr(logger, name) for name in LOGGER_ATTRIBUTES} | overrides
    return functools.partial(rebuilding.configure_logger, logger, attributes)


def _travels(handler: logging.Handler, program: Program) -> bool:
    """Nothing would read the copy of a queue or a buffer, or a file on a node."""
    module = type(handler).__module__
    is_known = module in program.modules or module.partition(".")[0] == "logging"
    keeps_records = hasattr(handler, "queue") or hasattr(handler, "buffer")
    return is_known and not keeps_records and (program.is_local or not isinstance(handler, logging.FileHandler))


def _printing(handler: logging.Handler) -> logging.Handler:
    """A handler with the same level and format that writes to the task's output."""
    if isinstance(handler, logging.NullHandler):
        return logging.NullHandler()
    printing = logging.StreamHandler()
    printing.setLevel(handler.level)
    if type(handler.formatter) is logging.Formatter:
        printing.setFormatter(handler.formatter)
    return printing
