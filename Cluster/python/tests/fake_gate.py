"""A gate that records its messages."""

import json

from ignareo.gate.client import Gate


class FakeGate(Gate):
    """Replies with `replies`, and then grants everything."""

    def __init__(self):
        super().__init__(self.receive)
        self.messages, self.replies = [], []

    def receive(self, line):
        self.messages.append(message := json.loads(line))
        if "permit" in message:
            reply = {"permit": message["permit"], **(self.replies.pop(0) if self.replies else {})}
            self.take([json.dumps(reply).encode()])

    @property
    def story(self):
        """The host of each request for a permit, and the status or failure of each outcome."""
        return [one.get("host") or one.get("response", {}).get("status") or one.get("failure") for one in self.messages]
