"""After a replica is promoted, the group uses the right database host and repeats nothing."""

import shutil
import signal

import pytest
from database import Database, url
from group import posts
from harness import Site, finish, ignareo, start, write
from machine import wait_until

ECHO = [{"task": "echo", "args": 1}]


@pytest.fixture
def hosts(group):
    """The group's primary, and its asynchronous replica."""
    old, new = Database(), Database()
    try:
        new.replicate(old.create())
        group.journal = url(old, new)
        yield old, new
    finally:
        old.close()
        new.close()


def stop_replication(old, new):
    position = old.sql("SELECT pg_current_wal_lsn()")
    wait_until(lambda: new.sql(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t", "the replica is current")
    new.stop("fast")


def promote_with_loss(old, new, *coordinators):
    """Returns the coordinator that serves afterwards."""
    old.stop()
    new.start()
    new.promote()
    wait_until(lambda: new.sql("SELECT handled_losses FROM ignareo_journals") == "1", "the loss is handled")
    return wait_until(lambda: next((each for each in coordinators if each.is_active()), None), "one is active")


def other_primaries(coordinator, history):
    return f'ignareo_database_other_primaries{{history="{history}"}} 1' in coordinator.call("/metrics").text


def test_a_returning_primary_is_never_used_unasked(group, hosts):
    old, new = hosts
    first = group.coordinator("a")
    wait_until(lambda: old.sql("SELECT state FROM pg_stat_replication") == "streaming", "the replica is connected")
    old.stop("fast")
    new.promote()
    wait_until(lambda: f"host=127.0.0.1:{new.port}" in first.log and first.is_active(), "it has moved")
    batch = first.submit(ECHO)
    old.start()
    untouched = old.sql("SELECT * FROM ignareo_journals")

    second = group.coordinator("b")
    assert other_primaries(second, "behind")
    first.stop(signal.SIGTERM)
    second.wait_until_active()
    new.stop()
    wait_until(lambda: "former primary" in second.call("/readyz").text, "the active coordinator waits")
    first.start()
    assert "former primary" in first.call("/status").json["journal_error"]
    new.start()
    wait_until(lambda: 200 in (each.call(f"/batches/{batch}").status for each in (first, second)), "it has the batch")
    group.coordinator("c", "--journal-name", "new").submit(ECHO)
    assert old.sql("SELECT * FROM ignareo_journals") == untouched

    group.close()
    new.stop()
    group.coordinator("a", journal=url(old)).wait_until_active()


def test_between_diverged_hosts_the_group_stays_and_alerts(group, hosts):
    old, new = hosts
    active = group.coordinator("a")
    stop_replication(old, new)
    for _ in range(10):
        active.submit(ECHO)
    batch = promote_with_loss(old, new, active).submit(ECHO)
    old.start()
    wait_until(lambda: other_primaries(active, "diverged"), "the metric shows the other host")
    assert "second_primary" in active.log
    active.stop(signal.SIGTERM)
    active.start()
    active.wait_until_active()
    assert active.call(f"/batches/{batch}").status == 200

    active.stop(signal.SIGTERM)
    shutil.rmtree("a")
    active.start()
    assert "both writable" in active.call("/readyz").text
    old.stop()
    active.wait_until_active()
    assert active.call(f"/batches/{batch}").status == 200


def test_a_coordinator_that_boots_with_the_old_primary_starts_no_second_group(group, hosts):
    old, new = hosts
    first = group.coordinator("a")
    stop_replication(old, new)
    first.submit(ECHO)
    first.stop()
    old.stop()
    new.start()
    new.promote()
    new.sql("UPDATE ignareo_journals SET lease_expires = now()")
    second = group.coordinator("b")
    second.submit(ECHO)
    second.stop(signal.SIGTERM)
    old.start()
    first.start()
    wait_until(lambda: f"{old.port} is the former primary" in first.call("/readyz").text, "it refuses to choose")
    assert other_primaries(first, "diverged")
    new.stop()
    wait_until(lambda: "the only writable" in first.call("/readyz").text, "it waits for the promoted host")
    assert old.sql("SELECT election FROM ignareo_journals") == "1"


def test_run_resends_nothing_of_a_lost_batch(group, hosts):
    async def held(_):
        await site.gate.wait()
        return 200

    active, site = group.coordinator("a"), Site(held)
    stop_replication(*hosts)
    urls = write("urls.txt", [f"{site.url}/{index}" for index in range(5)])
    command = ["run", urls, "-X", "POST", "-o", "out.csv", "--coordinator", f"http://{active.http}"]
    node, client = group.node(), start(*command)
    site.wait_for(1)
    node.stop()
    promote_with_loss(*hosts, active)
    assert "lost in a database failover" in finish(client).stderr
    done = ignareo(*command)
    assert (done.returncode, "unknown" in done.stderr) == (1, True), done.stderr
    assert active.call("/batches").json["batches"] == []


@pytest.mark.parametrize("witness", ["running", "crashed", "late"])
def test_lost_requests_are_refused_by_every_later_coordinator(group, hosts, witness):
    old, new = hosts
    first, site = group.coordinator("a"), Site()
    node = group.node()
    kept = first.submit(open=True, key="kept")
    assert first.call("/pools/p/items", [0], key="kept").status == 202
    segment = first.call("/queues/q", method="PUT").json["segments"][0]["batch"]
    stop_replication(old, new)
    requests = [
        ("/batches", {"tasks": posts(site, "finished", 2)}, "finished"),
        ("/batches", {"tasks": posts(site, "running", 2), "open": True}, "running"),
        (f"/batches/{kept}/tasks", posts(site, "added", 2), "added"),
        ("/pools/p/items", [1], "added"),
        ("/pools/new/items", [1], "added"),
        ("/queues/q/tasks", posts(site, "queued", 2), "added"),
    ]
    assert {first.call(path, body, key=key).status for path, body, key in requests} == {202}
    site.wait_for(8)
    node.stop()
    if witness == "running":
        promote_with_loss(old, new, first)
    else:
        first.stop(signal.SIGKILL if witness == "crashed" else signal.SIGTERM)
        old.stop()
        new.start()
        new.promote()
        new.sql("UPDATE ignareo_journals SET lease_expires = now()")
        if witness == "late":
            group.coordinator("b").wait_until_active()
        first.start()
        wait_until(lambda: "cache_diverged" in first.log, "it has found the loss")
    first.stop(signal.SIGTERM)

    second = group.members[-1] if witness == "late" else group.coordinator("b")
    wait_until(lambda: second.call("/batches?idempotency_key=finished").status == 410, "it knows the lost keys")
    for path, body, key in requests:
        refusal = second.call(path, body, key=key)
        assert (refusal.status, "database failover" in refusal.text) == (410, True), path
    assert second.call("/batches", {"open": True}, key="kept").json["id"] == kept
    assert second.call("/pools/p/items", [0], key="kept").status == 200
    assert [batch["id"] for batch in second.call("/batches").json["batches"]] == [segment, kept]
    second.submit(ECHO, key="added")


def test_a_lost_key_is_refused_although_its_segment_was_deleted(group, hosts):
    old, new = hosts
    first = group.coordinator("a", "--keep", "1MB")
    node = group.node()
    assert first.call("/queues/q", {"hold": True}, method="PUT").status == 201
    assert first.call("/queues/q/tasks", ECHO, key="kept").status == 202
    stop_replication(old, new)
    # Each of these fills a segment.
    tasks = [{"task": "echo", "args": "x" * 63_000}]
    cursor = ""

    def has_one_segment():
        nonlocal cursor
        cursor = first.call(f"/queues/q/results?after={cursor}").json["cursor"]
        assert first.call("/queues/q/ack", {"cursor": cursor}).status == 200
        return len(first.call("/queues/q").json["segments"]) == 1

    for number in range(3):
        assert first.call("/queues/q/tasks", tasks, key=f"lost-{number}").status == 202
        wait_until(has_one_segment, "the older segment is deleted")
    assert first.call("/queues/q").json["segments"][0]["number"] >= 3
    node.stop()
    active = promote_with_loss(old, new, first)
    assert [active.call("/queues/q/tasks", tasks, key=f"lost-{number}").status for number in range(3)] == [410] * 3
    assert active.call("/queues/q/tasks", ECHO, key="kept").status == 200


def test_run_leaves_a_doubt_to_the_operator(group, hosts):
    active, site = group.coordinator("a"), Site()
    urls = write("urls.txt", [f"{site.url}/{index}" for index in range(5)])
    command = ["run", urls, "-X", "POST", "-o", "out.csv", "--coordinator", f"http://{active.http}"]
    client = start(*command)
    batch = wait_until(lambda: active.call("/batches").json["batches"], "the job is submitted")[0]["id"]
    client.kill()
    finish(client)
    stop_replication(*hosts)
    node = group.node()
    active.final_results(batch)
    # It would still have the results.
    node.stop(signal.SIGTERM)
    node.start()
    promote_with_loss(*hosts, active)

    done = ignareo(*command)
    assert (done.returncode, f"ignareo resume {batch}" in done.stderr) == (1, True), done.stderr
    assert active.call(f"/batches/{batch}").json["in_doubt"] == "restored"
    assert active.call(f"/batches/{batch}", {"paused": False}, "PATCH").status == 200
    assert "unknown" in ignareo(*command).stderr
    assert len(site.requests) == 5
