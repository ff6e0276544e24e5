"""The functions of a worker that runs a client's archive."""

from __future__ import annotations

import collections
import contextlib
import faulthandler
import functools
import importlib
import inspect
import json
import os
import pickle
import sys
import zlib
from collections.abc import Callable, Mapping
from typing import Any

from ignareo import classes, pickled_values, tasks, values
from ignareo.gate import holds
from ignareo.shipping import ANY_INSTANCE
from ignareo.state import Closure, Prelude, Process
from ignareo.tasks import Callee, Prepared
from ignareo.worker import deviations, files, locks, namespaces
from ignareo.worker.call import Function, claim_of
from ignareo.worker.modules import Modules
from ignareo.worker.pipes import open_channel
from ignareo.worker.restoring import Heap, TaskGlobals, import_libraries
from ignareo.worker.server import serve

THREADS = 10_000
"""The node's `--python-tasks` is the actual limit."""
CACHED_FUNCTIONS = 64
CACHED_ATTACHMENTS = 4


def run(archive: str, directory: str, first_function: str, failure: BaseException | None) -> None:
    """`failure` is why no task can run in this process."""
    channel = open_channel()
    faulthandler.enable(sys.stderr.fileno(), all_threads=False)
    with open(os.path.join(directory, "manifest.json"), "rb") as file:
        manifest = json.load(file)
    modules = Modules(sys.path[0], manifest)
    sys.meta_path.insert(0, modules)
    sys.argv = [modules.script.__file__ or "", *manifest["arguments"]]
    sys.modules["__main__"] = sys.modules[classes.SCRIPT] = modules.script
    classes.may_import = True
    locks.directory = os.path.dirname(archive)
    prelude = _read(directory, "prelude.pickle")
    holds.should_log = functools.partial(_is_first_to_warn, directory) if prelude.process else _forward_warning
    functions = Shipped(archive, modules, prelude)
    functions.start(first_function.partition(":")[0], failure)
    serve(channel, functions, THREADS)
    files.flush_all()


def _is_first_to_warn(directory: str, host: str) -> bool:
    """All workers of a local cluster print to their client."""
    try:
        os.mkdir(os.path.join(directory, f"held-{zlib.crc32(host.encode())}"))
    except OSError as error:
        return not isinstance(error, FileExistsError)
    return True


def _forward_warning(host: str) -> bool:
    """A remote worker logs only on its node, so its results also carry the warning."""
    deviations.report(deviations.HELD, host)
    return True


def _read(directory: str, name: str) -> Any:
    with open(os.path.join(directory, name), "rb") as file:
        return pickle.load(file)


def _inherit(process: Process) -> None:
    os.chdir(process.directory)
    sys.path[1:] = process.path
    for name, value in process.environment.items():
        if value is None:
            os.environ.pop(name, None)
        else:
            os.environ[name] = value


class Shipped:
    """Guarded by: the main thread."""

    is_shipped = True

    def __init__(self, archive: str, modules: Modules, prelude: Prelude) -> None:
        self._modules = modules
        self._prelude = prelude
        self._heap = Heap(modules)
        last_resort = functools.partial(pickled_values.dumps, prelude.process.pickle_key) if prelude.process else None
        self._encoder = values.Encoder(is_exact=True, last_resort=last_resort)
        self._failure: tuple[BaseException, Any] | None = None
        self._globals: dict[bytes, TaskGlobals] = {}
        self._functions: dict[tuple[str, ...], tuple[Function, TaskGlobals]] = {}
        self._attachment = functools.lru_cache(CACHED_ATTACHMENTS)(functools.partial(_read, os.path.dirname(archive)))

    @property
    def source(self) -> str | None:
        return deviations.summary

    def start(self, first_module: str, failure: BaseException | None) -> None:
        try:
            if failure is not None:
                raise failure
            self._run_prelude(first_module)
        except BaseException as error:  # Whatever the initializer does. Each task gets the error.
            self._failure = (error, error.__traceback__)

    def _run_prelude(self, first_module: str) -> None:
        prelude = self._prelude
        if prelude.process:
            _inherit(prelude.process)
        environment = dict(os.environ)
        # Its tasks get the error.
        with contextlib.suppress(BaseException):
            self._modules.preload(first_module)
        used = TaskGlobals(prelude.globals, prelude.blobs, self._heap, self._modules)
        used.activate()
        for module, setting in prelude.settings:
            self._apply(setting, module, used)
        import_libraries(prelude.libraries)
        if prelude.process:
            # Statements of a top level must not undo what the client did after them.
            _inherit(prelude.process._replace(environment={**prelude.process.environment, **environment}))
        if prelude.initializer:
            initializer = used.unpickle(prelude.initializer)
            with self._heap.pinning_changes():
                initializer()
            locks.share_thread_locals()

    def _apply(self, setting: bytes, module: str | None, used: TaskGlobals) -> None:
        try:
            if module and self._modules.imports(module):
                self._modules.preload(module)
            else:
                used.unpickle(setting)()
        except (ImportError, FileExistsError):
            # No task can use a library that the node lacks, and another worker may have created a directory.
            pass
        except Exception as error:
            deviations.report(deviations.SETTING, type(error).__name__)
            importlib.import_module("traceback").print_exc()

    def resolve(self, args: Any, may_have_tags: bool) -> tuple[Function, Any, Any]:
        key = (args.get("pickle"), args.get("attachment"), args.get("instance", ANY_INSTANCE))
        function, used = self._functions.get(key) or self._load(key, args)
        positional, named = args.get("args", ()), args.get("kwargs", {})
        if may_have_tags:
            namespaces.scope.set(used.find)
            positional, named = values.decode([positional, named], used.unpickle)
        if self._prelude.process and (claim := claim_of(args)):
            function = function._replace(activate=functools.partial(_activate_and_claim, used, claim))
        return function, positional, named

    def _load(self, key: tuple[str, ...], args: dict[str, Any]) -> tuple[Function, TaskGlobals]:
        if self._failure is not None:
            raise self._failure[0].with_traceback(self._failure[1])
        attached, default = self._attachment(args["attachment"]) if "attachment" in args else ({}, None)
        closure = default if default and "pickle" not in args else Closure.decode(args["pickle"])
        blobs = collections.ChainMap(closure.inline, attached, self._prelude.blobs)
        used = self._globals.get(closure.globals) or TaskGlobals(closure.globals, blobs, self._heap, self._modules)
        _remember(self._globals, closure.globals, used)
        call = used.unpickle(blobs[closure.function])
        stored: dict[str, str] = {name: args[name] for name in ("code", "attachment") if name in args}
        prepare = functools.partial(_prepare_added, stored, closure)
        function = Function(call, inspect.iscoroutinefunction(call), self._encoder.dump, prepare, used.activate)
        if args.get("instance", ANY_INSTANCE):
            _remember(self._functions, key, (function, used))
        return function, used


def _activate_and_claim(used: TaskGlobals, claim: Callable[[], None]) -> None:
    used.activate()
    claim()


def _remember(cache: dict[Any, Any], key: object, value: object) -> None:
    cache[key] = value
    if len(cache) > CACHED_FUNCTIONS:
        del cache[next(iter(cache))]


def _prepare_added(stored: dict[str, str], parent: Closure, fn: Callee, fields: Mapping[str, Any]) -> Prepared:
    if isinstance(fn, str):
        return tasks.prepare(fn, fields)
    # Most workers add no task, and start sooner without the pickler.
    prepared: Prepared = importlib.import_module("ignareo.worker.added").prepare(stored, parent, fn, fields)
    return prepared
