"""The variables by which a function may give other results for the same rows, such as a language or a model."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import inspect
from collections.abc import Iterator
from types import FunctionType, MethodType
from typing import Any

from ignareo.capture import bytecode
from ignareo.gate.credentials import CREDENTIAL_HEADER, CREDENTIAL_PARAMETER
from ignareo.resume.identity import canonical


def hashes(fn: object) -> dict[str, str]:
    """Of the strings, integers and booleans that its code names, by their names. Hashes are stored, so their derivation
    must never change."""
    found = {}
    for name, value in _named(fn):
        # Not `isinstance`, which makes a lazy proxy load its object.
        if issubclass(type(value), (str, int)) and not _is_credential(name, value):
            with contextlib.suppress(TypeError, ValueError):  # Such as an integer that is too long for `repr`.
                found[name] = hashlib.sha256(f"{name}={canonical(value)}".encode()).hexdigest()[:16]
    return found


def _is_credential(name: str, value: object) -> bool:
    """A rotated one changes no result. A number such as `max_tokens` is none."""
    return bool(CREDENTIAL_PARAMETER.search(name) or (isinstance(value, str) and CREDENTIAL_HEADER.search(name)))


def _named(fn: Any) -> Iterator[tuple[str, object]]:
    while isinstance(fn, functools.partial):
        fn = fn.func
    if type(inspect.getattr_static(type(fn), "__call__", None)) is FunctionType and not hasattr(fn, "__wrapped__"):
        fn = fn.__call__
    function = inspect.unwrap(fn.__func__ if type(fn) is MethodType else fn)
    if type(function) is not FunctionType:
        return
    uses = bytecode.uses(function.__code__)
    variables = {**_globals(function, uses), **_closure(function)}
    if type(fn) is MethodType:
        variables["self"] = fn.__self__
    attributes = [name for name in uses.names if not name.startswith("__")]
    for name, value in variables.items():
        yield name, value
        for attribute in attributes:
            yield f"{name}.{attribute}", inspect.getattr_static(value, attribute, None)


def _globals(function: FunctionType, uses: bytecode.Uses) -> dict[str, object]:
    """Without those that it assigns, such as counters."""
    names = {chain[0] for chain in uses.reads if chain[:1] not in uses.writes and not chain[0].startswith("__")}
    return {name: function.__globals__[name] for name in names if name in function.__globals__}


def _closure(function: FunctionType) -> dict[str, object]:
    found = {}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
        with contextlib.suppress(ValueError):  # It is not assigned yet.
            found[name] = cell.cell_contents
    return found
