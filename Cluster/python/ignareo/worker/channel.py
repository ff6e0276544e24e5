"""The two pipes between a worker and its node, and the gate that is reached through them."""

from __future__ import annotations

from ignareo.gate.client import Gate
from ignareo.worker.inbox import Inbox
from ignareo.worker.outputs import DirectOutput, Output


class Channel:
    """Guarded by: its parts. `output` is replaced once, before the first task."""

    def __init__(self, requests: int, responses: int, *, owns_process: bool) -> None:
        self.owns_process = owns_process
        """False in a client, which outlives the channel and keeps its standard streams and files."""
        self.responses = responses
        self.output: Output = DirectOutput(responses, exits=owns_process)
        self.gate = Gate(self.send, is_replaceable=not owns_process)
        self.inbox = Inbox(requests, self.gate)

    def send(self, line: bytes) -> None:
        self.output.send(line)

    def open_gate(self) -> Gate:
        self.inbox.expect_replies()
        return self.gate
