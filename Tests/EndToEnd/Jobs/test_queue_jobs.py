"""The tasks that clients add to a queue do not affect each other through what they add."""

import collections

import pytest
from harness import Site, until
from test_dead_letters import command
from test_full_store import post, status
from test_queues import Queue


def flow(*steps, **fields):
    return {"task": "flow", "args": {"steps": list(steps)}, **fields}


def adds(task, once):
    return {"add": task, "once": once}


def order(site, name):
    return adds({"task": "http", "args": {"url": f"{site.url}/{name}", "method": "POST"}}, name)


def family(site, **fields):
    """Sends each of its orders once, although two generations add `a`. Its middle generation has these fields."""
    return flow(order(site, "a"), adds(flow(order(site, "a"), order(site, "b"), **fields), "middle"))


def test_each_job_has_its_own_once_strings_across_a_restart(cluster):
    site, main = Site(), cluster()
    queue = Queue(main)
    queue.add(*[family(site, where={"joins": "later"})] * 2)
    queue.read(4)
    main.restart_coordinator()
    main.member("node", "--join", main.gossip, "--tag", "joins=later")
    queue.read(4)
    assert (collections.Counter(site.paths()), status(main, queue.path)["total"]) == ({"/a": 2, "/b": 2}, 8)


@pytest.mark.parametrize("as_batch", [False, True])
def test_a_retried_task_stays_in_its_job(cluster, as_batch):
    broken = {"/check"}
    site, main = Site(lambda request: 400 if request.path in broken else 200), cluster()
    queue = Queue(main)
    middle = flow({"get": f"{site.url}/check"}, order(site, "a"), order(site, "b"), once="middle")
    segment = queue.add(*[flow(order(site, "a"), {"add": middle})] * 2)
    assert collections.Counter(result["status"] for result in queue.read(6)) == {"ok": 4, "error": 2}
    broken.clear()
    if as_batch:
        command(main, "retry", segment, "--yes")
    else:
        command(main, "queue", "q", "retry", "--yes")
        queue.read(4)
    until(lambda: site.paths().count("/b") == 2)
    assert collections.Counter(site.paths()) == {"/a": 2, "/check": 4, "/b": 2}


def test_a_queue_refuses_crawls(cluster):
    site, main = Site(), cluster()
    crawl = {"task": "http", "args": {"url": site.url, "crawl": {}}}
    for defaults in (crawl, {"args": {"crawl": {"depth": 1}}}):
        code, body = main.call("/queues/other", {"defaults": defaults}, method="PUT")
        assert (code, "batch" in body and "schedule" in body) == (400, True)
    queue = Queue(main)
    code, problem, _ = post(main, f"{queue.path}/tasks", [{"task": "echo"}, crawl])
    assert (code, problem["pointer"]) == (400, "/1/args/crawl")
    queue.add(flow({"add": crawl}), {"task": "echo", "args": {"crawl": {}}})
    (refused,) = [result["error"] for result in queue.read(3) if result["status"] != "ok"]
    assert (refused["code"], "schedule" in refused["message"], site.requests) == ("bad_arguments", True, [])
    queue.add({"task": "http", "args": {"url": site.url, "crawl": None}})
    assert [result["status"] for result in queue.read(1)] == ["ok"]


def test_each_listing_in_a_queue_gets_all_its_pages(cluster):
    def page(request):
        number = int(request.path[1:])
        return 200, {"rows": [number]}, {"Link": f'</{number + 1}>; rel="next"'} if number < 3 else {}

    site, queue = Site(page), Queue(cluster())
    queue.add(*[{"task": "http", "args": {"url": f"{site.url}/1", "next": "link"}}] * 2)
    assert sorted(result["value"]["page"] for result in queue.read(6)) == [1, 1, 2, 2, 3, 3]
