"""HTTP calls to the coordinator, each with a time limit, and repeated where that is safe."""

from __future__ import annotations

import contextlib
import decimal
import http.client
import json
import random
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from typing import Any, Union

from ignareo import values
from ignareo.addresses import Address, Coordinator, Round
from ignareo.errors import ClusterError, Unreachable

SILENCE_S = 10.0
"""A connection that is silent for longer is given up, and the call is made again. Results come with heartbeats."""
SHORTEST_SILENCE_S = 1.0
"""Even a call without any patience gets this long for its response."""
LONGEST_PAUSE_S = 1.0
PIECE_BYTES = 1 << 18
SENT_BYTES = 1 << 16
"""A socket's timeout covers a whole `sendall`, so a body goes in pieces that a slow link takes in time."""
REDIRECTS = (301, 302, 307, 308)
STANDBY = "urn:ignareo:problem:standby"
"""A standby that cannot forward a write responds with 503 and this problem, and has a `Location` as in a redirect."""
BODY_TYPES = {"POST": "application/x-ndjson", "PUT": "application/octet-stream"}
TCP_ESTABLISHED = 1
"""A value of `tcpi_state`, the first byte of Linux's `TCP_INFO`."""
PROXY_ERRORS = {
    401: "a proxy requires a valid user name and password (401); for basic auth, use https://USER:PASSWORD@HOST/PATH",
    413: "a proxy rejects the request as too large (413); in nginx, raise client_max_body_size",
}
"""A coordinator's errors are problem documents, so an error without one comes from a proxy."""
CLUSTER_ADVICE = (
    "use Cluster.local(), start a cluster with `ignareo up`, or specify yours with Cluster(URL) or IGNAREO_COORDINATOR"
)

Body = Union[bytes, dict[str, Any]]
"""Bytes have their method's type in `BODY_TYPES`, and a dictionary is sent as JSON."""


class Refusal(ClusterError):
    """The coordinator's own refusal: a problem document (RFC 9457)."""

    def __init__(self, status: int, problem: dict[str, Any]) -> None:
        text = problem.get("detail") or problem.get("title") or f"the coordinator responded with status {status}"
        if not problem and status in PROXY_ERRORS:
            text = PROXY_ERRORS[status]
        elif status in (401, 403) and "IGNAREO_TOKEN" not in text and "--secure" not in text:
            text += " (the token is that of token=, or else of IGNAREO_TOKEN, or else of secure= or IGNAREO_SECURE)"
        super().__init__(text)
        self.status = status
        self.problem = problem
        self.code = str(problem.get("type", "")).rpartition(":")[2]

    def __reduce__(self) -> tuple[Any, ...]:
        return Refusal, (self.status, self.problem)

    @property
    def is_from_proxy(self) -> bool:
        return not str(self.problem.get("type")).startswith("urn:ignareo:")

    @property
    def is_full(self) -> bool:
        return self.code in ("full", "no_space")

    @property
    def is_over_quota(self) -> bool:
        """The batch exceeds the storage quota, although the coordinator accepts other batches. An earlier attempt has
        stored nothing either, or this one would have got its receipt."""
        return self.code == "full" and "instance" in self.problem

    @property
    def passes(self) -> bool:
        """Whether the same call may be taken a little later."""
        return self.status in (429, 502, 503, 504) or self.code == "key_in_use"

    def faults(self, lines: int) -> dict[int, str]:
        """What is wrong with which of the body's lines, from 1. At most ten are told at a time."""
        faults = {fault.get("line"): fault.get("detail", str(self)) for fault in self.problem.get("errors", ())}
        return {line: text for line, text in faults.items() if isinstance(line, int) and 1 <= line <= lines}


class Redirect(Refusal):
    """A standby names the active coordinator."""

    def __init__(self, status: int, target: Address) -> None:
        super().__init__(status, {"type": STANDBY, "detail": f"it redirects to {target.url}"})
        self.target = target

    @property
    def passes(self) -> bool:
        return True


class Unavailable(Unreachable):
    """A standby or a proxy responds, so the URL is right and a coordinator may take over soon."""


class Stopped(Exception):
    """The cluster was closed while a call waited for its next try."""


def may_have_arrived(error: Exception) -> bool:
    if isinstance(error, Refusal):
        return error.code == "key_in_use" or (error.is_from_proxy and error.status >= 500)
    return not isinstance(error, ConnectionRefusedError)


def is_final(refusal: Refusal, *, is_prompt: bool, is_in_doubt: bool) -> bool:
    """Whether a call ends with this refusal. `is_in_doubt` says that a response of the call has been lost."""
    if not is_prompt:
        return not refusal.passes or refusal.is_over_quota
    # Only the coordinator can say what has become of the request.
    return not (refusal.is_from_proxy and is_in_doubt) and (not refusal.passes or refusal.is_full)


def parse_json(text: bytes) -> Any:
    """None if it is not JSON. An integer that is too long for `int` becomes a `Decimal`, since a site may send one."""

    def integer(digits: str) -> int | decimal.Decimal:
        try:
            return int(digits)
        except ValueError:
            return decimal.Decimal(digits)

    for parse_int in (None, integer):
        with contextlib.suppress(ValueError):
            return json.loads(text, parse_int=parse_int)
    return None


class Line:
    """One connection to the active coordinator, opened again when it breaks or another one takes over.

    Guarded by: only one thread uses it.
    """

    def __init__(
        self, coordinator: Coordinator, stopped: threading.Event | None = None, *, advice: str = CLUSTER_ADVICE
    ) -> None:
        """`advice` is the fix in the error for a single coordinator that does not respond."""
        self._coordinator = coordinator
        self._stopped = stopped
        self._advice = advice
        self._connection: http.client.HTTPConnection | None = None
        self._address = coordinator.preferred

    def close(self) -> None:
        if self._connection:
            self._connection.close()
            self._connection = None

    def close_if_stale(self) -> None:
        """On a connection that the peer has closed, a request would fail like one whose response is lost."""
        sock = self._connection and self._connection.sock
        with contextlib.suppress(OSError):
            if sock and sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] != TCP_ESTABLISHED:
                self.close()

    def call(
        self,
        method: str,
        path: str,
        body: Body = b"",
        *,
        key: str | None = None,
        patience: float = 0,
        is_prompt: bool = False,
        wait_s: float = 0,
    ) -> dict[str, Any]:
        """Makes a call at each coordinator in turn until it is answered, or `patience` seconds have passed.

        It may be sent more than once, so it must be one that changes nothing twice: a POST of tasks needs a `key`.
        With `is_prompt`, the patience also limits the wait for a silent coordinator, and full storage raises at once.
        `wait_s` is then the time for which a healthy coordinator may hold its response back.
        """
        deadline = time.monotonic() + patience
        pause = 0.0
        # Where a response was first lost.
        origin: Address | None = None
        while True:
            causes: dict[Address, Exception] = {}
            order = Round(self._coordinator)
            for address in order:
                is_sent = False
                try:
                    connection = self._connect(address, self._silence(deadline, wait_s) if is_prompt else SILENCE_S)
                    if key and len(self._coordinator.listed) > 1:
                        self._check_journal(connection, origin)
                    is_sent = True
                    document = self._exchange(connection, method, path, body, key)
                except (OSError, http.client.HTTPException, Refusal) as error:
                    if is_sent and may_have_arrived(error):
                        origin = origin or address
                    if isinstance(error, Refusal) and is_final(error, is_prompt=is_prompt, is_in_doubt=bool(origin)):
                        self._coordinator.preferred = address
                        raise
                    # Also after a response: a load balancer chooses its coordinator for each connection.
                    self.close()
                    causes[address] = cause = error
                    if isinstance(error, Redirect) and self._coordinator.may_redirect(address, error.target):
                        order.redirect(error.target)
                else:
                    self._coordinator.preferred = address
                    return document
            # At first at once: a connection that was idle is often found closed.
            if time.monotonic() + pause >= deadline:
                kind = Unavailable if any(isinstance(error, Refusal) for error in causes.values()) else Unreachable
                failure = kind("; ".join(self._explain(*item) for item in causes.items()))
                failure.may_have_arrived = origin is not None
                raise failure from cause
            self._wait(pause)
            pause = random.uniform(0.5, 1) * min(LONGEST_PAUSE_S, max(0.1, pause * 3))

    def _silence(self, deadline: float, wait_s: float) -> float:
        """A frozen coordinator must leave time for the others."""
        share = (deadline - time.monotonic()) / len(self._coordinator.listed)
        return min(SILENCE_S, max(wait_s + SHORTEST_SILENCE_S, share))

    def _wait(self, seconds: float) -> None:
        if self._stopped is None:
            time.sleep(seconds)
        elif self._stopped.wait(seconds):
            raise Stopped

    def _connect(self, address: Address, silence: float) -> http.client.HTTPConnection:
        if address != self._address:
            self.close()
        self._address = address
        connection = self._connection = self._connection or self._coordinator.connect(address, silence)
        connection.timeout = silence
        if connection.sock is None:
            connection.connect()
        connection.sock.settimeout(silence)
        return connection

    def _check_journal(self, connection: http.client.HTTPConnection, origin: Address | None) -> None:
        """Only coordinators of one journal share idempotency keys. Each is asked before its first attempt, because
        after a lost response it may be gone."""
        address, journals = self._address, self._coordinator.journals
        if address not in journals:
            status = self._exchange(connection, "GET", "/status", b"", None)
            if "journal_id" in status:
                journals[address] = status["journal_id"]
        if origin and origin != address and (origin not in journals or journals[origin] != journals.get(address)):
            detail = f"it does not share the journal of {origin.url}, which may have accepted the request"
            raise Refusal(503, {"detail": detail})

    def _exchange(
        self, connection: http.client.HTTPConnection, method: str, path: str, body: Body, key: str | None
    ) -> dict[str, Any]:
        headers = self._coordinator.headers(self._address)
        if isinstance(body, bytes):
            content_type = BODY_TYPES.get(method)
        else:
            content_type, body = "application/json", values.dump(body)
        if content_type:
            headers.update({"Content-Type": content_type, "Content-Length": str(len(body))})
        if key:
            # http.client encodes headers as Latin-1.
            headers["Idempotency-Key"] = key.encode().decode("latin-1")
        pieces = [body[start : start + SENT_BYTES] for start in range(0, len(body), SENT_BYTES)]
        # A standby responds and closes without reading the body.
        with contextlib.suppress(BrokenPipeError, ConnectionResetError) if body else contextlib.nullcontext():
            connection.request(method, self._address.path + path, pieces or None, headers)
        with connection.getresponse() as answer:
            return self._document(answer, path)

    @staticmethod
    def _document(answer: http.client.HTTPResponse, path: str) -> dict[str, Any]:
        text = answer.read()
        document = parse_json(text)
        refers = answer.status in REDIRECTS or (isinstance(document, dict) and document.get("type") == STANDBY)
        if refers and (target := Address.of_redirect(answer.headers.get("Location", ""), path)):
            raise Redirect(answer.status, target)
        if answer.status >= 300:
            raise Refusal(answer.status, document if isinstance(document, dict) else {})
        if answer.status == 204:
            return {}
        if not isinstance(document, dict):
            raise ClusterError(f"the response is not from a coordinator: {text[:80]!r}")
        return document

    def lines(self, path: str) -> Iterator[list[bytes]]:
        """The lines of a stream, in the groups in which they come, from the coordinator that served the last call.

        Raises OSError or HTTPException when the connection breaks.
        """
        address = self._coordinator.preferred
        try:
            yield from self._lines_at(address, path)
        except Redirect as redirect:
            # A standby has forwarded the last call.
            if not self._coordinator.may_redirect(address, redirect.target):
                raise
            yield from self._lines_at(redirect.target, path)

    def _lines_at(self, address: Address, path: str) -> Iterator[list[bytes]]:
        connection = self._coordinator.connect(address, SILENCE_S)
        try:
            connection.request("GET", address.path + path, headers=self._coordinator.headers(address))
            with connection.getresponse() as answer:
                if answer.status != 200:
                    self._document(answer, path)
                rest: list[bytes] = []
                while piece := answer.read1(PIECE_BYTES):
                    first, *others = piece.split(b"\n")
                    rest.append(first)
                    if others:
                        # Heartbeats are empty lines.
                        lines, rest = list(filter(None, [b"".join(rest), *others[:-1]])), others[-1:]
                        if lines:
                            yield lines
                        del lines
        except (OSError, http.client.HTTPException):
            self._coordinator.record_interruption(address)
            # Behind a proxy, the idle connection may lead to the same frozen coordinator.
            self.close()
            raise
        finally:
            connection.close()

    def _explain(self, address: Address, cause: Exception) -> str:
        url = address.url
        if isinstance(cause, Redirect) and not self._coordinator.may_redirect(address, cause.target):
            return (
                f"{url} redirects to {cause.target.url}, which could expose the token or the tasks; if you trust it, "
                f"list it: '{self._coordinator.url},{cause.target.url}'"
            )
        if isinstance(cause, Refusal):
            return f"the coordinator at {url} is not accepting requests: {cause}"
        if isinstance(cause, ssl.SSLCertVerificationError):
            trusted = self._coordinator.ca or "the system"
            return (
                f"the certificate of {url} is not trusted by {trusted}: {cause.verify_message}; pass its CA's file "
                "as ca=, or the cluster's directory as secure="
            )
        advice = f"; {self._advice}" if len(self._coordinator.listed) == 1 else ""
        return f"no coordinator responds at {url} ({cause}){advice}"
