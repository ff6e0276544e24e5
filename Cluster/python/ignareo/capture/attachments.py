"""Chooses between repeating pickles in each task and storing them once with the batch."""

from __future__ import annotations

import collections
import pickle
from collections.abc import Container
from typing import NamedTuple

from ignareo.capture.bundle import BYTE_LIMIT, code_of
from ignareo.state import PROTOCOL, Attachment, Blobs, Closure
from ignareo.tasks import Code

UPLOAD_BYTES = 16 << 10
"""An upload's request costs about as much as so many bytes in tasks."""
LARGEST_INLINE_BYTES = 256 << 10
REMEMBERED_ATTACHMENTS = 8
REMEMBERED_PICKLES = 4096


class _Stored(NamedTuple):
    code: Code | None
    keys: frozenset[bytes]
    closure: Closure | None


class Attachments:
    """It uploads when the repetitions have cost as much as the upload will.

    Guarded by: the shipper's lock.
    """

    def __init__(self, archived: Blobs) -> None:
        self._archived = frozenset(archived)
        self._stored: collections.deque[_Stored] = collections.deque(maxlen=REMEMBERED_ATTACHMENTS)
        self._sent_inline: set[bytes] = set()
        self._repeated_bytes = 0

    def pack(self, closure: Closure, task_count: int) -> tuple[Code | None, Closure | None]:
        """Takes a closure with all its pickles inline. Returns the attachment, and what each task still carries."""
        needed = _without(closure.inline, self._archived)
        choices = [(one, _without(needed, one.keys)) for one in (_Stored(None, frozenset(), None), *self._stored)]
        stored, inline = min(choices, key=lambda choice: _size(choice[1]))
        self._repeated_bytes += _size(inline) * task_count - _size(_without(inline, self._sent_inline))
        if inline and (self._repeated_bytes > _size(needed) + UPLOAD_BYTES or _size(inline) > LARGEST_INLINE_BYTES):
            return self._store(Attachment(needed, closure._replace(inline={}))), None
        if len(self._sent_inline) > REMEMBERED_PICKLES:
            self._sent_inline.clear()
        self._sent_inline.update(inline)
        rest = closure._replace(inline=inline)
        return stored.code, None if rest == stored.closure else rest

    def _store(self, attachment: Attachment) -> Code:
        self._repeated_bytes = 0
        data = pickle.dumps(attachment, PROTOCOL)
        if len(data) > BYTE_LIMIT:
            raise ValueError(
                f"the function and the data that it refers to take {len(data) >> 20} MiB; the limit is 16 MiB. Load "
                "large data in Cluster(initializer=...)"
            )
        code = code_of(data)
        self._stored.appendleft(_Stored(code, frozenset(attachment.blobs), attachment.closure))
        return code


def _without(blobs: Blobs, keys: Container[bytes]) -> Blobs:
    return {key: blob for key, blob in blobs.items() if key not in keys}


def _size(blobs: Blobs) -> int:
    return sum(map(len, blobs.values()))
