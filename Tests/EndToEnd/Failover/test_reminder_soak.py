"""Ten times `--keep` passes through a held queue in which one request in fifty is a reminder, with `kill -9`."""

import collections
import concurrent.futures
import pathlib
import time

import pytest
from machine import wait_until
from nginx import Nginx
from test_queue import BODY, KEEP, Clients, disk_bytes, failed, start_held_queue

REQUESTS = 10 * KEEP // len(BODY)
REMINDERS = range(7, REQUESTS, 50)
# The reminders take a fifth of `--keep`, with the 16 KiB that each of their segments counts in addition.
REMINDER_BODY = BODY[len(BODY) * (16 << 10) // (KEEP // 16) :]
# A takeover takes 6 s. A pinned queue would refuse for a day.
LONGEST_WAIT_S = 45


class Producers(Clients):
    def __init__(self, coordinators, url):
        super().__init__(coordinators, url)
        self.receipts = {}

    def add(self, request):
        body, query = (REMINDER_BODY, "?delay_s=86400") if request in REMINDERS else (BODY, "")
        task = {"id": str(request), "args": {"url": f"{self.url}/{request}", "body": body}}
        receipt = self.call(f"/tasks{query}", [task], key=str(request))
        return receipt["batch"], receipt["first_index"]

    def produce(self, first):
        for request in range(first, REQUESTS, 2):
            begun = time.monotonic()
            self.receipts[request] = self.add(request)
            assert time.monotonic() - begun < LONGEST_WAIT_S


@pytest.mark.parametrize("journal", ["files", "postgres"])
def test_reminders_refuse_no_producer_and_can_be_cancelled_by_their_receipts(group, journal):
    coordinators = start_held_queue(group, journal)
    active = coordinators[0]
    nginx = Nginx("access_log access.log; return 200;", tls=False)
    # The standby comes first, so additions are forwarded.
    clients = Producers(coordinators[::-1], f"http://127.0.0.1:{nginx.port}")
    ordinary = [request for request in range(REQUESTS) if request not in REMINDERS]

    def kill_and_restart():
        active.stop()
        active.start_at_the_same_address()
        return wait_until(lambda: next((each for each in coordinators if each.is_active()), None), "one serves")

    with nginx, concurrent.futures.ThreadPoolExecutor(3) as threads:
        jobs = [threads.submit(clients.consume, len(ordinary)), *(threads.submit(clients.produce, n) for n in (0, 1))]
        wait_until(lambda: len(clients.read) >= REQUESTS // 2 or any(map(failed, jobs)), "half is read")
        active = kill_and_restart()
        for job in jobs:
            job.result()
    assert disk_bytes(active.name) < KEEP

    active = kill_and_restart()
    latest = max(ordinary, key=clients.receipts.get)
    for request in [*REMINDERS, latest]:
        assert clients.add(request) == clients.receipts[request]
    for request in REMINDERS:
        path = "/batches/{}/tasks/{}".format(*clients.receipts[request])
        wait_until(lambda path=path: active.call(path, method="DELETE").status == 200, "the reminder is cancelled")
    clients.consume(REQUESTS)
    expected = {(str(request), "cancelled" if request in REMINDERS else "ok"): 1 for request in range(REQUESTS)}
    assert collections.Counter(clients.read) == expected
    posts = [int(line.split()[6][1:]) for line in pathlib.Path("access.log").read_text().splitlines()]
    assert sorted(posts) == ordinary
