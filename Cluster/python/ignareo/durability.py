"""Makes changes to files survive a power failure."""

import contextlib
import os


def sync_directory(directory: str) -> None:
    """Call it after a rename."""
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        with contextlib.suppress(OSError):  # Some file systems cannot sync a directory.
            os.fsync(descriptor)
    finally:
        os.close(descriptor)
