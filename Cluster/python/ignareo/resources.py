"""How locks, open files and other objects that `pickle` refuses or truncates are recreated in a worker."""

from __future__ import annotations

import contextlib
import fcntl
import gc
import io
import os
import queue
import stat
import sys
import weakref
from types import FunctionType
from typing import Any

from ignareo.worker import files, locks, rebuilding

LOCKS = {
    ("_thread", "lock"): "Lock",
    ("_thread", "RLock"): "RLock",
    ("threading", "_RLock"): "RLock",
    ("gevent.thread", "LockType"): "Lock",
    ("gevent.lock", "RLock"): "RLock",
}
"""By module and class, the equivalent in `threading`, which gevent patches in a worker as in its client."""
FILE_TYPES = (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom, io.FileIO)
CSV_OPTIONS = ("delimiter", "doublequote", "escapechar", "lineterminator", "quotechar", "quoting", "skipinitialspace")
CONNECTION_POOLS = ("poolmanager", "proxy_manager")

_recipes: weakref.WeakKeyDictionary[Any, tuple[Any, ...]] = weakref.WeakKeyDictionary()
"""How each lock is recreated. That stays the same while the client holds it. Guarded by: the GIL."""
_made_appending: weakref.WeakSet[Any] = weakref.WeakSet()
"""Files that were opened with mode "w". Guarded by: the GIL."""


def reduce(item: Any, *, is_shared: bool, is_local: bool) -> Any:
    """As `__reduce__`, or None for any other object. The options are those of `pickling.dump`."""
    kind = type(item)
    for name in ("stdout", "stderr"):
        if item is getattr(sys, name) or item is getattr(sys, f"__{name}__"):
            return getattr, (sys, name)
    if kind in FILE_TYPES and item.writable():
        return _file(item, is_local)
    if kind.__module__ == "_csv" and kind.__name__ == "writer":
        return _csv_writer(item)
    if (logging := sys.modules.get("logging")) and issubclass(kind, logging.Handler):
        return rebuilding.log_handler, (kind,), {name: one for name, one in vars(item).items() if name != "lock"}
    recipe = _lock(item) if is_shared else None
    if recipe is None or recipe[0] is locks.thread_local:
        return recipe
    return locks.once, _recipes.setdefault(item, (int.from_bytes(os.urandom(7), "big"), *recipe))


def is_compressed_output(item: Any) -> bool:
    return files.is_compressed(item) and not item.closed and item.writable()


def doubt(item: Any) -> str | None:
    """Why the copy of an object that can be pickled may not work."""
    kind = type(item)
    if isinstance(getattr(kind, "__del__", None), FunctionType):
        return f"a copy of a {kind.__qualname__} would release what the original holds"
    if issubclass(kind, queue.Queue) and item.empty():
        return "no thread would read the copy of a queue"
    return None


def is_lock(item: Any) -> bool:
    return _lock(item) is not None


def _lock(item: Any) -> Any:
    module, name = type(item).__module__, type(item).__name__
    if (module, name) in LOCKS:
        return locks.thread_lock, (LOCKS[module, name],)
    if module == "multiprocessing.synchronize" and name in ("Lock", "RLock"):
        return locks.NodeLock, (int.from_bytes(os.urandom(7), "big"),)
    if (module, name) in (("_thread", "_local"), ("gevent._gevent_clocal", "local"), ("gevent.local", "local")):
        return locks.thread_local, ()
    if module.partition(".")[0] in ("threading", "gevent") and name in ("Semaphore", "BoundedSemaphore"):
        return type(item), (getattr(item, "_initial_value", item._value if module == "threading" else item.counter),)
    return None


def _file(file: Any, is_local: bool) -> Any:
    descriptor = file.fileno()
    status, flags = os.fstat(descriptor), fcntl.fcntl(descriptor, fcntl.F_GETFL)
    path = os.readlink(f"/proc/self/fd/{descriptor}")
    is_text = type(file) is io.TextIOWrapper
    # A wrapper that transforms the data has the descriptor of the file below it.
    is_plain = type(file.buffer if is_text else file) in FILE_TYPES
    if not is_plain or not (path == os.devnull or (stat.S_ISREG(status.st_mode) and status.st_nlink)):
        raise TypeError(f"{path} is not open as a plain file")
    if not flags & os.O_APPEND and (file.readable() or not is_local):
        raise TypeError(f'{path} is not open for appending (mode "a")')
    options = None
    if is_text:
        # Writes the byte order mark of an empty file, which each worker would repeat.
        file.write("")
        # No attribute tells the `newline` argument.
        newline = "\r\n" if any(one == "\r\n" for one in gc.get_referents(file) if type(one) is str) else ""
        options = (file.encoding, file.errors, newline, file.line_buffering)
    # The client's header goes before the rows of its tasks, and its later writes after them.
    file.flush()
    if not flags & os.O_APPEND:
        fcntl.fcntl(descriptor, fcntl.F_SETFL, flags | os.O_APPEND)
        _made_appending.add(file)
    return files.reopen, (path, files.identity(status), file.readable(), options)


def restore_files() -> None:
    """When no worker writes any more, the program may seek in its files again."""
    while _made_appending:
        with contextlib.suppress(KeyError, ValueError):  # The program has dropped or closed it.
            file = _made_appending.pop()
            file.seek(0, os.SEEK_END)
            fcntl.fcntl(file, fcntl.F_SETFL, fcntl.fcntl(file, fcntl.F_GETFL) & ~os.O_APPEND)


def _csv_writer(writer: Any) -> Any:
    # No attribute tells its file.
    (write,) = (one for one in gc.get_referents(writer) if getattr(one, "__name__", "") == "write")
    return files.csv_writer, (write.__self__, {name: getattr(writer.dialect, name) for name in CSV_OPTIONS})


def added_attributes(item: Any) -> dict[str, Any]:
    """A session or adapter of `requests` pickles only its stock attributes, and would lose a subclass's timeout."""
    packages = {base.__module__ for base in type(item).__mro__}
    if packages.isdisjoint({"requests.sessions", "requests.adapters"}) or not hasattr(item, "__attrs__"):
        return {}
    return {name: one for name, one in vars(item).items() if name not in (*item.__attrs__, *CONNECTION_POOLS)}
