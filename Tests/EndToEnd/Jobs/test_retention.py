"""Which batches `--keep` deletes."""

import json

import pytest
from harness import Site, results, until

ECHO = {"task": "echo", "args": "x" * 50_000}
JOURNALS = pytest.mark.parametrize("journal", [(), ("--journal", "memory")], ids=["files", "memory"])


def submit(main, task, **fields):
    status, body = main.call("/batches", {"tasks": [task], **fields})
    assert status == 202, body
    return "/batches/" + json.loads(body)["id"]


def finished(main, batch):
    until(lambda: json.loads(main.call(batch)[1])["state"] != "running")
    return batch


@JOURNALS
@pytest.mark.parametrize("end", [("/close", "POST"), ("", "DELETE")], ids=["done", "cancelled"])
def test_batches_are_deleted_in_the_order_of_their_ends(cluster, journal, end):
    main = cluster(coordinator_flags=("--keep", "2MB", *journal))
    long = submit(main, ECHO, open=True)
    order = [finished(main, submit(main, ECHO)) for _ in range(4)]
    main.call(long + end[0], method=end[1])
    order.append(finished(main, long))
    if not journal:
        main.restart_coordinator()
    while main.call(long)[0] == 200:
        order.append(finished(main, submit(main, ECHO)))
        kept = [main.call(batch)[0] == 200 for batch in order]
        assert kept == sorted(kept)
        assert len(order) < 40


@JOURNALS
def test_an_unread_batch_outlives_later_ones_that_were_read(cluster, journal):
    main = cluster(coordinator_flags=("--keep", "1MB", *journal))
    unread, read = finished(main, submit(main, ECHO)), []
    for _ in range(15):
        read.append(submit(main, ECHO))
        assert len(results(main.call(read[-1] + "/results?follow=true")[1])) >= 1
    assert [main.call(batch)[0] for batch in (unread, read[0], read[-1])] == [200, 404, 200]


@JOURNALS
def test_a_batch_larger_than_the_limit_can_be_read_while_others_run(cluster, journal):
    body = "x" * 1_500_000
    site, main = Site(lambda _: (200, body)), cluster(coordinator_flags=("--keep", "1MB", *journal))
    task = {"task": "http", "args": {"url": site.url, "want": ["body"], "max_body_bytes": len(body)}}
    large = finished(main, submit(main, task))
    finished(main, submit(main, ECHO))
    if not journal:
        main.restart_coordinator()
    finished(main, submit(main, ECHO))
    assert results(main.call(large + "/results")[1])[0]["value"]["body"] == body
