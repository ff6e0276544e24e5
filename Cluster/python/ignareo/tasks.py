"""Functions as task types: their names, and their arguments as JSON."""

from __future__ import annotations

import difflib
import functools
import inspect
import json
import re
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, TypeVar, overload

F = TypeVar("F", bound=Callable[..., Any])
Parameter = inspect.Parameter

FIELDS = (
    *("attempts", "deadline_s", "delay_s", "key", "limit"),
    *("priority", "repeatable", "timeout_s", "where"),
)
ENCODER = json.JSONEncoder(allow_nan=False, ensure_ascii=False, separators=(",", ":"))
MARK = "__ignareo_task__"
TASK_BYTES = 1 << 20
"""A task's size that the coordinator takes."""


class Declaration(NamedTuple):
    """What `@task` says of a function."""

    name: str
    fields: dict[str, Any]


@overload
def task(function: F, /) -> F: ...
@overload
def task(*, name: str | None = None, **fields: Any) -> Callable[[F], F]: ...
def task(function: F | None = None, /, *, name: str | None = None, **fields: Any) -> F | Callable[[F], F]:
    """Makes a function a task type, and leaves it callable as before.

    `@task(name="shop.price", attempts=3, repeatable=True)` gives it another name, and defaults for the fields of its
    tasks.
    """
    check_fields(fields)
    if name is not None:
        checked_name(name)

    def declare(function: F) -> F:
        setattr(function, MARK, Declaration(checked_name(name or plain_name(function)), fields))
        return function

    return declare if function is None else declare(function)


def check_fields(fields: Mapping[str, Any]) -> None:
    for name in fields:
        if name not in FIELDS:
            near = difflib.get_close_matches(name, FIELDS, 1)
            hint = f"; did you mean {near[0]!r}?" if near else ""
            raise TypeError(f"a task has no field {name!r}{hint} (its fields: {', '.join(FIELDS)})")


def plain_name(function: Callable[..., Any]) -> str:
    name = getattr(function, "__name__", None)
    if name is None:
        raise TypeError(f"{function!r} has no name under which a worker could know it; use a function made with def")
    return str(name)


@functools.lru_cache(maxsize=256)
def checked_name(name: str) -> str:
    if name == "<lambda>":
        raise TypeError("a lambda has no name under which a worker could know it; use a function made with def")
    if not re.fullmatch(r"[A-Za-z0-9_.-]{1,64}", name):
        raise ValueError(f"{name!r} cannot name a task: 1 to 64 letters (a to z), digits, '-', '_' and '.'")
    return name


def declaration(function: Callable[..., Any]) -> Declaration:
    found = getattr(function, MARK, None)
    return found if isinstance(found, Declaration) else Declaration(checked_name(plain_name(function)), {})


@functools.lru_cache(maxsize=256)
def signature(function: Callable[..., Any]) -> inspect.Signature:
    return inspect.signature(function)


def arguments(function: Callable[..., Any], args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> dict[str, Any]:
    """A call's arguments by their parameters' names. Defaults are left to the worker.

    Raises TypeError for a call that the function itself would refuse.
    """
    bound = signature(function).bind(*args, **kwargs)
    given = dict(bound.arguments)
    for parameter in bound.signature.parameters.values():
        if parameter.kind is Parameter.VAR_KEYWORD:
            more = given.pop(parameter.name, {})
            twice = given.keys() & more.keys()
            if twice:
                raise TypeError(f"two arguments would have the name {min(twice)!r} in JSON; rename one of them")
            given.update(more)
    return given


def task_of(
    fn: str | Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any], fields: Mapping[str, Any]
) -> bytes:
    """A call as a task in JSON. `fields` override those of the function's `@task`."""
    while isinstance(fn, functools.partial):
        part: functools.partial[Any] = fn
        fn, args, kwargs = part.func, part.args + args, {**part.keywords, **kwargs}
    declared: dict[str, Any] = {}
    given: Any
    if isinstance(fn, str):
        if len(args) > 1 or (args and kwargs):
            raise TypeError(f"the task type {fn!r} takes named arguments, or one value that is all of its args")
        name, given = checked_name(fn), args[0] if args else kwargs
    else:
        (name, declared), given = declaration(fn), arguments(fn, args, kwargs)
    try:
        text = to_json({"task": name, "args": given, **declared, **fields})
    except (TypeError, ValueError) as error:
        raise type(error)(f"{name}: {error}") from None
    if len(text) > TASK_BYTES:
        raise ValueError(f"{name}: the task has {len(text)} bytes as JSON, of {TASK_BYTES} that it may have")
    return text


def call_of(function: Callable[..., Any], given: Any) -> tuple[list[Any], dict[str, Any]]:
    """The reverse of `arguments`: how the function is called with a task's args.

    Raises TypeError when they do not fit.
    """
    if not isinstance(given, dict):
        raise TypeError(f"the args must be an object with the parameters' names, not {json.dumps(given)[:80]}")
    parameters = signature(function).parameters.values()
    left = dict(given)
    rest: list[Any] = []
    for parameter in parameters:
        if parameter.kind is Parameter.VAR_POSITIONAL and parameter.name in left:
            rest = left.pop(parameter.name)
            if not isinstance(rest, list):
                raise TypeError(f"{parameter.name!r} must be a list: it stands for any number of arguments")
    args = []
    for parameter in parameters:
        by_place = parameter.kind is Parameter.POSITIONAL_ONLY or (
            # What follows by place needs all before it by place, too.
            parameter.kind is Parameter.POSITIONAL_OR_KEYWORD and bool(rest)
        )
        if not by_place:
            continue
        if parameter.name in left:
            args.append(left.pop(parameter.name))
        elif parameter.default is not Parameter.empty:
            args.append(parameter.default)
        else:
            raise TypeError(f"missing a required argument: {parameter.name!r}")
    args += rest
    signature(function).bind(*args, **left)
    return args, left


def to_json(value: Any) -> bytes:
    """One line of JSON. Raises TypeError or ValueError that names what JSON cannot hold."""
    try:
        return ENCODER.encode(value).encode()
    except TypeError as error:
        found = re.search(r"Object of type (\S+) is not", str(error))
        raise TypeError(f"JSON cannot hold a {found.group(1)}" if found else f"JSON cannot hold it: {error}") from None
    except UnicodeEncodeError as error:
        raise ValueError(
            f"JSON cannot hold a str with the lone surrogate {error.object[error.start]!r}, which is no text"
        ) from None
    except RecursionError:
        raise ValueError("JSON cannot hold what nests so deep") from None
    except ValueError as error:
        what = "a float that is no finite number" if "float" in str(error) else f"it: {error}"
        raise ValueError(f"JSON cannot hold {what}") from None
