"""One request for all the sessions of a process that ask for the same thing at about the same time."""

from __future__ import annotations

import collections
import os
import time
from collections.abc import Callable, Hashable
from typing import Union

import requests

from ignareo.gate.mailbox import Mailbox, Task, native

Outcome = Union[requests.Response, requests.RequestException]

BYTE_LIMIT = 128 << 20
ENTRY_BYTES = 4_096
"""An estimate of a response's memory without its body."""


class _Flight:
    """A request that is under way, and later its outcome."""

    def __init__(self) -> None:
        self.outcome: Outcome | None = None
        self.waiting: list[Mailbox[Outcome | None]] = []
        self.ended_at = 0.0
        self.longest_share_s = 0.0
        self.size = 0


class SharedResponses:
    """Guarded by: `_lock`, under which no greenlet yields."""

    def __init__(self, clock: Callable[[], float] = time.monotonic, byte_limit: int = BYTE_LIMIT) -> None:
        self._clock = clock
        self._byte_limit = byte_limit
        self.clear()

    def clear(self) -> None:
        self._lock = native("allocate_lock")()
        self._pending: dict[Hashable, _Flight] = {}
        self._ended: collections.OrderedDict[Hashable, _Flight] = collections.OrderedDict()
        self._bytes = 0

    def get(
        self, key: Hashable, share_s: float, fetch: Callable[[], requests.Response], task: Task | None = None
    ) -> requests.Response:
        """A copy of a response that is at most `share_s` old. A network error is shared like a response."""
        while (outcome := self._attempt(key, share_s, fetch, task)) is None:
            pass
        if isinstance(outcome, requests.Response):
            return _private_copy(outcome)
        # One exception cannot hold the tracebacks of many threads.
        raise _copy_of_error(outcome)

    def _attempt(
        self, key: Hashable, share_s: float, fetch: Callable[[], requests.Response], task: Task | None
    ) -> Outcome | None:
        """None if the request's sender was interrupted, so that another caller has to send it."""
        own = _Flight()
        mailbox: Mailbox[Outcome | None] = Mailbox()
        try:
            with self._lock:
                flight = self._ended.get(key)
                is_fresh = flight is not None and self._clock() - flight.ended_at < share_s
                if flight is None or not is_fresh:
                    flight = self._pending.setdefault(key, own)
                    flight.waiting.append(mailbox)
                flight.longest_share_s = max(flight.longest_share_s, share_s)
            if flight is not own:
                return flight.outcome if is_fresh else mailbox.get(task)
            try:
                own.outcome = fetch()
            except requests.RequestException as error:
                own.outcome = _copy_of_error(error)
                raise
            return own.outcome
        finally:
            if self._pending.get(key) is own:
                self._end(key, own)

    def _end(self, key: Hashable, flight: _Flight) -> None:
        with self._lock:
            del self._pending[key]
            if flight.outcome is not None:
                self._store(key, flight)
        for mailbox in flight.waiting:
            mailbox.put(flight.outcome)
        flight.waiting = []

    def _store(self, key: Hashable, flight: _Flight) -> None:
        responses = [flight.outcome, *flight.outcome.history] if isinstance(flight.outcome, requests.Response) else []
        flight.ended_at, flight.size = self._clock(), ENTRY_BYTES + sum(len(one.content or b"") for one in responses)
        replaced = self._ended.pop(key, None)
        self._bytes += flight.size - (replaced.size if replaced else 0)
        self._ended[key] = flight
        while len(self._ended) > 1:
            oldest = next(iter(self._ended.values()))
            if self._bytes <= self._byte_limit and flight.ended_at - oldest.ended_at < oldest.longest_share_s:
                break
            self._bytes -= self._ended.popitem(last=False)[1].size


def _private_copy(shared: requests.Response) -> requests.Response:
    """Without cookies: sessions that adopted them would become one session."""
    response = object.__new__(type(shared))
    vars(response).update(vars(shared), raw=None)
    response.headers = shared.headers.copy()
    response.headers.pop("Set-Cookie", None)
    response.request = shared.request and shared.request.copy()
    response.cookies = requests.cookies.RequestsCookieJar()
    response.history = [_private_copy(redirect) for redirect in shared.history]
    return response


def _copy_of_error(error: requests.RequestException) -> requests.RequestException:
    duplicate = type(error).__new__(type(error))
    duplicate.args, duplicate.__cause__ = error.args, error.__cause__
    vars(duplicate).update(vars(error))
    return duplicate


responses = SharedResponses()
os.register_at_fork(after_in_child=responses.clear)
