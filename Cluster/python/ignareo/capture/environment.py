"""Which globals a module's top level derives from its environment. A remote node has its own."""

from __future__ import annotations

import ast
from collections.abc import Iterable

from ignareo.capture.sources import DEFINITIONS, Source, dotted, executed

READERS = frozenset(
    {
        *("environ", "environb", "getenv", "expandvars", "expanduser", "home", "gethostname"),
        *("dotenv_values", "from_env", "from_prefixed_env", "BaseSettings", "decouple", "environs", "dynaconf"),
    }
)
"""Names and packages."""


class EnvironmentUse:
    def __init__(self, source: Source, foreign: set[str]) -> None:
        """`foreign` has the `names` of the local modules that this one imports."""
        self._source = source
        self._foreign = foreign | READERS
        # A package finds its data files relative to its own path, which differs on a node.
        self._known = {"__file__"} if source.package else set()
        self._known |= {name for name, origin in source.imported.items() if not self._foreign.isdisjoint(origin)}
        self._known |= foreign if "*" in source.imported else set()
        self._functions: set[str] = set()
        self.values: set[str] = set()
        """The globals whose values depend on the environment."""
        count = -1
        while count != (count := len(self._known) + len(self._functions)):
            for statement in source.top_level:
                self._visit(statement)

    @property
    def names(self) -> set[str]:
        """The globals through which another module would read the environment."""
        return (self._known - {"__file__"}) | self._functions

    def is_read_by(self, nodes: Iterable[ast.AST]) -> bool:
        return any(map(self._reads, nodes))

    def _visit(self, statement: ast.stmt) -> None:
        if isinstance(statement, DEFINITIONS) and self.is_read_by(ast.walk(statement)):
            self._functions.add(statement.name)
            # A function may cache a variable in a global.
            nodes = list(ast.walk(statement))
            declared = {name for node in nodes if isinstance(node, ast.Global) for name in node.names}
            for node in nodes:
                if isinstance(node, ast.Assign) and self.is_read_by(ast.walk(node.value)):
                    self.values |= declared & self._source.changed_by([node])
        if self.is_read_by(executed([statement])):
            changed = self._source.changed_by([statement])
            # As in `config.read(os.environ["CONFIG"])` or `add_key(HEADERS)`.
            values = [node.value for node in executed([statement]) if isinstance(node, ast.Expr)]
            calls = [(dotted(one.func), one.args) for one in values if isinstance(one, ast.Call)]
            receivers = [path[0] for path, _ in calls if len(path) > 1]
            for path, arguments in calls:
                if not self.names.isdisjoint(path):
                    receivers += [one.id for one in arguments if isinstance(one, ast.Name)]
            changed |= set(receivers) - self._source.imported.keys()
            self.values |= changed
            self._known |= changed

    def _reads(self, node: ast.AST) -> bool:
        if isinstance(node, ast.Name):
            return node.id in self._known and isinstance(node.ctx, ast.Load)
        if isinstance(node, ast.Attribute):
            is_imported = any(root in self._source.imported for root in dotted(node)[:1])
            return node.attr in (self._foreign if is_imported else READERS)
        return isinstance(node, ast.Call) and any(root in self._functions for root in dotted(node.func)[:1])
