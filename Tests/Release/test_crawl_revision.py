"""Crawls that released programs begin or take part in."""

import contextlib
import json
import signal

import harness
import pytest
from harness import Cluster, Site, ignareo, results, table, until, write
from releases import release
from test_crawl import page
from test_reruns import Shop, ok


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=["bcc77c34", "6bb1acf2"])
def released(request):
    return release(request.param)


def calendar(request):
    """Each month links to the talks, which the first revision takes for one page, and to the month before."""
    if not request.path.startswith("/c/"):
        return page()
    year, month = map(int, request.path.split("/")[2:])
    return page("/talk?session_id=1", "/talk?session_id=2", f"/c/{year - (month == 1)}/{(month - 2) % 12 + 1}")


def expected(site, talks):
    months = [f"/c/{year}/{month}" for year in range(1990, 1996) for month in range(1, 13)]
    return sorted(site.url + path for path in months + [f"/talk?session_id={n + 1}" for n in range(talks)])


@pytest.mark.parametrize("sign", [signal.SIGINT, signal.SIGKILL])
@pytest.mark.parametrize(("commit", "talks"), [("bcc77c34", 1), ("6bb1acf2", 1), ("6cf447fa", 2)])
def test_an_interrupted_crawl_resumes_with_its_own_rules(commit, talks, sign):
    site = Shop(calendar, allowed=20)
    command = "crawl", site.url + "/c/1995/12", "-o", "out.csv"
    with release(commit)():
        site.cut(command, 21, sign)
    ok(*command)
    assert sorted(row["id"] for row in table("out.csv")) == expected(site, talks)
    assert site.paths().count("/c/1995/12") == 1


@contextlib.contextmanager
def mixed_cluster(released, coordinator):
    """The nodes `old` and `new`."""
    with released() if coordinator == "old" else contextlib.nullcontext():
        cluster = Cluster(nodes=0)
    with contextlib.closing(cluster):
        with released():
            cluster.member("node", "--join", cluster.gossip, "--name", "old")
        cluster.member("node", "--join", cluster.gossip, "--name", "new")
        until(lambda: len(json.loads(cluster.call("/nodes")[1])["nodes"]) == 3)
        yield cluster


@pytest.mark.parametrize("coordinator", ["old", "new"])
def test_a_crawl_on_old_and_new_nodes_has_one_set_of_rules(released, coordinator):
    site = Shop(calendar)
    with mixed_cluster(released, coordinator) as cluster:
        # The first task lands on either node.
        for _ in range(4):
            done = ignareo("crawl", site.url + "/c/1995/12", "--coordinator", cluster.url)
            assert done.returncode == 0, done.stderr
            ids = sorted(row["id"] for row in results(done.stdout))
            assert ids == expected(site, talks=1) or (coordinator, ids) == ("new", expected(site, talks=2))


def test_an_old_node_gets_no_task_of_a_crawl_with_new_flags(released):
    site = Shop(calendar)
    with mixed_cluster(released, "new") as cluster:
        done = ignareo("crawl", site.url + "/c/1995/12", "--skipped", "s.csv", "--coordinator", cluster.url)
    rows = results(done.stdout)
    assert (sorted(row["id"] for row in rows), {row["node"] for row in rows}) == (expected(site, talks=2), {"new"})
    assert [(row["url"], row["reason"]) for row in table("s.csv")] == [(site.url + "/c/1989/12", "calendar")]


def test_an_old_coordinator_fails_the_new_flags_before_any_request(released):
    site = Shop(calendar)
    with mixed_cluster(released, "old") as cluster:
        done = ignareo("crawl", site.url, "--include", "talk", "--coordinator", cluster.url)
    assert (done.returncode, site.requests, "include" in done.stderr) == (1, [], True)


@pytest.mark.parametrize(
    "words",
    [
        ("--each", "a"),
        ("--follow", "a"),
        ("--extract", "to=a::url(href)"),
        ("--markdown",),
        ("--extract", "a=a::markdown"),
    ],
)
def test_an_old_node_gets_no_task_with_items_or_new_selectors(released, words):
    site = Shop(calendar)
    with mixed_cluster(released, "new") as cluster:
        urls = [f"{site.url}/c/1995/{month}" for month in range(1, 13)]
        job = ("crawl", urls[0]) if "--follow" in words else ("run", *urls)
        done = ignareo(*job, *words, "--events", "--coordinator", cluster.url)
    events = map(json.loads, done.stdout.splitlines())
    assert {(e["result"]["node"], e["result"]["status"]) for e in events if e["event"] == "result"} == {("new", "ok")}


def members(request):
    """Every page but the first of a listing needs the cookie."""
    page = int(request.path.partition("page=")[2] or 0)
    if page and "session=abc123" not in request.headers.get("cookie", ""):
        return 403
    link = {"Link": f"<?page={page + 1}>; rel=next"} if page < 20 else {}
    return 200, {"rows": [page]}, link | {"Set-Cookie": "session=abc123; Path=/"}


def test_an_old_node_gets_no_task_with_a_login(released):
    site = Site(members)
    flow = write("login.json", [json.dumps({"task": "flow", "args": {"steps": [{"post": site.url}]}})])
    with mixed_cluster(released, "new") as cluster:
        urls = [f"{site.url}/?page={page}" for page in range(1, 20)]
        done = ignareo("run", *urls, "--login", flow, "--coordinator", cluster.url)
    assert {(row["node"], row["status"]) for row in results(done.stdout)} == {("new", "ok")}


def test_a_listing_that_has_cookies_stays_on_new_nodes(released):
    async def respond(request):
        if "page=" not in request.path:
            await site.gate.wait()
        return members(request)

    site = Site(respond)
    with contextlib.closing(Cluster(node_flags=("--name", "new"))) as cluster:
        urls = [f"{site.url}/{number}" for number in range(8)]
        job = harness.start("run", *urls, "--next", "link", "--limit", "none", "--coordinator", cluster.url)
        site.wait_for(len(urls))
        with released():
            cluster.member("node", "--join", cluster.gossip, "--name", "old")
        until(lambda: len(json.loads(cluster.call("/nodes")[1])["nodes"]) == 3)
        site.open_gate()
        done = harness.finish(job)
    assert [(row["node"], row["status"]) for row in results(done.stdout)] == [("new", "ok")] * 21 * len(urls)
