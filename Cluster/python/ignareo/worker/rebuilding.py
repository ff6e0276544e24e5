"""The constructors that a client's pickles name."""

from __future__ import annotations

import functools
import importlib
import marshal
from collections.abc import Callable
from types import CellType, CodeType, FunctionType, MethodType
from typing import Any

from ignareo.state import PYTHON


def code(python: str, data: bytes) -> Any:
    if python != PYTHON:
        raise RuntimeError(
            f"the function was pickled by Python {python}, and this node has {PYTHON}; define it in a module, or give "
            "the node another --python-interpreter"
        )
    return marshal.loads(data)


def function(module: str, body: CodeType, is_from_file: bool, cells: tuple[CellType, ...]) -> FunctionType:
    scope = vars(importlib.import_module(module))
    if is_from_file and scope.get("__file__"):
        body = _relocated(body, scope["__file__"])
    return FunctionType(body, scope, closure=cells)


def _relocated(body: CodeType, path: str) -> CodeType:
    """Tracebacks read their lines from this path."""
    constants = tuple(_relocated(one, path) if isinstance(one, CodeType) else one for one in body.co_consts)
    return body.replace(co_filename=path, co_consts=constants)


def fill(target: FunctionType, state: tuple[dict[str, Any], dict[str, Any]]) -> None:
    attributes, contents = state
    for name, value in attributes.items():
        setattr(target, name, value)
    for name, variable in zip(target.__code__.co_freevars, target.__closure__ or ()):
        if name in contents:
            variable.cell_contents = contents[name]


def empty_class(create: Callable[..., Any], *arguments: Any) -> Any:
    if type(arguments[0]) is type and arguments[0].__name__ == "_TypedDictMeta":
        # It adds this base itself, and refuses it. Before Python 3.12, a subclass does not know its declared bases.
        metaclass, name, bases, *rest = arguments
        arguments = (metaclass, name, tuple(base for base in bases if base is not dict), *rest)
    kind = create(*arguments)
    # An instance among its attributes is created before its methods are set.
    if getattr(kind, "__abstractmethods__", None):
        kind.__abstractmethods__ = frozenset()
    return kind


def cell() -> CellType:
    return CellType()


def method(body: Callable[..., Any], owner: object) -> MethodType:
    return MethodType(body, owner)


def cached_function(body: Callable[..., Any], parameters: dict[str, Any]) -> Any:
    cached = functools.lru_cache(**parameters)(body)
    # Python 3.14 copies only the function that computes them, which `fill` has replaced by their values.
    if not getattr(body, "__annotate__", None):
        cached.__annotations__ = getattr(body, "__annotations__", {})
    return cached


def restore_and_reseed(generator: Any, state: Any) -> None:
    generator.__setstate__(state)
    generator.seed(None)


def log_handler(kind: type) -> Any:
    handler: Any = object.__new__(kind)
    importlib.import_module("logging").Handler.__init__(handler)
    return handler


def set_attribute(module: str, path: list[str], value: Any) -> None:
    setattr(functools.reduce(getattr, path[:-1], importlib.import_module(module)), path[-1], value)


def configure_logger(logger: Any, attributes: dict[str, Any]) -> None:
    vars(logger).update(attributes)
    # Clears the logger's cache.
    logger.setLevel(logger.level)
