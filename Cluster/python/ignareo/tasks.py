"""Functions as task types: their names, and their arguments as JSON."""

from __future__ import annotations

import functools
import importlib
import inspect
import json
import os
import re
import sys
import zlib
from collections.abc import Callable, KeysView, Mapping
from typing import Any, NamedTuple, TypeVar, Union, overload

from ignareo import limits, values

F = TypeVar("F", bound=Callable[..., Any])
Callee = Union[str, Callable[..., Any]]
Parameter = inspect.Parameter

FIELDS = (
    *("attempts", "deadline_s", "delay_s", "key", "limit"),
    *("priority", "repeatable", "timeout_s", "where"),
)
TAGGED_ARGUMENTS = "$arguments"
MARK = "__ignareo_task__"
TASK_BYTES = 1 << 20
"""A task's size that the coordinator takes."""
TASK_COST = 256
"""Counted for a task in addition to its own bytes, as the coordinator does."""


class Declaration(NamedTuple):
    """What `@task` says of a function."""

    name: str
    fields: dict[str, Any]


class Code(NamedTuple):
    """What a batch stores once for all tasks that name it."""

    hash: str
    data: bytes


class Kind(NamedTuple):
    """What the tasks of one function have in common, and how their results are read."""

    name: str
    is_function: bool = False
    source: str | None = None
    """The fingerprint that a preinstalled worker should have."""
    code: tuple[Code, ...] = ()
    """Empty unless the function is shipped."""
    is_crawl: bool = False
    is_serial: bool = False
    """Whether a limit runs the tasks one at a time, and so in order."""
    may_add: bool = False
    """Whether the code of the tasks looks as if it added tasks."""
    is_preinstalled: bool = False
    """Whether a node's own worker runs the tasks, so that only their results show if they add any."""
    may_be_pickled: bool = False
    """Whether the workers are those of this program's own local cluster."""


Prepared = Callable[[tuple[Any, ...], Mapping[str, Any]], tuple[bytes, Kind]]
"""Makes a task in JSON of a call's arguments."""

PLAIN = Kind("")
CRAWL = Kind("", is_crawl=True)
BUILT_IN_TYPES = ("http", "flow", "echo", "sleep", "fail")
to_json = values.Encoder(is_exact=False).dump
declaring_files: dict[str, set[str]] = {}
"""By a task type's name, the files that have a `@task` of that name. Guarded by: the GIL."""


@overload
def task(function: F, /) -> F: ...
@overload
def task(*, name: str | None = None, **fields: Any) -> Callable[[F], F]: ...
def task(function: F | None = None, /, *, name: str | None = None, **fields: Any) -> F | Callable[[F], F]:
    """Makes a function a task type, and leaves it callable as before.

    `@task(name="shop.price", attempts=3, repeatable=True)` gives it another name, and defaults for the fields of its
    tasks.
    """
    fields = checked_fields(fields)
    if name is not None:
        checked_name(name)

    def declare(function: F) -> F:
        declared = Declaration(checked_name(name or plain_name(function)), fields)
        setattr(function, MARK, declared)
        if code := getattr(inspect.unwrap(function), "__code__", None):
            declaring_files.setdefault(declared.name, set()).add(os.path.realpath(code.co_filename))
        return function

    return declare if function is None else declare(function)


def checked_fields(fields: Mapping[str, Any]) -> dict[str, Any]:
    """In the form of the API."""
    for name in fields:
        if name not in FIELDS:
            near = importlib.import_module("difflib").get_close_matches(name, FIELDS, 1)
            hint = f"; did you mean {near[0]!r}?" if near else ""
            raise TypeError(f"a task has no field {name!r}{hint} (its fields in Python: {', '.join(FIELDS)})")
    return {name: limits.parse(value) if name == "limit" else value for name, value in fields.items()}


def merged_fields(
    fn: Callee, declared: Mapping[str, Any], given: Mapping[str, Any], queue: str | None = None
) -> dict[str, Any]:
    """A limit without a key counts the tasks of whatever set it: a queue, a program or a function. For requests, it
    counts each host."""
    fields = {**declared, **given}
    if fields.get("limit") is not None and fields.get("key") is None:
        own = (queue or program_name()) if "limit" in given or isinstance(fn, str) else declaration(fn).name
        fields["key"] = "@host" if isinstance(fn, str) and fn in ("http", "flow") else own
    return fields


def is_serial(fn: Callee, given: Mapping[str, Any]) -> bool:
    declared = getattr(fn, MARK, None)
    limit = {**(declared.fields if isinstance(declared, Declaration) else {}), **given}.get("limit")
    return limit is not None and limit.get("concurrency") == 1


def refers_to_add(function: Callable[..., Any]) -> bool:
    """Looks only at the function itself: the code on the nodes may differ anyway."""
    function, package = inspect.unwrap(function), sys.modules["ignareo"]
    if not inspect.isfunction(function):
        return False
    names = function.__code__.co_names
    used = [function.__globals__.get(name) for name in names]
    return any(value is package.add or (value is package and "add" in names) for value in used)


def program_name() -> str:
    """The name of its batches, by which people find them again."""
    folder, name = os.path.split(sys.argv[0] if sys.argv else "")
    if name == "__main__.py":
        name = os.path.basename(folder)
    return name[:60] if name.strip("-c") else "python"


def plain_name(function: Callable[..., Any]) -> str:
    name = getattr(function, "__name__", None)
    if name is None:
        raise TypeError(f"{function!r} has no name that a worker can look up; define the function with def")
    return str(name)


@functools.lru_cache(maxsize=256)
def checked_name(name: str) -> str:
    if name == "<lambda>":
        raise TypeError("a lambda has no name that a worker can look up; use def, or Cluster(ship=True)")
    if not re.fullmatch(r"[A-Za-z0-9_.-]{1,64}", name):
        raise ValueError(f"{name!r} is not a valid task name: 1 to 64 letters (a to z), digits, '-', '_' and '.'")
    return name


def declaration(function: Callable[..., Any]) -> Declaration:
    found = getattr(function, MARK, None)
    return found if isinstance(found, Declaration) else Declaration(checked_name(plain_name(function)), {})


@functools.lru_cache(maxsize=256)
def signature(function: Callable[..., Any]) -> inspect.Signature:
    return inspect.signature(function)


@functools.lru_cache(maxsize=256)
def simple_parameters(function: Callable[..., Any]) -> KeysView[str] | None:
    """The names of the parameters, if each can be passed by position and by name. Such calls need no binding."""
    parameters = signature(function).parameters
    return (
        parameters.keys() if all(one.kind is Parameter.POSITIONAL_OR_KEYWORD for one in parameters.values()) else None
    )


def arguments(function: Callable[..., Any], args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> dict[str, Any]:
    """A call's arguments by their parameters' names. Defaults are left to the worker.

    Raises TypeError for a call that the function itself would refuse.
    """
    names = simple_parameters(function)
    if names is not None and not kwargs and len(args) == len(names):
        return dict(zip(names, args))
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


def prepare(fn: Callee, fields: Mapping[str, Any], queue: str | None = None) -> Prepared:
    """For a task type's name, or a function that nodes have as a worker. `fields` override those of its `@task`."""
    declared: dict[str, Any]
    if isinstance(fn, str):
        name, declared = checked_name(fn), {}
        kind = PLAIN if name in BUILT_IN_TYPES else Kind(name, is_preinstalled=True)
    else:
        name, declared = declaration(fn)
        kind = Kind(name, is_function=True, source=fingerprint(fn), may_add=refers_to_add(fn), is_preinstalled=True)
    kind = kind._replace(is_serial=True) if is_serial(fn, fields) else kind
    head = task_head(name, merged_fields(fn, declared, fields, queue))

    def encode(args: tuple[Any, ...], kwargs: Mapping[str, Any]) -> tuple[bytes, Kind]:
        if not isinstance(fn, str):
            return finished(name, head, encoded(name, function_arguments, arguments(fn, args, kwargs))), kind
        if len(args) > 1 or (args and kwargs):
            raise TypeError(f"the task type {fn!r} takes named arguments, or one value that is all of its args")
        given = args[0] if args else kwargs
        is_crawl = name == "http" and isinstance(given, dict) and given.get("crawl") is not None
        text = encoded(name, values.dump, given)
        may_add = name == "flow" and b'"once":' in text
        return finished(name, head, text), CRAWL if is_crawl else kind._replace(may_add=True) if may_add else kind

    return encode


def with_partial(prepare: Callable[[Callee], Prepared], fn: Callee) -> Prepared:
    """Prepares the function inside of a `functools.partial`, whose arguments go with each call."""
    if not isinstance(fn, functools.partial):
        return prepare(fn)
    part: functools.partial[Any] = fn
    encode = with_partial(prepare, part.func)
    return lambda args, kwargs: encode(part.args + args, {**part.keywords, **kwargs})


def task_head(name: str, fields: Mapping[str, Any]) -> bytes:
    """A task's JSON up to its args."""
    return values.dump({"task": name, **fields})[:-1] + b',"args":'


def encoded(name: str, dump: Callable[[Any], bytes], given: Any) -> bytes:
    try:
        return dump(given)
    except (TypeError, ValueError) as error:
        raise type(error)(f"{name}: {error}") from None


def finished(name: str, head: bytes, args: bytes) -> bytes:
    text = b"%b%b}" % (head, args)
    if len(text) > TASK_BYTES:
        raise ValueError(f"{name}: the task is {len(text)} bytes as JSON; the limit is {TASK_BYTES}")
    return text


def function_arguments(given: dict[str, Any]) -> bytes:
    """Tagged values put the arguments into a list, so that a worker never decodes plain JSON that looks like a tag."""
    text = without_placeholders(to_json(given))
    return b'["%b",%b]' % (TAGGED_ARGUMENTS.encode(), text) if values.TAG_BYTES in text else text


def without_placeholders(arguments: bytes) -> bytes:
    """A function's arguments may be anybody's text, which must not request a secret. A node looks for placeholders
    without decoding escapes, so the function gets the text unchanged."""
    return arguments.replace(b"{{$secret.", rb"{{\u0024secret.")


@functools.lru_cache(maxsize=256)
def fingerprint(function: Callable[..., Any]) -> str | None:
    """Of the file that defines a function; None if there is none."""
    try:
        with open(inspect.unwrap(function).__code__.co_filename, "rb") as file:
            return format(zlib.crc32(b"\n".join(file.read().splitlines())), "08x")
    except (AttributeError, OSError):
        return None


def call_of(function: Callable[..., Any], given: Any) -> tuple[list[Any], dict[str, Any]]:
    """The reverse of `arguments`: how the function is called with a task's args.

    Raises TypeError when they do not fit.
    """
    if isinstance(given, list) and len(given) == 2 and given[0] == TAGGED_ARGUMENTS and isinstance(given[1], dict):
        given = values.decode(given[1])
    if not isinstance(given, dict):
        raise TypeError(f"the args must be an object with the parameters' names, not {json.dumps(given)[:80]}")
    if given.keys() == simple_parameters(function):
        return [], given
    parameters = signature(function).parameters.values()
    left = dict(given)
    rest: list[Any] = []
    for parameter in parameters:
        if parameter.kind is Parameter.VAR_POSITIONAL and parameter.name in left:
            rest = left.pop(parameter.name)
            if not isinstance(rest, list):
                raise TypeError(f"{parameter.name!r} must be a list: it is a variadic parameter")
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
