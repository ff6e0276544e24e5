"""Globals through which a script for threads talks to its tasks. A worker has only a copy of them."""

from __future__ import annotations

import collections
from collections.abc import Collection, Iterator, Mapping
from types import CodeType
from typing import Any

from ignareo.capture.accesses import accesses
from ignareo.state import Name

COLLECTIONS = frozenset(
    {list, dict, set, collections.deque, collections.defaultdict, collections.Counter, collections.OrderedDict}
)
"""Without subclasses, which may store their items elsewhere."""
EVENT_PACKAGES = ("threading", "gevent", "asyncio")
EVENT = "tasks use a copy of the Event %s, so a set() reaches neither other processes nor tasks that are running"
ADDITION = "tasks add to a copy of %s, so this program does not get what they add; return it instead"


def find(
    variables: Mapping[Name, Any], code: Collection[CodeType], nested: Collection[int]
) -> Iterator[tuple[Name, str]]:
    """The variables whose copies will not do what the program expects, each with a template for the reason.

    Args:
        variables: the program's own globals that the tasks need.
        code: all of the program's code that the tasks can reach.
        nested: the addresses of objects inside other globals, through which tasks may read them.
    """
    aliases: dict[int, list[Name]] = {}
    for name, value in variables.items():
        aliases.setdefault(id(value), []).append(name)
    for address, names in aliases.items():
        kind = type(variables[names[0]])
        if any(one.__name__ == "Event" and one.__module__.startswith(EVENT_PACKAGES) for one in kind.__mro__):
            yield names[0], EVENT
        elif kind in COLLECTIONS and address not in nested and _is_only_added_to(names, code):
            yield names[0], ADDITION


def _is_only_added_to(names: list[Name], code: Collection[CodeType]) -> bool:
    """A collection that tasks also read is a cache, which works in each process by itself."""
    found = {
        access.only_adds
        for access in frozenset().union(*map(accesses, code))
        for module, variable in names
        if access.name == variable and not (access.is_attribute and module == "__main__")
    }
    return found == {True}
