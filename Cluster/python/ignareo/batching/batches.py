"""The batches of one `Cluster`, from its first task to the end of the program."""

from __future__ import annotations

import atexit
import contextlib
import functools
import os
import sys
import threading
import weakref
from collections.abc import Callable
from typing import Any

from ignareo import local, unread
from ignareo.batching.backlog import READER, SENDER, Closed
from ignareo.batching.chain import Chain, open_chains
from ignareo.batching.settings import Recording, Settings
from ignareo.connection import Line, Refusal, Unavailable
from ignareo.errors import ClusterError
from ignareo.futures import AddedResult, TaskFuture, log
from ignareo.inprocess import draining
from ignareo.inprocess.calls import Calls
from ignareo.inprocess.invocations import Invocation
from ignareo.links import Links
from ignareo.mapping import Inputs, Results
from ignareo.resume.termination import termination
from ignareo.tasks import Kind

CRAWLS = 32
"""How many run at once, each with two threads and two connections. Another one waits in `submit`."""

_open: weakref.WeakSet[Batches] = weakref.WeakSet()


class Batches:
    """The chain that takes the tasks now, and before it those that were lost, and one for each running crawl and
    resumable `map`.

    Guarded by: `_lock`.
    """

    def __init__(self, settings: Settings) -> None:
        self._settings = settings._replace(on_added=settings.on_added and one_at_a_time(settings.on_added))
        self.links = Links()
        coordinator, patience = settings.coordinator, settings.patience
        # Maps that run even if unread and have more to submit or an error to raise, and the other maps.
        self._whole_maps: list[Inputs] = []
        self._lazy_maps: weakref.WeakSet[Results[Any]] = weakref.WeakSet()
        self._lock = threading.Lock()
        self._pid = os.getpid()
        self._is_closed = False
        self._all = [Chain(self._settings)]
        _open.add(self)
        # A misspelled URL raises here, and not in the first future.
        line = Line(coordinator)
        try:
            try:
                line.call("GET", "/batches?limit=1")
            except Unavailable:
                line.call("GET", "/batches?limit=1", patience=patience)
        except Refusal as refusal:
            if refusal.status != 404:
                raise
            raise ClusterError(f"{coordinator.url} is not a coordinator; check that the port is not a node's") from None
        finally:
            line.close()

    def run_in_process(self, calls: Calls) -> None:
        """Call it before the first task."""
        self._settings = self._settings._replace(calls=calls)
        self._all = [Chain(self._settings)]
        _finish_calls_at_exit()

    @property
    def settings(self) -> Settings:
        return self._settings

    def open_chain(self, recorder: Recording) -> Chain:
        """A later run closes and cancels the batches of a resumable `map`, so they have no other tasks."""
        with self._lock:
            self.check_open()
            *others, current = self._all
            chain = Chain(self._settings._replace(recorder=recorder), current)
            self._all = [*(other for other in others if other.has_losses or not other.is_over), chain, current]
            return chain

    def check_open(self) -> None:
        if self._is_closed:
            raise Closed

    def track(self, inputs: Inputs, results: Results[Any]) -> None:
        with self._lock:
            if inputs.runs_unread:
                self._whole_maps = [
                    one for one in (*self._whole_maps, inputs) if one.unreported or not one.is_exhausted
                ]
            if not inputs.is_sized:
                self._lazy_maps.add(results)

    def report_unsubmitted(self) -> None:
        """The program ends."""
        if os.getpid() != self._pid:
            return
        for results in list(self._lazy_maps):
            results.report_unread()
        for inputs in self._whole_maps:
            if inputs.unreported or not inputs.is_exhausted:
                log.warning("map has not submitted all inputs: %r", inputs.unreported or "call shutdown() for the rest")

    def add(self, task: bytes, kind: Kind, invocation: Invocation | None = None) -> TaskFuture:
        if os.getpid() != self._pid:
            raise RuntimeError("a Cluster does not work in a forked process: create a new one there")
        if invocation:
            self.check_open()
        if kind.is_crawl:
            return self._add_crawl(task, kind)
        while True:
            chain = self._all[-1]
            if chain.is_lost:
                chain = self._replace(chain)
            try:
                return chain.add(task, kind, invocation)
            except Closed:
                # Another thread may have found it lost meanwhile, and holds the lock until it has replaced it.
                with self._lock:
                    if chain is self._all[-1]:
                        raise

    def _add_crawl(self, task: bytes, kind: Kind) -> TaskFuture:
        """A batch has one visited set and one scope, so each crawl gets a batch of its own."""
        # A callback must not wait for the thread that it holds up.
        may_wait = threading.current_thread().name not in (SENDER, READER)
        while True:
            with self._lock:
                self.check_open()
                *others, current = self._all
                running = [chain for chain in others if not (chain.is_over or chain.recorder)]
                if len(running) < CRAWLS or not may_wait:
                    crawl = Chain(self._settings)
                    self._all = [*(chain for chain in others if chain.has_losses or not chain.is_over), crawl, current]
                    try:
                        return crawl.add(task, kind)
                    finally:
                        crawl.close()
            running[0].wait(0.05)

    def _replace(self, last: Chain) -> Chain:
        with self._lock:
            if last is self._all[-1] and not self._is_closed:
                last.close()
                kept = [chain for chain in self._all if chain.has_losses or not chain.is_over]
                self._all = [*kept, Chain(self._settings, last)]
            return self._all[-1]

    def __del__(self) -> None:
        for chain in getattr(self, "_all", ()):
            chain.abandon()

    def close(self, wait: bool) -> None:
        if os.getpid() != self._pid:
            return
        try:
            if wait:
                self.links.wait()
            with self._lock:
                maps, self._whole_maps = self._whole_maps, []
            for inputs in maps:
                if inputs.is_sized or not inputs.is_begun:
                    inputs.submit_all()
            with self._lock:
                chains, self._is_closed = list(self._all), True
            for chain in chains:
                # Without `wait`, the program waits at its end, as with any Executor.
                chain.finishes = True
                if chain.recorder:
                    chain.recorder.finish()
            chains[-1].close()
            for chain in chains if wait else ():
                chain.wait()
            if wait and self._settings.calls:
                self._settings.calls.callbacks.close(wait=True)
            for chain in chains if wait else ():
                chain.check()
        except BaseException:
            self.cancel(reports=True)
            raise
        for inputs in maps:
            error, inputs.unreported = inputs.unreported, None
            if error is not None:
                raise error

    def cancel_waiting(self) -> None:
        """Takes no more tasks, and cancels those that have not started in this process."""
        draining.cancel_waiting(_stop_recorded(self._stop_submitting()))

    def cancel(self, *, reports: bool = False) -> None:
        if os.getpid() == self._pid:
            _cancel(self._stop_submitting(), reports=reports)

    def _stop_submitting(self) -> list[Chain]:
        with self._lock:
            self._whole_maps, self._is_closed = [], True
            return list(self._all)

    @property
    def runs_in_threads(self) -> bool:
        return self._all[-1].runs_in_threads


def _stop_recorded(chains: list[Chain]) -> list[Chain]:
    """Cancels the waiting calls of resumable maps. Returns the other chains."""
    for chain in chains:
        if chain.recorder:
            chain.recorder.stop()
    return [chain for chain in chains if not chain.recorder]


def _cancel(chains: list[Chain], *, reports: bool) -> None:
    """Calls in this process and those of resumable maps finish first, unless Ctrl-C ends the wait for them."""
    try:
        others = _stop_recorded(chains)
        try:
            draining.drain(others, reports=reports)
        finally:
            _cut_off(others, reports=reports)
        for chain in chains:
            if chain.recorder:
                chain.recorder.drain()
    finally:
        _cut_off([chain for chain in chains if chain.recorder], reports=reports)


def _cut_off(chains: list[Chain], *, reports: bool) -> None:
    if reports and (unfinished := sum(chain.unfinished for chain in chains)):
        log.warning("%d unfinished tasks are cancelled because of an exception", unfinished)
    for chain in chains:
        # What was lost may run on there.
        if chain.has_losses or not chain.is_over:
            chain.cancel(reports=reports)


def one_at_a_time(callback: Callable[[AddedResult], object]) -> Callable[[AddedResult], object]:
    """Each batch reads its results in a thread of its own."""
    lock = threading.Lock()

    def call(result: AddedResult) -> object:
        with lock:
            return callback(result)

    return call


@functools.cache
def _finish_calls_at_exit() -> None:
    """As with `ThreadPoolExecutor`, tasks finish before the program's `atexit` functions use their results."""
    with contextlib.suppress(RuntimeError):  # The main thread has ended.
        threading._register_atexit(_finish_calls)  # type: ignore[attr-defined]


def _finish_calls() -> None:
    def unfinished() -> list[Chain]:
        """Also those of clusters that the program has dropped."""
        return [chain for chain in list(open_chains) if chain.runs_in_threads and not chain.is_over]

    # A console also sets it, for an exception that has not reached the bottom of the stack.
    uncaught = getattr(sys, "last_traceback", None)
    try:
        if uncaught is None or uncaught.tb_frame.f_back is not None:
            for batches in list(_open):
                if batches.runs_in_threads:
                    batches.close(wait=True)
            for chain in unfinished():
                chain.end_with_program()
    except SystemExit:
        # Python would print a signal's as an error.
        if not termination.has_begun:
            raise
    finally:
        _cancel(unfinished(), reports=True)


@atexit.register
def _end_with_program() -> None:
    try:
        for batches in list(_open):
            batches.report_unsubmitted()
        for chain in list(open_chains):
            chain.end_with_program()
        for cluster in list(local.running):
            cluster.stop()
        unread.failures.report()
    finally:
        termination.end()
