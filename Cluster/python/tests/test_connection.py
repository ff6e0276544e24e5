"""A network that breaks, between the client and a real coordinator or a mock of one."""

import contextlib
import http.server
import socket
import threading

import pytest
from conftest import until
from test_cluster import newest

from ignareo import Cluster, Unreachable

WAIT_S = 60


class Breaker:
    """Passes bytes on to the coordinator, and breaks the connection instead of an answer as often as it is told."""

    def __init__(self, url):
        host, port = url.removeprefix("http://").split(":")
        self.target = (host, int(port))
        self.lock = threading.Lock()
        self.breaks = 0
        self.last_words = b""
        self.only = b""
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                client, _ = self.listener.accept()
                server = socket.create_connection(self.target)
            except OSError:
                return
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            asked = [b""]
            threading.Thread(target=self.pass_on, args=(client, server, asked, False), daemon=True).start()
            threading.Thread(target=self.pass_on, args=(server, client, asked, True), daemon=True).start()

    def pass_on(self, source, sink, asked, is_answer):
        try:
            while piece := source.recv(4096):
                if not is_answer:
                    # The body may come by itself.
                    asked[0] = piece if b" HTTP/1.1\r\n" in piece else asked[0]
                elif self.only in asked[0] and self.must_break():
                    # Half of it, so that a line or a chunk is cut in two.
                    is_head = piece.startswith(b"HTTP/")
                    sink.sendall((is_head and self.last_words) or piece[: len(piece) // 2])
                    break
                sink.sendall(piece)
        except OSError:
            pass
        for end in (source, sink):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def must_break(self):
        with self.lock:
            self.breaks -= 1
            return self.breaks >= 0


@pytest.fixture
def breaker(url):
    breaker = Breaker(url)
    yield breaker
    breaker.listener.close()


@pytest.mark.parametrize("only", [b"POST /batches?", b"/tasks", b"/results", b"/close"])
def test_an_answer_of_a_proxy_whose_coordinator_is_away(breaker, url, only):
    breaker.last_words = b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n"
    breaker.only = only
    with Cluster(breaker.url) as cluster:
        breaker.breaks = 2
        assert list(cluster.map("echo", range(5))) == list(range(5))
    assert newest(url)["total"] == 5
    # The batch's end, which the block waits for, can overtake the response to `/close` on its other connection.
    until(lambda: breaker.breaks < 2)


def test_nothing_is_lost_or_run_twice_when_connections_break(breaker, url):
    with Cluster(breaker.url) as cluster:
        breaker.breaks = 3  # That of the new batch among them.
        results = []
        for n in cluster.map("echo", range(3000), buffersize=100):
            results.append(n)
            if n % 1000 == 0:
                with breaker.lock:
                    breaker.breaks = 2
        assert results == list(range(3000))
    batch = newest(url)
    assert (batch["state"], batch["total"], batch["ok"]) == ("done", 3000, 3000)


def test_a_coordinator_that_goes_away(breaker, url):
    with pytest.raises(Unreachable, match="no coordinator responds"), Cluster(breaker.url, timeout=0.3) as cluster:
        future = cluster.submit("sleep", seconds=30)
        until(lambda: newest(url)["running"])
        # Its answers are gone, and it hears what it is told.
        with breaker.lock:
            breaker.breaks = 1_000_000
        cluster.submit("echo", 1)
        future.result(WAIT_S)
    assert newest(url)["state"] == "cancelled"


def test_after_an_outage_it_works_again(breaker):
    with pytest.raises(Unreachable), Cluster(breaker.url, timeout=0.2) as cluster:
        breaker.breaks = 1_000_000
        with pytest.raises(Unreachable):
            cluster.submit("echo", 1).result(WAIT_S)
        with breaker.lock:
            breaker.breaks = 0
        last = cluster.submit("sleep", seconds=0.1)
    assert last.result(0) == {"seconds": 0.1}


def test_the_token_is_sent(monkeypatch):
    seen = []

    class Mock(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            seen.append(self.headers["Authorization"])
            body = b'{"title":"No","detail":"the token is unknown"}'
            self.send_response(401)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    monkeypatch.setenv("IGNAREO_TOKEN", "abc\n")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Mock) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        with pytest.raises(Exception, match=r"the token is unknown .*IGNAREO_TOKEN"):
            Cluster(f"http://127.0.0.1:{server.server_port}")
        server.shutdown()
    assert seen == ["Bearer abc"]
