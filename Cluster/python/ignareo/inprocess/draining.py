"""The end of a cluster after an exception: waiting tasks are cancelled, and running calls finish."""

from __future__ import annotations

import contextlib
import math
import time
from collections.abc import Callable, Sequence
from concurrent.futures import InvalidStateError

from ignareo.chain import Chain
from ignareo.futures import TaskFuture, counted, log
from ignareo.inprocess.calls import Calls
from ignareo.inprocess.invocations import Invocation

POLL_S = 0.01
SILENT_S = 1.0
"""A longer wait for running calls is explained."""
RESULTS_S = 2.0
"""How long the results of finished calls may take. Only `on_added` depends on them."""


def cancel_waiting(calls: Calls, chains: Sequence[Chain]) -> int:
    """Returns how many futures it has cancelled. It waits for no task, so a task may call it."""
    calls.is_stopping = True
    count = 0
    for chain in (chain for chain in chains if not chain.is_over):
        chain.pause()
        for future in chain.futures():
            if not future.done() and not (future.invocation.has_started if future.invocation else future.is_sent):
                count += not future.cancel_requests
                chain.discard(future)
    return count


def finish_running(calls: Calls, chains: Sequence[Chain], *, reports: bool) -> None:
    """Call it after `cancel_waiting`. The node still enforces timeouts, and grants permits."""
    started = calls.invocations.started()
    running = _wait(started, lambda one: one.is_running, SILENT_S)
    if running and reports:
        log.warning("waiting for %s to finish; press Ctrl-C to stop waiting", counted(len(running), "running call"))
    _wait(running, lambda one: one.is_running, math.inf)
    _wait(started, _has_undelivered_value, RESULTS_S)
    for chain in chains:
        for future in chain.futures():
            _settle(chain, future)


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
