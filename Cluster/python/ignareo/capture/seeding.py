"""Finds the globals whose random number generators a program's sources seed.

It follows a seeded generator through variables, attributes, containers and the program's own functions. Where it
cannot tell the parts of a value apart, all of them count as seeded.
"""

from __future__ import annotations

import ast
import collections
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from types import ModuleType
from typing import Any

from ignareo.capture.sources import DEFINITIONS, dotted

CONSTRUCTORS = re.compile(r"Random|RandomState|default_rng|SeedSequence|BitGenerator")
SEEDING_METHODS = re.compile(r"seed(_instance|_locale)?|set_?state")
SEED_KEYWORDS = ("seed", "random_seed", "random_state")
ENTROPY = re.compile(r"time|time_ns|now|monotonic|perf_counter|getpid|urandom|uuid[14]|randbits|token_\w+")
"""A seed from one of these functions is meant to differ in each process."""
ADDING_METHODS = ("append", "extend", "insert", "add", "update", "setdefault")
INITIALIZERS = ("__init__", "__post_init__")
CALL_DEPTH = 6

Path = tuple[Any, ...]
"""The attributes and keys that lead into a value. `ANY` stands for a computed key."""
Paths = frozenset[Path]
ANY = ...
NOTHING: Paths = frozenset()
WHOLE: Paths = frozenset({()})
RESULT = "return"
"""The variable that holds a function's result."""


class Seeding:
    """The search through all modules of a program."""

    def __init__(self, trees: Mapping[str, ast.Module], value_of: Callable[[str, Path], Any]) -> None:
        """`value_of` returns what a dotted name means in a module now."""
        self.value_of = value_of
        self.globals: dict[str, set[Path]] = {module: set() for module in trees}
        """What is seeded, by module. Each path starts with the name of a global."""
        self.definitions: dict[str, list[tuple[str, Any]]] = collections.defaultdict(list)
        """The functions, methods and classes that may seed something, by name and with their modules."""
        self._variables: dict[ast.AST, tuple[set[str], set[str]]] = {}
        self._summaries: dict[tuple[Any, ...], Paths] = {}
        self._index(trees)
        for module, tree in trees.items():
            _Scope(self, module, set(), frozenset(), 0).visit(tree)

    def summary(self, module: str, definition: Any, depth: int, unset: frozenset[str] = frozenset()) -> Paths:
        """What a body seeds, if the parameters in `unset` hold no seed. Each path starts with one of its variables."""
        key = (definition, depth, unset)
        if key not in self._summaries and definition in self._variables and depth <= CALL_DEPTH:
            variables, assigned = self._variables[definition]
            scope = _Scope(self, module, variables, unset - assigned, depth)
            scope.visit(ast.Module(definition.body, []))
            self._summaries[key] = frozenset(scope.locals)
        return self._summaries.get(key, NOTHING)

    def _index(self, trees: Mapping[str, ast.Module]) -> None:
        """Leaves out what calls nothing that seeds, which is nearly all of a program."""
        callers = collections.defaultdict(list)
        for module, tree in trees.items():
            for definition in (node for node in ast.walk(tree) if isinstance(node, DEFINITIONS)):
                for name in self._callees(module, definition):
                    callers[name].append((module, definition))
        names = [name for name in callers if CONSTRUCTORS.fullmatch(name) or SEEDING_METHODS.fullmatch(name)]
        for name in names:
            for module, definition in callers.pop(name, ()):
                if definition not in self._variables:
                    self._variables[definition] = _variables(definition)
                    self.definitions[definition.name].append((module, definition))
                    names += [definition.name] if definition.name not in INITIALIZERS else []

    def _callees(self, module: str, definition: ast.AST) -> set[str]:
        """A class calls its bases, and a keyword such as `random_state=` counts as a call of `seed`."""
        nodes = list(ast.walk(definition))
        callees = [*getattr(definition, "bases", ()), *(node.func for node in nodes if isinstance(node, ast.Call))]
        names = {name for one in callees for name in _names(one, self.value_of(module, (*dotted(one),)))}
        return names | {"seed" for node in nodes if isinstance(node, ast.keyword) and node.arg in SEED_KEYWORDS}


class _Scope(ast.NodeVisitor):
    """A visit records what a node seeds, and returns the paths to what is seeded in its value."""

    def __init__(self, search: Seeding, module: str, variables: set[str], unset: frozenset[str], depth: int) -> None:
        self._search = search
        self._module = module
        self._variables = variables
        self._unset = unset
        self._depth = depth
        self._aliases: dict[str, set[Path]] = {}
        self.locals: set[Path] = set()

    def generic_visit(self, node: ast.AST) -> Paths:
        return self._merged(ast.iter_child_nodes(node))

    def visit_Name(self, node: ast.Name) -> Paths:
        return _below(self._table(node.id), node.id)

    def visit_Attribute(self, node: ast.Attribute) -> Paths:
        return _below(self.visit(node.value), node.attr)

    def visit_Dict(self, node: ast.Dict) -> Paths:
        return self._keyed(zip(map(_key, node.keys), node.values))

    def visit_Tuple(self, node: Any) -> Paths:
        return self._keyed(_indexed(node.elts))

    def visit_Assign(self, node: Any) -> Paths:
        paths: Paths = self.visit(node.value) if node.value else NOTHING
        for target in getattr(node, "targets", None) or [node.target]:
            self._assign(target, paths, self._places(node.value) if node.value else set())
        return paths

    def visit_For(self, node: Any) -> Paths:
        self._assign(node.target, self._merged([node.iter]), _extended(self._places(node.iter), ANY))
        return self.generic_visit(node)

    def visit_ListComp(self, node: Any) -> Paths:
        return self._merged([*node.generators, *ast.iter_child_nodes(node)])

    def visit_Return(self, node: ast.Return) -> Paths:
        self._record({(RESULT,)}, self.visit(node.value) if node.value else NOTHING)
        return NOTHING

    def visit_FunctionDef(self, node: Any) -> Paths:
        # A framework may call it, and it may seed globals.
        self._search.summary(self._module, node, self._depth)
        captured = [one for one in ast.walk(node) if isinstance(one, ast.Name) and one.id in self._variables]
        self._record({(node.name,)}, self._merged([node.args, *node.decorator_list, *captured]))
        return NOTHING

    def visit_ClassDef(self, node: ast.ClassDef) -> Paths:
        self._record({(node.name,)}, self._search.summary(self._module, node, self._depth))
        return NOTHING

    visit_List = visit_Tuple
    visit_AnnAssign = visit_AugAssign = visit_NamedExpr = visit_Assign
    visit_comprehension = visit_For
    visit_DictComp = visit_GeneratorExp = visit_ListComp
    visit_AsyncFunctionDef = visit_FunctionDef

    def visit_Call(self, node: ast.Call) -> Paths:
        names, arguments = self._callee_names(node), _arguments(node)
        receiver = getattr(node.func, "value", node.func)
        derived = self._merged(arguments)
        has_seed = any(map(self._is_seed, arguments))
        if any(map(CONSTRUCTORS.fullmatch, names)):
            return WHOLE if has_seed else derived
        # What a seeded object returns may be seeded, as with `spawn`. That does not hold after `random.seed(1)`.
        if receiver is not node.func and not issubclass(type(self._global_value(receiver)), ModuleType):
            derived |= self._merged([node.func])
        if definitions := [one for name in names for one in self._search.definitions.get(name, ())]:
            derived |= self._call(node, definitions)
        elif any(self._is_seed(one.value) for one in node.keywords if one.arg in SEED_KEYWORDS):
            derived = WHOLE
        if (SEEDING_METHODS.fullmatch(names[0]) and has_seed) or (names[0] in ADDING_METHODS and derived):
            self._record(self._places(receiver), WHOLE)
        return derived

    def _call(self, node: ast.Call, definitions: list[tuple[str, Any]]) -> Paths:
        """Of the program's own functions, or of a class and its bases."""
        result, initializers = NOTHING, []
        for module, definition in definitions:
            if isinstance(definition, ast.ClassDef):
                result |= self._search.summary(module, definition, self._depth + 1)
                initializers += [(module, one) for one in definition.body if getattr(one, "name", "") in INITIALIZERS]
            else:
                result |= _below(self._call_function(node, module, definition), RESULT)
        # Only the first gets this call's arguments. A subclass may pass a seed to the others.
        summaries = [self._call_function(node, *one) for one in initializers[:1]]
        summaries += [self._search.summary(*one, self._depth + 1) for one in initializers[1:]]
        return result | _below(NOTHING.union(*summaries), "self")

    def _call_function(self, node: ast.Call, module: str, function: Any) -> Paths:
        signature = function.args
        names = [one.arg for one in (*signature.posonlyargs, *signature.args)]
        given = dict(zip(reversed(names), reversed(signature.defaults)))
        given.update((one.arg, value) for one, value in zip(signature.kwonlyargs, signature.kw_defaults) if value)
        unset = {name for name, default in given.items() if _is_none(default)}
        receiver = [getattr(node.func, "value", ast.Constant(0))] if names[:1] in (["self"], ["cls"]) else []
        passed = dict(zip(names, (*receiver, *node.args))) | {one.arg or "": one.value for one in node.keywords}
        unset = (unset - passed.keys()) | {name for name, value in passed.items() if not self._is_seed(value)}
        if "" in passed or any(isinstance(one, ast.Starred) for one in node.args):
            unset = set()
        summary = self._search.summary(module, function, self._depth + 1, frozenset(unset))
        for name, value in passed.items():
            self._record(self._places(value), _below(summary, name))
        return summary

    def _callee_names(self, node: ast.Call) -> list[str]:
        return _names(node.func, self._global_value(node.func))

    def _is_seed(self, node: ast.expr) -> bool:
        if _is_none(node) or getattr(node, "id", None) in self._unset or self._global_value(node) is None:
            return False
        calls = (one for one in ast.walk(node) if isinstance(one, ast.Call))
        return not any(
            ENTROPY.fullmatch(name) or (CONSTRUCTORS.fullmatch(name) and not _arguments(call))
            for call in calls
            for name in self._callee_names(call)
        )

    def _global_value(self, node: ast.expr) -> Any:
        path = dotted(node)
        return self._search.value_of(self._module, (*path,)) if path and path[0] not in self._variables else ANY

    def _places(self, node: ast.AST) -> set[Path]:
        """The variables and their members that may hold a node's value."""
        if isinstance(node, ast.Name):
            return {(node.id,), *self._aliases.get(node.id, ())}
        if isinstance(node, (ast.Attribute, ast.Subscript)):
            key = node.attr if isinstance(node, ast.Attribute) else _key(node.slice)
            return _extended(self._places(node.value), key)
        # As in `generators.values()` or `enumerate(generators)`.
        parts = [*ast.iter_child_nodes(node.func), *node.args] if isinstance(node, ast.Call) else []
        parts += getattr(node, "elts", ())
        return _extended({place for part in parts for place in self._places(part)}, ANY)

    def _assign(self, target: ast.expr, paths: Paths, aliases: set[Path]) -> None:
        if isinstance(target, ast.Name):
            self._record({(target.id,)}, paths)
            self._aliases[target.id] = aliases
        elif isinstance(target, (ast.Tuple, ast.List)):
            for key, element in _indexed(target.elts):
                part = element.value if isinstance(element, ast.Starred) else element
                self._assign(part, _below(paths, key), _extended(aliases, key))
        else:
            is_state = dotted(target)[-2:] == ["bit_generator", "state"]
            self._record(self._places(target), WHOLE if is_state else paths)

    def _record(self, places: set[Path], paths: Paths) -> None:
        for place in places:
            self._table(place[0]).update((*place, *path) for path in paths)

    def _table(self, variable: str) -> set[Path]:
        return self.locals if variable in self._variables else self._search.globals[self._module]

    def _merged(self, nodes: Iterable[ast.AST]) -> Paths:
        return WHOLE if NOTHING.union(*map(self.visit, nodes)) else NOTHING

    def _keyed(self, members: Iterable[tuple[Any, ast.expr]]) -> Paths:
        return frozenset((key, *path) for key, node in members for path in self.visit(node))


def _variables(definition: ast.AST) -> tuple[set[str], set[str]]:
    """Those of its body, and the ones among them that it assigns."""
    _, *nodes = ast.walk(definition)
    assigned = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    assigned.update(node.name for node in nodes if isinstance(node, DEFINITIONS))
    assigned.difference_update(*(node.names for node in nodes if isinstance(node, ast.Global)))
    return {RESULT, *assigned, *(node.arg for node in nodes if isinstance(node, ast.arg))}, assigned


def _names(node: ast.expr, callee: Any) -> list[str]:
    """As it is written, then as it was defined before any `import ... as`, and those of a class's bases."""
    names = [getattr(node, "attr", None) or getattr(node, "id", "")]
    if issubclass(type(callee), type):
        names += [base.__name__ for base in callee.__mro__]
    elif "function" in type(callee).__name__:
        names.append(getattr(callee, "__name__", ""))
    return list(dict.fromkeys(names))


def _below(paths: Iterable[Path], key: Any) -> Paths:
    return frozenset(path[1:] for path in paths if key is ANY or path[:1] in ((), (key,), (ANY,)))


def _extended(places: set[Path], key: Any) -> set[Path]:
    return {place if place[-1] is ANY else (*place, key) for place in places}


def _indexed(elements: list[ast.expr]) -> Iterator[tuple[Any, ast.expr]]:
    is_exact = not any(isinstance(one, ast.Starred) for one in elements)
    return ((index if is_exact else ANY, one) for index, one in enumerate(elements))


def _key(node: ast.expr | None) -> Any:
    return node.value if isinstance(node, ast.Constant) else ANY


def _arguments(call: ast.Call) -> list[ast.expr]:
    return [*call.args, *(one.value for one in call.keywords)]


def _is_none(node: ast.expr) -> bool:
    return isinstance(node, ast.Constant) and node.value is None
