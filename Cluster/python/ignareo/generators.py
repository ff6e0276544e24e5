"""Random number generators. A copy with the original's state would draw the same numbers in every worker."""

from __future__ import annotations

import random
import sys
from typing import Any

from ignareo.worker import rebuilding


def is_generator(item: Any) -> bool:
    kind = type(item)
    if issubclass(kind, random.Random):
        return not issubclass(kind, random.SystemRandom)
    # Importing numpy would take long, and without it none of its generators exists.
    numpy = sys.modules.get("numpy.random")
    return numpy is not None and issubclass(kind, (numpy.Generator, numpy.RandomState, numpy.BitGenerator))


def reduce_reseeded(generator: Any) -> Any:
    """As `__reduce__`, for a copy that the operating system seeds."""
    if issubclass(type(generator), random.Random):
        # The state of a subclass may have other attributes too.
        reduced = generator.__reduce__()
        return (*reduced[:3], None, None, rebuilding.restore_and_reseed) if len(reduced) > 2 else reduced
    # numpy's `Generator` and `RandomState` wrap an algorithm, which has the state.
    algorithm = getattr(generator, "_bit_generator", None)
    return type(generator), () if algorithm is None else (algorithm,)


def shared_by(package: str) -> list[Any]:
    """Those behind a library's own functions, such as `random.choice` and the methods of every `Faker()`."""
    modules = [module for name, module in list(sys.modules.items()) if name.partition(".")[0] == package]
    values = (value for module in modules for value in list(getattr(module, "__dict__", {}).values()))
    return list(filter(is_generator, values))
