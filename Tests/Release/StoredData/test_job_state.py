"""Jobs that a release with job state started are continued by this program."""

import os
import signal

import pytest
from archives import recorded, since
from harness import ignareo
from test_missing_batches import batches
from test_reruns import Shop, column, ok, once, refused
from test_shared_retries import Stock

RELEASES = since("bcc77c34")


@recorded("finished-job-{where}", RELEASES)
def test_a_finished_job_takes_more_rows(archive, where):
    shop = Shop()
    if archive.is_recording:
        ok(*shop.job("ab", *where))
    archive.upgrade()
    ok(*shop.job("abc", "--columns", "value.json.echo", *where))
    assert (shop.counts(), column("value.json.echo")) == (once("abc"), list("abc"))


@recorded("killed-job-{where}", RELEASES)
def test_a_killed_job_resumes(archive, where):
    shop = Shop()
    command = shop.job(range(500), "--limit", 4, *where)
    if archive.is_recording:
        shop.allowed = 20
        shop.cut(command, 24)
    archive.upgrade()
    said = ignareo(*command).stderr
    assert (max(shop.counts().values()), column("n")) == (1, list(once(range(500)))), said
    counts = shop.counts()
    assert all(counts[str(n)] or status == "unknown" for n, status in enumerate(column("status")))
    assert column("status")[-1] == "ok"


@recorded("stopped-job-{where}", ["bcc77c34"])
def test_a_stopped_job_takes_a_new_token_after_its_conversion(archive, where):
    shop = Shop(lambda request: 401 if len(shop.requests) > 5 and request.headers["authorization"] == "old" else 200)
    command = shop.job(range(20), "--limit", 1, "--stop-after", 2, *where)
    if archive.is_recording:
        assert ignareo(*command, "-H", "Authorization: old").returncode == 1
    archive.upgrade()
    assert "--first 0" in refused(*command, "-H", "Authorization: new")
    ok(*command, "-H", "Authorization: old", "--first", 0)
    ok(*command, "-H", "Authorization: new")
    assert sum(request.headers["authorization"] == "new" for request in shop.requests) == 15


@recorded("failed-row", RELEASES)
def test_a_corrected_row_is_retried(archive):
    shop = Shop(lambda request: 400 if request.body == b"x" else 200)
    if archive.is_recording:
        for flags in [], ["--retry-failed"]:
            ignareo(*shop.job("axc", *flags))
    archive.upgrade()
    ok(*shop.job("abc", "--retry-failed"))
    assert (shop.counts(), column("n")) == ({**once("abc"), "x": 2}, list("abc"))


@pytest.mark.parametrize("is_retried", [True, False])
@recorded("failed-orders", ["6bb1acf2", "6cf447fa"])
def test_a_retry_of_a_stored_batch_is_not_repeated(archive, is_retried, request):
    shop, where = Stock("bdf" if archive.is_recording else ""), archive.use_cluster()
    if archive.is_recording:
        assert ignareo(*shop.job("abcdef", *where)).returncode == 1
        archive.notes["created"] = shop.created
    archive.upgrade()
    if is_retried:
        ok("retry", batches(archive.cluster)[0]["id"], *where)
    ok(*shop.job("abcdefg", *where, "--retry-failed"))
    if is_retried and archive.release == "6bb1acf2":
        reason = "a finished job of format 2 does not name its batch, so it misses the retry and sends those rows again"
        request.applymarker(pytest.mark.xfail(reason=reason, strict=True))
    assert sorted(archive.notes["created"] + shop.created) == list("abcdefg")


def chain(broken):
    def respond(request):
        link = f'<a href="{request.path}x">x</a>' if len(request.path) < 6 else ""
        return 500 if request.path in broken else 200, link, {"Content-Type": "text/html"}

    return Shop(respond)


@pytest.mark.parametrize("retries", [0, 1])
@recorded("failed-crawl-{retries}-retries-{where}", RELEASES)
def test_a_failed_crawl_is_retried(archive, retries, where):
    shop = chain({"/xx"} if archive.is_recording else ())
    command = "crawl", shop.url + "/", "--attempts", 1, "-o", "out.csv", *where
    if archive.is_recording:
        for flags in [[]] + [["--retry-failed"]] * retries:
            assert ignareo(*command, *flags).returncode == 1
    archive.upgrade()
    ok(*command, "--retry-failed")
    assert (len(column("id")), shop.paths().count("/x")) == (6, 1)


@recorded("interrupted-mirror", RELEASES)
def test_an_interrupted_mirror_resumes(archive):
    shop = chain(())
    command = "crawl", shop.url + "/", "--save", "site/", "-H", "Cookie: s=1", "-o", "out.csv"
    if archive.is_recording:
        shop.allowed = 3
        shop.cut(command, 4, signal.SIGINT)
    archive.upgrade()
    ok(*command)
    assert (len(column("id")), len(os.listdir("site")), shop.paths().count("/x")) == (6, 6, 1)
