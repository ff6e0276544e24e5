"""Jobs that a release with job state started are continued by this program."""

import collections
import os
import signal

import pytest
from harness import Cluster, ignareo
from releases import VARIABLES, release
from test_reruns import Shop, column, ok, once, refused


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=VARIABLES)
def released(request):
    return release(request.param)


@pytest.fixture(params=["embedded", "released cluster"])
def where(request, released):
    if request.param == "embedded":
        yield []
        return
    with released():
        cluster = Cluster()
    yield ["--coordinator", cluster.url]
    cluster.close()


def test_a_finished_job_takes_more_rows(released, where):
    shop = Shop()
    with released():
        ok(*shop.job("ab", *where))
    ok(*shop.job("abc", "--columns", "value.json.echo", *where))
    assert (shop.counts(), column("value.json.echo")) == (once("abc"), list("abc"))


def test_a_killed_job_resumes(released, where):
    shop = Shop(allowed=20)
    command = shop.job(range(500), "--limit", 4, *where)
    with released():
        shop.cut(command, 24)
    said = ignareo(*command).stderr
    assert (max(shop.counts().values()), column("n")) == (1, list(once(range(500)))), said
    assert all(shop.counts()[str(n)] or status == "unknown" for n, status in enumerate(column("status")))
    assert column("status")[-1] == "ok"


@pytest.mark.parametrize("released", ["bcc77c34"], indirect=True)
def test_a_stopped_job_takes_a_new_token_after_its_conversion(released, where):
    shop = Shop(lambda request: 401 if len(shop.requests) > 5 and request.headers["authorization"] == "old" else 200)
    command = shop.job(range(20), "--limit", 1, "--stop-after", 2, *where)
    with released():
        assert ignareo(*command, "-H", "Authorization: old").returncode == 1
    assert "--first 0" in refused(*command, "-H", "Authorization: new")
    ok(*command, "-H", "Authorization: old", "--first", 0)
    ok(*command, "-H", "Authorization: new")
    assert sum(request.headers["authorization"] == "new" for request in shop.requests) == 15


def test_a_corrected_row_is_retried(released):
    shop = Shop(lambda request: 400 if request.body == b"x" else 200)
    with released():
        for flags in [], ["--retry-failed"]:
            ignareo(*shop.job("axc", *flags))
    ok(*shop.job("abc", "--retry-failed"))
    assert (shop.counts(), column("n")) == ({**once("abc"), "x": 2}, list("abc"))


def chain(broken):
    def respond(request):
        link = f'<a href="{request.path}x">x</a>' if len(request.path) < 6 else ""
        return 500 if request.path in broken else 200, link, {"Content-Type": "text/html"}

    return Shop(respond)


@pytest.mark.parametrize("retries", [0, 1])
def test_a_failed_crawl_is_retried(released, retries, where):
    broken = {"/xx"}
    shop = chain(broken)
    command = "crawl", shop.url + "/", "--attempts", 1, "-o", "out.csv", *where
    with released():
        for flags in [[]] + [["--retry-failed"]] * retries:
            assert ignareo(*command, *flags).returncode == 1
    broken.clear()
    ok(*command, "--retry-failed")
    assert (len(column("id")), collections.Counter(shop.paths())["/x"]) == (6, 1)


def test_an_interrupted_mirror_resumes(released):
    shop = chain(())
    shop.allowed = 3
    command = "crawl", shop.url + "/", "--save", "site/", "-H", "Cookie: s=1", "-o", "out.csv"
    with released():
        shop.cut(command, 4, signal.SIGINT)
    ok(*command)
    assert (len(column("id")), len(os.listdir("site")), shop.paths().count("/x")) == (6, 6, 1)
