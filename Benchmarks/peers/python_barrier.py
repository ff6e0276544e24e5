"""An HTTP server that responds to nothing until so many connections wait, which proves that they are concurrent.

python_barrier.py CONNECTIONS BODY_BYTES; prints its port.
"""

import asyncio
import sys
from typing import cast


async def serve(count: int, size: int) -> None:
    response = b"HTTP/1.1 200 OK\r\nSet-Cookie: session=1\r\nContent-Length: %d\r\n\r\n%b" % (size, b"x" * size)
    waiting: set[asyncio.Transport] = set()
    has_opened = False

    class Connection(asyncio.Protocol):
        received = b""

        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            self.transport = cast(asyncio.Transport, transport)

        def connection_lost(self, _: Exception | None) -> None:
            waiting.discard(self.transport)

        def data_received(self, data: bytes) -> None:
            nonlocal has_opened
            self.received += data
            if not self.received.endswith(b"\r\n\r\n"):
                return
            self.received = b""
            waiting.add(self.transport)
            has_opened = has_opened or len(waiting) == count
            while has_opened and waiting:
                waiting.pop().write(response)

    server = await asyncio.get_running_loop().create_server(Connection, "127.0.0.1", 0, backlog=count)
    print(server.sockets[0].getsockname()[1], flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(serve(int(sys.argv[1]), int(sys.argv[2])))
