"""Which globals a function uses. Its bytecode tells that even in a notebook, which has no source file."""

from __future__ import annotations

import dis
import functools
import re
from types import CodeType
from typing import NamedTuple


class Import(NamedTuple):
    module: str
    """With the dots of a relative import."""
    names: tuple[str, ...]


class Uses(NamedTuple):
    """Of a function and those nested in it."""

    reads: list[tuple[str, ...]]
    """A global and the attributes that follow it, such as `("settings", "DRY_RUN")`."""
    writes: list[tuple[str, ...]]
    imports: list[Import]
    names: set[str]
    """Of all globals, attributes and imports."""
    quoted: list[str]
    """Variables that pandas looks up in its caller, as in `frame.query("price < @LIMIT")`."""


@functools.lru_cache(maxsize=4096)
def uses(code: CodeType) -> Uses:
    texts = [one for one in code.co_consts if isinstance(one, str)] if {"query", "eval"} & {*code.co_names} else []
    found = Uses([], [], [], set(code.co_names), re.findall(r"@(\w+)", " ".join(texts)))
    instructions = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
    chain: list[str] = []
    for index, one in enumerate(instructions):
        if chain and one.opname in ("LOAD_ATTR", "LOAD_METHOD"):
            chain.append(one.argval)
            continue
        if chain and one.opname == "STORE_ATTR":
            found.writes.append((*chain, one.argval))
        elif chain:
            found.reads.append(tuple(chain))
        chain = [one.argval] if one.opname in ("LOAD_GLOBAL", "LOAD_NAME", "LOAD_FROM_DICT_OR_GLOBALS") else []
        if one.opname in ("STORE_GLOBAL", "DELETE_GLOBAL"):
            found.writes.append((one.argval,))
        elif one.opname == "IMPORT_NAME":
            level, names = (operand.argval for operand in instructions[index - 2 : index])
            found.imports.append(Import("." * level + one.argval, names or ()))
    for nested in (uses(one) for one in code.co_consts if isinstance(one, CodeType)):
        found.reads.extend(nested.reads)
        found.writes.extend(nested.writes)
        found.imports.extend(nested.imports)
        found.quoted.extend(nested.quoted)
        found.names.update(nested.names)
    return found
