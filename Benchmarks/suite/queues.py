"""500,000 tasks that do nothing, through a held queue and through an open batch: one producer, one consumer, two nodes.

The producer adds 1,000 at a time with an idempotency key. The queue's consumer acknowledges each page.
"""

import concurrent.futures
import http.client
import json
import time
from collections.abc import Callable

from .cluster import Cluster
from .contest import Contest
from .figure import Figure, Goal

TASKS = 500_000
PER_REQUEST = 1_000
REQUEST = f'{{"task":"echo","args":"{"x" * 98}"}}\n'.encode() * PER_REQUEST
OK = b'"status":"ok"'


class Client:
    def __init__(self, cluster: Cluster) -> None:
        self.connection = http.client.HTTPConnection(cluster.coordinator.http, timeout=60)

    def send(
        self, method: str, path: str, body: bytes | None = None, key: int | None = None
    ) -> http.client.HTTPResponse:
        """Only tasks have a key."""
        ndjson = {"Content-Type": "application/x-ndjson", "Idempotency-Key": str(key)}
        self.connection.request(method, path, body, {"Content-Type": "application/json"} if key is None else ndjson)
        response = self.connection.getresponse()
        if response.status >= 300:
            raise RuntimeError(f"{method} {path}: {response.read()!r}")
        return response


def measure(rounds: int, quiet: bool) -> list[Figure]:
    contest = Contest(rounds, quiet).run(
        {
            "ignareo": lambda: run("PUT", "/queues/q", b'{"hold":true}', read_pages),
            "open batch": lambda: run("POST", "/batches", b'{"open":true}', read_stream),
        }
    )
    return [
        contest.figure("queues", "rate", "tasks/s", [Goal("open batch", 0.8)], higher_is_better=True),
        contest.figure("queues-cpu", "cpu", "s for 1,000 tasks", [Goal("open batch", 0.8)]),
    ]


def run(method: str, path: str, options: bytes, consume: Callable[[Client, str], None]) -> dict[str, float]:
    with Cluster() as cluster, concurrent.futures.ThreadPoolExecutor(1) as consumer:
        producer = Client(cluster)
        created = producer.send(method, path, options)
        created.read()
        location = created.headers["Location"]
        before, start = cluster.processor_seconds, time.monotonic()
        consuming = consumer.submit(consume, Client(cluster), location)
        for key in range(TASKS // PER_REQUEST):
            producer.send("POST", f"{location}/tasks", REQUEST, key).read()
        consuming.result()
        return {"rate": TASKS / (time.monotonic() - start), "cpu": (cluster.processor_seconds - before) / TASKS * 1000}


def read_pages(client: Client, queue: str) -> None:
    """Neither consumer parses results, which would make Python the limit."""
    count, cursor = 0, ""
    while count < TASKS:
        page = client.send("GET", f"{queue}/results?wait=30&after={cursor}").read()
        count += page.count(OK)
        cursor = page[page.rindex(b":") + 2 : -2].decode()
        client.send("POST", f"{queue}/ack", json.dumps({"cursor": cursor}).encode()).read()


def read_stream(client: Client, batch: str) -> None:
    count, stream = 0, client.send("GET", f"{batch}/results?follow=true")
    while count < TASKS:
        count += stream.read1(1 << 20).count(b"\n")
