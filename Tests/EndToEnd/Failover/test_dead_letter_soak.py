"""Ten times `--keep` passes through a held queue while its shop fails 1% of the orders, and coordinators are killed.

QUEUE_KEEP_MB sets a larger limit, and `pytest -s` prints the disk in use.
"""

import collections
import concurrent.futures
import json
import pathlib

import pytest
from harness import ignareo
from machine import wait_until
from nginx import Nginx
from test_queue import KEEP, PER_REQUEST, REQUESTS, Clients, disk_bytes, failed

# While the file `outage` exists, the first order of every twentieth request fails.
SHOP = r"""
access_log access.log;
location ~ "^/([0-9]*[02468])?0-0$" { if (-f $document_root/../outage) { return 503; } return 200; }
location / { return 200; }
"""


def kill(active, coordinators):
    """A standby takes over, or the only coordinator starts again."""
    active.stop()
    if len(coordinators) == 1:
        active.start_at_the_same_address()
    return wait_until(lambda: next((each for each in coordinators if each.is_active()), None), "one serves")


@pytest.mark.parametrize("journal", ["files", "postgres"])
def test_after_one_retry_the_shop_has_accepted_each_order_once(group, journal):
    requests = REQUESTS // 2
    flags = ["--keep", f"{KEEP // 1_000_000}MB"]
    if journal == "files":
        coordinators = [group.member("coordinator", "a", ["--data", "a", *flags])]
    else:
        coordinators = [group.coordinator(each, *flags) for each in "abc"]
    active = coordinators[0]
    active.command += ["--join", group.node().gossip]
    options = {"hold": True, "defaults": {"task": "http", "args": {"method": "POST"}}}
    assert active.call("/queues/q", options, method="PUT").status == 201
    pathlib.Path("outage").touch()
    pathlib.Path("html").mkdir()
    nginx = Nginx("root html;" + SHOP, tls=False)
    clients, disk = Clients(coordinators, f"http://127.0.0.1:{nginx.port}", requests), []
    total = requests * PER_REQUEST

    with nginx, concurrent.futures.ThreadPoolExecutor(3) as threads:
        jobs = [threads.submit(clients.consume), *(threads.submit(clients.produce, first) for first in (0, 1))]
        for step in range(1, 10):
            count = step * total // 10
            wait_until(lambda count=count: len(clients.read) >= count or any(map(failed, jobs)), f"step {step} is read")
            disk.append(disk_bytes(active.name))
            print(f"{step} x --keep: disk {disk[-1]:,}")
            if step == 3:
                active = kill(active, coordinators)
            if step == 5:
                before_backup = [status for _, status in clients.read].count("error")
                assert ignareo("backup", "backup.tar", "--coordinator", active.http).returncode == 0
        for job in jobs:
            job.result()

        assert collections.Counter(status for _, status in clients.read) == {"ok": total * 0.99, "error": total / 100}
        pathlib.Path("outage").unlink()
        # This closes a full segment, so that the next acknowledgement leaves the queue's share to the retry.
        clients.call("/tasks", [{"task": "echo", "id": "last"}])
        wait_until(lambda: [each["state"] for each in clients.call("")["segments"]].count("running") == 1, "it ends")
        clients.consume(total + 1)
        retry = ignareo("queue", "q", "retry", "--yes", "--json", "--coordinator", active.http)
        assert (retry.returncode, json.loads(retry.stdout)) == (0, {"retried": total // 100}), retry.stderr
        kill(active, coordinators)
        clients.consume(total + 1 + total // 100)
        assert clients.call("")["dead_letters"] == 0

    lines = [line.split() for line in pathlib.Path("access.log").read_text().splitlines()]
    names = [f"{request}-{index}" for request in range(requests) for index in range(PER_REQUEST)]
    assert collections.Counter(line[6][1:] for line in lines if line[8] == "200") == dict.fromkeys(names, 1)
    assert max(disk) < KEEP

    group.close()
    assert ignareo("restore", "backup.tar", "--data", "restored").returncode == 0
    copy = group.member("coordinator", "restored", ["--data", "restored", *flags])
    wait_until(lambda: copy.call("/queues/q/errors").status == 200, "the copy serves")
    assert copy.call("/queues/q/errors").json["failed"] >= before_backup > 0
