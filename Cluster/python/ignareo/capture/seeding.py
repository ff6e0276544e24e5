"""Finds the globals whose random number generators a program's sources seed.

It follows a seeded generator through variables, attributes, containers and the program's own functions. Where it
cannot tell the parts of a value apart, all of them count as seeded.
"""

from __future__ import annotations

import ast
import collections
import functools
import itertools
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from types import ModuleType
from typing import Any

from ignareo.capture.seed_arguments import (
    ANY,
    CONSTRUCTORS,
    SEED_KEYWORDS,
    UNKNOWN,
    Parameters,
    Path,
    SeedArguments,
    arguments_of,
    key_of,
)
from ignareo.capture.sources import DEFINITIONS, dotted

SEEDING_METHODS = re.compile(r"seed(_instance|_locale)?|set_?state")
UNPICKLERS = re.compile(r"(\w*pickle|dill|joblib)\.loads?")
"""They restore a checkpoint, whose sequence continues."""
DERIVING_METHODS = ("spawn", "jumped", "copy", "get", "pop", "values", "items")
"""They return generators, where other methods of a seeded object return numbers."""
FORWARDERS = ("map", "partial", "defaultdict")
INITIALIZERS = ("__init__", "__post_init__", "model_post_init")
CALL_DEPTH = 6
CALL_LIMIT = 10_000
"""Methods are matched by name, so in a large program nearly every call may lead to a seed."""

Paths = frozenset[Path]
NOTHING: Paths = frozenset()
WHOLE: Paths = frozenset({()})
RESULT = "return"
"""The variable that holds a function's result."""


class TooManyCalls(Exception):
    pass


class Seeding:
    """The search through all modules of a program."""

    def __init__(self, trees: Mapping[str, ast.Module], value_of: Callable[[str, str, Path], Any]) -> None:
        """`value_of(module, function, path)` returns what a variable holds now. A global has no function."""
        self.value_of = value_of
        self.globals: dict[str, set[Path]] = {module: set() for module in trees}
        """What is seeded, by module. Each path starts with the name of a global."""
        self.definitions: dict[str, list[tuple[str, Any]]] = collections.defaultdict(list)
        """The functions, methods and classes that may seed something, by name and with their modules."""
        self.has_seed: set[bool] = set()
        """Of the calls that create a generator."""
        self.variables: dict[ast.AST, set[str]] = {}
        """The local ones of each of the `definitions`."""
        self._summaries: dict[tuple[Any, ...], Paths] = {}
        self._calls = itertools.count()
        self._index(trees)
        for module, tree in trees.items():
            _Scope(self, module, None, UNKNOWN, 0).visit(tree)

    def summary(self, module: str, definition: Any, depth: int, parameters: Parameters = UNKNOWN) -> Paths:
        """What a body seeds with such parameters. Each path starts with one of its variables."""
        if definition in self.variables and next(self._calls) > CALL_LIMIT:
            raise TooManyCalls
        key = (definition, depth, parameters)
        if key not in self._summaries and definition in self.variables and depth <= CALL_DEPTH:
            scope = _Scope(self, module, definition, parameters, depth)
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
                if definition not in self.variables:
                    self.variables[definition] = _variables(definition)
                    self.definitions[definition.name].append((module, definition))
                    names += [definition.name] if definition.name not in INITIALIZERS else []

    def _callees(self, module: str, definition: ast.AST) -> set[str]:
        """A class calls its bases, and a keyword such as `random_state=` counts as a call of `seed`."""
        nodes = list(ast.walk(definition))
        callees = [*getattr(definition, "bases", ()), *(node.func for node in nodes if isinstance(node, ast.Call))]
        scope = SeedArguments(functools.partial(self.value_of, module, ""))
        names = {name for one in callees for name in scope.names_of(one)}
        keywords = {node.arg for node in nodes if isinstance(node, ast.keyword)}
        may_seed = "check_random_state" in names or not keywords.isdisjoint((*SEED_KEYWORDS, "rng"))
        return names | {"seed"} if may_seed else names


class _Scope(ast.NodeVisitor):
    """A visit records what a node seeds, and returns the paths to what is seeded in its value."""

    def __init__(self, search: Seeding, module: str, definition: Any, parameters: Parameters, depth: int) -> None:
        """A top level has no `definition`."""
        self._search = search
        self._module = module
        self._name = definition.name if definition else ""
        self._variables = search.variables[definition] if definition else set()
        self._arguments = SeedArguments(self._value_of, parameters)
        self._is_conditional = False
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
        return self._keyed(zip(map(key_of, node.keys), node.values))

    def visit_Tuple(self, node: Any) -> Paths:
        return self._keyed(_indexed(node.elts))

    def visit_Assign(self, node: Any) -> Paths:
        if node.value is None:
            return NOTHING
        paths: Paths = self.visit(node.value)
        for target in getattr(node, "targets", None) or [node.target]:
            self._assign(target, paths, self._places(node.value))
            # A function may replace a global's None before it is used, so its present value decides.
            if self._name or key_of(node.value) is not None:
                self._arguments.assign(target, node.value, is_certain=not self._is_conditional)
        return paths

    def visit_If(self, node: Any) -> Paths:
        was_conditional, self._is_conditional = self._is_conditional, True
        paths = self.generic_visit(node)
        self._is_conditional = was_conditional
        return paths

    def visit_For(self, node: Any) -> Paths:
        self._arguments.assign(node.target, node.iter, is_certain=True)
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
    visit_ExceptHandler = visit_match_case = visit_If
    visit_comprehension = visit_For
    visit_DictComp = visit_GeneratorExp = visit_ListComp
    visit_AsyncFunctionDef = visit_FunctionDef

    def visit_Call(self, node: ast.Call) -> Paths:
        names, arguments = self._arguments.names_of(node.func), arguments_of(node)
        receiver = getattr(node.func, "value", node.func)
        derived = self._merged(arguments)
        # As in `map(Random, seeds)` and `defaultdict(Random)`.
        passed = [one for one in arguments if any(map(CONSTRUCTORS.fullmatch, self._arguments.names_of(one)))]
        has_seed = any(self._arguments.is_seed(one) for one in arguments if one not in passed)
        definitions = [one for name in names for one in self._search.definitions.get(name, ())]
        if any(map(CONSTRUCTORS.fullmatch, names)) or (passed and names[0] in FORWARDERS):
            # The arguments of `Faker` are locales.
            has_seed = "Faker" not in names and (has_seed or any(_seeds_itself(one) for _, one in definitions))
            self._search.has_seed.add(has_seed)
            return WHOLE if has_seed else derived
        if UNPICKLERS.fullmatch(".".join(dotted(node.func))):
            return WHOLE
        # A method may keep what it is given. After `random.seed(1)`, a module's other generators are still unseeded.
        is_method = receiver is not node.func and not issubclass(type(self._value_of((*dotted(receiver),))), ModuleType)
        if derived and (is_method or names[0] == "setattr"):
            self._record(self._places(receiver if is_method else arguments[0]), WHOLE)
        if is_method and self._merged([node.func]) and names[0] in DERIVING_METHODS:
            derived = WHOLE
        if definitions:
            derived |= self._call(node, definitions)
        elif self._arguments.seeds_library(node):
            derived = WHOLE
        if SEEDING_METHODS.fullmatch(names[0]) and has_seed:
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
        unset = {name for name, default in given.items() if key_of(default) is None}
        receiver = [getattr(node.func, "value", ast.Constant(0))] if names[:1] in (["self"], ["cls"]) else []
        passed = dict(zip(names, (*receiver, *node.args))) | {one.arg or "": one.value for one in node.keywords}
        unset = (unset - passed.keys()) | {name for name, value in passed.items() if not self._arguments.is_seed(value)}
        # A default belongs to another scope, so only a constant one can be judged here.
        values = {name: default for name, default in given.items() if isinstance(default, ast.Constant)} | passed
        numbers = frozenset(name for name, value in values.items() if self._arguments.is_number(value))
        is_unpacked = "" in passed or any(isinstance(one, ast.Starred) for one in node.args)
        parameters = UNKNOWN if is_unpacked else Parameters(frozenset(unset), numbers)
        summary = self._search.summary(module, function, self._depth + 1, parameters)
        for name, value in passed.items():
            self._record(self._places(value), _below(summary, name))
        return summary

    def _value_of(self, path: Path) -> Any:
        is_local = bool(path) and path[0] in self._variables
        # A running function, such as `main`, may have had other arguments before, but not other options.
        if not path or (is_local and (len(path) == 1 or path[0] == "self")):
            return ANY
        return self._search.value_of(self._module, self._name if is_local else "", path)

    def _places(self, node: ast.AST) -> set[Path]:
        """The variables and their members that may hold a node's value."""
        if isinstance(node, ast.Name):
            return {(node.id,), *self._aliases.get(node.id, ())}
        if isinstance(node, (ast.Attribute, ast.Subscript)):
            key = node.attr if isinstance(node, ast.Attribute) else key_of(node.slice)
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


def _variables(definition: ast.AST) -> set[str]:
    _, *nodes = ast.walk(definition)
    names = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    names.update(node.name for node in nodes if isinstance(node, DEFINITIONS))
    names.update(node.arg for node in nodes if isinstance(node, ast.arg))
    return {RESULT, *names}.difference(*(node.names for node in nodes if isinstance(node, ast.Global)))


def _seeds_itself(subclass: ast.AST) -> bool:
    """As with `super().__init__(42)`."""
    calls = (node for node in ast.walk(subclass) if isinstance(node, ast.Call))
    seeding = (call for call in calls if getattr(call.func, "attr", None) in ("__init__", "seed"))
    return any(key_of(argument) not in (None, ANY) for call in seeding for argument in call.args)


def _below(paths: Iterable[Path], key: Any) -> Paths:
    return frozenset(path[1:] for path in paths if key is ANY or path[:1] in ((), (key,), (ANY,)))


def _extended(places: set[Path], key: Any) -> set[Path]:
    return {place if place[-1] is ANY else (*place, key) for place in places}


def _indexed(elements: list[ast.expr]) -> Iterator[tuple[Any, ast.expr]]:
    is_exact = not any(isinstance(one, ast.Starred) for one in elements)
    return ((index if is_exact else ANY, one) for index, one in enumerate(elements))
