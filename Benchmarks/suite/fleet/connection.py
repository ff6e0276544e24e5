"""The server side of one HTTP/1.1 connection, as far as a coordinator's requests need it."""

import asyncio
import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import cast
from urllib.parse import parse_qsl

HEADERS = b"Date: Thu, 01 Jan 2026 00:00:00 GMT\r\nX-Content-Type-Options: nosniff\r\n"


@dataclass
class Request:
    method: str
    path: str
    query: dict[str, str]
    body: bytes


class Connection(asyncio.Protocol):
    def __init__(self, serve: Callable[[Request, "Connection"], None]) -> None:
        self.serve = serve
        self.buffer = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self.buffer += data
        head, found, rest = self.buffer.partition(b"\r\n\r\n")
        if not found:
            return
        length = int(head.partition(b"Content-Length:")[2].partition(b"\r\n")[0] or 0)
        if len(rest) < length:
            return
        self.buffer = rest[length:]
        method, target, _ = head.decode().split(" ", 2)
        path, _, query = target.partition("?")
        self.serve(Request(method, path, dict(parse_qsl(query)), rest[:length]), self)

    def respond(self, value: object, status: bytes = b"200 OK") -> None:
        body = json.dumps(value, separators=(",", ":")).encode()
        self.write_head(status, b"Content-Type: application/json\r\nContent-Length: %d" % len(body), body)

    def respond_empty(self) -> None:
        self.write(b"HTTP/1.1 204 No Content\r\n%s\r\n" % HEADERS)

    def begin_stream(self, lines: bytes) -> None:
        self.write_head(b"200 OK", b"Content-Type: application/x-ndjson\r\nTransfer-Encoding: chunked", chunk(lines))

    def stream(self, lines: bytes, is_last: bool = False) -> None:
        self.write(chunk(lines) + (chunk(b"") if is_last else b""))

    def write_head(self, status: bytes, headers: bytes, body: bytes) -> None:
        self.write(b"HTTP/1.1 %s\r\n%s%s\r\n\r\n%s" % (status, HEADERS, headers, body))

    def write(self, data: bytes) -> None:
        if not self.transport.is_closing():
            self.transport.write(data)


def chunk(data: bytes) -> bytes:
    return b"%x\r\n%s\r\n" % (len(data), data)
