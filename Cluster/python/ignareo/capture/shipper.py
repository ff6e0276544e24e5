"""Turns a function into tasks that carry its code and the current values of its globals."""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Callable, Mapping
from typing import Any

from ignareo import pickling, shipping, tasks
from ignareo.capture.deployment import Deployment
from ignareo.capture.parts import is_stateless
from ignareo.capture.program import Program
from ignareo.capture.snapshot import Snapshot
from ignareo.capture.sources import Script
from ignareo.tasks import Kind


class Shipper:
    """A client's program as of its latest import or reload.

    Guarded by: `_lock`, which also guards everything that the deployment holds.
    """

    inherited: Mapping[str, str] | None = None
    """The environment of a local cluster. Set before the first task."""

    def __init__(self, initializer: Callable[[], object] | None) -> None:
        self._lock = threading.RLock()
        self._script = Script(sys.modules["__main__"])
        self._initializer = initializer
        self._deployment: Deployment | None = None

    def prepare(self, fn: Callable[..., Any], fields: Mapping[str, Any], map_size: int | None) -> ShippedFunction:
        with self._lock:
            if self._deployment is None or self._deployment.is_outdated():
                program = Program(self._script, is_local=self.inherited is not None)
                self._deployment = Deployment(program, self._initializer, self.inherited, self._deployment)
            return ShippedFunction(fn, fields, map_size, self._deployment, self._lock)


class ShippedFunction:
    """A `Prepared` function with the globals of one moment. An argument's class may add more.

    Guarded by: the shipper's lock; `_head` is replaced whole.
    """

    def __init__(
        self,
        fn: Callable[..., Any],
        fields: Mapping[str, Any],
        map_size: int | None,
        deployment: Deployment,
        lock: threading.RLock,
    ) -> None:
        self._fn = fn
        self._fields = fields
        self._task_count = map_size or 1
        self._deployment = deployment
        self._lock = lock
        self._label = shipping.label(fn)
        self._snapshot = deployment.snapshot(fn, is_exact=map_size is not None)
        self._encode = shipping.arguments_encoder(fn, _ArgumentPickler(self._snapshot, lock))
        self._pickled = self._snapshot.dump(fn)
        self._is_shared = pickling.has_name(fn) or is_stateless(fn) or deployment.is_definition(fn)
        self._instance = shipping.ANY_INSTANCE if self._is_shared else None if map_size is None else os.urandom(8).hex()
        self._pack()

    def _pack(self) -> None:
        code, closure = self._deployment.pack(self._fn, self._pickled, self._snapshot, self._task_count)
        stored = dict(zip(("code", "attachment"), (one.hash for one in code)))
        head = shipping.head(self._fn, self._fields, stored, closure, self._instance)
        is_serial, may_add = tasks.is_serial(self._fn, self._fields), self._snapshot.adds_tasks
        kind = Kind(self._label, is_function=True, code=code, is_serial=is_serial, may_add=may_add)
        self._head = head, kind._replace(may_be_pickled=self._deployment.is_local)
        self.is_reusable = self._is_shared and not (closure and closure.inline)
        self._revision = self._snapshot.revision

    def is_current(self) -> bool:
        """Whether another `submit` can use it."""
        with self._lock:
            is_deployed = self.is_reusable and self._deployment.runs(self._head[1].code[0])
            return is_deployed and not self._deployment.is_outdated() and self._snapshot.is_current(is_exact=False)

    def __call__(self, args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> tuple[bytes, Kind]:
        arguments = tasks.without_placeholders(tasks.encoded(self._label, self._encode, (args, kwargs)))
        if self._revision != self._snapshot.revision:
            with self._lock:
                self._pack()
        head, kind = self._head
        return tasks.finished(self._label, head, arguments), kind


class _ArgumentPickler:
    def __init__(self, snapshot: Snapshot, lock: threading.RLock) -> None:
        self._snapshot = snapshot
        self._lock = lock

    def is_importable(self, item: Any) -> bool:
        with self._lock:
            return self._snapshot.include_class(item)

    def dumps(self, value: Any) -> bytes:
        with self._lock:
            return self._snapshot.dump(value)
