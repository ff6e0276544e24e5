"""Python values as readable JSON. What JSON has no type for becomes `{"$python": KIND, "value": ...}`."""

from __future__ import annotations

import base64
import collections
import contextlib
import datetime
import enum
import importlib
import json
import math
import os
import sys
from collections.abc import Callable, Mapping
from types import SimpleNamespace
from typing import Any, Protocol

from ignareo import classes, responses

TAG = "$python"
TAG_BYTES = b'"$python"'
SCALARS = frozenset((str, int, bool, type(None)))
ENCODER = json.JSONEncoder(allow_nan=False, ensure_ascii=False, separators=(",", ":"))
COLLECTIONS: dict[str, type] = {"tuple": tuple, "set": set, "frozenset": frozenset, "deque": collections.deque}
MAPPINGS: dict[str, type] = {"Counter": collections.Counter, "OrderedDict": collections.OrderedDict}
BASES: dict[type, Callable[[Any], Any]] = {str: str.__str__, int: int, float: float, Mapping: dict, list: list}
"""How an instance of any other subclass of these is converted."""
AS_PARTS = {datetime.timedelta: ("days", "seconds", "microseconds"), range: ("start", "stop", "step")}
AS_TEXT = {"Decimal": "decimal", "Fraction": "fractions", "UUID": "uuid", "Path": "pathlib", "PurePosixPath": "pathlib"}
"""By the name of each class that `str` preserves, its module."""


class Pickler(Protocol):
    """For arguments that go to a worker which runs the client's code."""

    def is_importable(self, item: Any) -> bool: ...
    def dumps(self, value: Any) -> bytes: ...


def dump(value: Any) -> bytes:
    """One line of plain JSON. Raises TypeError or ValueError that names what JSON cannot hold."""
    try:
        return ENCODER.encode(value).encode()
    except TypeError as error:
        kind = str(error).removeprefix("Object of type ").removesuffix(" is not JSON serializable")
        raise TypeError(f"JSON cannot hold {f'it: {kind}' if ' ' in kind else _with_article(kind)}") from None
    except UnicodeEncodeError as error:
        raise ValueError(
            f"JSON cannot hold a str with the lone surrogate {error.object[error.start]!r}, which is not valid Unicode"
        ) from None
    except RecursionError:
        raise ValueError("JSON cannot hold a value nested this deeply") from None
    except ValueError as error:
        what = "a float that is not finite" if "float" in str(error) else f"it: {error}"
        raise ValueError(f"JSON cannot hold {what}") from None


def _with_article(name: str) -> str:
    return f"{'an' if name[:1].lower() in 'aeio' else 'a'} {name}"


class Encoder:
    """Raises TypeError or ValueError for a value that it cannot encode."""

    def __init__(
        self, *, is_exact: bool, pickler: Pickler | None = None, last_resort: Callable[[Any], bytes] | None = None
    ) -> None:
        """Without `is_exact`, whatever `json` takes is left to it, so that tuples become lists and keys become text.

        `last_resort` pickles only what has no other form. It gets no subclass of a plain type: a string of
        BeautifulSoup would bring its whole document.
        """
        self._last_resort = last_resort
        self._is_exact = is_exact
        self._pickler = pickler
        self._exact: Encoder = self if is_exact else Encoder(is_exact=True)

    def dump(self, value: Any) -> bytes:
        if type(value) in SCALARS:
            return dump(value)
        if not self._is_exact:
            try:
                text = dump(value)
            except (TypeError, ValueError):
                pass
            else:
                if TAG_BYTES not in text:
                    return text
        try:
            return dump(self.encode(value))
        except RecursionError:
            raise ValueError("JSON cannot hold it: Circular reference, or nested too deeply") from None

    def encode(self, value: Any) -> Any:
        kind = type(value)
        if kind in SCALARS:
            return value
        if kind is float:
            return value if math.isfinite(value) else tagged("float", repr(value))
        if kind is list or (kind is tuple and not self._is_exact):
            return [item if type(item) in SCALARS else self.encode(item) for item in value]
        if kind is dict:
            return self._dictionary(value)
        return self._exact._object(value)

    def _dictionary(self, value: Mapping[Any, Any]) -> Any:
        plain_keys = {str} if self._is_exact else SCALARS
        if TAG in value or not all(type(key) in plain_keys for key in value):
            return tagged("dict", [[self._exact.encode(key), self.encode(item)] for key, item in value.items()])
        return {key: item if type(item) in SCALARS else self.encode(item) for key, item in value.items()}

    def _object(self, value: Any) -> Any:
        kind = type(value)
        if COLLECTIONS.get(kind.__name__) is kind:
            items = self.encode(list(value))
            if kind in (set, frozenset):
                # Hash order differs between processes, and the items themselves may not be comparable.
                items.sort(key=ENCODER.encode)
            return tagged(kind.__name__, items)
        if MAPPINGS.get(kind.__name__) is kind:
            return tagged(kind.__name__, self._dictionary(value))
        if self._pickler is None or self._pickler.is_importable(kind):
            encoded = self._instance(value) or self._library(value) or _standard(value)
            if encoded is not None:
                return encoded
        if self._pickler is not None:
            return pickled(self._pickler.dumps(value))
        for base, convert in BASES.items():
            if isinstance(value, base):
                return self.encode(convert(value))
        if self._last_resort is not None:
            return pickled(self._last_resort(value))
        raise TypeError(
            f"JSON cannot hold {_with_article(kind.__name__)}; convert it to a dict, a dataclass or another plain value"
        )

    def _instance(self, value: Any) -> Any:
        """One of a class that the other side finds by its name."""
        kind = type(value)
        if isinstance(value, enum.Enum):
            form, data = "enum", value.value
        elif isinstance(value, tuple) and hasattr(kind, "_fields"):
            form, data = "namedtuple", dict(zip(kind._fields, value))
        elif hasattr(kind, "__dataclass_fields__"):
            fields = [field.name for field in importlib.import_module("dataclasses").fields(value)]
            return self._dataclass(value, fields)
        elif isinstance(value, BaseException) and self._pickler is None:
            return tagged("exception", importlib.import_module("ignareo.exceptions").describe(value))
        else:
            return None
        return {TAG: form, "class": classes.name_of(kind), "value": self.encode(data)}

    def _dataclass(self, value: Any, fields: list[str]) -> Any:
        """Attributes beyond the fields, such as those of `__post_init__`, are pickled; in a result, they are kept as
        far as JSON can hold them."""
        others = {name: item for name, item in getattr(value, "__dict__", {}).items() if name not in fields}
        if others and self._pickler is not None:
            return None
        data = {name: getattr(value, name) for name in fields if hasattr(value, name)}
        encoded = {TAG: "dataclass", "class": classes.name_of(type(value)), "value": self.encode(data)}
        for name, item in others.items():
            with contextlib.suppress(TypeError, ValueError):
                encoded["attributes"] = {**encoded.get("attributes", {}), name: Encoder(is_exact=True).encode(item)}
        return encoded

    def _library(self, value: Any) -> Any:
        numpy = sys.modules.get("numpy")
        if numpy and (isinstance(value, numpy.generic) or type(value) is numpy.ndarray):
            if value.dtype.kind not in "biufcUSMm" or value.dtype.char in "gG":
                return None
            shape = {"shape": list(value.shape)} if isinstance(value, numpy.ndarray) else {}
            return {TAG: "numpy", "dtype": str(value.dtype), **shape, "value": self.encode(value.tolist())}
        if classes.name_of(type(value)) == "http.client:HTTPMessage":
            return tagged("http.headers", [[name, str(text)] for name, text in value.items()])
        found = responses.describe(value)
        return found and tagged(found[0], self.encode(found[1]))


def tagged(kind: str, value: Any) -> dict[str, Any]:
    return {TAG: kind, "value": value}


def pickled(data: bytes) -> dict[str, Any]:
    return tagged("pickle", base64.b64encode(data).decode())


def _standard(value: Any) -> dict[str, Any] | None:
    if isinstance(value, (bytes, bytearray)):
        return tagged("bytes" if isinstance(value, bytes) else "bytearray", base64.b64encode(value).decode())
    for moment in (datetime.datetime, datetime.date, datetime.time):
        if isinstance(value, moment):
            zone = getattr(getattr(value, "tzinfo", None), "key", None)
            return {**tagged(moment.__name__, value.isoformat()), **({"zone": zone} if zone else {})}
    for kind, parts in AS_PARTS.items():
        if isinstance(value, kind):
            return tagged(kind.__name__, [getattr(value, part) for part in parts])
    if isinstance(value, complex):
        return tagged("complex", repr(complex(value)))
    for name, module in AS_TEXT.items():
        if module in sys.modules and isinstance(value, getattr(sys.modules[module], name)):
            return tagged(name, os.fspath(value) if module == "pathlib" else str(value))
    return None


def decode(value: Any, unpickle: Callable[[bytes], Any] | None = None) -> Any:
    """The reverse of `Encoder.encode`. Without `unpickle`, it imports no module that the value names, and calls no
    constructor but those of the types above."""
    if type(value) is list:
        return [item if type(item) in SCALARS else decode(item, unpickle) for item in value]
    if type(value) is not dict:
        return value
    if TAG not in value:
        return {key: item if type(item) in SCALARS else decode(item, unpickle) for key, item in value.items()}
    return _decode_tagged(value, unpickle)


def _decode_tagged(value: dict[str, Any], unpickle: Callable[[bytes], Any] | None) -> Any:
    kind = value[TAG]
    if kind == "exception":
        return importlib.import_module("ignareo.exceptions").rebuild(value["value"])
    data = decode(value["value"], unpickle)
    if kind == "pickle" and unpickle is not None:
        return unpickle(base64.b64decode(data))
    if kind in AS_TEXT:
        return getattr(importlib.import_module(AS_TEXT[kind]), kind)(data)
    if kind in DECODERS:
        return DECODERS[kind](data)
    if kind in TAGGED_DECODERS:
        return TAGGED_DECODERS[kind](data, value)
    raise TypeError(f"a value of the kind {kind!r} cannot be decoded here; use the same version of ignareo everywhere")


def _datetime(text: str, tags: dict[str, Any]) -> datetime.datetime:
    moment = datetime.datetime.fromisoformat(text)
    if "zone" not in tags:
        return moment
    zone = importlib.import_module("zoneinfo").ZoneInfo(tags["zone"])
    # `astimezone` would move a time that the change to summer time skips.
    local = moment.replace(tzinfo=zone)
    return local if local.utcoffset() == moment.utcoffset() else moment.astimezone(zone)


def _time(text: str, tags: dict[str, Any]) -> datetime.time:
    time = datetime.time.fromisoformat(text)
    return time.replace(tzinfo=importlib.import_module("zoneinfo").ZoneInfo(tags["zone"])) if "zone" in tags else time


def _http_headers(pairs: list[list[str]]) -> Any:
    headers = importlib.import_module("http.client").HTTPMessage()
    for name, text in pairs:
        headers[name] = text
    return headers


def _dataclass(fields: dict[str, Any], tags: dict[str, Any]) -> Any:
    kind = classes.find_class(tags["class"])
    declared = getattr(kind, "__dataclass_fields__", None)
    if kind is None or declared is None or not fields.keys() <= declared.keys():
        return SimpleNamespace(**fields)
    instance: Any = object.__new__(kind)
    added = {} if len(fields) == len(declared) else _defaults(kind, fields)
    for name, item in {**fields, **added}.items():
        object.__setattr__(instance, name, item)
    getattr(instance, "__dict__", {}).update(decode(tags.get("attributes", {})))
    return instance


def _defaults(kind: type, given: dict[str, Any]) -> dict[str, Any]:
    """For the fields that the class has gained since the value was encoded, as while a job waited."""
    dataclasses = importlib.import_module("dataclasses")
    found = {}
    for field in dataclasses.fields(kind):
        if field.name not in given and field.default_factory is not dataclasses.MISSING:
            found[field.name] = field.default_factory()
        elif field.name not in given and field.default is not dataclasses.MISSING:
            found[field.name] = field.default
    return found


def _namedtuple(fields: dict[str, Any], tags: dict[str, Any]) -> Any:
    kind = classes.find_class(tags["class"])
    if kind is None or not issubclass(kind, tuple) or getattr(kind, "_fields", None) != tuple(fields):
        return collections.namedtuple("Row", list(fields), rename=True)(*fields.values())
    return tuple.__new__(kind, fields.values())


def _enum(value: Any, tags: dict[str, Any]) -> Any:
    kind = classes.find_class(tags["class"])
    return kind(value) if kind is not None and issubclass(kind, enum.Enum) else value


def _numpy(value: Any, tags: dict[str, Any]) -> Any:
    try:
        numpy = importlib.import_module("numpy")
    except ImportError:
        return value
    array = numpy.array(value, dtype=tags["dtype"])
    return array.reshape(tags["shape"]) if "shape" in tags else array[()]


DECODERS: dict[str, Callable[[Any], Any]] = {
    **COLLECTIONS,
    **MAPPINGS,
    **responses.DECODERS,
    "dict": dict,
    "http.headers": _http_headers,
    "float": float,
    "complex": complex,
    "bytes": base64.b64decode,
    "bytearray": lambda text: bytearray(base64.b64decode(text)),
    "date": datetime.date.fromisoformat,
    "timedelta": lambda parts: datetime.timedelta(*parts),
    "range": lambda parts: range(*parts),
}
TAGGED_DECODERS: dict[str, Callable[[Any, dict[str, Any]], Any]] = {
    "datetime": _datetime,
    "time": _time,
    "dataclass": _dataclass,
    "namedtuple": _namedtuple,
    "enum": _enum,
    "numpy": _numpy,
}
