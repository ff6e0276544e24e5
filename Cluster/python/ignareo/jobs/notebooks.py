"""Lets a comprehension that fails in IPython stop its job.

Before Python 3.12, its frame holds the iterator, and the shell keeps that frame with the last traceback.
"""

from __future__ import annotations

import contextlib
import sys
import traceback
from typing import Any

COMPREHENSIONS = ("<listcomp>", "<setcomp>", "<dictcomp>", "<genexpr>")


def watch_cells() -> None:
    shell = sys.modules["IPython"].get_ipython() if "IPython" in sys.modules else None
    if shell and release_iterators not in shell.events.callbacks["post_run_cell"]:
        shell.events.register("post_run_cell", release_iterators)


def release_iterators(result: Any) -> None:
    error = result and result.error_in_exec
    for frame, _ in traceback.walk_tb(error.__traceback__ if error else None):
        if frame.f_code.co_name in COMPREHENSIONS:
            with contextlib.suppress(RuntimeError):  # It is still running.
                frame.clear()
            # Reading `f_locals` updates the copy that was made for printing the traceback.
            _ = frame.f_locals
