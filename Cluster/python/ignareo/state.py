"""The format in which a program's globals travel. It has no version: a worker runs its client's copy of this file."""

from __future__ import annotations

import base64
import enum
import importlib
import pickle
import sys
from typing import Any, NamedTuple

PYTHON = "{}.{}".format(*sys.version_info)
PROTOCOL = 4
ABSENT: Any = object()
"""The value of a name that is not bound."""

Name = tuple[str, str]
"""A module and one of its globals."""
Blobs = dict[bytes, bytes]
"""Pickles by their `digest`."""


def digest(data: bytes) -> bytes:
    key: bytes = importlib.import_module("hashlib").blake2b(data, digest_size=12).digest()
    return key


class Imports(enum.IntEnum):
    """Which top levels a worker runs. A module that it imports needs the other local modules whole."""

    NONE = 0
    MODULES = 1
    SCRIPT = 2

    @classmethod
    def of(cls, module: str) -> Imports:
        return cls.SCRIPT if module == "__main__" else cls.MODULES


class Reference(NamedTuple):
    """The value of a global. A worker loads each version once, so all pickles that refer to it share one object."""

    identity: int
    """Stays the same when the client changes the object in place."""
    version: int
    blob: bytes | None
    """The pickle of a list: the object, and the globals that form a cycle with it. None if it must be imported."""
    origins: tuple[Name, ...]
    """Where an import defines the members of that list; empty if it does not."""
    is_definition: bool
    """An imported function or class is preferred to a copy, because other imported objects refer to it."""
    constants: tuple[tuple[str, Any], ...]
    """The attributes of a class that are set on the imported one, as after `Config.DRY_RUN = True`."""
    member: int = 0


class Globals(NamedTuple):
    """What the code of a task can reach."""

    references: dict[Name, Reference]
    optional: list[Name]
    """The task runs even if these cannot be loaded."""
    assigned: list[Name]
    """Those that the code assigns."""
    libraries: list[str]
    """Submodules that the code reaches through their package, such as `urllib.request`."""
    is_reflective: bool
    """Whether the code reads a module's dictionary, as with `globals()`."""


class Closure(NamedTuple):
    """The `pickle` argument of a task, which coordinators mask."""

    function: bytes
    globals: bytes
    inline: Blobs
    """Those that neither the archive nor the task's attachment has."""

    def encode(self) -> str:
        blobs = pickle.dumps(self.inline, PROTOCOL) if self.inline else b""
        return ".".join(base64.b64encode(part).decode() for part in (self.function, self.globals, blobs))

    @classmethod
    def decode(cls, text: str) -> Closure:
        function, used, blobs = map(base64.b64decode, text.split("."))
        return cls(function, used, pickle.loads(blobs) if blobs else {})


class Attachment(NamedTuple):
    """Pickles that a batch stores once."""

    blobs: Blobs
    closure: Closure
    """That of the tasks without a `pickle` argument."""


class Process(NamedTuple):
    """What a forked child would inherit."""

    directory: str
    path: list[str]
    environment: dict[str, str | None]
    """The changes since the cluster's start; None removes a variable."""
    pickle_key: bytes
    """As in `pickled_values`."""


class Prelude(NamedTuple):
    """What a worker does before its first task. It is stored in the archive."""

    blobs: Blobs
    globals: bytes
    """Those of the settings and the initializer."""
    settings: list[tuple[str | None, bytes]]
    """Pickled callables, each with the module whose import makes it unnecessary."""
    initializer: bytes | None
    process: Process | None
    """Only for a local cluster."""
    libraries: list[str]
    """Imported in advance, so that they count toward no task's timeout."""
