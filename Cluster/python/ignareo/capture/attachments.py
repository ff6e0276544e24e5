"""Chooses between repeating pickles in each task and storing them once with the batch."""

from __future__ import annotations

import collections
import pickle
from collections.abc import Container

from ignareo.capture.bundle import BYTE_LIMIT, code_of
from ignareo.state import PROTOCOL, Blobs
from ignareo.tasks import Code

UPLOAD_BYTES = 16 << 10
"""An upload's request costs about as much as so many bytes in tasks."""
LARGEST_INLINE_BYTES = 256 << 10
REMEMBERED_ATTACHMENTS = 8
REMEMBERED_PICKLES = 4096


class Attachments:
    """It uploads when the repetitions have cost as much as the upload will.

    Guarded by: the shipper's lock.
    """

    def __init__(self, archived: Blobs) -> None:
        self._archived = frozenset(archived)
        self._stored: collections.deque[tuple[Code, frozenset[bytes]]] = collections.deque(
            maxlen=REMEMBERED_ATTACHMENTS
        )
        self._sent_inline: set[bytes] = set()
        self._repeated_bytes = 0

    def pack(self, blobs: Blobs, task_count: int) -> tuple[Code | None, Blobs]:
        """Returns the attachment, and the pickles that each of the tasks carries itself."""
        needed = _without(blobs, self._archived)
        choices: list[tuple[Code | None, Blobs]] = [(None, needed)]
        choices += [(code, _without(needed, keys)) for code, keys in self._stored]
        attachment, inline = min(choices, key=lambda choice: _size(choice[1]))
        self._repeated_bytes += _size(inline) * task_count - _size(_without(inline, self._sent_inline))
        if inline and (self._repeated_bytes > _size(needed) + UPLOAD_BYTES or _size(inline) > LARGEST_INLINE_BYTES):
            return self._store(needed), {}
        if len(self._sent_inline) > REMEMBERED_PICKLES:
            self._sent_inline.clear()
        self._sent_inline.update(inline)
        return attachment, inline

    def _store(self, blobs: Blobs) -> Code:
        self._repeated_bytes = 0
        data = pickle.dumps(blobs, PROTOCOL)
        if len(data) > BYTE_LIMIT:
            raise ValueError(
                f"the function and the data that it refers to take {len(data) >> 20} MiB; the limit is 16 MiB. Load "
                "large data in Cluster(initializer=...)"
            )
        code = code_of(data)
        self._stored.appendleft((code, frozenset(blobs)))
        return code


def _without(blobs: Blobs, keys: Container[bytes]) -> Blobs:
    return {key: blob for key, blob in blobs.items() if key not in keys}


def _size(blobs: Blobs) -> int:
    return sum(map(len, blobs.values()))
