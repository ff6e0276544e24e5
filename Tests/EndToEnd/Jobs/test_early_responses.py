"""A response that accepts a request counts only once the server has the whole body."""

import os
import pathlib
import socket

import pytest
from harness import TIMEOUT_S, encode, finish, results, start

LARGE = 20 << 20
# The sender's socket buffer takes this much at once.
BUFFERED = 40_000
ACCEPTED = encode(202)


def upload(size, serve, *flags):
    """Calls `serve(connection, body)` after the request's head. Returns the task's result."""
    pathlib.Path("file").write_bytes(os.urandom(size))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(TIMEOUT_S)
        if size == BUFFERED:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
        url = f"http://127.0.0.1:{listener.getsockname()[1]}/"
        process = start("run", url, "--data-binary", "@file", *flags)
        with listener.accept()[0] as connection, connection.makefile("rb") as stream:
            connection.settimeout(TIMEOUT_S)
            while stream.readline().strip():
                pass
            serve(connection, stream)
            return results(finish(process).stdout)[0]


def read_all(body):
    content = pathlib.Path("file").read_bytes()
    assert body.read(len(content)) == content


@pytest.mark.parametrize("size", [100, BUFFERED, LARGE])
@pytest.mark.parametrize("response", [ACCEPTED, encode((200, "ok", {"Connection": "close"}))])
def test_the_body_is_finished(size, response):
    def serve(connection, body):
        connection.sendall(response)
        read_all(body)

    assert upload(size, serve)["status"] == "ok"


def test_a_small_file_arrives_with_the_head():
    def serve(connection, body):
        connection.setblocking(False)
        read_all(body)
        connection.sendall(ACCEPTED)

    assert upload(100, serve)["status"] == "ok"


def test_the_body_is_finished_after_a_half_close():
    def serve(connection, body):
        connection.sendall(b"HTTP/1.1 200 OK\r\n\r\nthanks")
        connection.shutdown(socket.SHUT_WR)
        read_all(body)

    assert upload(LARGE, serve)["value"]["body"] == "thanks"


def test_a_server_may_echo_the_body_while_it_arrives():
    def serve(connection, body):
        connection.sendall(encode((200, "", {"Content-Length": LARGE})))
        for _ in range(LARGE >> 16):
            connection.sendall(body.read(1 << 16))

    assert upload(LARGE, serve, "--save", "echo")["status"] == "ok"
    assert pathlib.Path("echo").read_bytes() == pathlib.Path("file").read_bytes()


@pytest.mark.parametrize("size", [BUFFERED, LARGE])
@pytest.mark.parametrize(
    "response", [ACCEPTED, *(encode((status, "", {"Location": "/done"})) for status in (302, 303))]
)
def test_a_body_that_is_cut_off_may_have_taken_effect(size, response):
    def serve(connection, body):
        body.read(1)
        connection.sendall(response)
        body.close()
        connection.close()

    result = upload(size, serve)
    assert "before it had the whole request body" in result["error"]["message"]
    assert (result["error"]["may_have_executed"], result["attempts"]) == (True, 1)


def test_a_server_that_stops_reading_times_out():
    result = upload(LARGE, lambda connection, _: connection.sendall(ACCEPTED), "--timeout", "1")
    assert (result["error"]["code"], result["error"]["may_have_executed"]) == ("timeout", True)


def test_an_error_ends_the_upload():
    assert upload(LARGE, lambda connection, _: connection.sendall(encode(413)))["error"]["http"]["status"] == 413
