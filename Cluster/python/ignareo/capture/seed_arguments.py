"""Whether an argument such as `args.seed` fixes a generator's sequence. In doubt it does."""

from __future__ import annotations

import ast
import os
import re
from collections.abc import Callable
from numbers import Integral
from typing import Any, NamedTuple

from ignareo.capture.sources import dotted

CONSTRUCTORS = re.compile(r"Random|RandomState|default_rng|SeedSequence|BitGenerator|Faker")
SEED_KEYWORDS = ("seed", "random_seed", "random_state")
ENTROPY = re.compile(r"time|time_ns|now|monotonic|perf_counter|getpid|urandom|uuid[14]|randbits|token_\w+")
"""A seed from one of these functions is meant to differ in each process."""
CONVERSIONS = ("int", "str", "hash", "round", "from_bytes", "timestamp", "microsecond", "hex", "spawn")
"""Functions and attributes that preserve entropy, unlike a date's `year`."""
NUMBERS = re.compile(r"u?int\d*|hash|range")
"""Functions that return numbers."""

Path = tuple[Any, ...]
"""The attributes and keys that lead into a value. `ANY` stands for a computed key."""
ANY = ...


class Parameters(NamedTuple):
    """What a call shows about the parameters of its function."""

    unset: frozenset[str] = frozenset()
    """They hold no seed."""
    numbers: frozenset[str] = frozenset()


UNKNOWN = Parameters()


class SeedArguments:
    """Those of one scope, whose assignments it is given in order."""

    def __init__(self, value_of: Callable[[Path], Any], parameters: Parameters = UNKNOWN) -> None:
        """`value_of` returns what a variable or its member holds now."""
        self._value_of = value_of
        self._assigned: dict[Path, bool] = {(name,): False for name in parameters.unset}
        self._numbers: set[Path] = {(name,) for name in parameters.numbers}

    def assign(self, target: ast.expr, value: ast.expr, *, is_certain: bool) -> None:
        """`is_certain` says that it replaces any earlier value."""
        path, is_seed = path_of(target), self.is_seed(value)
        if path and (is_seed or is_certain):
            self._assigned[path] = is_seed
            if self.is_number(value):
                self._numbers.add(path)
            else:
                self._numbers.discard(path)

    def is_seed(self, node: ast.expr) -> bool:
        if isinstance(node, ast.Constant):
            return node.value is not None
        if isinstance(node, (ast.BoolOp, ast.IfExp)):
            return any(map(self.is_seed, node.values if isinstance(node, ast.BoolOp) else (node.body, node.orelse)))
        # A division may turn the time into a day.
        if isinstance(node, ast.BinOp) and not isinstance(node.op, (ast.Div, ast.FloorDiv)):
            return self.is_seed(node.left) and self.is_seed(node.right)
        if isinstance(node, ast.Call):
            return self._returns_seed(node)
        if isinstance(node, ast.Attribute) and node.attr in CONVERSIONS:
            return self.is_seed(node.value)
        path = path_of(node)
        return not path or (self._assigned.get(path, True) and self._value_of(path) is not None)

    def seeds_library(self, call: ast.Call) -> bool:
        """Whether a call of a function without source gets a seed."""
        if any(self.is_seed(one.value) for one in call.keywords if one.arg in SEED_KEYWORDS):
            return True
        # These take a generator as often as a seed, and an unseeded generator must not count.
        either = [one.value for one in call.keywords if one.arg == "rng"]
        either += call.args if "check_random_state" in self.names_of(call.func) else []
        return any(self.is_seed(one) and self.is_number(one) for one in either)

    def is_number(self, node: ast.expr) -> bool:
        """Whether it is known to be a number or a list of numbers. In doubt it is not."""
        if isinstance(node, (ast.Constant, ast.BinOp)):
            return key_of(node) is not None
        if isinstance(node, ast.IfExp):
            return self.is_number(node.body) and self.is_number(node.orelse)
        if isinstance(node, ast.BoolOp):
            given = [one for one in node.values if not path_of(one) or self._value_of(path_of(one)) is not None]
            return all(map(self.is_number, given))
        if isinstance(node, (ast.List, ast.Tuple)):
            return all(map(self.is_number, node.elts))
        if isinstance(node, ast.Call):
            return self._returns_number(node)
        path = path_of(node)
        return path in self._numbers or (bool(path) and issubclass(type(self._value_of(path)), Integral))

    def names_of(self, callee: ast.expr) -> list[str]:
        """As it is written, then as it was defined before any `import ... as`, and those of a class's bases."""
        names = [getattr(callee, "attr", None) or getattr(callee, "id", "")]
        value = self._value_of((*dotted(callee),))
        if issubclass(type(value), type):
            names += [base.__name__ for base in value.__mro__]
        elif "function" in type(value).__name__:
            names.append(getattr(value, "__name__", ""))
        return list(dict.fromkeys(names))

    def _returns_number(self, call: ast.Call) -> bool:
        name = self.names_of(call.func)[0]
        if name == "get" and call.args and isinstance(call.func, ast.Attribute):
            return self.is_number(ast.Subscript(call.func.value, call.args[0]))
        return bool(NUMBERS.fullmatch(name))

    def _returns_seed(self, call: ast.Call) -> bool:
        names = self.names_of(call.func)
        if any(map(CONSTRUCTORS.fullmatch, names)):
            return any(map(self.is_seed, arguments_of(call)))
        if names[0] in CONVERSIONS:
            return all(map(self.is_seed, (call.func, *call.args[:1])))
        is_variable = names[0] == "getenv" or dotted(call.func)[-2:] == ["environ", "get"]
        if is_variable and call.args and isinstance(name := key_of(call.args[0]), str):
            return name in os.environ or any(map(self.is_seed, arguments_of(call)[1:]))
        return not any(map(ENTROPY.fullmatch, names))


def arguments_of(call: ast.Call) -> list[ast.expr]:
    return [*call.args, *(one.value for one in call.keywords)]


def key_of(node: ast.expr | None) -> Any:
    return node.value if isinstance(node, ast.Constant) else ANY


def path_of(node: ast.expr) -> Path:
    """As in `CONFIG["job"].seed`; empty for any other expression."""
    if isinstance(node, (ast.Attribute, ast.Subscript)):
        key = node.attr if isinstance(node, ast.Attribute) else key_of(node.slice)
        return (*owner, key) if key is not ANY and (owner := path_of(node.value)) else ()
    return (node.id,) if isinstance(node, ast.Name) else ()
