"""Tells a worker which tasks may share objects. Their pickles cannot: two new objects have equal bytes."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator, Mapping
from types import CodeType, FunctionType, ModuleType
from typing import Any

Globals = dict[tuple[str, str], Any]
"""By module and name."""

CONSTANT_TYPES = frozenset({type(None), bool, int, float, complex, str, bytes, range, ModuleType})


def new_id() -> str:
    return os.urandom(8).hex()


def is_constant(value: Any) -> bool:
    return type(value) in CONSTANT_TYPES or (type(value) in (tuple, frozenset) and all(map(is_constant, value)))


def is_stateless(function: Any) -> bool:
    """Whether a call can change nothing in it but its globals."""
    if not isinstance(function, FunctionType) or function.__closure__:
        return False
    return is_constant((function.__defaults__, *(function.__kwdefaults__ or {}).values())) and not vars(function)


def globals_of(function: FunctionType) -> Globals:
    scope = function.__globals__
    return {(function.__module__, name): scope[name] for name in _names(function.__code__) if name in scope}


def _names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names(constant)


class Bindings:
    """The object that each shipped global last referred to. Holding it keeps Python from reusing its address.

    Guarded by: `_lock`.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._id = new_id()
        self._count = 0
        self._latest: dict[tuple[str, str], tuple[Any, int]] = {}

    def version(self, used: Mapping[tuple[str, str], Any]) -> str:
        """Changes when one of these globals is bound to another mutable object."""
        newest = 0
        with self._lock:
            for key, value in used.items():
                if is_constant(value):
                    continue
                if key not in self._latest or self._latest[key][0] is not value:
                    self._count += 1
                    self._latest[key] = (value, self._count)
                newest = max(newest, self._latest[key][1])
        return f"{self._id}.{newest}" if newest else ""
