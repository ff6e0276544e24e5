"""How the annotations of Python 3.14 travel: as the function that computes them on demand (PEP 649).

Their values may name what no task needs, or what only a type checker imports.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import re
from types import CodeType
from typing import Any

CLASS_ATTRIBUTE = "__annotate_func__"
NAMESPACE_VARIABLE = "__classdict__"


def is_annotator(code: CodeType) -> bool:
    return code.co_name == "__annotate__"


def of_function(function: Any) -> dict[str, Any]:
    """The attribute that restores them. Values are preferred, because a decorator may have changed them."""
    try:
        return {"__annotations__": function.__annotations__}
    except Exception:  # An annotation may be any expression.
        return {"__annotate__": function.__annotate__}


def quoted_names(kind: type) -> list[str]:
    """The names that evaluating the strings in a class's annotations may need."""
    annotations = vars(kind).get("__annotations__", {})
    if vars(kind).get(CLASS_ATTRIBUTE):
        library = importlib.import_module("annotationlib")
        with contextlib.suppress(Exception):  # An annotation may be any expression.
            annotations = library.get_annotations(kind, format=library.Format.STRING)
    texts = (getattr(hint, "__forward_arg__", hint) for hint in annotations.values())
    return re.findall(r"\w+", " ".join(text for text in texts if isinstance(text, str)))


def used_variables(annotator: CodeType, variables: dict[str, Any]) -> dict[str, Any]:
    """Of those in an annotator's closure."""
    # An alias that a function's `type` statement has created cannot be pickled.
    variables = {name: one for name, one in variables.items() if type(one).__name__ != "TypeAliasType"}
    if NAMESPACE_VARIABLE in variables:
        # The class's whole namespace, parts of which cannot be pickled.
        namespace, names = variables[NAMESPACE_VARIABLE], (*annotator.co_names, *annotator.co_freevars)
        return variables | {NAMESPACE_VARIABLE: {name: namespace[name] for name in names if name in namespace}}
    if "own_annotate" not in variables:
        return variables
    # That of a `TypedDict`. Its implicit base cannot be pickled, and it reads the values only if it has no function.
    bases = tuple(base for base in variables.get("bases", ()) if not base.__module__.startswith("typing"))
    unread = ("own_annotations", "own_checked_annotations") if variables["own_annotate"] else ()
    return {name: one for name, one in variables.items() if name not in unread} | {"bases": bases}


def reduce_forward_reference(item: Any) -> Any:
    """The default would copy all globals of its module."""
    kind: Any = type(item)
    create = functools.partial(kind, module=item.__forward_module__, owner=item.__owner__)
    return create, (item.__forward_arg__,)
