"""Which variables a function reads, and to which it only adds, as with `rows.append(row)` or `prices[sku] = price`."""

from __future__ import annotations

import dis
import functools
from collections.abc import Sequence
from types import CodeType
from typing import NamedTuple

ADDING_METHODS = frozenset({"append", "appendleft", "extend", "extendleft", "insert", "add", "update"})
GLOBAL_LOADS = ("LOAD_GLOBAL", "LOAD_NAME", "LOAD_FROM_DICT_OR_GLOBALS")
ATTRIBUTE_LOADS = ("LOAD_ATTR", "LOAD_METHOD")
Instructions = Sequence[dis.Instruction]


class Access(NamedTuple):
    name: str
    is_attribute: bool
    """Such a name may be a global of another module."""
    only_adds: bool


@functools.lru_cache(maxsize=4096)
def accesses(code: CodeType) -> frozenset[Access]:
    """Of a function and those nested in it. A use that is not clearly an addition counts as a read."""
    instructions = [one for one in dis.get_instructions(code) if one.opname != "EXTENDED_ARG"]
    found = {
        Access(one.argval, one.opname not in GLOBAL_LOADS, _only_adds(instructions, index + 1))
        for index, one in enumerate(instructions)
        if one.opname in (*GLOBAL_LOADS, *ATTRIBUTE_LOADS, "IMPORT_FROM")
    }
    return frozenset(found).union(*(accesses(one) for one in code.co_consts if isinstance(one, CodeType)))


def _only_adds(instructions: Instructions, start: int) -> bool:
    """Follows the value that is on top of the stack at `start`, to the instruction that takes it."""
    first = instructions[start]
    if first.opname in ATTRIBUTE_LOADS and first.argval == "setdefault":
        after = _after_call(instructions, start + 1)
        return after is not None and (instructions[after].opname == "POP_TOP" or _only_adds(instructions, after))
    if first.opname in ATTRIBUTE_LOADS:
        return first.argval in ADDING_METHODS
    depth = 0
    for index in range(start, len(instructions) - 1):
        one = instructions[index]
        if depth == 1:
            if one.opname == "BINARY_SUBSCR" or (one.opname, one.argrepr) == ("BINARY_OP", "[]"):
                return _only_adds(instructions, index + 1)
            if _stores_item(one) or (_is_in_place_addition(one) and instructions[index + 1].opname == "STORE_GLOBAL"):
                return True
        depth += _stack_effect(one)
        if depth <= 0 or (depth == 1 and one.opname in ("SWAP", "ROT_TWO")):
            break
    return False


def _stores_item(one: dis.Instruction) -> bool:
    """`counts[key] += 1` starts with a copy of both the container and the key."""
    return one.opname in ("STORE_SUBSCR", "DUP_TOP_TWO") or (one.opname, one.arg) == ("COPY", 2)


def _is_in_place_addition(one: dis.Instruction) -> bool:
    return one.opname in ("INPLACE_ADD", "INPLACE_OR") or (one.opname == "BINARY_OP" and one.argrepr in ("+=", "|="))


def _after_call(instructions: Instructions, start: int) -> int | None:
    """The index after the call of the method whose arguments begin at `start`."""
    depth = 0
    for index in range(start, len(instructions) - 1):
        depth += _stack_effect(instructions[index])
        if depth <= 0 and instructions[index].opname.startswith("CALL"):
            return index + 1
        if depth < 0:
            break
    return None


def _stack_effect(one: dis.Instruction) -> int:
    return dis.stack_effect(one.opcode, one.arg, jump=False)
