"""Loads the globals that a client has sent."""

from __future__ import annotations

import contextlib
import functools
import importlib
import io
import pickle
import weakref
from collections.abc import Callable, Iterator, Mapping
from types import FunctionType, ModuleType
from typing import Any

from ignareo.state import ABSENT, PROTOCOL, Globals, Name, Reference
from ignareo.worker import deviations, namespaces
from ignareo.worker.modules import Modules
from ignareo.worker.namespaces import Binding


class _Loaded:
    """The objects of a `Reference`. It keeps those that they refer to in the cache."""

    def __init__(self, identity: int) -> None:
        self.identity = identity
        self.objects: list[Any] = []
        self.children: list[_Loaded] = []


class Heap:
    """One copy of each version of a global, for as long as something uses it.

    Guarded by: the main thread.
    """

    def __init__(self, modules: Modules) -> None:
        self._modules = modules
        self._versions: weakref.WeakValueDictionary[int, _Loaded] = weakref.WeakValueDictionary()
        self._pinned: dict[int, _Loaded] = {}

    def binding(self, reference: Reference, blobs: Mapping[bytes, bytes]) -> Binding:
        loaded = self._load(reference, blobs)
        return Binding(loaded.objects[reference.member], loaded)

    def unpickle(self, data: bytes, blobs: Mapping[bytes, bytes], parent: _Loaded | None = None) -> Any:
        def resolve(reference: Reference) -> Any:
            loaded = self._load(reference, blobs)
            if parent is not None:
                parent.children.append(loaded)
            return loaded.objects[reference.member]

        return _Unpickler(data, resolve).load()

    @contextlib.contextmanager
    def pinning_changes(self) -> Iterator[None]:
        """What the block assigns or changes in place is no longer replaced by the client's versions."""
        contents = [(namespace, namespace.contents()) for namespace in self._modules.namespaces]
        fingerprints = [(loaded, _fingerprint(loaded.objects)) for loaded in self._versions.values()]
        yield
        for namespace, before in contents:
            namespace.pin_changes(before)
        self._pinned.update((one.identity, one) for one, old in fingerprints if _fingerprint(one.objects) != old)

    def _load(self, reference: Reference, blobs: Mapping[bytes, bytes]) -> _Loaded:
        loaded = self._pinned.get(reference.identity) or self._versions.get(reference.version)
        if loaded is None:
            loaded = _Loaded(reference.identity)
            loaded.objects = self._objects(reference, blobs, loaded)
            self._versions[reference.version] = loaded
        return loaded

    def _objects(self, reference: Reference, blobs: Mapping[bytes, bytes], loaded: _Loaded) -> list[Any]:
        is_imported = all(self._modules.imports(module) for module, _ in reference.origins)
        imported = self._imported(reference) if is_imported else []
        if imported and (reference.is_definition or reference.blob is None):
            for name, value in reference.constants:
                setattr(imported[0], name, value)
            return imported
        if reference.blob is None:
            module, name = reference.origins[0]
            raise NameError(f"{name} cannot be pickled, and importing {module} does not define it; use initializer=")
        try:
            objects: list[Any] = self.unpickle(blobs[reference.blob], blobs, loaded)
        except Exception as error:  # A `__setstate__` may raise anything.
            # The top level would need a missing package too.
            if not (imported := imported if isinstance(error, ModuleNotFoundError) else self._imported(reference)):
                raise
            deviations.report(deviations.LATE_IMPORT, reference.origins[0][1])
            return imported
        # Other imported objects may refer to the imported one.
        return imported if imported and _fingerprint(imported) == _fingerprint(objects) else objects

    def _imported(self, reference: Reference) -> list[Any]:
        objects = [self._modules.imported(origin) for origin in reference.origins]
        return [] if any(one is ABSENT for one in objects) else objects


class TaskGlobals:
    """The globals of the tasks that were submitted while the client's did not change.

    Guarded by: the main thread while it is created; then it is constant.
    """

    def __init__(self, key: bytes, blobs: Mapping[bytes, bytes], heap: Heap, modules: Modules) -> None:
        self._blobs = blobs
        self._heap = heap
        self._modules = modules
        sent: Globals = pickle.loads(blobs[key])
        self._unloaded = dict(sent.references)
        self._bindings: dict[Name, Binding] = {}
        import_libraries(sent.libraries)
        namespaces.scope.set(self.find)
        optional = set(sent.optional)
        for name in sent.references:
            with contextlib.suppress(Exception) if name in optional else contextlib.nullcontext():
                self.find(name)
        self._unloaded.clear()
        self._all = [(modules.namespace(module), name, one) for (module, name), one in self._bindings.items()]
        self._is_reflective = sent.is_reflective
        # The arguments need their classes now. An earlier task's assignment must not count as one of this version.
        unassigned = [entry for name, entry in zip(self._bindings, self._all) if name not in sent.assigned]
        namespaces.bind_all(unassigned, is_reflective=False)

    def activate(self) -> None:
        """In the context of a task that starts."""
        namespaces.scope.set(self.find)
        namespaces.bind_all(self._all, is_reflective=self._is_reflective)

    def find(self, name: Name) -> Binding | None:
        """It loads on demand, because a `__setstate__` or `__hash__` may use a global that has not had its turn."""
        if reference := self._unloaded.pop(name, None):
            load = functools.partial(self._heap.binding, reference, self._blobs)
            try:
                self._bindings[name] = self._modules.namespace(name[0]).binding(name[1], reference, load)
            except BaseException:
                self._unloaded[name] = reference
                raise
        return self._bindings.get(name)

    def unpickle(self, data: bytes) -> Any:
        namespaces.scope.set(self.find)
        return self._heap.unpickle(data, self._blobs)


def import_libraries(names: list[str]) -> None:
    for name in names:
        # Only the client may need it. A task that does gets the error.
        with contextlib.suppress(Exception):
            importlib.import_module(name)


class _Unpickler(pickle.Unpickler):
    def __init__(self, data: bytes, resolve: Callable[[Reference], Any]) -> None:
        super().__init__(io.BytesIO(data))
        self._resolve = resolve

    def persistent_load(self, reference: Any) -> Any:
        return self._resolve(reference)


def _fingerprint(objects: list[Any]) -> object:
    """Equal for objects of this process that have equal state."""
    buffer = io.BytesIO()
    states = [_attributes(one) if issubclass(type(one), (type, FunctionType)) else one for one in objects]
    try:
        _Fingerprinter(buffer, PROTOCOL).dump(states)
    except Exception:
        return object()
    return buffer.getvalue()


def _attributes(definition: Any) -> Any:
    return definition, {name: value for name, value in vars(definition).items() if not name.startswith("__")}


class _Fingerprinter(pickle.Pickler):
    def persistent_id(self, item: Any) -> Any:
        # A pickle tells equal strings from identical ones.
        if type(item) is str:
            return hash(item)
        return id(item) if issubclass(type(item), (type, FunctionType, ModuleType)) else None

    def reducer_override(self, item: Any) -> Any:
        kind: Any = type(item)
        try:
            reduced = kind.__reduce_ex__(item, PROTOCOL)
        except Exception:
            return int, (0 if hasattr(kind, "acquire") else id(item),)
        if isinstance(reduced, str):
            return int, (id(item),)
        # `__getstate__` may omit attributes.
        return int, (), (reduced[:3], getattr(item, "__dict__", None)), *reduced[3:5]
