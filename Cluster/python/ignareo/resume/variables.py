"""The variables by which a function may give other results for the same rows, such as a language or a model."""

from __future__ import annotations

import contextlib
import dis
import functools
import hashlib
import inspect
import re
from collections.abc import Iterator
from types import CodeType, FunctionType, MethodType
from typing import Any

from ignareo.capture import bytecode
from ignareo.gate.credentials import CREDENTIAL_HEADER, CREDENTIAL_PARAMETER
from ignareo.resume.identity import canonical

NO_CREDENTIAL = re.compile(r"keyword|author(?!i[sz])|tokeniz", re.IGNORECASE)
SHORT_CREDENTIAL = re.compile(r"(^|[._])(pass|pwd)$", re.IGNORECASE)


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
    if CREDENTIAL_PARAMETER.search(name) or SHORT_CREDENTIAL.search(name):
        return True
    return isinstance(value, str) and bool(CREDENTIAL_HEADER.search(NO_CREDENTIAL.sub("", name)))


def _named(fn: Any) -> Iterator[tuple[str, object]]:
    while isinstance(fn, functools.partial):
        fn = fn.func
    if type(inspect.getattr_static(type(fn), "__call__", None)) is FunctionType and not hasattr(fn, "__wrapped__"):
        fn = fn.__call__
    function = inspect.unwrap(fn.__func__ if type(fn) is MethodType else fn)
    if type(function) is not FunctionType:
        return
    uses = bytecode.uses(function.__code__)
    counters = set(_counters(function.__code__))
    variables = {**_globals(function, uses), **_closure(function)}
    if type(fn) is MethodType:
        variables["self"] = fn.__self__
    attributes = [name for name in uses.names if not name.startswith("__") and f".{name}" not in counters]
    for name, value in variables.items():
        if name not in counters:
            yield name, value
        for attribute in attributes:
            yield f"{name}.{attribute}", inspect.getattr_static(value, attribute, None)


def _counters(code: CodeType) -> Iterator[str]:
    """The variables that it assigns, and with a dot, the attributes that it changes as with `+=`."""
    previous = ""
    for instruction in dis.get_instructions(code):
        if instruction.opname in ("STORE_GLOBAL", "STORE_DEREF"):
            yield instruction.argval
        elif instruction.opname == "STORE_ATTR" and previous in ("SWAP", "ROT_TWO"):
            yield f".{instruction.argval}"
        previous = instruction.opname
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _counters(constant)


def _globals(function: FunctionType, uses: bytecode.Uses) -> dict[str, object]:
    names = {chain[0] for chain in uses.reads if not chain[0].startswith("__")}
    return {name: function.__globals__[name] for name in names if name in function.__globals__}


def _closure(function: FunctionType) -> dict[str, object]:
    found = {}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ()):
        with contextlib.suppress(ValueError):  # It is not assigned yet.
            found[name] = cell.cell_contents
    return found
