"""The file with a consumer's position, which `ignareo queue NAME results --cursor` uses in the same way."""

from __future__ import annotations

import contextlib
import fcntl
import os
import re
import struct
import tempfile

from ignareo.durability import sync_directory
from ignareo.errors import ClusterError

FILE_BYTES = 16 << 10
CURSOR = re.compile(rb"[\w.~-]{0,8192}")
"""A cursor is opaque but safe in a URL. The coordinator checks the rest before the file is first overwritten."""


class CursorFile:
    """It holds a lock until it is closed, so that no other consumer gets the same results."""

    def __init__(self, path: str | os.PathLike[str]) -> None:
        # The loop's body may change the working directory.
        self.path = os.path.abspath(path)
        directory, base = os.path.split(self.path)
        # Links are resolved as by the command, because a second name for one file would be an abandoned cursor.
        self.name = os.fsencode(os.path.join(os.path.realpath(directory), base)).decode(errors="replace")
        self._pid = os.getpid()
        self._lock = self._acquire_lock()

    def read(self) -> str:
        """Empty before the first page."""
        try:
            with open(self.path, "rb") as file:
                text = file.read(FILE_BYTES + 1)
        except FileNotFoundError:
            return ""
        if len(text) > FILE_BYTES or not CURSOR.fullmatch(text.strip()):
            raise self.not_a_cursor()
        return text.strip().decode()

    def not_a_cursor(self) -> ValueError:
        return ValueError(f"{self.path} does not contain a cursor; name a new file to start at the oldest result")

    def save(self, cursor: str) -> None:
        directory, name = os.path.split(self.path)
        descriptor, draft = tempfile.mkstemp(prefix=f"{name}.", dir=directory)
        try:
            with open(descriptor, "w") as file:
                print(cursor, file=file, flush=True)
                os.fsync(descriptor)
            os.replace(draft, self.path)
        except BaseException:
            with contextlib.suppress(OSError):
                os.unlink(draft)
            raise
        sync_directory(directory)

    def close(self) -> None:
        # A child that the loop's body has forked shares the lock, and must neither keep nor release it.
        if os.getpid() == self._pid:
            _set_lock(self._lock, fcntl.F_UNLCK)
        os.close(self._lock)

    def _acquire_lock(self) -> int:
        """The lock is on a separate file, because each save replaces the cursor file."""
        path = f"{self.path}.lock"
        while True:
            descriptor = os.open(path, os.O_WRONLY | os.O_CREAT, 0o644)
            if not _set_lock(descriptor, fcntl.F_WRLCK):
                os.close(descriptor)
                raise ClusterError(f"another consumer is using {self.path}; wait for it to finish")
            # The command deletes its lock file when it ends.
            if os.fstat(descriptor).st_nlink:
                return descriptor
            os.close(descriptor)


def _set_lock(descriptor: int, kind: int) -> bool:
    """Returns False only for a conflicting lock, and not for a file system without locks.

    Unlike `lockf`, an open file description lock also excludes other consumers in this process.
    """
    whole_file = struct.pack("hhqqi0q", kind, os.SEEK_SET, 0, 0, 0)
    try:
        fcntl.fcntl(descriptor, fcntl.F_OFD_SETLK, whole_file)
    except OSError as error:
        return not isinstance(error, (BlockingIOError, PermissionError))
    return True
