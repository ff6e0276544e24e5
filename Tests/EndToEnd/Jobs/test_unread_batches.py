"""Retention refuses new work before it deletes an unread batch, and remembers which batches were read."""

import json
import os
import pathlib
import shlex

import pytest
from harness import Site, ignareo, results, until
from test_dead_letters import command
from test_full_store import FLAGS, TASK, fetch, post, status
from test_problems import wait_for
from test_queue_cursors import consume, fill
from test_queues import Queue
from test_retention import finished, submit

# With its result, this task takes a fifth of the limit.
FIFTH = {"task": "echo", "args": "x" * 290_000}


def unread(main):
    listing = json.loads(command(main, "batches", "--unread", "--json").stdout)
    return ["/batches/" + batch["id"] for batch in reversed(listing["batches"])]


def start_large_batch(main, count):
    """Its results take 100 kB each, which the coordinator cannot foresee."""
    site = Site(lambda _: (200, "x" * 100_000))
    return "/batches/" + post(main, "/batches", {"tasks": [fetch(site.url)] * count})[1]["id"]


def messages_of_full_journal(main, batch):
    until(lambda: "storage_full" in (now := status(main, batch)) and now["running"] == 0)
    code, refusal, _ = post(main, "/batches", {"tasks": [TASK]})
    assert code == 503
    [problem] = wait_for(main, "storage_full")
    why = ignareo("why", batch.rpartition("/")[2], "--coordinator", main.url).stdout
    return refusal["detail"], problem["message"], " ".join(why.split())


@pytest.mark.parametrize("fix", ["results", "purge"])
def test_a_running_batch_waits_for_unread_ones_also_after_a_restart(cluster, fix):
    main = cluster(coordinator_flags=FLAGS, node_flags=("--capacity", "1"))
    kept = [finished(main, submit(main, FIFTH)) for _ in range(2)]
    main.restart_coordinator()
    large = start_large_batch(main, 25)
    for message in messages_of_full_journal(main, large):
        assert "`ignareo batches --unread`" in message
        assert "`ignareo results ID -o FILE`" in message
        assert "`ignareo purge ID`" in message
    assert unread(main) == kept

    for batch in kept:
        command(main, fix, batch.rpartition("/")[2], *(["-o", f"{kept.index(batch)}.csv"] * (fix == "results")))
        assert main.call(batch)[0] == (200 if fix == "results" else 404)
    until(lambda: status(main, large)["ok"] == 25)


def test_batches_that_were_read_before_a_restart_make_space(cluster):
    main = cluster(coordinator_flags=FLAGS, node_flags=("--capacity", "1"))
    kept, read = finished(main, submit(main, TASK)), [finished(main, submit(main, FIFTH)) for _ in range(2)]
    for batch in read:
        assert len(results(main.call(batch + "/results")[1])) == 1
    # The reads are durable no later than this batch's end.
    last = finished(main, submit(main, TASK))
    main.restart_coordinator()
    assert unread(main) == [kept, last]
    large = start_large_batch(main, 25)
    until(lambda: status(main, large)["ok"] == 25)
    assert [main.call(batch)[0] for batch in (kept, read[0])] == [200, 404]


def test_a_batch_is_read_if_its_reader_got_every_result_before_the_end(cluster):
    main = cluster()
    pathlib.Path("tasks.ndjson").write_text(json.dumps(TASK) + "\n")
    command(main, "run", "tasks.ndjson")
    whole, partial = (submit(main, TASK, open=True) for _ in range(2))
    for batch in whole, partial:
        until(lambda batch=batch: results(main.call(batch + "/results")[1]))
    assert post(main, partial + "/tasks", [TASK])[0] == 202
    for batch in whole, partial:
        main.call(batch + "/close", method="POST")
        finished(main, batch)
    assert unread(main) == [partial]


def test_a_spared_batch_does_not_outlive_its_retry(cluster):
    main = cluster(coordinator_flags=FLAGS)
    source = "/batches/" + post(main, "/batches", {"tasks": [{"task": "fail"}, FIFTH, FIFTH, FIFTH]})[1]["id"]
    retry = "/batches/" + post(main, finished(main, source) + "/retry", {})[1]["id"]
    main.call(retry + "/results?follow=true")
    while main.call(retry)[0] == 200:
        main.call(submit(main, FIFTH) + "/results?follow=true")
    assert main.call(source)[0] == 404


def test_the_retry_of_a_running_batch_is_remembered(cluster):
    main = cluster(coordinator_flags=FLAGS)
    source = submit(main, {"task": "fail"}, open=True)
    until(lambda: status(main, source)["error"] == 1)
    retry = "/batches/" + post(main, source + "/retry", {})[1]["id"]
    main.call(retry + "/results?follow=true")
    for _ in range(10):
        main.call(submit(main, FIFTH) + "/results?follow=true")
    assert status(main, source)["retried_as"] == [retry.rpartition("/")[2]]


def test_a_running_batch_is_not_purged(cluster):
    main = cluster(nodes=0)
    batch = submit(main, TASK)
    refused = ignareo("purge", batch.rpartition("/")[2], "--coordinator", main.url)
    assert refused.returncode != 0
    assert f"`ignareo cancel {batch.rpartition('/')[2]}`" in " ".join(refused.stderr.split())
    assert status(main, batch)["state"] == "running"


def test_a_full_journal_names_the_slowest_cursor(cluster):
    main = cluster(coordinator_flags=("--keep", "2MB"), node_flags=("--capacity", "1"))
    queue, cursor = Queue(main), os.path.abspath("slow")
    consume(main, cursor)
    fill(queue)
    large = start_large_batch(main, 12)
    for message in messages_of_full_journal(main, large):
        advice = shlex.split(next(part for part in message.split("`") if " forget " in part))
        assert advice == ["ignareo", "queue", "q", "forget", cursor]
    command(main, *advice[1:])
    until(lambda: status(main, large)["ok"] == 12)
