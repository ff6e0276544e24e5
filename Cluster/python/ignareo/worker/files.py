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
BUFFERED_TYPES = (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom)
LONGEST_LINE_BYTES = 4 << 20

_open: weakref.WeakValueDictionary[tuple[Any, ...], Any] = weakref.WeakValueDictionary()
"""By the arguments of `reopen`, so that a file among the arguments of many tasks takes one descriptor.

Guarded by: the main thread.
"""


class Buffers(dict["_AppendedFile", bytearray]):
    """The unfinished line of one task in each file that it has written to, which must not mix with those of others.

    Guarded by: the GIL.
    """

    is_closed = False

    def close(self) -> None:
        self.is_closed = True
        while self:
            file, data = self.popitem()
            if data or not file.closed:
                file.append(data)


buffers: ContextVar[Buffers] = ContextVar("ignareo.buffers")


class _AppendedFile(io.FileIO):
    """Guarded by: the lock of `_lines`, a buffer that keeps the order of whole lines."""

    def __init__(self, path: str, mode: str) -> None:
        super().__init__(path, mode)
        self._lines = io.BufferedWriter(io.FileIO(self.fileno(), "a", closefd=False), BUFFER_BYTES)

    def write(self, data: Any) -> int:
        pending = buffers.get(None)
        if pending is None or pending.is_closed or self.closed:
            self.append(data)
        else:
            line = pending.setdefault(self, bytearray())
            line.extend(data)
            if line.endswith(b"\n") or len(line) >= LONGEST_LINE_BYTES:
                pending[self] = bytearray()
                self._lines.write(line)
        return memoryview(data).nbytes

    def flush(self) -> None:
        pending = buffers.get(None)
        self.append(pending.pop(self, b"") if pending else b"")

    def append(self, data: Any) -> None:
        if self.closed:
            raise ValueError("I/O operation on closed file")
        self._lines.write(data)
        self._lines.flush()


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


def is_compressed(file: Any) -> bool:
    kind = type(file.buffer if type(file) is io.TextIOWrapper else file)
    return kind.__name__ in ("GzipFile", "BZ2File", "LZMAFile", "ZstdFile")


def flush_all() -> None:
    """For files that an import or the initializer has opened. The engine's threads keep Python from closing them."""
    opened = [item for item in gc.get_objects() if issubclass(type(item), (*BUFFERED_TYPES, io.BufferedIOBase))]
    # The start of an unfinished compressed stream would corrupt the file.
    skipped = {id(inner) for item in opened if is_compressed(item) for inner in (item, *vars(item).values())}
    for item in opened:
        if type(item) in BUFFERED_TYPES and id(item) not in skipped:
            with contextlib.suppress(OSError, ValueError):
                item.flush()
