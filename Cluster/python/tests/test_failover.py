"""Several coordinators: standbys and frozen ones are mocks in front of a real one."""

import http.server
import socket
import threading

import pytest
from test_cluster import newest
from test_connection import Breaker

from ignareo import Cluster, Unreachable, connection
from ignareo.addresses import Address, Coordinator

WAIT_S = 60


class Redirector(http.server.BaseHTTPRequestHandler):
    """As a standby does that cannot forward, it responds without reading the body."""

    def respond(self):
        self.server.tokens.append(self.headers["Authorization"])
        active = self.server.active()
        problem = b'{"type":"urn:ignareo:problem:standby"}'
        self.send_response(307 if active and self.command == "GET" else 503)
        self.send_header(*(("Location", active + self.path) if active else ("Retry-After", "1")))
        self.send_header("Content-Length", str(len(problem)))
        self.end_headers()
        self.wfile.write(problem)

    do_GET = do_POST = do_DELETE = respond

    def log_message(self, *_):
        pass


@pytest.fixture
def standby():
    servers = []

    def start(active):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Redirector)
        server.active, server.tokens, server.url = active, [], f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        servers.append(server)
        return server

    yield start
    for server in servers:
        server.shutdown()
        server.server_close()


def test_the_first_urls_are_dead_frozen_and_standby(url, silent_url, standby, monkeypatch):
    monkeypatch.setattr(connection, "SILENCE_S", 1)
    with socket.create_server(("127.0.0.1", 0)) as frozen:
        urls = [silent_url, f"127.0.0.1:{frozen.getsockname()[1]}", standby(lambda: url).url]
        monkeypatch.setenv("IGNAREO_COORDINATOR", ", ".join(urls))
        with Cluster() as cluster:
            assert list(cluster.map("echo", range(5))) == list(range(5))
    assert newest(url)["total"] == 5


def test_a_new_cluster_waits_for_a_takeover(url, standby):
    other = standby(lambda: url if len(other.tokens) > 3 else None)
    with Cluster([other.url]) as cluster:
        assert cluster.submit("echo", 1).result(WAIT_S) == 1


def test_a_large_body_follows_a_redirect(url, standby):
    body = b'{"task":"echo","args":"%b"}\n' % (b"x" * 900_000) * 8
    line = connection.Line(Coordinator(standby(lambda: url).url))
    assert line.call("POST", "/batches", body, key="large")["total"] == 8
    line.close()


def test_a_stream_follows_the_redirect_of_a_standby_that_served_the_last_call(url, standby):
    line = connection.Line(Coordinator(url))
    batch = line.call("POST", "/batches", {"tasks": [{"task": "echo"}]})["id"]
    line.close()
    stream = connection.Line(Coordinator(standby(lambda: url).url)).lines(f"/batches/{batch}/results?follow=true")
    assert sum(map(len, stream)) == 1


def test_a_map_continues_at_the_next_coordinator(url, standby):
    first, active = Breaker(url), []
    with Cluster([first.url, standby(lambda: active[0] if active else first.url).url]) as cluster:
        results = []
        for n in cluster.map("echo", range(600), buffersize=50):
            results.append(n)
            if n == 200:
                first.breaks = 1_000_000
                active.append(url)
    first.listener.close()
    assert results == list(range(600))
    assert (newest(url)["total"], first.breaks < 1_000_000) == (600, True)


def test_a_lost_response_is_not_resent_to_an_unrelated_coordinator(url):
    posts = []

    class Unrelated(Redirector):
        def do_GET(self):
            body = b'{"journal_id":"another"}'
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def do_POST(self):
            posts.append(self.path)
            self.do_GET()

    first = Breaker(url)
    first.only, first.breaks = b"POST /batches", 1
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Unrelated) as other:
        threading.Thread(target=other.serve_forever, args=(0.01,), daemon=True).start()
        line = connection.Line(Coordinator([first.url, f"127.0.0.1:{other.server_port}"]))
        batch = line.call("POST", "/batches", b'{"task":"echo"}\n', key="lost", patience=WAIT_S)
        line.close()
        other.shutdown()
    first.listener.close()
    assert (posts, batch["total"], first.breaks < 0) == ([], 1, True)


def test_results_of_an_ended_batch_outlast_a_proxys_errors(url):
    proxy = Breaker(url)
    proxy.last_words, proxy.only, proxy.breaks = b"HTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n", b"/results", 8
    with Cluster(proxy.url) as cluster:
        future = cluster.submit("echo", 1)
    proxy.listener.close()
    assert future.result(0) == 1


def test_heartbeats_are_not_results(cluster):
    assert cluster.submit("sleep", seconds=3.5).result(WAIT_S) == {"seconds": 3.5}


def test_a_token_goes_only_to_listed_urls(standby):
    active = standby(lambda: None)
    other = standby(lambda: active.url)
    with pytest.raises(Unreachable, match=f"list it.*{other.url},{active.url}"):
        Cluster(other.url, token="abc", timeout=0)
    assert active.tokens == []
    with pytest.raises(Unreachable):
        Cluster([other.url, active.url], token="abc", timeout=0)
    assert set(active.tokens) == {"Bearer abc"}


@pytest.mark.parametrize(
    ("source", "target", "token", "is_followed"),
    [
        ("http://a", "http://b", None, True),
        ("https://a", "http://b", None, False),
        ("https://a", "https://b", "abc", False),
        ("http://a", "https://a", "abc", True),
    ],
)
def test_which_redirects_are_followed(source, target, token, is_followed):
    assert Coordinator(source, token).may_redirect(Address.parse(source), Address.parse(target)) == is_followed
