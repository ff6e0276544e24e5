"""Whether a run continues the job that its directory holds."""

from __future__ import annotations

import contextlib
import functools
import hashlib
import inspect
import sys
from collections.abc import Callable
from types import CodeType
from typing import Any, NamedTuple

from ignareo import shipping
from ignareo.resume.identity import canonical
from ignareo.tasks import Callee


class Signature(NamedTuple):
    name: str
    """That of the function, without its module and the functions around it, so that it can be moved."""
    python: str
    """Bytecode, and so the fingerprints, differ between versions."""
    code: str
    id_code: str | None
    """None if rows are identified by their content."""

    @classmethod
    def of(cls, fn: Callee, identify: Callable[..., object] | None) -> Signature:
        function = fn
        while isinstance(function, functools.partial):
            function = function.func
        name = function if isinstance(function, str) else shipping.label(function).rpartition("<locals>.")[2]
        return cls(name, sys.implementation.cache_tag, _fingerprint(fn), identify and _fingerprint(identify))

    def check(self, stored: Signature, directory: str) -> list[str]:
        """Returns warnings. Raises ValueError if the stored results would be wrong, or would not be found."""
        if stored.name != self.name:
            raise ValueError(
                f"{directory} has the results of {stored.name}, not of {self.name}; keep that name to continue the "
                "job, or give a new job its own directory, where all rows run"
            )
        if (stored.id_code is None) != (self.id_code is None):
            advice = "by their content; remove id=" if stored.id_code is None else "by id=; pass it again"
            raise ValueError(f"{directory} identifies its rows {advice}, or all rows would run a second time")
        warnings = []
        if stored.python == self.python and stored.code != self.code:
            warnings.append(f"{self.name} was edited since the last run; rows keep their results in {directory}")
        if stored.python == self.python and stored.id_code != self.id_code:
            warnings.append("the function of id= was edited since the last run; a row with another id runs again")
        return warnings


def _fingerprint(fn: object) -> str:
    return hashlib.sha256(repr(_parts(fn)).encode()).hexdigest()[:16]


def _parts(item: Any) -> object:
    """Without comments, line numbers and addresses."""
    if isinstance(item, functools.partial):
        return _parts(item.func), _parts(item.args), [(name, _parts(one)) for name, one in item.keywords.items()]
    if isinstance(item, CodeType):
        return item.co_code, item.co_names, _parts(item.co_consts)
    if type(item) is tuple:
        return list(map(_parts, item))
    if callable(item) and hasattr(function := inspect.unwrap(item), "__code__"):
        defaults = (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
        return _parts(function.__code__), _parts(defaults)
    with contextlib.suppress(TypeError, ValueError, RecursionError):
        return canonical(item)
    return type(item).__name__
