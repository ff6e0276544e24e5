"""Calls as `python.call` tasks, which name the code that they need."""

from __future__ import annotations

import base64
import functools
import importlib
import inspect
import sys
import threading
from collections.abc import Callable, Mapping
from types import FunctionType
from typing import Any

from ignareo import classes, identity, tasks, values
from ignareo.pickling import Pickler
from ignareo.tasks import Code, Kind, Prepared

TASK_TYPE = "python.call"
INLINE_BYTES = 2 << 10
"""A larger pickled function is stored once with the batch, from its second use on."""
LARGEST_INLINE_BYTES = 256 << 10
REMEMBERED = 256


def uses_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("socket"))


def prepare(
    fn: Callable[..., Any],
    fields: Mapping[str, Any],
    bundle: Code,
    pickler: Pickler,
    attach: Callable[[bytes], Code | None],
    *,
    bindings: identity.Bindings | None = None,
    is_repeated: bool = False,
) -> Prepared:
    """`attach` gives the `Code` under which the batch stores a pickled function; None puts it into each task.

    In a worker, tasks with the same `instance` share one copy of a pickled function. A task without one gets its own.
    """
    if not callable(fn):
        raise TypeError(f"{fn!r} is neither callable nor the name of a task type")
    name = getattr(fn, "__qualname__", type(fn).__qualname__)
    engine = "gevent" if uses_gevent() else "asyncio" if inspect.iscoroutinefunction(fn) else "threads"
    shared = {"code": bundle.hash, "engine": engine}
    attachment = None
    if pickler.is_named(fn):
        shared["function"] = classes.name_of(fn)
    else:
        pickled, used_globals = pickler.dump_function(fn)
        if attachment := attach(pickled):
            shared["attachment"] = attachment.hash
        else:
            shared["pickle"] = base64.b64encode(pickled).decode()
        if bindings and (version := bindings.version(used_globals)):
            shared["globals"] = version
        if pickler.is_shareable(fn):
            shared["instance"] = "any"
        elif is_repeated:
            shared["instance"] = identity.new_id()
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
        self._bindings = identity.Bindings()
        self.pickler = Pickler(self._script)

    def prepare(self, fn: Callable[..., Any], fields: Mapping[str, Any], *, is_repeated: bool) -> Prepared:
        with self._lock:
            if self._bundle is None or self._bundle.is_outdated(getattr(fn, "__module__", "")):
                self._bundle = self._bundling.Bundle(self._script, keeps_paths=self.keeps_paths)
            bundle = self._bundle.code
        attach = functools.partial(self._attach, is_repeated=is_repeated)
        return prepare(fn, fields, bundle, self.pickler, attach, bindings=self._bindings, is_repeated=is_repeated)

    def _attach(self, pickled: bytes, is_repeated: bool) -> Code | None:
        if len(pickled) <= INLINE_BYTES:
            return None
        if len(pickled) > self._bundling.BYTE_LIMIT:
            raise ValueError(
                f"the function and the data that it refers to take {len(pickled) >> 20} MiB; the limit is 16 MiB"
            )
        code: Code = self._bundling.code_of(pickled)
        with self._lock:
            is_repeated = is_repeated or code.hash in self._seen_pickles
            if len(self._seen_pickles) == REMEMBERED:
                self._seen_pickles.clear()
            self._seen_pickles.add(code.hash)
        return code if is_repeated or len(pickled) > LARGEST_INLINE_BYTES else None
