"""Whether an argument such as `args.seed` fixes a generator's sequence. In doubt it does."""

from __future__ import annotations

import ast
import os
import re
from collections.abc import Callable, Iterable
from typing import Any

from ignareo.capture.sources import dotted

CONSTRUCTORS = re.compile(r"Random|RandomState|default_rng|SeedSequence|BitGenerator|Faker")
ENTROPY = re.compile(r"time|time_ns|now|monotonic|perf_counter|getpid|urandom|uuid[14]|randbits|token_\w+")
"""A seed from one of these functions is meant to differ in each process."""
CONVERSIONS = ("int", "str", "hash", "round", "from_bytes", "timestamp", "microsecond", "hex", "spawn")
"""Functions and attributes that preserve entropy, unlike a date's `year`."""

Path = tuple[Any, ...]
"""The attributes and keys that lead into a value. `ANY` stands for a computed key."""
ANY = ...


class SeedArguments:
    """Those of one scope, whose assignments it is given in order."""

    def __init__(self, value_of: Callable[[Path], Any], unset: Iterable[str]) -> None:
        """`value_of` returns what a variable or its member holds now. The `unset` parameters hold no seed."""
        self._value_of = value_of
        self._assigned: dict[Path, bool] = {(name,): False for name in unset}

    def assign(self, target: ast.expr, value: ast.expr, *, is_certain: bool) -> None:
        """`is_certain` says that it replaces any earlier value."""
        path, is_seed = path_of(target), self.is_seed(value)
        if path and (is_seed or is_certain):
            self._assigned[path] = is_seed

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

    def names_of(self, callee: ast.expr) -> list[str]:
        """As it is written, then as it was defined before any `import ... as`, and those of a class's bases."""
        names = [getattr(callee, "attr", None) or getattr(callee, "id", "")]
        value = self._value_of((*dotted(callee),))
        if issubclass(type(value), type):
            names += [base.__name__ for base in value.__mro__]
        elif "function" in type(value).__name__:
            names.append(getattr(value, "__name__", ""))
        return list(dict.fromkeys(names))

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
