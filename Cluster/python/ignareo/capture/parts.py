"""The pickled value of one global."""

from __future__ import annotations

import contextlib
import itertools
import operator
import pickle
from types import FunctionType, ModuleType
from typing import Any

from ignareo import pickling
from ignareo.capture.program import Origin, is_constant
from ignareo.state import Name, Reference, digest

LARGE_BYTES = 8 << 20
OUTLINE_ITEMS = 200
FROM_ENVIRONMENT = "it comes from the environment, and each node has its own (see --worker-env)"


def is_stateless(function: Any) -> bool:
    """Whether a call can change nothing in it but its globals."""
    if type(function) is not FunctionType or function.__closure__:
        return False
    return is_constant((function.__defaults__, *(function.__kwdefaults__ or {}).values())) and not vars(function)


class Lineage:
    """The versions of one object. Each of them keeps the latest alive."""

    latest: Part

    def __init__(self, identity: int) -> None:
        self.identity = identity


class Part:
    """One version of a global's value, with the other globals that form a cycle with it. It does not change."""

    def __init__(
        self, objects: list[Any], origins: list[Origin | None], dumped: Dumped, lineage: Lineage, version: int
    ) -> None:
        """Decides between the pickle and an import."""
        self.objects = objects
        self.lineage = lineage
        self.pickled, self.children = dumped
        known = [origin for origin in origins if origin]
        self.is_library = any(origin.is_library for origin in known)
        self.definitions = [origin.name for origin in known if origin.is_definition]
        self._outline = _outline([] if self.is_library else objects)
        children = [part for _, part in self.children.values()]
        self.error: str | None = self.pickled.error or next((part.error for part in children if part.error), None)
        """Why no worker can have it."""
        self.imports: dict[Name, str] = {name: why for part in children for name, why in part.imports.items()}
        """The globals that a worker must import for it, each with the reason."""
        self.forbids_import: bool = self.pickled.forbids_import or any(part.forbids_import for part in children)
        is_importable = not self.forbids_import and all(origin and origin.is_importable for origin in origins)
        importable = tuple(origin.name for origin in known) if is_importable else ()
        reads_environment = any(origin.reads_environment for origin in known)
        if importable and (reason := FROM_ENVIRONMENT if reads_environment else self._obstacle()):
            self.error, self.pickled.data, self.imports = None, b"", dict.fromkeys(importable, reason)
        self.blob = digest(self.pickled.data) if self.pickled.data and not self.error else None
        is_definition = bool(self.definitions)
        constants = known[0].constants if importable and is_definition else ()
        self._reference = Reference(lineage.identity, version, self.blob, importable, is_definition, constants)
        is_plain = not (children or self.pickled.code or self.pickled.has_added_attributes or self.is_library)
        self._plain = _plain_digest(objects) if self.blob and is_plain and not self.pickled.classes else None

    def _obstacle(self) -> str | None:
        is_large = len(self.pickled.data) > LARGE_BYTES
        return self.error or self.pickled.doubt or (f"it takes more than {LARGE_BYTES >> 20} MiB" if is_large else None)

    def reference(self, value: Any) -> Reference:
        member = next(index for index, one in enumerate(self.objects) if one is value)
        return self._reference._replace(member=member) if member else self._reference

    def has_same_plain_pickle(self) -> bool:
        """A shortcut for data that the standard pickler handles, which is several times faster."""
        return self._plain is not None and _plain_digest(self.objects) == self._plain and self.has_same_outline()

    def has_same_outline(self) -> bool:
        lengths, members = _outline(self.objects)
        return lengths == self._outline[0] and all(map(operator.is_, members, self._outline[1]))


Dumped = tuple[pickling.Pickled, dict[int, tuple[Any, Part]]]
"""A pickle, and by address the globals that it refers to."""


def _plain_digest(objects: list[Any]) -> int | None:
    try:
        return hash(pickle.dumps(objects))
    except Exception:  # A `__getstate__` may raise anything.
        return None


def _outline(objects: list[Any]) -> tuple[list[int], list[Any]]:
    """What can be compared at once: the lengths of containers, and their first values or an object's attributes."""
    lengths: list[int] = []
    members: list[Any] = []
    for one in objects:
        kind = type(one)
        if issubclass(kind, (list, set, dict)):
            lengths.append(len(one))
            members += itertools.islice(dict.values(one), OUTLINE_ITEMS) if issubclass(kind, dict) else ()
        elif issubclass(kind, type):
            members += [value for name, value in vars(one).items() if not name.startswith("__")]
        elif kind.__dictoffset__ and not issubclass(kind, ModuleType):
            members += (one.__code__, one.__defaults__) if kind is FunctionType else ()
            with contextlib.suppress(AttributeError):
                members += object.__getattribute__(one, "__dict__").values()
    return [*lengths, len(members)], members
