"""Enough of memberlist's protocol for mock nodes to join a coordinator and stay alive. They share one gossip port."""

import asyncio
import json
import re
import socket
from typing import Any, cast

HOST = "127.0.0.1"
PING, ACK, PUSH_PULL = b"\x00", b"\x02", b"\x06"
# A ping is the only message with a sequence number that a coordinator sends to nodes that respond.
SEQUENCE_NUMBER = re.compile(rb"\xa5SeqNo(\xce.{4}|\xcd.{2}|\xcc.|[\x00-\x7f])", re.DOTALL)


def pack(value: object) -> bytes:
    """MessagePack, in the old dialect that memberlist uses: bytes and strings are the same type."""
    match value:
        case bool():
            return b"\xc3" if value else b"\xc2"
        case int():
            return b"\xce" + value.to_bytes(4, "big")
        case str():
            return pack(value.encode())
        case bytes():
            return b"\xda" + len(value).to_bytes(2, "big") + value
        case dict():
            return bytes([0x80 + len(value)]) + b"".join(pack(key) + pack(item) for key, item in value.items())
    raise TypeError(f"cannot encode {value!r}")


def acknowledge(message: bytes) -> bytes | None:
    number = SEQUENCE_NUMBER.search(message)
    return ACK + b"\x82\xa7Payload\xc0" + number[0] if number else None


class Datagrams(asyncio.DatagramProtocol):
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.DatagramTransport, transport)

    def datagram_received(self, data: bytes, addr: Any) -> None:
        if response := acknowledge(data):
            self.transport.sendto(response, addr)


class Gossip:
    def __init__(self, addresses: dict[str, str]) -> None:
        """addresses: the HTTP address of each node, by name."""
        self.addresses = addresses

    async def start(self) -> None:
        self.server = await asyncio.start_server(self.serve, HOST, 0)
        self.port = self.server.sockets[0].getsockname()[1]
        loop = asyncio.get_running_loop()
        self.datagrams, _ = await loop.create_datagram_endpoint(Datagrams, local_addr=(HOST, self.port))
        self.states = b"".join(pack(self.state(name, http)) for name, http in self.addresses.items())

    def close(self) -> None:
        self.server.close()
        self.datagrams.close()

    def state(self, name: str, http: str) -> dict[str, object]:
        meta = {"ignareo": "0.8.0", "role": "node", "http": http, "started": 1767225600000000}
        return {
            "Addr": socket.inet_aton(HOST),
            "Incarnation": 1,
            "Meta": json.dumps(meta, separators=(",", ":")),
            "Name": name,
            "Port": self.port,
            "State": 0,
            "Vsn": bytes([1, 5, 2, 0, 0, 0]),
        }

    def push_pull(self, is_join: bool) -> bytes:
        return PUSH_PULL + pack({"Join": is_join, "Nodes": len(self.addresses), "UserStateLen": 0}) + self.states

    async def join(self, address: str) -> None:
        host, port = address.rsplit(":", 1)
        reader, writer = await asyncio.open_connection(host, port)
        writer.write(self.push_pull(is_join=True))
        await reader.read(1)
        writer.close()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Responds to a ping or a push-pull. The coordinator's own state is of no use to a mock."""
        try:
            request = await reader.read(4096)
            writer.write((acknowledge(request) or b"") if request.startswith(PING) else self.push_pull(is_join=False))
            await reader.read()
        except ConnectionError:
            pass
        finally:
            writer.close()
