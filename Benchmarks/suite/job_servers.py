"""The servers of the `jobs` benchmark that keep accounts of what they receive."""

import asyncio
import collections
import random
import re
import threading
import time


class Server:
    """HTTP/1.1 on loopback, on a thread of its own."""

    def __init__(self) -> None:
        self.loop = asyncio.new_event_loop()
        self.server = self.loop.run_until_complete(
            self.loop.create_server(self.connection, "127.0.0.1", 0, backlog=4096)
        )
        self.url = f"http://127.0.0.1:{self.server.sockets[0].getsockname()[1]}"
        self.thread = threading.Thread(target=self.loop.run_forever)

    def handle(self, head: bytes, body: bytes) -> tuple[float, int, dict[str, str]]:
        """Returns the delay of the response, its status and its headers."""
        raise NotImplementedError

    def connection(self) -> asyncio.Protocol:
        return Connection(self)

    def __exit__(self, *_: object) -> None:
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.server.close()


class Connection(asyncio.Protocol):
    def __init__(self, server: Server) -> None:
        self.server, self.received = server, b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.received += data
        head, is_whole, body = self.received.partition(b"\r\n\r\n")
        length = re.search(rb"Content-Length: (\d+)", head)
        if not is_whole or len(body) < (int(length[1]) if length else 0):
            return
        self.received = b""
        delay, status, headers = self.server.handle(head, body)
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        response = f"HTTP/1.1 {status} X\r\nContent-Length: 2\r\n{lines}\r\n{{}}".encode()
        self.server.loop.call_later(delay, self.transport.write, response)


class Shop(Server):
    """Records when each order arrived."""

    def __enter__(self) -> "Shop":
        self.orders: list[float] = []
        self.thread.start()
        return self

    def handle(self, head: bytes, body: bytes) -> tuple[float, int, dict[str, str]]:
        if head.startswith(b"POST /login"):
            return 0.05, 200, {"Set-Cookie": f"user={body.decode()}"}
        self.orders.append(time.time())
        return 0.2, 200 if b"Cookie: user=" in head else 401, {}


class QuotaAPI(Server):
    """Token buckets for requests and tokens a minute, announced in OpenAI's headers. A row costs 50 to 550 tokens."""

    def __init__(self, requests: int, tokens: int) -> None:
        super().__init__()
        self.limits = {"requests": requests, "tokens": tokens}
        self.levels = {name: float(limit) for name, limit in self.limits.items()}
        self.spent = dict.fromkeys(self.limits, 0)
        self.paid: collections.Counter[int] = collections.Counter()
        self.refused = 0
        self.began = self.updated = time.monotonic()

    def __enter__(self) -> "QuotaAPI":
        self.thread.start()
        return self

    @property
    def used(self) -> float:
        """Of the scarcer quota: what was spent of all that was available until the last request."""
        minutes = (self.updated - self.began) / 60
        return max(self.spent[name] / (limit * (1 + minutes)) for name, limit in self.limits.items())

    def handle(self, head: bytes, body: bytes) -> tuple[float, int, dict[str, str]]:
        now, row = time.monotonic(), random.Random(int(body))
        costs = {"requests": 1, "tokens": row.randint(50, 550)}
        for name, limit in self.limits.items():
            self.levels[name] = min(limit, self.levels[name] + (now - self.updated) * limit / 60)
        self.updated = now
        wait = max((costs[name] - self.levels[name]) * 60 / limit for name, limit in self.limits.items())
        headers = {"retry-after-ms": f"{wait * 1e3:.0f}"} if wait > 0 else {}
        for name, limit in self.limits.items():
            if wait <= 0:
                self.levels[name] -= costs[name]
                self.spent[name] += costs[name]
            headers[f"x-ratelimit-limit-{name}"] = str(limit)
            headers[f"x-ratelimit-remaining-{name}"] = str(int(self.levels[name]))
            headers[f"x-ratelimit-reset-{name}"] = f"{(limit - self.levels[name]) * 60 / limit:.3f}s"
        if wait > 0:
            self.refused += 1
            return 0, 429, headers
        self.paid[int(body)] += 1
        return row.uniform(0.3, 2), 200, headers
