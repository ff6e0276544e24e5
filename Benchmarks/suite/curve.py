"""The curve that the system's OpenSSL prefers. Key generation dominates a handshake, so Go peers get the same one."""

import functools
import io
import socket
import subprocess

SUPPORTED_GROUPS = 10
# P-256, P-384, P-521 and X25519.
KNOWN_TO_GO = (23, 24, 25, 29)


@functools.cache
def environment() -> dict[str, str]:
    """What peers/curves.go reads."""
    return {"FIRST_CURVE": str(next(group for group in groups(client_hello()) if group in KNOWN_TO_GO))}


def client_hello() -> bytes:
    """From the openssl program, because Python may bring its own OpenSSL."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(30)
        command = ["openssl", "s_client", "-connect", f"127.0.0.1:{listener.getsockname()[1]}"]
        null = subprocess.DEVNULL
        with subprocess.Popen(command, stdin=null, stdout=null, stderr=null), listener.accept()[0] as client:
            header = client.recv(5, socket.MSG_WAITALL)
            return client.recv(int.from_bytes(header[3:], "big"), socket.MSG_WAITALL)


def groups(hello: bytes) -> list[int]:
    """RFC 8446, section 4.1.2."""
    stream = io.BytesIO(hello[4 + 2 + 32 :])

    def vector(length_bytes: int) -> bytes:
        return stream.read(int.from_bytes(stream.read(length_bytes), "big"))

    _session, _ciphers, _compression, stream = vector(1), vector(2), vector(1), io.BytesIO(vector(2))
    while kind := stream.read(2):
        data = vector(2)
        if int.from_bytes(kind, "big") == SUPPORTED_GROUPS:
            return [int.from_bytes(data[offset : offset + 2], "big") for offset in range(2, len(data), 2)]
    raise RuntimeError("OpenSSL's ClientHello lists no groups")
