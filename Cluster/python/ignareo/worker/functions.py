"""The function of a preinstalled worker."""

from __future__ import annotations

import inspect
from types import ModuleType
from typing import Any

from ignareo import tasks
from ignareo.errors import TaskError
from ignareo.worker.call import Function
from ignareo.worker.reloading import Watch


class Preinstalled:
    """Guarded by: the main thread."""

    is_shipped = False

    def __init__(self, module: ModuleType, name: str, watch: Watch | None) -> None:
        self._name = name
        self._watch = watch
        self._use(getattr(module, name))

    def _use(self, function: Any) -> None:
        self._function = Function(function, inspect.iscoroutinefunction(function), tasks.to_json, tasks.prepare)
        # Even without a file, because a queue's client decodes only the values of a worker that reports one.
        self.source: str | None = tasks.fingerprint(function) or ""

    def resolve(self, args: Any, may_have_tags: bool) -> tuple[Function, Any, Any]:
        if self._watch and (current := getattr(self._watch.current(), self._name)) is not self._function.call:
            self._use(current)
        function = self._function.call
        try:
            return self._function, *tasks.call_of(function, args)
        except TypeError as error:
            text = f"{tasks.declaration(function).name}{tasks.signature(function)}: {error}"
            raise TaskError(text, code="bad_arguments", retryable=False, effect=False) from None
