"""Jobs that the program of commit 6bb1acf2, ROW_STATE_IGNAREO, started are continued by this one."""

import contextlib

import pytest
from harness import Cluster, Site, ignareo, post, until, write
from releases import release
from test_advice import job, listing, moved, posts
from test_missing_batches import batches, purge
from test_reruns import Shop, column, ok
from test_shared_retries import failed_job

released = release("6bb1acf2")


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("form", ["table", "tasks"])
@pytest.mark.parametrize("later", [{"follow_redirects": False}, {"max_redirects": 20}, {}])
def test_rows_match_whatever_their_redirect_settings_become(form, later):
    site = Site()
    with released():
        ok(*job(site, "ab", form, follow_redirects=False))
    ok(*job(site, "abc", form, **later))
    ok(*job(site, "dcba", form))
    assert posts(site) == list("abcd")


def test_a_row_keeps_its_idempotency_key():
    site = Site(lambda _: 500 if len(site.requests) == 1 else 200)
    flags = "--idempotency-header", "Key", "--attempts", 1
    with released():
        assert ignareo(*job(site, "a", follow_redirects=False), *flags).returncode == 1
    ok(*job(site, "a"), *flags, "--retry-failed")
    first, second = site.requests
    assert first.headers["key"] == second.headers["key"]


def test_a_false_alarm_is_settled():
    site = moved()
    with released():
        assert ignareo(*job(site, "ab")).returncode == 1
    assert "--ignore-check redirected_write" in ignareo(*job(site, "ab")).stderr
    ok(*job(site, "ab"), "--ignore-check", "redirected_write")
    assert posts(site) == list("ab")


def test_a_listing_takes_another_total():
    site, command = listing(lambda _: {})
    with released():
        assert ignareo(*command, "-X", "POST", "--next-total", "/total", "--max-pages", 9).returncode == 1
    ok(*command, "-X", "POST", "--next-total", "none", "--max-pages", 9)
    assert (column("value"), len(site.requests)) == (list("123"), 3)


def test_a_listing_continues_on_a_released_cluster():
    site, command = listing(lambda _: {"data": [], "error": "busy"} if len(site.requests) == 2 else {})
    with released():
        cluster = Cluster()
    with contextlib.closing(cluster):
        command = *command, "--next-total", "none", "--coordinator", cluster.url
        with released():
            assert ignareo(*command).returncode == 1
        ok(*command, "--retry-failed")
    assert (column("value"), len(site.requests)) == (list("123"), 4)


def test_a_large_row_returns_after_the_upgrade():
    site = Site()
    small, large = post(site.url, json="a"), post(site.url, json="b" * 70_000, follow_redirects=False)
    with released():
        ok("run", write("t.ndjson", [small, large]), "-o", "out.csv")
    for tasks in [small], [small, large]:
        ok("run", write("t.ndjson", tasks), "-o", "out.csv")
    assert len(site.requests) == 2


def test_a_stopped_job_whose_batch_is_lost_keeps_a_copy_of_its_receipts():
    def respond(_):
        if len(shop.requests) == 3:
            # The released program misses a result that is not durable when its job stops.
            until(lambda: batches(members)[0]["ok"] == 2)
        return 200 if len(shop.requests) < 3 else 401

    shop = Shop(respond)
    with contextlib.closing(Cluster()) as members:
        command = shop.job("abcd", "--limit", 1, "--stop-after", 1, "--coordinator", members.url)
        with released():
            assert ignareo(*command).returncode == 1
        purge(members)
        assert ignareo(*command).returncode == 1
    assert column("status", "out.previous.csv") == ["ok", "ok"]


@pytest.mark.parametrize("is_retried", [True, False])
def test_a_retry_at_a_released_coordinator_is_not_repeated(is_retried):
    with released():
        members = Cluster()
    with contextlib.closing(members):
        shop, flags, retry = failed_job(members)
        if is_retried:
            ok(*retry)
        assert ignareo(*shop.job("abcdefg", *flags)).returncode == int(is_retried)
    assert sorted(shop.created) == list("abcdefg")
