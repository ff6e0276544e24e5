"""Pickles a program's own functions and classes by value, and those of libraries by name.

cloudpickle gives each function a private copy of its globals. Here a function is pickled without them and rejoins its
module in the worker, so that `global session` in one function reaches the others.
"""

from __future__ import annotations

import contextlib
import copyreg
import enum
import functools
import importlib
import importlib.util
import io
import marshal
import pickle
import sys
import threading
import weakref
from collections.abc import Callable, Container, Iterator
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any, NewType, TypeVar

from ignareo import generators, hints, resources
from ignareo.state import ABSENT, PROTOCOL, PYTHON, Name, Reference
from ignareo.worker import rebuilding

CACHED_FUNCTION = type(functools.cache(abs))
NAMED_TYPES = (FunctionType, type, CACHED_FUNCTION)
FUNCTION_ATTRIBUTES = ("name", "qualname", "module", "doc", "defaults", "kwdefaults", "dict")
REBUILDABLE = frozenset({"builtins", "abc", "enum", "typing", "typing_extensions", "pydantic"})
"""Packages whose metaclasses and `__init_subclass__` accept a class that gets its attributes after its creation."""
COMPRESSED_OUTPUT = "processes cannot share a compressed file; return the rows, and write them in the main program"
NO_CLOUDPICKLE = "cloudpickle is not installed (pip install 'ignareo[cloudpickle]')"

_registering = threading.Lock()
_marshalled: dict[int, bytes] = {}
"""By the address of a live code object. Guarded by: the GIL."""


class Pickled:
    """A pickle, and what else a worker needs to use it."""

    def __init__(self) -> None:
        self.data = b""
        self.error: str | None = None
        """Why `data` is unusable."""
        self.forbids_import = False
        """Whether an imported copy would lose data too."""
        self.doubt: str | None = None
        """Why an import is safer than `data`."""
        self.code: list[tuple[str, CodeType]] = []
        """Of the program's functions, each with the module that has its globals."""
        self.classes: list[type] = []
        self.modules: list[ModuleType] = []
        self.generators: list[Any] = []
        """Of random numbers."""
        self.has_added_attributes = False
        """Whether it has state that `pickle` would silently omit."""

    def checked(self) -> bytes:
        if self.error:
            raise refusal(self.error)
        return self.data


def refusal(reason: str) -> TypeError:
    advice = "; create such an object in the task, or in Cluster(initializer=...)"
    return TypeError(reason + advice if not reason.endswith((COMPRESSED_OUTPUT, NO_CLOUDPICKLE)) else reason)


def dump(
    value: Any,
    own: Container[str] = (),
    refer: Callable[[Any], Reference | None] = lambda _: None,
    *,
    is_shared: bool = False,
    is_local: bool = False,
    keeps_state: Callable[[Any], bool] = lambda _: True,
) -> Pickled:
    """Continues after an object that cannot be pickled, because the code around it needs its globals all the same.

    Args:
        own: the modules that a worker does not import.
        refer: returns the reference to an object that travels separately.
        is_shared: whether the tasks of a process share the value. Otherwise a lock in it would guard nothing.
        is_local: whether the workers run on this machine.
        keeps_state: whether the copy of a random number generator continues its sequence, or is reseeded.
    """
    buffer = io.BytesIO()
    resource = functools.partial(resources.reduce, is_shared=is_shared, is_local=is_local)
    pickler = _Pickler(buffer, own, refer, resource, keeps_state)
    try:
        pickler.dump(value)
    except Exception as error:  # A `__reduce__` may return anything.
        pickler.result.error = pickler.result.error or str(error)
    pickler.result.data = buffer.getvalue()
    return pickler.result


def has_name(item: Any) -> bool:
    """Whether a function or class is found under its own module and name."""
    return _find(getattr(item, "__module__", ""), getattr(item, "__qualname__", "")) is item


def _find(module: str, path: str) -> Any:
    try:
        return ABSENT if "<" in path else functools.reduce(getattr, path.split("."), sys.modules[module])
    except (KeyError, AttributeError, TypeError):
        return ABSENT


class _EmptyCell:
    """Stands for a variable that closures share. It is filled later, because it may hold the closure itself."""

    def __init__(self, original: object) -> None:
        # Keeps its address from being reused.
        self._original = original

    def __reduce__(self) -> tuple[Any, ...]:
        return rebuilding.cell, ()


class _Pickler(pickle.Pickler):
    """It tests `type(item)`, because `isinstance` runs the code of proxies such as `flask.request`."""

    def __init__(
        self,
        buffer: io.BytesIO,
        own: Container[str],
        refer: Callable[[Any], Any],
        resource: Callable[[Any], Any],
        keeps_state: Callable[[Any], bool],
    ) -> None:
        self._own = own
        self._refer = refer
        self._resource = resource
        self._keeps_state = keeps_state
        self._cells: dict[int, _EmptyCell] = {}
        self.result = Pickled()
        super().__init__(buffer, PROTOCOL)

    def persistent_id(self, item: Any) -> Any:
        return None if type(item) in (str, int) else self._refer(item)

    def reducer_override(self, item: Any) -> Any:
        try:
            if issubclass(type(item), NAMED_TYPES):
                return self._definition(item)
            if resources.is_compressed_output(item):
                self.result.forbids_import = True
                return self._fail(COMPRESSED_OUTPUT)
            return self._resource(item) or self._language_object(item) or self._instance(item)
        except Exception as error:  # A `__getstate__` may raise anything.
            return self._fail(str(error) or type(error).__name__)

    def _fail(self, reason: str, *contents: Any) -> Any:
        self.result.error = self.result.error or reason
        return object, (), contents

    def _definition(self, item: Any) -> Any:
        if has_name(item):
            if item.__module__ not in self._own:
                return NotImplemented
            owner, _, name = item.__qualname__.rpartition(".")
            if owner and self._refer(_find(item.__module__, owner.partition(".")[0])):
                return getattr, (_find(item.__module__, owner), name)
        if item is type(None):
            return NotImplemented
        if type(item) is CACHED_FUNCTION:
            return rebuilding.cached_function, (item.__wrapped__, item.cache_parameters())
        return self._class(item) if isinstance(item, type) else self._function(item)

    def _function(self, function: FunctionType) -> Any:
        scope, code = function.__globals__, function.__code__
        module = scope.get("__name__", "")
        if getattr(sys.modules.get(module), "__dict__", None) is not scope:
            return self._with_cloudpickle(function)
        if module in self._own:
            self.result.code.append((module, code))
        attributes = {f"__{name}__": getattr(function, f"__{name}__") for name in FUNCTION_ATTRIBUTES}
        attributes |= hints.of_function(function)
        if not has_cloudpickle():
            return self._fail(NO_CLOUDPICKLE, attributes, _cell_contents(function))
        cells = tuple(map(self._cell, code.co_freevars, function.__closure__ or ()))
        arguments = (module, code, code.co_filename == scope.get("__file__"), cells)
        return rebuilding.function, arguments, (attributes, _cell_contents(function)), None, None, rebuilding.fill

    def _cell(self, name: str, cell: object) -> _EmptyCell:
        # Each annotator of a class and its methods gets another part of the namespace.
        is_private = name == hints.NAMESPACE_VARIABLE
        return _EmptyCell(cell) if is_private else self._cells.setdefault(id(cell), _EmptyCell(cell))

    def _class(self, kind: type) -> Any:
        self.result.classes.append(kind)
        if not _is_rebuildable(kind):
            self.result.doubt = f"the class {kind.__qualname__} runs code when it is defined"
        if not has_cloudpickle():
            return self._fail(NO_CLOUDPICKLE, kind.__bases__, *vars(kind).values())
        reduced = self._with_cloudpickle(kind)
        if reduced is NotImplemented or len(reduced) == 2:  # A built-in type without a name.
            return reduced
        create, (*arguments, tracker, extra), state, *rest = reduced
        # `copyreg` caches this when it first pickles an instance, which is no change of the class.
        state[0].pop("__slotnames__", None)
        # cloudpickle omits it, and nothing recreates it.
        if annotator := vars(kind).get(hints.CLASS_ATTRIBUTE):
            state[0][hints.CLASS_ATTRIBUTE] = annotator
        # A tracked class is updated in place, under the tasks that use it. A global has a `Reference` instead.
        return rebuilding.empty_class, (create, *arguments, None if has_name(kind) else tracker, extra), state, *rest

    def _with_cloudpickle(self, item: Any) -> Any:
        with _by_value(item.__module__) if item.__module__ in self._own else contextlib.nullcontext():
            return self._cloudpickler.reducer_override(item)

    @functools.cached_property
    def _cloudpickler(self) -> Any:
        if not has_cloudpickle():
            raise TypeError(NO_CLOUDPICKLE)
        return importlib.import_module("cloudpickle").CloudPickler(io.BytesIO(), PROTOCOL)

    def _language_object(self, item: Any) -> Any:
        kind = type(item)
        if issubclass(kind, ModuleType) and sys.modules.get(item.__name__, ABSENT) is item:
            self.result.modules.append(item)
            return importlib.import_module, (item.__name__,)
        if kind is MethodType:
            return _method(item, self._own)
        if (kind.__module__, kind.__name__) == ("annotationlib", "ForwardRef"):
            return hints.reduce_forward_reference(item)
        reducer = _REDUCERS.get(kind)
        return reducer and reducer(item)

    def _instance(self, item: Any) -> Any:
        kind: Any = type(item)
        if kind.__module__ not in self._own and (name := _library_name(item, self._own)):
            return getattr, (sys.modules[name[0]], name[1])
        self.result.doubt = self.result.doubt or resources.doubt(item)
        if generators.is_generator(item):
            self.result.generators.append(item)
            if not self._keeps_state(item):
                return generators.reduce_reseeded(item)
        try:
            reducer = copyreg.dispatch_table.get(kind)
            reduced: Any = reducer(item) if reducer else kind.__reduce_ex__(item, PROTOCOL)
        except TypeError:
            if not has_cloudpickle() or kind not in self._cloudpickler.dispatch_table:
                raise
            return self._cloudpickler.dispatch_table[kind](item)
        if isinstance(reduced, str) and getattr(item, "__module__", "") in self._own:
            raise TypeError(f"a {kind.__qualname__} can be pickled only by its name")
        if added := resources.added_attributes(item):
            self.result.has_added_attributes = True
            return *reduced[:2], added | reduced[2]
        return reduced


@functools.cache
def has_cloudpickle() -> bool:
    return importlib.util.find_spec("cloudpickle") is not None


@contextlib.contextmanager
def _by_value(module: str) -> Iterator[None]:
    """The registration is undone, because it applies to other users of cloudpickle too."""
    cloudpickle = importlib.import_module("cloudpickle")
    with _registering, contextlib.ExitStack() as stack:
        if module not in cloudpickle.list_registry_pickle_by_value():
            cloudpickle.register_pickle_by_value(sys.modules[module])
            stack.callback(cloudpickle.unregister_pickle_by_value, sys.modules[module])
        yield


def _is_rebuildable(kind: type) -> bool:
    if issubclass(kind, enum.Enum) and {"__init__", "__new_member__"} & vars(kind).keys():
        return False
    # cloudpickle drops aliases.
    if issubclass(kind, enum.Enum) and len(kind.__members__) != len(kind):
        return False
    hooks = [base for base in kind.__mro__[1:] if "__init_subclass__" in vars(base)]
    hooks += [meta for meta in type.mro(type(kind)) if {"__new__", "__init__"} & vars(meta).keys()]
    return all(hook.__module__.partition(".")[0] in REBUILDABLE for hook in hooks)


def _library_name(item: Any, own: Container[str]) -> Name | None:
    """Of a singleton such as `os.environ` or `dataclasses.MISSING`, whose copy would be useless."""
    if type(item) is object:
        return next((name for name in _sentinel_names(item) if name[0] not in own), None)
    module = type(item).__module__
    return next(((module, name) for name, one in _instances(module) if one is item), None)


@functools.lru_cache(maxsize=1024)
def _sentinel_names(item: object) -> list[Name]:
    scopes = [vars(module).copy() for module in list(sys.modules.values()) if type(module) is ModuleType]
    return [(scope["__name__"], name) for scope in scopes for name, one in scope.items() if one is item]


@functools.lru_cache(maxsize=1024)
def _instances(module: str) -> list[tuple[str, Any]]:
    """Without private variables, which may hold what the program has installed."""
    found = list(getattr(sys.modules.get(module), "__dict__", {}).items()) if module != "builtins" else []
    return [(name, one) for name, one in found if type(one).__module__ == module and (name[0] != "_" or name.isupper())]


def _cell_contents(function: FunctionType) -> dict[str, Any]:
    code, contents = function.__code__, {}
    for name, cell in zip(code.co_freevars, function.__closure__ or ()):
        with contextlib.suppress(ValueError):  # The variable has no value yet.
            contents[name] = cell.cell_contents
    return hints.used_variables(code, contents) if hints.is_annotator(code) else contents


def _code(code: CodeType) -> Any:
    # The output of `marshal` depends on reference counts, and would make an unchanged function look changed.
    if id(code) not in _marshalled:
        _marshalled[id(code)] = marshal.dumps(code)
        weakref.finalize(code, _marshalled.pop, id(code), None).atexit = False
    return rebuilding.code, (PYTHON, _marshalled[id(code)])


def _method(method: MethodType, own: Container[str]) -> Any:
    owner, name = method.__self__, getattr(method, "__name__", "")
    # A class may still be empty when its own attributes refer to its class methods.
    is_complete = not isinstance(owner, type) or owner.__module__ not in own
    declared = getattr(owner if isinstance(owner, type) else type(owner), name, None)
    if is_complete and getattr(declared, "__func__", declared) is method.__func__ and getattr(owner, name) == method:
        return getattr, (owner, name)
    return rebuilding.method, (method.__func__, owner)


_REDUCERS: dict[Any, Callable[[Any], Any]] = {
    CodeType: _code,
    classmethod: lambda item: (classmethod, (item.__func__,)),
    staticmethod: lambda item: (staticmethod, (item.__func__,)),
    property: lambda item: (property, (item.fget, item.fset, item.fdel, item.__doc__)),
    TypeVar: lambda item: (functools.partial(TypeVar, bound=item.__bound__), (item.__name__, *item.__constraints__)),
    NewType: lambda item: (NewType, (item.__name__, item.__supertype__)),
}
