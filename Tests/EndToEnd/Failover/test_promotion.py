"""After a replica is promoted, the group uses the right database host and repeats nothing."""

import shutil
import signal

import pytest
from database import Database, url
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
    assert active.call(f"/batches/{batch}").status == 200

    active.stop(signal.SIGTERM)
    shutil.rmtree("a")
    active.start()
    assert "both writable" in active.call("/readyz").text
    old.stop()
    active.wait_until_active()
    assert active.call(f"/batches/{batch}").status == 200
