"""A queue in a release's journal continues under this coordinator."""

import collections

from archives import recorded, since
from harness import Site, until
from test_dead_letters import command, dead_letters
from test_full_store import post, status
from test_queues import FLAGS, KEEP, Queue
from test_reruns import once

TOKEN = "hunter2-hunter2"
OPTIONS = {"hold": True, "secrets": {"TOKEN": TOKEN}}


class StoredQueue(Queue):
    def __init__(self, main, cursor):
        self.main, self.path, self.cursor = main, "/queues/q", cursor


def read(queue, count):
    return sorted((result["id"], result["status"]) for result in queue.read(count))


@recorded("held-queue", since("8da6f79b"))
def test_a_held_queue_keeps_its_cursor_keys_secrets_and_failures(archive):
    def task(name, padding=0, **fields):
        headers = {"Authorization": "Bearer {{$secret.TOKEN}}"}
        args = {"url": f"{site.url}/{name}", "method": "POST", "headers": headers, "body": "x" * padding}
        return {"task": "http", "id": name, "args": args, **fields}

    broken = {"bad1", "bad2"}
    site = Site(lambda request: 400 if request.path[1:] in broken else 200)
    # The addition after one of this size starts a new segment.
    full = KEEP // 16
    # Only the node that joins after the upgrade has this tag.
    later = {"where": {"version": "new"}}
    keyed = {
        "second": [task("unread", full), task("bad2"), task("last"), task("queued1", **later)],
        "third": [task("queued2", full, **later)],
    }
    archive.use_cluster(coordinator_flags=FLAGS)
    if archive.is_recording:
        queue = Queue(archive.cluster, **OPTIONS)
        segments = [queue.add(task("read", full), task("bad1"))]
        assert read(queue, 2) == [("bad1", "error"), ("read", "ok")]
        segments.append(queue.add(task("early")))
        assert read(queue, 1) == [("early", "ok")]
        # The cursor is now inside the second segment.
        receipts = {key: queue.add(*tasks, key=key) for key, tasks in keyed.items()}
        segments.append(receipts["third"])
        until(lambda: [status(archive.cluster, queue.path)[count] for count in ("ok", "error")] == [4, 2])
        # A result that can be read is durable.
        StoredQueue(archive.cluster, queue.cursor).read(3)
        assert (queue.segments(), receipts["second"]) == (segments, segments[1])
        archive.notes = {"cursor": queue.cursor, "segments": segments, "receipts": receipts}
    archive.upgrade()

    cluster, segments = archive.cluster, archive.notes["segments"]
    queue = StoredQueue(cluster, archive.notes["cursor"])
    assert (cluster.call(queue.path, OPTIONS, "PUT")[0], queue.segments()) == (200, segments)
    for key, tasks in keyed.items():
        code, receipt, _ = post(cluster, f"{queue.path}/tasks", tasks, key)
        assert (code, receipt["batch"]) == (200, archive.notes["receipts"][key])
    cluster.member("node", "--join", cluster.gossip, "--tag", "version=new")
    assert read(queue, 5) == [("bad2", "error"), *((name, "ok") for name in ("last", "queued1", "queued2", "unread"))]
    assert (queue.page(), dead_letters(queue)) == ([], 2)

    broken.clear()
    # The three segments nearly fill the queue's share.
    queue.acknowledge()
    assert command(cluster, "queue", "q", "retry", "--yes").stdout == "retried 2 dead letters\n"
    assert (read(queue, 2), queue.page(), dead_letters(queue)) == ([("bad1", "ok"), ("bad2", "ok")], [], 0)
    # The retried tasks are in a new segment, which needs the secret of the old ones.
    assert queue.segments()[-1] not in segments
    sent = once(["read", "early", "unread", "last", "queued1", "queued2"]) | {"bad1": 2, "bad2": 2}
    assert collections.Counter(path[1:] for path in site.paths()) == sent
    assert {request.headers["authorization"] for request in site.requests} == {f"Bearer {TOKEN}"}
