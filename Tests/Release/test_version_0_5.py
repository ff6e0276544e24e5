"""Jobs and members of 0.5.0, VERSION_0_5_IGNAREO, together with this program."""

import contextlib
import os
import signal

import harness
import pytest
from harness import Cluster, Site, ignareo, results, table, write
from test_crawl import page
from test_crawl_revision import calendar, directory, expected, mixed_cluster  # noqa: F401 (directory is a fixture)
from test_reruns import Shop, column, ok, once


@contextlib.contextmanager
def released():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(harness, "PROGRAM", os.environ["VERSION_0_5_IGNAREO"])
        yield


@pytest.fixture(params=["embedded", "released cluster"])
def where(request):
    if request.param == "embedded":
        yield []
        return
    with released():
        cluster = Cluster()
    with contextlib.closing(cluster):
        yield ["--coordinator", cluster.url]


def test_a_finished_job_takes_more_rows_and_other_columns(where):
    shop = Shop()
    with released():
        ok(*shop.job("ab", *where))
    ok(*shop.job("abc", "--columns", "value.json.echo", *where))
    assert (shop.counts(), column("value.json.echo")) == (once("abc"), list("abc"))


def test_a_killed_job_resumes_and_repeats_no_post(where):
    shop = Shop(allowed=20)
    command = shop.job(range(200), "--limit", 4, *where)
    with released():
        shop.cut(command, 24)
    messages = ignareo(*command).stderr
    assert (max(shop.counts().values()), column("n")) == (1, list(once(range(200)))), messages
    assert all(shop.counts()[str(n)] or status == "unknown" for n, status in enumerate(column("status")))
    assert column("status")[-1] == "ok"


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_an_interrupted_crawl_resumes(number):
    site = Shop(calendar, allowed=20)
    command = "crawl", site.url + "/c/1995/12", "-o", "out.csv"
    with released():
        site.cut(command, 21, number)
    ok(*command)
    assert sorted(row["id"] for row in table("out.csv")) == expected(site, talks=2)
    assert site.paths().count("/c/1995/12") == 1


def new_job(feature, site):
    urls = [f"{site.url}/{number}" for number in range(12)]
    return {
        "file": ("crawl", write("sites.txt", urls)),
        "quota": ("crawl", *urls, "--max-pages-per-site", 20),
        "links": ("crawl", *urls, "--check-links", "-o", "-"),
        "json": ("run", *urls, "--extract", "a=script::json(/a)"),
    }[feature]


@pytest.mark.parametrize("feature", ["file", "quota", "links", "json"])
def test_a_released_node_gets_no_task_with_a_new_feature(feature):
    site = Site(lambda _: page())
    with mixed_cluster(released, "new") as cluster:
        done = ignareo(*new_job(feature, site), "--coordinator", cluster.url)
    assert [(row["node"], row["status"]) for row in results(done.stdout)] == [("new", "ok")] * 12, done.stderr


@pytest.mark.parametrize("feature", ["file", "quota", "links"])
def test_a_released_coordinator_is_refused_before_any_request(feature):
    site = Site(lambda _: page())
    with mixed_cluster(released, "old") as cluster:
        done = ignareo(*new_job(feature, site), "--coordinator", cluster.url)
    assert (done.returncode, site.requests, "is too old" in done.stderr) == (2, [], True), done.stderr
