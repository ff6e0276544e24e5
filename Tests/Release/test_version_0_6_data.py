"""This version opens all that 0.6.0 has stored: caches, queues, site quotas and the directories of resumable maps."""

import collections
import contextlib
import pathlib
import signal
import subprocess
import sys

import harness
import pytest
from harness import ENVIRONMENT, Cluster, Site, finish, start, table, until, write
from releases import release
from test_cache import small_site
from test_cache_sources import DatedSite, fetch
from test_crawl import page
from test_crawl_revision import directory  # noqa: F401 (a fixture)
from test_dead_letters import command, dead_letters
from test_full_store import post, status
from test_queues import FLAGS, KEEP, Queue
from test_reruns import Shop, ok, once

released = release("8da6f79b")
TOKEN = "hunter2-hunter2"
AUTHORIZATION = "Bearer {{$secret.TOKEN}}"


@pytest.fixture(autouse=True)
def close_sites():
    yield
    Site.close_all()


def cached_crawl(site, *flags):
    """The values of the results, by path."""
    secret = "-H", f"Authorization: {AUTHORIZATION}", "--secret", "TOKEN"
    rows = site.job("crawl", "/", *secret, "--extract", "title=h1", *flags, env={"TOKEN": TOKEN})
    return {path: row["value"] for path, row in rows.items()}


def test_cached_pages_are_revalidated_and_compared():
    site = small_site()
    with released():
        stored = cached_crawl(site)
    site.pages["/b"] = "<h1>edited</h1>"
    changes = {path: value["change"] for path, value in cached_crawl(site).items()}
    assert changes == dict.fromkeys(stored, "same") | {"/b": "changed"}
    assert ({path for path, code in site.statuses if code == 304}, site.bodies()) == ({"/", "/a"}, ["/b"])
    assert {request.headers["authorization"] for request in site.requests if request.path == "/a"} == {
        f"Bearer {TOKEN}"
    }


def test_a_cached_crawl_is_replayed_offline():
    site = small_site()
    with released():
        stored = cached_crawl(site)
    replayed = cached_crawl(site, "--offline")
    assert (sorted(replayed), site.requests) == (["/", "/a", "/b", "/dead", "/old"], [])
    for field in "status", "url", "title":
        assert [replayed[path].get(field) for path in stored] == [value.get(field) for value in stored.values()]


def test_a_cached_page_with_only_a_date_is_revalidated():
    """A date confirms a body only for the secret that has received it, which 0.6.0 did not record."""
    site = DatedSite("text")
    with released():
        assert fetch(site.url, token=TOKEN) == ("text", "new")
    assert (fetch(site.url, token=TOKEN), site.downloads) == (("text", "same"), 1)


def test_a_held_queue_keeps_its_cursor_keys_secrets_and_failures():
    broken = {"bad1", "bad2"}

    async def respond(request):
        if request.path == "/running":
            await site.gate.wait()
        return 400 if request.path[1:] in broken else 200

    def task(name, padding=0, **fields):
        args = {"url": f"{site.url}/{name}", "method": "POST", "headers": {"Authorization": AUTHORIZATION}}
        return {"task": "http", "id": name, "args": {**args, "body": "x" * padding}, **fields}

    def read(count):
        return sorted((result["id"], result["status"]) for result in queue.read(count))

    site = Site(respond)
    # The addition after one of this size starts a new segment.
    full = KEEP // 16
    # Only the node that joins after the upgrade has this tag.
    later = {"where": {"version": "new"}}
    keyed = {
        "second": [task("unread", full), task("bad2"), task("running"), task("queued1", **later)],
        "third": [task("queued2", full, **later)],
    }
    options = {"hold": True, "secrets": {"TOKEN": TOKEN}}
    with released():
        cluster = Cluster(coordinator_flags=FLAGS)
    with contextlib.closing(cluster):
        queue = Queue(cluster, **options)
        segments = [queue.add(task("read", full), task("bad1"))]
        assert read(2) == [("bad1", "error"), ("read", "ok")]
        segments.append(queue.add(task("early")))
        assert read(1) == [("early", "ok")]
        # The cursor is now inside the second segment.
        receipts = {key: queue.add(*tasks, key=key) for key, tasks in keyed.items()}
        segments.append(receipts["third"])
        site.wait_for(6)
        until(lambda: [status(cluster, queue.path)[count] for count in ("ok", "error")] == [3, 2])
        assert (queue.segments(), receipts["second"]) == (segments, segments[1])

        cluster.restart_coordinator()
        assert (cluster.call(queue.path, options, "PUT")[0], queue.segments()) == (200, segments)
        for key, tasks in keyed.items():
            code, receipt, _ = post(cluster, f"{queue.path}/tasks", tasks, key)
            assert (code, receipt["batch"]) == (200, receipts[key])
        site.open_gate()
        cluster.member("node", "--join", cluster.gossip, "--tag", "version=new")
        assert read(5) == [("bad2", "error"), *((name, "ok") for name in ("queued1", "queued2", "running", "unread"))]
        assert (queue.page(), dead_letters(queue)) == ([], 2)

        broken.clear()
        assert command(cluster, "queue", "q", "retry", "--yes").stdout == "retried 2 dead letters\n"
        assert (read(2), queue.page(), dead_letters(queue)) == ([("bad1", "ok"), ("bad2", "ok")], [], 0)
        # The retried tasks are in a new segment, which needs the secret of the old ones.
        assert queue.segments()[:-1] == segments
    sent = once(["read", "early", "unread", "running", "queued1", "queued2"]) | {"bad1": 2, "bad2": 2}
    assert collections.Counter(path[1:] for path in site.paths()) == sent
    assert {request.headers["authorization"] for request in site.requests} == {f"Bearer {TOKEN}"}


@pytest.mark.parametrize("sign", [signal.SIGINT, signal.SIGKILL])
def test_an_interrupted_crawl_gives_each_site_exactly_its_quota(sign):
    quota = 6

    def endless(links, responses):
        def respond(request):
            return 404 if request.path == "/robots.txt" else page(*(request.path + link for link in links))

        return Shop(respond, allowed=1 + responses)

    # Each site stalls after so many pages: with none, some or all of its quota taken, or reserved by queued links.
    sites = [endless("a", 0), endless("a", 2), endless("a", quota - 1), endless("ab", 1), endless("abcdefgh", 1)]
    crawl = "crawl", write("sites.txt", [site.url for site in sites]), "--max-pages-per-site", quota
    crawl += "--limit", "none", "-o", "out.csv"
    with released():
        process = start(*crawl)
    try:
        for site in sites:
            site.wait_for(site.allowed + 1)
        process.send_signal(sign)
    finally:
        finish(process)
    finished = [site.paths()[1 : site.allowed] for site in sites]
    for site in sites:
        site.release()

    ok(*crawl)
    for site, paths in zip(sites, finished, strict=True):
        requested = collections.Counter(path for path in site.paths() if path != "/robots.txt")
        # Only a request that the interruption has cut off is sent again.
        assert (len(requested), [requested[path] for path in paths]) == (quota, [1] * len(paths)), requested
        ids = [row["id"] for row in table("out.csv") if row["meta.site"] == site.url]
        assert sorted(ids) == sorted(site.url + path for path in requested)


MAP = """
import datetime, decimal, sys, urllib.request
import ignareo

def order(row):
    with urllib.request.urlopen(row["url"], str(row["number"]).encode()) as response:
        receipt = response.read().decode()
    if row["number"] == 1:
        raise ValueError(receipt)
    return receipt, row["price"], row["day"]

if __name__ == "__main__":
    print(ignareo.__version__)
    common = {"url": sys.argv[1], "price": decimal.Decimal("1.50"), "day": datetime.date(2027, 1, 2)}
    rows = [{"number": number, **common} for number in range(8)]
    identify = {"id": lambda row: row["number"]} if sys.argv[3] == "id" else {}
    with ignareo.Cluster.local(1, processes=int(sys.argv[2])) as cluster:
        for result in cluster.map(order, rows, resume="orders", return_exceptions=True, **identify):
            print(type(result).__name__ if isinstance(result, ignareo.UnknownOutcome) else repr(result))
"""


def start_map(checkout, *words):
    """Runs `MAP` with that checkout's Python package and the harness's current program."""
    env = {**ENVIRONMENT, "IGNAREO": harness.PROGRAM, "PYTHONPATH": str(checkout / "Cluster/python")}
    script = [sys.executable, "-B", "-u", write("job.py", [MAP]), *map(str, words)]
    return subprocess.Popen(script, env=env, stdout=subprocess.PIPE, text=True)


@pytest.mark.parametrize(("processes", "key"), [(0, "content"), (1, "id")])
def test_a_killed_map_yields_its_stored_results_and_runs_the_rest(processes, key):
    shop = Shop(lambda request: (200, f"receipt {request.body.decode()}"), allowed=4)
    with released():
        # The program is CHECKOUT/.build/release/ignareo.
        process = start_map(pathlib.Path(harness.PROGRAM).parents[2], shop.url, processes, key)
    try:
        shop.wait_for(5)
        # A result is stored before it is yielded.
        version, *stored = (process.stdout.readline().strip() for _ in range(5))
    finally:
        process.kill()
        finish(process)
    shop.release()
    expected = [f"('receipt {number}', Decimal('1.50'), datetime.date(2027, 1, 2))" for number in range(8)]
    expected[1], expected[4] = "ValueError('receipt 1')", "UnknownOutcome"
    assert (version, stored) == ("0.6.0", expected[:4])

    done = finish(start_map(pathlib.Path(__file__).parents[2], shop.url, processes, key))
    version, *resumed = done.stdout.splitlines()
    assert (done.returncode, version != "0.6.0", resumed, shop.counts()) == (0, True, expected, once(range(8)))
