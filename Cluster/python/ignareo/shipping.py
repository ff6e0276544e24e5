"""Calls as `python.call` tasks, which name the code that they need."""

from __future__ import annotations

import functools
import inspect
import sys
from collections.abc import Callable, Mapping
from types import FunctionType
from typing import Any

from ignareo import classes, tasks, values
from ignareo.state import Closure

TASK_TYPE = "python.call"
ANY_INSTANCE = "any"
DEFAULTS = (("engine", "threads"), ("pickle", None), ("instance", ANY_INSTANCE))
"""Arguments that a task omits."""


def uses_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("socket"))


def label(fn: Callable[..., Any]) -> str:
    return full_name(fn).partition(":")[2]


def full_name(fn: Callable[..., Any]) -> str:
    return classes.name_of(fn if hasattr(fn, "__qualname__") and hasattr(fn, "__module__") else type(fn))


def head(
    fn: Callable[..., Any],
    fields: Mapping[str, Any],
    stored: Mapping[str, str],
    closure: Closure | None,
    instance: str | None,
) -> bytes:
    """A task's JSON up to the arguments of its call. `stored` has the hashes of its archive and attachment.

    In a worker, tasks with the same `instance` share one copy of the function. With None, each gets its own.
    """
    engine = "gevent" if uses_gevent() else "asyncio" if inspect.iscoroutinefunction(fn) else "threads"
    pickled = closure and closure.encode()
    given = {**stored, "engine": engine, "function": full_name(fn), "pickle": pickled, "instance": instance}
    return task_head(fn, fields, given, {})


def task_head(
    fn: Callable[..., Any], fields: Mapping[str, Any], args: Mapping[str, Any], defaults: Mapping[str, Any]
) -> bytes:
    """A task's JSON with open `args`. `fields` override the function's `@task`, which overrides `defaults`."""
    declared = getattr(fn, tasks.MARK, None)
    fields = tasks.merged_fields(fn, declared.fields if isinstance(declared, tasks.Declaration) else {}, fields)
    args = {name: value for name, value in args.items() if (name, value) not in DEFAULTS}
    return tasks.task_head(TASK_TYPE, {**defaults, **fields}) + values.dump(args)[:-1] + b","


def check_callable(fn: object) -> None:
    if not callable(fn):
        raise TypeError(f"{fn!r} is neither callable nor the name of a task type")


def arguments_encoder(fn: Callable[..., Any], pickler: values.Pickler) -> Callable[[Any], bytes]:
    """It takes a call's `(args, kwargs)`, and returns what follows the `head`."""
    check_callable(fn)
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

    return dump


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
