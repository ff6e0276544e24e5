"""Serves the node's stubs: this process is the worker behind each of them."""

from __future__ import annotations

import contextlib
import functools
import os
import socket
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ignareo.gate.client import source
from ignareo.inprocess import stub
from ignareo.inprocess.callbacks import Callbacks
from ignareo.inprocess.calls import Calls
from ignareo.inprocess.initializer import Initializer
from ignareo.inprocess.interrupts import MainGreenletInterrupts
from ignareo.shipping import uses_gevent
from ignareo.worker.channel import Channel
from ignareo.worker.engines import Engine, Greenlets, Threads
from ignareo.worker.server import Server

SPARE_THREADS = 10_000
"""Beyond `max_workers`, for calls that have timed out and still block."""
ACCEPT_RETRY_S = 0.1
HANDOVER_S = 60.0


class Host:
    """All stubs share one engine, so threads and what they have initialized outlive a stub that the node replaces.

    Guarded by: its parts. `_is_closed` only ever becomes true.
    """

    def __init__(
        self, max_workers: int | None, initializer: Callable[[], object] | None, thread_name_prefix: str
    ) -> None:
        # Without patched threads, a wait for a future would block the hub, and with it every greenlet.
        monkey: Any = sys.modules.get("gevent.monkey")
        uses_greenlets = uses_gevent() and monkey.is_module_patched("threading")
        # A socket of gevent works only in the thread that has created it.
        self._socket = monkey.get_original("socket", "socket") if monkey and not uses_greenlets else socket.socket
        self._engine: Engine = (
            Greenlets(reuses=initializer is not None)
            if uses_greenlets
            else Threads(SPARE_THREADS + (max_workers or 0), name=thread_name_prefix, starts_daemons=False)
        )
        self._interrupts = MainGreenletInterrupts() if uses_greenlets else None
        self._is_closed = False
        self._user = os.geteuid()
        # In the abstract namespace, a socket leaves no file behind a killed program.
        address = f"\0ignareo-{os.urandom(16).hex()}"
        program = b"%b\n\nmain(%a)\n" % (Path(stub.__file__).read_bytes(), address)
        self.calls = Calls(
            program,
            Initializer(initializer) if initializer else None,
            Callbacks(max_workers),
            uses_greenlets=uses_greenlets,
        )
        self._listener = self._socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._listener.settimeout(None)
        self._listener.bind(address)
        self._listener.listen()
        self._engine.background(self._accept)

    def close(self) -> None:
        """The node has ended."""
        self._is_closed = self.calls.is_stopping = True
        # Only `shutdown` wakes a thread in `accept`, and only `close` a greenlet.
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self._engine.close()
        self.calls.invocations.clear()
        self.calls.callbacks.close(wait=False)
        if self._interrupts:
            self._interrupts.close()

    def _accept(self) -> None:
        while True:
            try:
                connection = self._socket(fileno=self._listener.accept()[0].detach())
            except OSError:
                if self._is_closed:
                    return
                # The program is out of file descriptors, and the stub waits in the queue.
                time.sleep(ACCEPT_RETRY_S)
                continue
            if stub.peer_user(connection) == self._user:
                self._engine.background(functools.partial(self._attend, connection))
            else:
                connection.close()

    def _attend(self, connection: socket.socket) -> None:
        """Lasts as long as the stub. If the handover fails, the stub exits and the node starts another."""
        with connection, contextlib.suppress(OSError):
            connection.settimeout(HANDOVER_S)
            _, descriptors, _, _ = socket.recv_fds(connection, 1, 2)
            connection.settimeout(None)
            for descriptor in descriptors:
                os.set_inheritable(descriptor, False)
            if len(descriptors) != 2:
                for descriptor in descriptors:
                    os.close(descriptor)
                return
            requests, responses = descriptors
            channel = Channel(requests, responses, owns_process=False)
            server = Server(channel, self.calls, self._engine)
            self._engine.background(functools.partial(self._serve, server, channel, requests, connection))
            try:
                connection.recv(1)
            finally:
                # The node replaces the stub only when nobody holds its output open.
                channel.output.close()

    def _serve(self, server: Server, channel: Channel, requests: int, connection: socket.socket) -> None:
        source.hosted[channel.open_gate] = lambda: server.has_calls
        try:
            # A node that ends a stub may leave half a line.
            with contextlib.suppress(ValueError):
                server.run()
        finally:
            if self.calls.is_stopping:
                # The node may have ended before it could send the cancellations.
                server.cancel_all()
            source.hosted.pop(channel.open_gate, None)
            os.close(requests)
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
