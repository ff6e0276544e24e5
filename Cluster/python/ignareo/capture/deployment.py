"""The archive that a program's workers run. A node starts separate processes for each archive."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from typing import Any

from ignareo import pickling, shipping
from ignareo.capture import bytecode, settings
from ignareo.capture.attachments import Attachments
from ignareo.capture.bundle import Bundle
from ignareo.capture.catalog import Catalog
from ignareo.capture.parts import is_stateless
from ignareo.capture.program import Program
from ignareo.capture.snapshot import Snapshot, display
from ignareo.capture.statements import Setting
from ignareo.futures import log
from ignareo.state import Blobs, Closure, Imports, Prelude, digest
from ignareo.tasks import Code

ARCHIVED_BYTES = 1 << 20
"""Up to this size, the globals of the first function go into the archive, which saves an upload."""
CACHED_SNAPSHOTS = 64
ADDED_TASKS = 1_000
"""A guess of how many tasks will repeat the inline pickles of one that calls `ignareo.add`."""


class Deployment:
    """Guarded by: the shipper's lock."""

    def __init__(
        self,
        program: Program,
        initializer: Callable[[], object] | None,
        inherited: Mapping[str, str] | None,
        previous: Deployment | None,
    ) -> None:
        self._program = program
        self._catalog = Catalog(program)
        self._bundle = Bundle(program)
        self._snapshots: dict[str, Snapshot] = {}
        self._imports = Imports.NONE
        self._warnings: set[str] = previous._warnings if previous else set()
        self._archive: Code | None = None
        self._attachments = Attachments({})
        self._shared_for: tuple[bytes, bytes] | None = None
        snapshot = Snapshot(program, self._catalog, is_exact=True, initialized=None)
        pickled = snapshot.dump(initializer, is_shared=True) if initializer else None
        self._initialized = frozenset(snapshot.assigned)
        steps = [(one.module, data) for one in settings.settings(program) if (data := self._dump(one, snapshot))]
        self._import_for(snapshot)
        used, blobs = snapshot.encode()
        process = None if inherited is None else settings.process(inherited)
        self._prelude = Prelude(blobs, used, steps, pickled, process, [])

    @property
    def is_local(self) -> bool:
        return self._program.is_local

    def is_outdated(self) -> bool:
        return self._program.is_outdated()

    def runs(self, archive: Code) -> bool:
        return archive is self._archive

    def is_definition(self, fn: Callable[..., Any]) -> bool:
        return self._program.is_definition(fn)

    def snapshot(self, fn: Callable[..., Any], *, is_exact: bool) -> Snapshot:
        """Functions with one name, such as the methods of many objects, mostly use the same globals."""
        name = shipping.full_name(fn)
        snapshot = self._snapshots.pop(name, None)
        if snapshot is None or not snapshot.is_current(is_exact=is_exact):
            snapshot = Snapshot(self._program, self._catalog, is_exact=is_exact, initialized=self._initialized)
        if len(self._snapshots) == CACHED_SNAPSHOTS:
            del self._snapshots[next(iter(self._snapshots))]
        self._snapshots[name] = snapshot
        return snapshot

    def pack(
        self, fn: Callable[..., Any], pickled: bytes, snapshot: Snapshot, task_count: int
    ) -> tuple[tuple[Code, ...], Closure | None]:
        """Returns what the batch must store, and what each task carries."""
        self._import_for(snapshot)
        for name, reason in snapshot.unshared_globals():
            self._warn(f"{reason % display(name)}. With Cluster.local(processes=0), tasks share this program's objects")
        used, blobs = snapshot.encode()
        keys = digest(pickled), used
        blobs = {**blobs, keys[0]: pickled}
        if self._archive is None or self._shared_for not in (None, keys):
            # A function that names nothing leaves nothing in its process, so other runs may use that too.
            is_pure = is_stateless(fn) and not bytecode.uses(fn.__code__).names
            is_shared = is_pure and self._archive is None and not self._imports and not self._prelude.initializer
            self._archive = self._build(fn, blobs, run=None if is_shared else os.urandom(16).hex())
            self._shared_for = keys if is_shared else None
        task_count *= ADDED_TASKS if snapshot.adds_tasks else 1
        attachment, closure = self._attachments.pack(Closure(*keys, blobs), task_count)
        return (self._archive, attachment) if attachment else (self._archive,), closure

    def _build(self, fn: Callable[..., Any], blobs: Blobs, run: str | None) -> Code:
        archived = self._prelude.blobs | (blobs if sum(map(len, blobs.values())) <= ARCHIVED_BYTES else {})
        libraries = self._program.libraries_of(shipping.full_name(fn).partition(":")[0])
        archive = self._bundle.archive(self._prelude._replace(blobs=archived, libraries=libraries), self._imports, run)
        self._attachments = Attachments(archived)
        return archive

    def _dump(self, setting: Setting, snapshot: Snapshot) -> bytes | None:
        if setting.apply is None:
            self._warn(f"workers do not repeat {setting.label}; if tasks need it, use Cluster(initializer=...)")
            return None
        try:
            return snapshot.dump(setting.apply, is_shared=True, is_required=False)
        except TypeError as error:
            if setting.module and (setting.module != "__main__" or self._program.script.is_importable):
                self._import(setting.module, setting.label, "it needs an object that cannot be pickled")
                return snapshot.dump(None)
            self._warn(f"workers do not get {setting.label} as it is here: {error}")
            return snapshot.dump(setting.substitute, is_shared=True, is_required=False) if setting.substitute else None

    def _import_for(self, snapshot: Snapshot) -> None:
        for name, reason in sorted(snapshot.imports.items(), key=lambda entry: -Imports.of(entry[0][0])):
            self._import(name[0], display(name), reason)

    def _import(self, module: str, subject: str, reason: str) -> None:
        if Imports.of(module) > self._imports:
            self._imports, self._archive = Imports.of(module), None
        elif not pickling.has_cloudpickle():
            # The reason applies to every function.
            return
        imported = "the script, and runs its" if module == "__main__" else "the local modules, and runs their"
        self._warn(
            f"{subject} cannot travel by value: {reason}. Each worker imports {imported} top level again, so tasks do "
            f"not see later changes to {subject}. Cluster(initializer=...) can create or change it in the workers"
        )

    def _warn(self, message: str) -> None:
        if message not in self._warnings:
            self._warnings.add(message)
            log.warning("%s", message)
