"""The functions of a worker that runs a client's archive."""

from __future__ import annotations

import base64
import contextlib
import faulthandler
import importlib
import inspect
import json
import os
import sys
from collections.abc import Iterable, Mapping
from types import ModuleType
from typing import Any

from ignareo import classes, loading, pickling, shipping, tasks, values
from ignareo.tasks import Callee, Code, Prepared
from ignareo.worker.call import Function
from ignareo.worker.origins import Origins
from ignareo.worker.pipes import Pipes
from ignareo.worker.server import serve

THREADS = 10_000
"""The node's `--python-tasks` is the actual limit."""
CACHED_FUNCTIONS = 64
ENCODER = values.Encoder(is_exact=True)

Source = tuple[str, str]
"""A function's name, pickle or attachment, and the version of its globals."""


def run(archive: str, directory: str, first_function: str, failure: BaseException | None) -> None:
    """`failure` is why no task can run in this process."""
    pipes = Pipes()
    faulthandler.enable(sys.stderr.fileno(), all_threads=False)
    with open(os.path.join(directory, "manifest.json"), "rb") as file:
        manifest = json.load(file)
    path = manifest["script"] and os.path.join(sys.path[0], manifest["script"])
    origin = manifest["paths"].get(manifest["script"], path or "")
    if manifest["paths"]:
        sys.meta_path.insert(0, Origins(sys.path[0], manifest["paths"]))
    sys.argv = [origin, *manifest["arguments"]]
    sys.modules["__main__"] = sys.modules[classes.SCRIPT] = lazy_script(path, origin, manifest["package"])
    classes.may_import = True
    functions = Shipped(archive, has_script=bool(path), failure=failure)
    if first_function:
        # Its tasks get the error.
        with contextlib.suppress(BaseException):
            functions.resolve({"function": first_function}, may_have_tags=False)
    if manifest["logging"]:
        # Without effect if the script's import has configured it. The format may be in a style other than `%`.
        with contextlib.suppress(ValueError):
            importlib.import_module("logging").basicConfig(**manifest["logging"])
    serve(pipes, functions, THREADS)


def lazy_script(path: str | None, origin: str, package: str) -> ModuleType:
    """The client's script, which runs when something of it is first needed: it may import what only the client has."""
    module = ModuleType(classes.SCRIPT)
    if path is None:
        return module
    blank = {**vars(module), "__file__": origin, "__package__": package}
    errors: list[tuple[BaseException, Any]] = []

    def load(name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        if errors:
            raise errors[0][0].with_traceback(errors[0][1])
        del module.__dict__["__getattr__"]
        try:
            with open(path, "rb") as source, loading.importing(os.path.basename(path)):
                exec(compile(source.read(), origin, "exec", dont_inherit=True), vars(module))
        except BaseException as error:
            errors.append((error, error.__traceback__))
            vars(module).clear()
            vars(module).update(blank, __getattr__=load)
            raise
        return getattr(module, name)

    vars(module).update(blank, __getattr__=load)
    return module


class Shipped:
    """Guarded by: the main thread, except for `_prepare`, which changes nothing."""

    source = None

    def __init__(self, archive: str, *, has_script: bool, failure: BaseException | None) -> None:
        self._store, name = os.path.split(archive)
        self._bundle = Code(name, b"")
        self._pickler = pickling.Pickler(self)
        self._has_script = has_script
        self._last_pickled: Source | None = None
        self._failure = failure
        self._functions: dict[tuple[Source, str], Function] = {}
        # A module that cannot be imported is not run again for each task.
        self._errors: dict[str, tuple[BaseException, Any]] = {}

    def resolve(self, args: Any, may_have_tags: bool) -> tuple[Function, Any, Any]:
        function = self._function(args)
        given = [args.get("args", ()), args.get("kwargs", {})]
        positional, named = values.decode(given, pickling.unpickle) if may_have_tags else given
        return function, positional, named

    def _function(self, args: dict[str, Any]) -> Function:
        key = args.get("function") or args.get("attachment") or args["pickle"]
        is_named = "function" in args
        source = (key, args.get("globals", ""))
        instance = "any" if is_named else args.get("instance", "")
        # Another function's overrides may have replaced its own.
        has_globals = is_named or source == self._last_pickled
        function = self._functions.get((source, instance)) if has_globals or not pickling.applied else None
        if function is None:
            function = self._load(key, args, keeps_globals=has_globals)
            if instance:
                self._functions[source, instance] = function
        if not is_named:
            self._last_pickled = source
        return function

    def _load(self, key: str, args: dict[str, Any], *, keeps_globals: bool) -> Function:
        if self._failure is not None:
            raise self._failure.with_traceback(None)
        if key in self._errors:
            error, frames = self._errors[key]
            raise error.with_traceback(frames)
        if len(self._functions) + len(self._errors) >= CACHED_FUNCTIONS:
            self._functions, self._errors = {}, {}
        try:
            with loading.importing(args.get("function", "a pickled function").partition(":")[0]):
                if "function" in args:
                    call = classes.load(key)
                else:
                    call = pickling.unpickle(self._pickled(args), keeps_globals=keeps_globals)
        except BaseException as error:
            self._errors[key] = (error, error.__traceback__)
            raise
        return Function(call, inspect.iscoroutinefunction(call), ENCODER.dump, self._prepare)

    def _pickled(self, args: dict[str, Any]) -> bytes:
        if "attachment" not in args:
            return base64.b64decode(args["pickle"])
        with open(os.path.join(self._store, args["attachment"]), "rb") as file:
            return file.read()

    def defines(self, name: str) -> bool:
        return self._has_script

    def overrides_for(self, names: Iterable[str]) -> pickling.Overrides:
        return {}

    def common_overrides(self) -> pickling.Overrides:
        """An added task may run in a process that has none yet."""
        return dict(pickling.applied)

    def _prepare(self, fn: Callee, fields: Mapping[str, Any]) -> Prepared:
        """For `ignareo.add`. The batch has this archive already, and a worker cannot store more."""
        if isinstance(fn, str):
            return tasks.prepare(fn, fields)
        return shipping.prepare(fn, fields, self._bundle, self._pickler, lambda _: None)
