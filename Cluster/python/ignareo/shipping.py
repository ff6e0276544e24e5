"""Calls as `python.call` tasks, which name the code that they need."""

from __future__ import annotations

import base64
import functools
import importlib
import inspect
import io
import pickle
import sys
import threading
from collections.abc import Callable, Mapping
from types import FunctionType
from typing import Any

from ignareo import classes, tasks, values
from ignareo.tasks import Code, Kind, Prepared

TASK_TYPE = "python.call"
PYTHON = "{}.{}".format(*sys.version_info)
INLINE_BYTES = 2 << 10
"""A larger pickled function is stored once with the batch, from its second use on."""
LARGEST_INLINE_BYTES = 256 << 10
REMEMBERED = 256


def uses_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("socket"))


class Pickler:
    """Pickles by reference what a worker can import, and anything else by value."""

    def __init__(self, has_script_name: Callable[[str], bool]) -> None:
        """`has_script_name` says whether importing the script defines a name."""
        self._has_script_name = has_script_name

    def is_importable(self, item: Any) -> bool:
        module, name = getattr(item, "__module__", None), getattr(item, "__qualname__", None)
        if not isinstance(module, str) or not isinstance(name, str) or "<" in name:
            return False
        if module == "__main__" and not self._has_script_name(name.partition(".")[0]):
            return False
        try:
            return functools.reduce(getattr, name.split("."), sys.modules[module]) is item
        except (KeyError, AttributeError):
            return False

    def dumps(self, value: Any) -> bytes:
        """The client's Python version if it contains bytecode, a line break, and the pickle."""
        try:
            return b"\n" + self._by_reference(value)
        except (pickle.PicklingError, AttributeError, TypeError) as error:
            cause = error
        try:
            cloudpickle = importlib.import_module("cloudpickle")
        except ImportError:
            raise TypeError(
                f"{cause}. Define functions and classes at the top level of a module, or of a script whose job runs "
                """under `if __name__ == "__main__":`, and pass what that block sets as arguments; or install """
                "cloudpickle: pip install 'ignareo[cloudpickle]'"
            ) from None
        try:
            return b"%b\n%b" % (PYTHON.encode(), cloudpickle.dumps(value))
        except (pickle.PicklingError, TypeError) as error:
            raise TypeError(f"{error}; create such an object inside of the function that runs on the node") from None

    def _by_reference(self, value: Any) -> bytes:
        is_importable = self.is_importable

        class Checking(pickle.Pickler):
            def reducer_override(self, item: Any) -> Any:
                is_named = isinstance(item, (type, FunctionType)) and item.__module__ != "builtins"
                if is_named and not is_importable(item):
                    raise pickle.PicklingError(f"a node cannot import {item.__qualname__}")
                return NotImplemented

        buffer = io.BytesIO()
        Checking(buffer, protocol=4).dump(value)
        return buffer.getvalue()


def unpickle(data: bytes) -> Any:
    """The reverse of `Pickler.dumps`. Only a worker calls it."""
    version, _, pickled = data.partition(b"\n")
    if version and version.decode() != PYTHON:
        raise RuntimeError(
            f"the function was pickled by Python {version.decode()}, and this node has {PYTHON}; define it in a "
            "module, or give the node another --python-interpreter"
        )
    return pickle.loads(pickled)


def prepare(
    fn: Callable[..., Any],
    fields: Mapping[str, Any],
    bundle: Code,
    pickler: Pickler,
    attach: Callable[[bytes], Code | None],
) -> Prepared:
    """`attach` gives the `Code` under which the batch stores a pickled function; None puts it into each task."""
    if not callable(fn):
        raise TypeError(f"{fn!r} is neither callable nor the name of a task type")
    name = getattr(fn, "__qualname__", type(fn).__qualname__)
    engine = "gevent" if uses_gevent() else "asyncio" if inspect.iscoroutinefunction(fn) else "threads"
    shared = {"code": bundle.hash, "engine": engine}
    attachment = None
    if pickler.is_importable(fn):
        shared["function"] = classes.name_of(fn)
    elif attachment := attach(pickled := pickler.dumps(fn)):
        shared["attachment"] = attachment.hash
    else:
        shared["pickle"] = base64.b64encode(pickled).decode()
    declared = getattr(fn, tasks.MARK, None)
    fields = {**declared.fields, **fields} if isinstance(declared, tasks.Declaration) else fields
    head = tasks.task_head(TASK_TYPE, fields) + values.dump(shared)[:-1] + b","
    encoder = values.Encoder(is_exact=True, pickler=pickler)
    # Arguments go by name where they can, so that the coordinator masks those such as `password`.
    parameters = _named_parameters(fn)
    one_argument = parameters and b'"kwargs":{%b:%%b}}' % values.dump(parameters[0])

    names = functools.cache(lambda: values.dump(_positional_parameters(fn)))

    def dump(call: tuple[tuple[Any, ...], Mapping[str, Any]]) -> bytes:
        args, kwargs = call
        if one_argument and len(args) == 1 and not kwargs:
            return one_argument % encoder.dump(args[0])
        named = {**dict(zip(parameters, args)), **kwargs}
        if len(named) == len(args) + len(kwargs):
            return b'"kwargs":%b}' % encoder.dump(named)
        return b'"parameters":%b,"args":%b,"kwargs":%b}' % (names(), encoder.dump([*args]), encoder.dump({**kwargs}))

    kind = Kind(name, is_function=True, code=(bundle, attachment) if attachment else (bundle,))
    return Prepared(kind, lambda args, kwargs: tasks.finished(name, head, dump, (args, kwargs)))


def _named_parameters(fn: Callable[..., Any]) -> tuple[str, ...]:
    """Those that the function itself, and not one that it wraps, takes both by position and by name."""
    if not isinstance(fn, FunctionType) or fn.__code__.co_posonlyargcount:
        return ()
    return fn.__code__.co_varnames[: fn.__code__.co_argcount]


def _positional_parameters(fn: Callable[..., Any]) -> list[str]:
    try:
        parameters = inspect.signature(fn).parameters.values()
    except (TypeError, ValueError):  # Many built-in functions have no signature.
        return []
    return [one.name for one in parameters if one.kind in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD)]


class Shipper:
    """A client's code as of its latest import.

    Guarded by: `_lock`.
    """

    keeps_paths = False
    """As in `Bundle`. Set before the first task."""

    def __init__(self) -> None:
        # Workers import this module too, and need no bundler.
        self._bundling = importlib.import_module("ignareo.bundle")
        self._lock = threading.Lock()
        self._script = self._bundling.Script(sys.modules["__main__"])
        self._bundle: Any = None
        self._seen_pickles: set[str] = set()
        self.pickler = Pickler(lambda name: self._script.is_importable and name not in self._script.hidden_names)

    def prepare(self, fn: Callable[..., Any], fields: Mapping[str, Any], *, is_repeated: bool) -> Prepared:
        with self._lock:
            if self._bundle is None or self._bundle.is_outdated(getattr(fn, "__module__", "")):
                self._bundle = self._bundling.Bundle(self._script, keeps_paths=self.keeps_paths)
            bundle = self._bundle.code
        return prepare(fn, fields, bundle, self.pickler, lambda pickled: self._attach(pickled, is_repeated))

    def _attach(self, pickled: bytes, is_repeated: bool) -> Code | None:
        if len(pickled) <= INLINE_BYTES:
            return None
        if len(pickled) > self._bundling.BYTE_LIMIT:
            raise ValueError(
                f"the function and the data that it refers to take {len(pickled) >> 20} MiB, of 16 at most"
            )
        code: Code = self._bundling.code_of(pickled)
        with self._lock:
            is_repeated = is_repeated or code.hash in self._seen_pickles
            if len(self._seen_pickles) == REMEMBERED:
                self._seen_pickles.clear()
            self._seen_pickles.add(code.hash)
        return code if is_repeated or len(pickled) > LARGEST_INLINE_BYTES else None
