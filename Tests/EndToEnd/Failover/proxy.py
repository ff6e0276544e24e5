"""A TCP proxy between a coordinator and PostgreSQL that interrupts one chosen transaction."""

import contextlib
import socket
import threading

SYNC = b"S\0\0\0\4"
READY_FOR_QUERY = b"Z\0\0\0\5I"


class Proxy:
    """Acts on the first transaction that contains `marker`, at one of these moments:

    - "request": closes the connection just before the Sync, so that the transaction rolls back;
    - "response": closes it after the commit, and withholds the response;
    - "stall": withholds the Sync, and all traffic of all connections, until `resume` is set.
    """

    address = "127.0.0.1"

    def __init__(self, database, marker, moment):
        self.target, self.marker, self.moment = (database.address, database.port), marker, moment
        self.interrupted, self.resume = threading.Event(), threading.Event()
        self.listener = socket.create_server((self.address, 0))
        self.port = self.listener.getsockname()[1]
        start(self.accept)

    def accept(self):
        while True:
            client = self.listener.accept()[0]
            server, is_muted = socket.create_connection(self.target), threading.Event()
            start(self.forward_requests, client, server, is_muted)
            start(self.forward_responses, client, server, is_muted)

    def forward_requests(self, client, server, is_muted):
        with closing(client, server):
            while data := client.recv(1 << 20):
                if self.marker in data and not self.interrupted.is_set():
                    while not data.endswith(SYNC) and (more := client.recv(1 << 20)):
                        data += more
                    if self.moment == "response":
                        is_muted.set()
                    else:
                        server.sendall(data.removesuffix(SYNC))
                        data = SYNC
                    self.interrupted.set()
                    if self.moment == "request":
                        return
                if self.moment == "stall" and self.interrupted.is_set():
                    self.resume.wait()
                server.sendall(data)

    def forward_responses(self, client, server, is_muted):
        with closing(client, server):
            while data := server.recv(1 << 20):
                if not is_muted.is_set():
                    client.sendall(data)
                elif data.endswith(READY_FOR_QUERY):
                    return


@contextlib.contextmanager
def closing(*sockets):
    with contextlib.suppress(OSError):
        yield
    for each in sockets:
        with contextlib.suppress(OSError):
            each.shutdown(socket.SHUT_RDWR)


def start(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()
