"""The tasks in a release's queue keep their shared `once` strings, and its crawl finishes."""

import collections

from archives import recorded, since
from harness import Site, until
from test_full_store import status
from test_held_queue import StoredQueue
from test_queue_jobs import family
from test_queues import Queue

LATER = {"where": {"version": "new"}}


@recorded("queue-additions", since("d9d96bcc"))
def test_stored_tasks_add_nothing_again_and_new_ones_are_independent(archive):
    shop = Site()
    site = Site(lambda _: (200, '<a href="/a">a</a> <a href="/b">b</a>', {"Content-Type": "text/html"}))
    archive.use_cluster()
    if archive.is_recording:
        queue = Queue(archive.cluster)
        queue.add(*[family(shop, **LATER)] * 2, {"task": "http", "args": {"url": site.url, "crawl": {}}, **LATER})
        queue.read(3)
        assert (shop.paths(), status(archive.cluster, queue.path)["total"]) == (["/a"], 5)
    archive.upgrade()

    cluster, queue = archive.cluster, StoredQueue(archive.cluster, "")
    queue.add(*[family(shop)] * 2)
    cluster.member("node", "--join", cluster.gossip, "--tag", "version=new")
    # The stored tasks add one order and three pages, and each new one adds three tasks.
    assert {result["status"] for result in queue.read(5 + 1 + 3 + 2 * 4)} == {"ok"}
    until(lambda: status(cluster, queue.path)["ok"] == status(cluster, queue.path)["total"])
    assert (collections.Counter(shop.paths()), len(queue.segments())) == ({"/a": 3, "/b": 3}, 1)
    assert sorted(site.paths()) == ["/", "/a", "/b", "/robots.txt"]
