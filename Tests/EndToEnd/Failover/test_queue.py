"""Two producers and a consumer pass twenty times `--keep` through a held queue, while its coordinator is killed.

QUEUE_KEEP_MB sets a larger limit, and `pytest -s` prints the disk and memory in use.
"""

import collections
import concurrent.futures
import contextlib
import json
import os
import pathlib
import time

import pytest
from database import PASSWORD
from harness import ignareo
from machine import TIMEOUT_S, wait_until
from nginx import Nginx

KEEP = int(os.environ.get("QUEUE_KEEP_MB", "1")) * 1_000_000
BODY = "x" * 10_000
PER_REQUEST = 5
REQUESTS = 20 * KEEP // (len(BODY) * PER_REQUEST)
# Only idempotency keys may grow, by 40 bytes each. The rest allows for the allocator.
MEMORY_GROWTH = 32_000_000


class Clients:
    def __init__(self, coordinators, url, requests=REQUESTS, name="default"):
        self.coordinators, self.url, self.requests, self.name = coordinators, url, requests, name
        self.read, self.cursor = [], ""

    def call(self, path, body=None, key=None):
        """Retries at each coordinator in turn, through backpressure and outages."""
        deadline = time.monotonic() + TIMEOUT_S
        while time.monotonic() < deadline:
            for coordinator in self.coordinators:
                response = coordinator.call(f"/queues/q{path}", body, key=key)
                if response.status in (200, 202):
                    return response.json
                assert response.status in (0, 307, 503), response
            time.sleep(0.02)
        return pytest.fail(f"{path}: {response}")

    def produce(self, first):
        for request in range(first, self.requests, 2):
            names = [f"{request}-{index}" for index in range(PER_REQUEST)]
            tasks = [{"id": name, "args": {"url": f"{self.url}/{name}", "body": BODY}} for name in names]
            self.call("/tasks", tasks, key=str(request))

    def consume(self, total=None):
        deadline = time.monotonic() + TIMEOUT_S
        while len(self.read) < (total or self.requests * PER_REQUEST):
            page = self.call(f"/results?wait=1&after={self.cursor}")
            self.read += [(result["id"], result["status"]) for result in page["results"]]
            self.cursor = page["cursor"]
            self.call("/ack", {"cursor": self.cursor, "name": self.name})
            deadline = time.monotonic() + TIMEOUT_S if page["results"] else deadline
            assert time.monotonic() < deadline, "no more results"


def start_held_queue(group, journal):
    """Returns the coordinators, the active one first."""
    flags = ["--keep", f"{KEEP // 1_000_000}MB"]
    if journal == "files":
        coordinators = [group.member("coordinator", "a", ["--data", "a", *flags])]
    else:
        coordinators = [group.coordinator(each, *flags) for each in "ab"]
    active = coordinators[0]
    active.command += ["--join", group.node().gossip]
    options = {"hold": True, "defaults": {"task": "http", "args": {"method": "POST"}}}
    assert active.call("/queues/q", options, method="PUT").status == 201
    return coordinators


def disk_bytes(directory):
    total = 0
    for parent, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.path.getsize(f"{parent}/{name}")
    return total


def resident_bytes(member):
    return int(pathlib.Path(f"/proc/{member.process.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")


@pytest.mark.parametrize("journal", ["files", "postgres"])
def test_a_held_queue_runs_and_delivers_each_task_once_in_bounded_space(group, server, name, journal):
    coordinators = start_held_queue(group, journal)
    active = coordinators[0]
    nginx = Nginx("access_log access.log; return 200;", tls=False)
    clients, disk, memory = Clients(coordinators, f"http://127.0.0.1:{nginx.port}"), [], []

    with nginx, concurrent.futures.ThreadPoolExecutor(3) as threads:
        jobs = [threads.submit(clients.consume), *(threads.submit(clients.produce, first) for first in (0, 1))]
        for step in range(1, 20):
            count = step * REQUESTS * PER_REQUEST // 20
            wait_until(lambda count=count: len(clients.read) >= count or any(map(failed, jobs)), f"step {step} is read")
            disk.append(disk_bytes(active.name))
            memory.append(resident_bytes(active))
            rows = (
                server.sql("SELECT coalesce(sum(length(bytes)), 0) FROM ignareo_changes", name)
                if journal != "files"
                else 0
            )
            print(f"{step} x --keep: disk {disk[-1]:,}, database {int(rows):,}, memory {memory[-1]:,}")
            if step == 7:
                active.stop()
                active.start_at_the_same_address()
                active = wait_until(
                    lambda: next((each for each in coordinators if each.is_active()), None), "one serves"
                )
                # The old one may have won the election. A takeover needs the other.
                if journal == "postgres" and active is coordinators[0]:
                    active.stop()
                    active = coordinators[1]
                    active.wait_until_active()
        for job in jobs:
            job.result()

    names = {f"{request}-{index}" for request in range(REQUESTS) for index in range(PER_REQUEST)}
    assert collections.Counter(clients.read) == {(name, "ok"): 1 for name in names}
    posts = [line.split()[6][1:] for line in pathlib.Path("access.log").read_text().splitlines()]
    assert collections.Counter(posts) == dict.fromkeys(names, 1)
    assert max(disk) < KEEP
    assert memory[-1] - memory[9] < MEMORY_GROWTH


def test_the_keys_of_deleted_segments_reach_a_standby_a_backup_and_an_import(group):
    first, second = coordinators = [group.coordinator(each, "--keep", "1MB") for each in "ab"]
    group.node()
    assert first.call("/queues/q", {"hold": True}, method="PUT").status == 201
    clients, tasks = Clients(coordinators, ""), [{"id": "", "task": "echo", "args": BODY * 4}]

    def add(coordinator, number):
        response = coordinator.call("/queues/q/tasks", tasks, key=f"order-{number}")
        return response.status, response.json["batch"], response.json["first_index"]

    receipts = []
    for number in range(6):
        receipts.append((200, *add(first, number)[1:]))
        clients.consume(number + 1)
    wait_until(lambda: len(first.call("/queues/q").json["segments"]) == 1, "the older segments are deleted")
    assert first.call(f"/batches/{receipts[0][1]}").status == 404
    first.stop()
    second.wait_until_active()
    assert [add(second, number) for number in range(6)] == receipts
    assert second.call("/pools").json["pools"] == []

    backup = ignareo("backup", "backup.tar", "--json", "--coordinator", second.http)
    assert json.loads(backup.stdout)["pools"] == 0, backup.stderr
    second.stop()
    assert ignareo("restore", "backup.tar", "--data", "restored").returncode == 0
    words = ["import", "restored", "--journal", group.journal, "--journal-name", "copy", "--json"]
    assert json.loads(ignareo(*words, env={"PGPASSWORD": PASSWORD}).stdout)["pools"] == 0
    copy = group.coordinator("c", "--journal-name", "copy")
    copy.wait_until_active()
    assert [add(copy, number) for number in range(6)] == receipts


def test_two_cursors_hold_their_results_through_a_takeover(group):
    first, second = coordinators = [group.coordinator(each, "--keep", "1MB") for each in "ab"]
    group.node()
    assert first.call("/queues/q", {}, method="PUT").status == 201
    fast, slow = (Clients(coordinators, "", name=name) for name in ("fast", "slow"))
    for consumer in fast, slow:
        consumer.call("/ack", {"cursor": "", "name": consumer.name})
    ids = []

    def add(coordinator):
        task = {"id": str(len(ids)), "task": "echo", "args": BODY * 5}
        if (response := coordinator.call("/queues/q/tasks", [task])).status == 202:
            ids.append(task["id"])
            fast.consume(len(ids))
        return response

    for _ in range(3):
        assert add(first).status == 202
    slow.consume(3)
    for _ in range(3):
        assert add(first).status == 202
    first.stop()
    second.wait_until_active()
    while (response := add(second)).status == 202:
        assert len(ids) < 30
    assert (response.status, "forget slow" in response.json["detail"], len(ids) > 8) == (503, True, True)
    slow.consume(len(ids))
    assert fast.read == slow.read == [(id, "ok") for id in ids]
    assert add(second).status == 202


def failed(job):
    return job.done() and job.exception()
