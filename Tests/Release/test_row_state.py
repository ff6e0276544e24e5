"""Jobs that the program of commit 6bb1acf2, ROW_STATE_IGNAREO, started are continued by this one."""

import contextlib
import os

import harness
import pytest
from harness import Cluster, Site, ignareo, post, write
from test_advice import job, listing, moved, posts
from test_reruns import column, ok


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@contextlib.contextmanager
def released():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(harness, "PROGRAM", os.environ["ROW_STATE_IGNAREO"])
        yield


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
