"""The functions that a shipped task passes to `ignareo.add`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from ignareo import pickling, shipping, tasks
from ignareo.state import Closure, digest


class _ByName:
    def is_importable(self, item: Any) -> bool:
        return pickling.has_name(item)

    def dumps(self, value: Any) -> bytes:
        return pickling.dump(value).checked()


def prepare(
    stored: dict[str, str], parent: Closure, fn: Callable[..., Any], fields: Mapping[str, Any]
) -> tasks.Prepared:
    """The task inherits its parent's globals, which include those of each function that the parent can name.

    `stored` names the parent's archive and attachment, because a worker cannot upload more.
    """
    pickler = _ByName()
    encode = shipping.arguments_encoder(fn, pickler)
    pickled = pickler.dumps(fn)
    inline = {key: blob for key, blob in parent.inline.items() if key != parent.function}
    closure = Closure(digest(pickled), parent.globals, {**inline, digest(pickled): pickled})
    head = shipping.head(fn, fields, stored, closure, shipping.ANY_INSTANCE if pickling.has_name(fn) else None)
    name = shipping.label(fn)
    return lambda args, kwargs: (tasks.finished(name, head, tasks.encoded(name, encode, (args, kwargs))), tasks.PLAIN)
