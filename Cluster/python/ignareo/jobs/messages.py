"""Turns the program's messages into Python's exceptions and warnings."""

from __future__ import annotations

import re
import sys
import warnings

from ignareo.errors import JobError, JobWarning, Unreachable

USAGE, UNREACHABLE = 2, 3
"""Exit statuses."""


def with_keywords(message: str) -> str:
    """`--max-pages` becomes `max_pages=`, except in a quoted command."""

    def keyword(match: re.Match[str]) -> str:
        return f"{match[1].replace('-', '_')}=" if match[1] else match[0]

    return re.sub(r"`[^`]*`|(?<![^\s(])(?:flag )?--(\w[\w-]*)", keyword, message)


def after_chunks(message: str, sent: int) -> str:
    """The program knows only its own chunk, so its "nothing was sent" would mislead."""
    if not sent:
        return message
    return (
        f"the inputs up to number {sent} were sent, and another call would send them again. Of the next ones: {message}"
    )


def failure(command: str, status: int, output: str, offset: int = 0) -> Exception:
    """For a run that has ended without its `end` event. `offset` counts the inputs of earlier chunks."""
    _, found, message = f"\n{output.strip()}".partition(f"\nignareo {command}: ")
    if not found:
        how = f"signal {-status}" if status < 0 else f"exit status {status}"
        return JobError(f"`ignareo {command}` ended with {how} before the job was complete. {output}".strip())
    is_input = message.startswith("standard input")
    if is_input:
        message = re.sub(r"\bline (\d+)", lambda match: f"input {int(match[1]) + offset}", message)
        message = message.replace("standard input", "the input", 1)
    message = with_keywords(message.replace("; --help lists", f"; `ignareo {command} --help` lists"))
    message = after_chunks(message, offset)
    if unknown := re.match(r"(\w+)=: unknown(;.*)", message):
        return TypeError(f"unexpected keyword argument {unknown[1]!r}{unknown[2]}")
    return (ValueError if is_input or status == USAGE else Unreachable if status == UNREACHABLE else JobError)(message)


def warn(code: str, message: str) -> None:
    """Attributes the warning to the first caller outside these modules."""
    frame, level = sys._getframe(), 1
    while frame.f_back and frame.f_globals.get("__name__", "").startswith("ignareo.jobs."):
        frame, level = frame.f_back, level + 1
    warnings.warn(JobWarning(message, code), stacklevel=level)
