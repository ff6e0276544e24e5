"""Jobs with state of format 2, whose digests of requests differ from today's, are continued by this program."""

import pytest
from archives import recorded
from harness import Site, ignareo, post, until, write
from test_advice import job, listing, moved, posts
from test_missing_batches import batches, purge
from test_reruns import Shop, column, ok

RELEASES = ["6bb1acf2"]


@pytest.mark.parametrize("form", ["table", "tasks"])
@pytest.mark.parametrize("later", [{"follow_redirects": False}, {"max_redirects": 20}, {}])
@recorded("redirect-settings-{form}", RELEASES)
def test_rows_match_whatever_their_redirect_settings_become(archive, form, later):
    site = Site()
    if archive.is_recording:
        ok(*job(site, "ab", form, follow_redirects=False))
    archive.upgrade()
    ok(*job(site, "abc", form, **later))
    ok(*job(site, "dcba", form))
    assert posts(site) == list("abcd")


@recorded("idempotency-key", RELEASES)
def test_a_row_keeps_its_idempotency_key(archive):
    site = Site(lambda _: 500 if len(site.requests) == 1 else 200)
    flags = "--idempotency-header", "Key", "--attempts", 1
    if archive.is_recording:
        assert ignareo(*job(site, "a", follow_redirects=False), *flags).returncode == 1
    archive.upgrade()
    ok(*job(site, "a"), *flags, "--retry-failed")
    first, second = site.requests
    assert first.headers["key"] == second.headers["key"]


@recorded("false-alarm", RELEASES)
def test_a_false_alarm_is_settled(archive):
    site = moved()
    if archive.is_recording:
        assert ignareo(*job(site, "ab")).returncode == 1
    archive.upgrade()
    assert "--ignore-check redirected_write" in ignareo(*job(site, "ab")).stderr
    ok(*job(site, "ab"), "--ignore-check", "redirected_write")
    assert posts(site) == list("ab")


@recorded("listing-with-total", RELEASES)
def test_a_listing_takes_another_total(archive):
    site, command = listing(lambda _: {})
    if archive.is_recording:
        assert ignareo(*command, "-X", "POST", "--next-total", "/total", "--max-pages", 9).returncode == 1
    archive.upgrade()
    ok(*command, "-X", "POST", "--next-total", "none", "--max-pages", 9)
    assert (column("value"), len(site.requests)) == (list("123"), 3)


@recorded("failed-listing", RELEASES)
def test_a_listing_continues_on_a_cluster(archive):
    site, command = listing(lambda _: {"data": [], "error": "busy"} if len(site.requests) == 2 else {})
    command = *command, "--next-total", "none", *archive.use_cluster()
    if archive.is_recording:
        assert ignareo(*command).returncode == 1
    archive.upgrade()
    ok(*command, "--retry-failed")
    assert (column("value"), len(site.requests)) == (list("123"), 4)


@recorded("large-row", RELEASES)
def test_a_large_row_returns_after_the_upgrade(archive):
    site = Site()
    small, large = post(site.url, json="a"), post(site.url, json="b" * 70_000, follow_redirects=False)
    if archive.is_recording:
        ok("run", write("t.ndjson", [small, large]), "-o", "out.csv")
    archive.upgrade()
    for tasks in [small], [small, large]:
        ok("run", write("t.ndjson", tasks), "-o", "out.csv")
    assert len(site.requests) == 2


@recorded("stopped-job-cluster", RELEASES)
def test_a_stopped_job_whose_batch_is_lost_keeps_a_copy_of_its_receipts(archive):
    def respond(_):
        if len(shop.requests) == 3:
            # The released program misses a result that is not durable when its job stops.
            until(lambda: batches(archive.cluster)[0]["ok"] == 2)
        return 200 if len(shop.requests) < 3 else 401

    shop = Shop(respond)
    command = shop.job("abcd", "--limit", 1, "--stop-after", 1, *archive.use_cluster())
    if archive.is_recording:
        assert ignareo(*command).returncode == 1
    archive.upgrade()
    purge(archive.cluster)
    assert ignareo(*command).returncode == 1
    assert column("status", "out.previous.csv") == ["ok", "ok"]
