"""The program that a node starts as its worker. It passes its pipes to the client, which speaks the worker protocol.

The node can then end and replace this process as it does any worker. The client appends the call of `main`.
"""

import os
import socket
import struct


def peer_user(connection: socket.socket) -> int:
    """Anyone can reach a socket in the abstract namespace, so both sides check who is at the other end."""
    layout = struct.Struct("iII")
    _, user, _ = layout.unpack(connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, layout.size))
    return int(user)


def main(address: str) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
        connection.connect(address)
        if peer_user(connection) != os.geteuid():
            raise SystemExit("the client has ended, and its socket belongs to another user")
        # An empty message would look like the end of the connection.
        socket.send_fds(connection, [b"\0"], [0, 1])
        # Returns when the client has closed the connection, or has ended.
        connection.recv(1)
