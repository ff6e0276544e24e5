"""An exchange with the gate is a generator of waits, so that threads, greenlets and coroutines share its logic."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Generator
from typing import Any, NamedTuple, TypeVar

from ignareo.gate.mailbox import Mailbox, Task

T = TypeVar("T")


class Wait(NamedTuple):
    """It ends when the mailbox has an item."""

    mailbox: Mailbox[Any]
    task: Task | None
    block: Callable[[Mailbox[Any], Task | None], None]
    """How a thread or greenlet waits for it."""


Steps = Generator[Wait, None, T]


def run(steps: Steps[None]) -> None:
    with contextlib.closing(steps):
        for wait in steps:
            wait.block(wait.mailbox, wait.task)


async def run_async(steps: Steps[None]) -> None:
    with contextlib.closing(steps):
        for wait in steps:
            await wait.mailbox.filled()
