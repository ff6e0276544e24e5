"""Results of a local cluster that have no JSON form, such as a DataFrame.

Unpickling runs code, and the result of an added `http` task may hold any JSON that a site has sent. So each pickle
starts with a key that only the client and its workers know.
"""

from __future__ import annotations

import functools
import io
import operator
import os
import pickle
import sys
from typing import Any

from ignareo import classes

KEY = os.urandom(16)
"""That of this process as a client."""


def dumps(key: bytes, value: Any) -> bytes:
    """In a worker. Raises TypeError."""
    buffer = io.BytesIO()
    buffer.write(key)
    try:
        _Pickler(buffer, pickle.HIGHEST_PROTOCOL).dump(value)
    except Exception as error:  # A `__reduce__` may raise anything.
        raise TypeError(f"neither JSON nor pickle can hold its {type(value).__name__} ({error})") from None
    return buffer.getvalue()


def loads(data: bytes) -> Any:
    """In the client."""
    if not data.startswith(KEY):
        raise TypeError("the result has a pickle that no worker of this program has made")
    return _Unpickler(io.BytesIO(data[len(KEY) :])).load()


def _tracked_classes(table: str) -> Any:
    """cloudpickle gives a class without a name an id, which is the same in the client and in its workers."""
    return getattr(sys.modules.get("cloudpickle.cloudpickle"), f"_DYNAMIC_CLASS_TRACKER_BY_{table}", {})


def _tracked_class(identifier: str) -> Any:
    if (kind := _tracked_classes("ID").get(identifier)) is None:
        raise TypeError("the result's class exists only in the worker; define it outside the task")
    return kind


class ModelPickler(pickle.Pickler):
    """Also takes pydantic's generic models, such as the parsed responses of SDKs, whose classes have no name."""

    def reducer_override(self, item: Any) -> Any:
        generic = vars(item).get("__pydantic_generic_metadata__") if issubclass(type(item), type) else None
        if generic and generic["origin"]:
            return operator.getitem, (generic["origin"], generic["args"])
        return NotImplemented


class _Pickler(ModelPickler):
    def reducer_override(self, item: Any) -> Any:
        if issubclass(type(item), type) and (identifier := _tracked_classes("CLASS").get(item)):
            return _tracked_class, (identifier,)
        return super().reducer_override(item)


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        # An import would wait for the main thread, which may be importing that module and waiting for this result.
        imported = sys.modules.get("__main__" if module == classes.SCRIPT else module)
        return functools.reduce(getattr, name.split("."), imported) if imported else super().find_class(module, name)
