"""Files that the client has open for writing, reopened in a worker."""

from __future__ import annotations

import contextlib
import gc
import importlib
import io
import os
import weakref
from contextvars import ContextVar
from typing import Any

from ignareo.worker import deviations

BUFFER_BYTES = 64 << 10
"""A task's buffer is written at the next line break beyond this size."""
LARGEST_BUFFER_BYTES = 4 << 20

_open: weakref.WeakValueDictionary[tuple[Any, ...], Any] = weakref.WeakValueDictionary()
"""By the arguments of `reopen`, so that a file among the arguments of many tasks takes one descriptor.

Guarded by: the main thread.
"""


class Buffers(dict["_AppendedFile", bytearray]):
    """What one task has written and not flushed. In a shared buffer, the lines of concurrent tasks would mix.

    Guarded by: the GIL.
    """

    is_closed = False

    def close(self) -> None:
        self.is_closed = True
        while self:
            file, data = self.popitem()
            file.append(data)


buffers: ContextVar[Buffers] = ContextVar("ignareo.buffers")


class _AppendedFile(io.FileIO):
    def write(self, data: Any) -> int:
        pending = buffers.get(None)
        if pending is None or pending.is_closed or self.closed:
            self.append(data)
        else:
            buffer = pending.setdefault(self, bytearray())
            buffer.extend(data)
            if len(buffer) >= (BUFFER_BYTES if buffer.endswith(b"\n") else LARGEST_BUFFER_BYTES):
                self.flush()
        return memoryview(data).nbytes

    def flush(self) -> None:
        if pending := buffers.get(None):
            self.append(pending.pop(self, b""))

    def append(self, data: Any) -> None:
        rest = memoryview(data).cast("B")
        while rest:
            rest = rest[os.write(self.fileno(), rest) :]


def identity(status: os.stat_result) -> tuple[str, int, int]:
    return os.uname().nodename, status.st_dev, status.st_ino


def reopen(path: str, original: tuple[str, int, int], is_readable: bool, text_options: tuple[Any, ...] | None) -> Any:
    """A node that lacks the file's directory uses its working directory."""
    key = (path, original, is_readable, text_options)
    file = _open.get(key)
    if file is None or file.closed:
        path = path if os.path.isdir(os.path.dirname(path)) else os.path.basename(path)
        file = _AppendedFile(path, "a+" if is_readable else "a")
        if identity(os.fstat(file.fileno())) != original and path != os.devnull:
            deviations.report(deviations.OTHER_FILE, os.path.basename(path))
        if text_options:
            file = io.TextIOWrapper(file, *text_options)
            file.reconfigure(write_through=True)
        _open[key] = file
    return file


def csv_writer(file: Any, options: dict[str, Any]) -> Any:
    return importlib.import_module("csv").writer(file, **options)


def flush_all() -> None:
    """For files that an import or the initializer has opened. The engine's threads keep Python from closing them."""
    for item in gc.get_objects():
        if type(item) in (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom):
            with contextlib.suppress(OSError, ValueError):
                item.flush()
