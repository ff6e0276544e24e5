"""Released coordinators share a PostgreSQL journal with this one, which also opens their backups."""

import contextlib
import os
import signal

import pytest
from database import Database, url
from group import Group, assert_ran_once, posts
from harness import Site, ignareo
from machine import wait_until
from test_promotion import ECHO, promote_with_loss, stop_replication


@pytest.mark.parametrize("release", ["RELEASED_IGNAREO", "ROW_STATE_IGNAREO", "VERSION_0_5_IGNAREO"])
def test_a_mixed_group(release, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with contextlib.ExitStack() as stack:
        primary, replica = (stack.enter_context(contextlib.closing(Database())) for _ in range(2))
        replica.replicate(primary.create())
        group, site = stack.enter_context(contextlib.closing(Group(url(primary, replica)))), Site()
        with monkeypatch.context() as patch:
            patch.setattr("group.PROGRAM", os.environ[release])
            old, node = group.coordinator("old"), group.node()
        ended = old.submit(ECHO, key="kept")
        results = old.final_results(ended)
        running = old.submit(posts(site, "order", 5), open=True)
        assert ignareo("backup", "backup.tar", "--coordinator", old.http).returncode == 0
        new = group.coordinator("new")
        old.stop(signal.SIGTERM)
        new.wait_until_active()
        assert new.call(f"/batches/{running}/close", method="POST").status == 200
        assert_ran_once(site, "order", 5, new.final_results(running))

        node.stop(signal.SIGTERM)
        stop_replication(primary, replica)
        new.submit(ECHO, key="lost")
        promote_with_loss(primary, replica, new)
        wait_until(lambda: "offered_at" in replica.sql("SELECT term FROM ignareo_elections"), "it offers its lease")
        new.stop(signal.SIGTERM)
        old.start()
        old.wait_until_active()
        assert [old.call("/batches", {"tasks": ECHO}, key=key).status for key in ("kept", "lost")] == [200, 410]
        old.stop(signal.SIGTERM)

        assert group.coordinator("old").results(ended) == results
        assert ignareo("restore", "backup.tar", "--data", "restored").returncode == 0
        assert group.member("coordinator", "restored", ["--data", "restored"]).results(ended) == results
