"""The end of a cluster after an exception: waiting tasks are cancelled, and running calls finish."""

from __future__ import annotations

import contextlib
import math
import time
from collections.abc import Callable, Sequence
from concurrent.futures import InvalidStateError

from ignareo.batching.chain import Chain
from ignareo.futures import TaskFuture, counted, log
from ignareo.inprocess.invocations import Invocation

POLL_S = 0.01
SILENT_S = 1.0
"""A longer wait for running calls is explained."""
RESULT_S = 5.0
"""The longest wait for the next result of a finished call. Futures need none, but `on_added` does."""


def cancel_waiting(chains: Sequence[Chain]) -> int:
    """Returns how many futures it has cancelled. It waits for no task, so a task may call it."""
    count = 0
    for chain in chains:
        if chain.calls is None:
            continue
        chain.calls.is_stopping = True
        if not chain.is_over:
            chain.pause()
        for future in chain.futures():
            if not future.done() and not (future.invocation.has_started if future.invocation else future.is_sent):
                count += not future.cancel_requests
                chain.discard(future)
    return count


def drain(chains: Sequence[Chain], *, reports: bool) -> None:
    """Meanwhile, the node still enforces timeouts and grants permits. It has no effect on other processes' tasks."""
    if (waiting := cancel_waiting(chains)) and reports:
        log.warning("an exception cancels %s", counted(waiting, "waiting task"))
    clusters = {chain.calls for chain in chains if chain.calls}
    started = [invocation for calls in clusters for invocation in calls.invocations.started()]
    running = _wait(started, lambda one: one.is_running, SILENT_S)
    if running and reports:
        log.warning("waiting for %s to finish; Ctrl-C would cut them off", counted(len(running), "running call"))
    _wait(running, lambda one: one.is_running, math.inf)
    while len(undelivered := _wait(started, _has_undelivered_value, RESULT_S)) < len(started):
        started = undelivered
    for chain in chains:
        for future in chain.futures():
            _settle(chain, future)
    for calls in clusters:
        calls.callbacks.close(wait=True)


def _wait(invocations: list[Invocation], condition: Callable[[Invocation], bool], timeout: float) -> list[Invocation]:
    """Returns those for which the condition still holds."""
    deadline = time.monotonic() + timeout
    while (invocations := list(filter(condition, invocations))) and time.monotonic() < deadline:
        time.sleep(POLL_S)
    return invocations


def _has_undelivered_value(invocation: Invocation) -> bool:
    outcome = invocation.latest_outcome
    return outcome is not None and outcome.error is None


def _settle(chain: Chain, future: TaskFuture) -> None:
    """A failed attempt is the last one, whether or not the coordinator would retry it."""
    if invocation := future.invocation:
        if outcome := invocation.latest_outcome:
            invocation.release()
            with contextlib.suppress(InvalidStateError):
                outcome.settle(future)
        elif invocation.function is not None:
            chain.discard(future)
