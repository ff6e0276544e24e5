"""Each way in which the database can fail a coordinator gives its cause, and loses nothing."""

import concurrent.futures
import contextlib
import pathlib
import signal

import pytest
from database import PASSWORD, Database, free_port, url
from group import assert_ran_once, posts
from harness import TIMEOUT_S, Site, finish, ignareo, start, write
from machine import wait_until
from proxy import Proxy

ECHO = [{"task": "echo", "args": 1}]


def refusal(journal, password=PASSWORD, **variables):
    """What a coordinator prints that must not start."""
    addresses = ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"]
    environment = {"PGPASSWORD": password, **variables}
    done = ignareo("coordinator", "--journal", journal, "--data", "refused", *addresses, env=environment)
    assert (done.returncode in (1, 2), done.stdout) == (True, ""), done
    assert password not in done.stderr
    return done.stderr


def threads(member):
    names = set()
    for path in pathlib.Path(f"/proc/{member.process.pid}/task").glob("*/comm"):
        # The thread may end meanwhile.
        with contextlib.suppress(OSError):
            names.add(path.read_text().strip())
    return names


def test_a_wrong_password(group):
    assert "password authentication failed" in refusal(group.journal, "hunter2")
    assert "percent-encode" in refusal("postgres://ignareo:hunter2/x@127.0.0.1/ignareo", "hunter2")


def test_missing_rights(group, server, name):
    server.sql(f"CREATE ROLE guest LOGIN PASSWORD '{PASSWORD}'; REVOKE CREATE ON SCHEMA public FROM PUBLIC", name)
    server.sql("GRANT CREATE ON SCHEMA public TO ignareo", name)
    guest = url(server, name=name, user="guest")
    assert "permission denied for schema" in refusal(guest)
    active = group.coordinator("a")
    assert "permission denied for table" in refusal(guest)

    batch = active.submit(ECHO)
    server.sql("REVOKE INSERT ON ignareo_changes FROM ignareo", name)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        submission = pool.submit(active.call, "/batches", {"tasks": ECHO}, key="second")
        wait_until(lambda: "permission denied" in active.call("/readyz").text, "/readyz gives the cause")
        assert not submission.done() or submission.result().status >= 500
        server.sql("GRANT INSERT ON ignareo_changes TO ignareo", name)
    group.node()
    assert [result["status"] for result in active.final_results(batch)] == ["ok"]


def test_a_read_only_replica(group, server, name):
    replica = Database()
    try:
        replica.replicate(server)
        assert "read-only" in refusal(url(replica, name=name))
        group.coordinator("a", journal=url(replica, server, name=name)).submit(ECHO)
    finally:
        replica.close()


def test_a_newer_schema(group, server, name):
    old = group.coordinator("a")
    old.submit(ECHO)
    old.stop(signal.SIGTERM)
    server.sql("INSERT INTO ignareo_schema SELECT max(version) + 1 FROM ignareo_schema", name)
    contents = "SELECT * FROM ignareo_journals; SELECT * FROM ignareo_changes ORDER BY seq, part"
    before = server.sql(contents, name)
    assert "newer" in refusal(group.journal)
    assert server.sql(contents, name) == before


def test_the_first_schema_is_migrated_only_while_no_lease_is_renewed(group, server, name):
    first = group.coordinator("a")
    batch = first.submit(ECHO)
    first.stop(signal.SIGTERM)
    downgrade = (
        "ALTER TABLE ignareo_journals RENAME lease_expires TO expires; DELETE FROM ignareo_schema WHERE version = 2"
    )
    server.sql(downgrade, name)
    renew = "UPDATE ignareo_journals SET address = 'http://old:1', expires = now() + interval '1 hour'"
    server.sql(renew, name)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        refused = pool.submit(refusal, group.journal)
        while concurrent.futures.wait([refused], timeout=0.2).not_done:
            server.sql(renew, name)
    assert "http://old:1 still runs the journal" in refused.result()

    server.sql("UPDATE ignareo_journals SET expires = now() + interval '1 s'", name)
    first.start()
    first.wait_until_active()
    assert first.call(f"/batches/{batch}").status == 200


def test_a_full_database(group, server, name):
    async def held(_):
        await site.gate.wait()
        return 200

    active, site = group.coordinator("a"), Site(held)
    group.node()
    orders = active.submit(posts(site, "order", 10, key="shop", limit={"concurrency": 2}))
    site.wait_for(2)
    # The error of a full tablespace, which only root could make for real.
    server.sql(
        """CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql
           AS $$BEGIN RAISE disk_full USING MESSAGE = 'could not extend file: No space left on device'; END$$;
           CREATE TRIGGER no_space BEFORE INSERT ON ignareo_changes FOR EACH ROW EXECUTE FUNCTION refuse()""",
        name,
    )
    site.open_gate()
    wait_until(lambda: "No space left" in active.call("/readyz").text, "/readyz gives the cause")
    refused = active.call("/batches", {"tasks": ECHO})
    assert refused.status in (503, 507)
    assert "full" in refused.text
    assert active.results(orders) == []

    server.sql("DROP TRIGGER no_space ON ignareo_changes", name)
    results = active.final_results(orders)
    assert_ran_once(site, "order", 10, results)
    active.stop(signal.SIGTERM)
    successor = group.coordinator("b")
    assert successor.results(orders) == results
    assert len(successor.call("/batches").json["batches"]) == 1


@pytest.mark.parametrize("moment", ["request", "response"])
def test_a_connection_cut_during_a_commit(group, server, name, moment):
    proxy, site = Proxy(server, b"/order/", moment), Site()
    active = group.coordinator("a", journal=url(proxy, name=name))
    group.node()
    orders = active.submit(posts(site, "order", 10))
    assert proxy.interrupted.is_set()
    results = active.final_results(orders)
    active.stop(signal.SIGTERM)
    assert group.coordinator("b").results(orders) == results
    assert_ran_once(site, "order", 10, results)


def test_a_frozen_lock_holder(group, server, name):
    proxy, site = Proxy(server, b"/order/", "stall"), Site()
    old, new = group.coordinator("a", journal=url(proxy, name=name)), group.coordinator("b")
    group.node()
    earlier = old.submit(posts(site, "earlier", 5))
    seen = old.final_results(earlier)
    tasks = posts(site, "order", 10)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        submission = pool.submit(old.call, "/batches", {"tasks": tasks}, key="once")
        assert proxy.interrupted.wait(TIMEOUT_S)
        old.process.send_signal(signal.SIGSTOP)
        holders = "SELECT count(*) FROM ignareo_journals JOIN pg_stat_activity ON backend_xid = xmax"
        wait_until(lambda: server.sql(holders, name) == "1", "the frozen coordinator holds the row lock")
        new.wait_until_active()
        orders = new.submit(tasks, key="once")
        old.process.send_signal(signal.SIGCONT)
        proxy.resume.set()
        assert submission.result().status not in (200, 202)
    old.wait_until_standby()
    assert "deposed" in old.log
    assert "journal-look" in threads(new)
    wait_until(lambda: not {"journal-look", "result-lines"} & threads(old), "the former service is freed")
    assert new.results(earlier) == seen
    assert_ran_once(site, "order", 10, new.final_results(orders))


@contextlib.contextmanager
def missing_replica(server):
    server.sql("ALTER SYSTEM SET synchronous_standby_names = 'absent'; SELECT pg_reload_conf()")
    try:
        yield
    finally:
        server.sql("ALTER SYSTEM RESET synchronous_standby_names; SELECT pg_reload_conf()")


@pytest.mark.parametrize("cause", ["synchronous replica that", "ignareo_journals is locked"])
def test_an_obstacle_to_all_commits_is_named_and_causes_no_takeover(group, server, name, cause):
    active, standby = group.coordinator("a"), group.coordinator("b")
    batch = active.submit(ECHO)
    group.node()
    seen = active.final_results(batch)
    obstacle = missing_replica(server) if "replica" in cause else server.transaction("LOCK ignareo_journals", name)
    with obstacle:
        blocked = "SELECT clock_timestamp() - min(query_start) > '6.5 s' FROM pg_stat_activity WHERE wait_event IN "
        wait_until(lambda: server.sql(blocked + "('SyncRep', 'relation')") == "t", "the lease has expired")
        wait_until(lambda: cause in active.call("/readyz").text, "/readyz gives the cause")
        wait_until(lambda: cause in standby.log, "the standby logs the cause")
    active.wait_until_active()
    standby.wait_until_standby()
    assert active.results(batch) == seen
    assert server.sql("SELECT election FROM ignareo_journals", name) == "1"


def test_a_takeover_that_waits_for_a_frozen_postmaster_says_so(group, server):
    old, new = group.coordinator("a"), group.coordinator("b")
    with server.frozen_postmaster():
        old.stop(signal.SIGTERM)
        wait_until(lambda: "standby_failing" in new.log, "the standby logs the cause")
    new.wait_until_active()


def test_a_standby_reports_a_wrong_key_as_soon_as_the_group_has_one(group):
    first = group.coordinator("a", has_key=False)
    second = group.coordinator("b")
    wrong = group.coordinator("c", "--journal-key-file", write("wrong.key", ["x" * 40]), has_key=False)
    first.stop(signal.SIGTERM)
    wait_until(lambda: second.is_active() or wrong.is_active(), "one has taken over")
    active, standby = (second, wrong) if second.is_active() else (wrong, second)
    wait_until(lambda: "journal_key_differs" in standby.log, "the standby reports its key")
    assert "journal_key_differs" not in active.log
    assert "journal_key_differs" in group.coordinator("d", has_key=False).log


def test_a_start_says_that_it_waits_for_the_database(group):
    addresses = ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"]
    port = free_port()
    process = start("coordinator", "--journal", f"postgres://ignareo@127.0.0.1:{port}/x", "--data", "a", *addresses)
    line = process.stderr.readline()
    process.kill()
    finish(process)
    assert "database_awaited" in line
    assert f"127.0.0.1:{port}" in line


def test_an_import_of_a_backup_points_to_restore(group):
    done = ignareo("import", write("backup.tar", ["x"]), "--journal", group.journal)
    assert (done.returncode, "ignareo restore backup.tar" in done.stderr) == (1, True), done.stderr
