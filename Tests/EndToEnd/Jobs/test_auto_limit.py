"""Slow hosts, broken pages, outages and announced resets."""

import contextlib
import itertools
import json
import socket
import threading

import pytest
from harness import Site, ignareo, results, self_signed, write


def urls(site, count):
    return write("urls.txt", (f"{site.url}/{n}" for n in range(count)))


def test_a_long_timeout_raises_concurrency_before_the_first_response():
    async def script(_):
        if len(site.requests) == 6:
            site.gate.set()
        await site.gate.wait()
        return 200

    site = Site(script)
    assert ignareo("run", urls(site, 6), "--timeout", 600).returncode == 0


@pytest.mark.parametrize("status", [502, 503])
def test_broken_pages_at_the_end_are_not_an_outage(status):
    site = Site(lambda request: 200 if int(request.path[1:]) < 20 else status)
    done = ignareo("run", urls(site, 28), "-H", "X-Account: a")
    assert [row["status"] for row in results(done.stdout)] == ["ok"] * 20 + ["error"] * 8
    assert all(request.headers["x-account"] == "a" for request in site.requests)


def test_an_outage_at_the_end_uses_no_attempts():
    site = Site(lambda _: 502 if 20 < len(site.requests) <= 36 else 200)
    done = ignareo("run", urls(site, 26), "--attempts", 1, "--limit", "auto,1")
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("reads_hello", [False, True], ids=["reset", "closed"])
@pytest.mark.parametrize("version", ["1.1", "2"])
def test_connections_that_end_in_the_tls_handshake_are_an_outage(version, reads_hello):
    """A server that is killed does this, and so does a TCP load balancer that has no backend."""
    tls = self_signed()

    def serve(listener):
        for number in itertools.count():
            try:
                connection = listener.accept()[0]
            except OSError:
                return
            with connection, contextlib.suppress(OSError):
                if 5 <= number < 12:
                    connection.recv(65536, 0 if reads_hello else socket.MSG_PEEK)
                    continue
                with tls.wrap_socket(connection, server_side=True) as secured:
                    secured.recv(65536)
                    secured.sendall(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, args=[listener], daemon=True).start()
        url = f"https://127.0.0.1:{listener.getsockname()[1]}"
        arguments = ({"url": f"{url}/{n}", "verify_tls": False, "http_version": version} for n in range(12))
        tasks = write("tasks.jsonl", (json.dumps({"task": "http", "args": args}) for args in arguments))
        done = ignareo("run", tasks, "--attempts", 1, "--limit", "auto,1")
        listener.shutdown(socket.SHUT_RDWR)
    assert done.returncode == 0, done.stderr


def test_a_health_check_repeats_nothing_with_side_effects():
    site = Site(lambda request: 200 if int(request.path[1:]) < 4 else 502)
    tasks = ({"task": "http", "args": {"url": f"{site.url}/{n}"}, "repeatable": n >= 4} for n in range(10))
    done = ignareo("run", write("tasks.jsonl", map(json.dumps, tasks)), "--limit", "auto,1", "--outage-timeout", "2s")
    assert [site.paths().count(f"/{n}") for n in range(4)] == [1] * 4, done.stderr


def test_a_health_check_repeats_no_task_that_has_one_attempt():
    site = Site(lambda request: 200 if int(request.path[1:]) < 4 else 503)
    done = ignareo("run", urls(site, 10), "--attempts", 1, "--limit", "auto,1", "--outage-timeout", "2s")
    assert [site.paths().count(f"/{n}") for n in range(4)] == [1] * 4, done.stderr


def test_a_health_check_does_not_advance_a_listing():
    site = Site(lambda request: 502 if "+" in request.path else (200, {"data": [1], "next": request.path + "+"}))
    done = ignareo("run", urls(site, 4), "--next", "/next", "--limit", "auto,1", "--outage-timeout", "2s")
    assert [site.paths().count(f"/{n}") for n in range(4)] == [1] * 4, done.stderr


@pytest.mark.parametrize("limit", ["none", "4", "auto"])
def test_a_429_waits_for_its_reset(limit):
    refusal = (429, "", {"X-RateLimit-Remaining": 0, "X-RateLimit-Reset": 2})
    site = Site(lambda request: refusal if request.at < site.requests[0].at + 1.9 else 200)
    done = ignareo("run", urls(site, 8), "--limit", limit, "--attempts", 2)
    assert done.returncode == 0, done.stderr
