"""Many producers add one task per request. Their additions share commits and shards, but never receipts."""

import concurrent.futures
import http.client
import itertools
import json
import pathlib
import re
import threading
import urllib.request

import pytest
from harness import TIMEOUT_S, Site, until
from test_full_store import post, status
from test_queues import Queue

PRODUCERS = 64


def order(site, name):
    return [{"task": "http", "id": name, "args": {"url": f"{site.url}/{name}", "method": "POST"}}]


def add(main, task, key):
    """Repeats the request until it has a receipt, and returns that."""
    receipts = []

    def attempt():
        try:
            code, document, _ = post(main, "/queues/q/tasks", task, key)
        except (OSError, http.client.HTTPException):
            return False
        assert code in (200, 202, 503), document
        if code != 503:
            receipts.append((document["batch"], document["first_index"]))
        return receipts

    until(attempt)
    return receipts[0]


def test_each_receipt_names_its_own_task_across_a_crash(cluster):
    main, site, receipts, stopping = cluster(nodes=2), Site(), {}, threading.Event()
    queue = Queue(main, hold=True)

    def produce(producer):
        for number in itertools.count():
            name = f"{producer}-{number}"
            receipts[name] = add(main, order(site, name), name)
            if stopping.is_set():
                assert add(main, order(site, name), name) == receipts[name]
                return

    with concurrent.futures.ThreadPoolExecutor(PRODUCERS) as pool:
        producing = [pool.submit(produce, producer) for producer in range(PRODUCERS)]
        try:
            site.wait_for(300)
            main.restart_coordinator()
            site.wait_for(len(site.requests) + 300)
        finally:
            stopping.set()
    for producer in producing:
        producer.result()

    results = queue.read(len(receipts))
    assert {result["id"]: (result["batch"], result["index"]) for result in results} == receipts
    assert {result["status"] for result in results} == {"ok"}
    assert sorted(site.paths()) == sorted(f"/{name}" for name in receipts)
    assert status(main, queue.path)["total"] == len(receipts)


@pytest.mark.parametrize(
    ("media_type", "body", "digest"),
    [
        ("application/json", '[{"task":"echo"}]', "8582537875159624770"),
        ("application/x-ndjson", '{"task":"echo"}', "5870798640195032108"),
        ("application/octet-stream", '{"task":"echo"}', "11951441104831865023"),
        ("text/csv", "url\nhttp://127.0.0.1:1/", "11228873504844293161"),
        ("text/tab-separated-values", "url\nhttp://127.0.0.1:1/", "12348788030852421328"),
    ],
)
def test_a_request_has_the_digest_that_released_coordinators_stored(cluster, media_type, body, digest):
    """Otherwise a request that is repeated after an upgrade would count as a different one."""
    main = cluster(nodes=0)
    Queue(main)
    headers = {"Content-Type": media_type, "Idempotency-Key": "k"}
    request = urllib.request.Request(f"{main.url}/queues/q/tasks?priority=1&attempts=2", body.encode(), headers)
    with urllib.request.urlopen(request, timeout=TIMEOUT_S) as response:
        log = pathlib.Path("data/batches", json.load(response)["batch"], "tasks.log")
    assert re.findall(rb'"added_digest":\["(\d+)"', log.read_bytes()) == [digest.encode()]
