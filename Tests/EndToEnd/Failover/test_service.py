"""The queue guide's web services take 1,000 orders for three nodes, while they and their coordinator are killed."""

import collections
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import time

import pytest
from group import NETWORK_ERRORS
from harness import ENVIRONMENT, Site
from machine import TIMEOUT_S, wait_until

ROOT = pathlib.Path(__file__).parents[3]
ORDERS = 1_000
CLIENTS = 8
GUNICORN = "gunicorn --workers 2 --preload --bind fd://{} service:app"
UVICORN = "uvicorn --fd {} async_service:app"


class Service:
    """Its port stays open while it restarts."""

    def __init__(self, command, environment):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.command = [sys.executable, "-m", *command.format(self.listener.fileno()).split()]
        self.environment = environment
        self.start()

    def start(self):
        with open("service.log", "a") as log:
            options = {"stdout": log, "stderr": log, "pass_fds": [self.listener.fileno()], "start_new_session": True}
            self.process = subprocess.Popen(self.command, env=self.environment, **options)

    def kill(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def close(self):
        self.kill()
        self.listener.close()

    def call(self, path, body=None, key=None):
        """Returns the status and the JSON, or 0 if no response has arrived."""
        headers = {"Content-Type": "application/json", **({"Idempotency-Key": key} if key else {})}
        with contextlib.closing(http.client.HTTPConnection(*self.listener.getsockname(), TIMEOUT_S)) as connection:
            try:
                connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
                response = connection.getresponse()
                text = response.read()
            except NETWORK_ERRORS:
                return 0, None
        assert response.status < 500, pathlib.Path("service.log").read_text()
        return response.status, json.loads(text)


def place_orders(service, numbers, accepted):
    """Even orders have a key and are repeated. Odd ones rely on the retries of `put` alone."""
    deadline = time.monotonic() + TIMEOUT_S
    while len(accepted) < ORDERS:
        number, status = next(numbers), 0
        key = None if number % 2 else f"order-{number}"
        while status != 202:
            assert time.monotonic() < deadline
            status, body = service.call("/orders", {"number": number}, key)
            if status == 202:
                accepted[number] = body["id"]
            elif not key:
                break


def start_cluster(group, journal, shop):
    """Returns the coordinators, the active one first."""
    guide = (ROOT / "Cluster/docs/guides/queues.md").read_text().replace("http://shop.example", shop.url)
    for name, text in re.findall(r"^```python\n# (\S+\.py)\n(.*?)^```$", guide, re.M | re.S):
        pathlib.Path(name).write_text(text.replace("timeout=30", f"timeout={TIMEOUT_S}"))
    group.environment["PYTHONPATH"] = str(ROOT / "Cluster/python")
    if journal == "files":
        coordinators = [group.member("coordinator", "a", ["--data", "a"])]
    else:
        coordinators = [group.coordinator(each) for each in "ab"]
        coordinators[1].wait_until_standby()
    worker = f"order={sys.executable} -m ignareo work service.py:order"
    for number in range(3):
        group.member("node", f"node-{number}", ["--worker", worker, "--worker-tasks", "order=100"])
    assert coordinators[0].call("/queues/orders", {"hold": True}, method="PUT").status == 201
    return coordinators


@pytest.mark.parametrize(("command", "journal"), [(GUNICORN, "files"), (UVICORN, "postgres")], ids=["flask", "fastapi"])
def test_each_accepted_order_is_placed_once(group, command, journal):
    async def script(request):
        # These are still running when the coordinator is killed.
        if request.json["number"] % 20 == 0:
            await shop.gate.wait()
        return 200, request.json

    shop, accepted, numbers = Site(script), {}, itertools.count()
    coordinators = start_cluster(group, journal, shop)
    first = coordinators[0]
    urls = ",".join(coordinator.http for coordinator in coordinators)
    environment = {**ENVIRONMENT, **group.environment, "IGNAREO_COORDINATOR": urls}

    with (
        contextlib.closing(Service(command, environment)) as service,
        concurrent.futures.ThreadPoolExecutor(CLIENTS) as threads,
    ):
        clients = [threads.submit(place_orders, service, numbers, accepted) for _ in range(CLIENTS)]
        wait_until(lambda: len(accepted) >= ORDERS // 4, "a quarter is accepted")
        service.kill()
        service.start()
        wait_until(lambda: len(accepted) >= ORDERS // 2, "half is accepted")
        first.stop()
        if journal == "files":
            first.command[first.command.index("--http") + 1] = first.http
            first.start_at_the_same_address()
        for client in clients:
            client.result()
        service.kill()
        shop.open_gate()
        service.start()

        def is_drained():
            queue = coordinators[-1].call("/queues/orders")
            return queue.status == 200 and not queue.json["queued"] + queue.json["running"]

        wait_until(is_drained, "all orders have ended")
        if command == GUNICORN:
            shown = list(threads.map(lambda id: service.call(f"/orders/{id}")[1], accepted.values()))
            assert shown == [{"state": "ok", "number": number} for number in accepted]
            assert service.call("/orders/17")[0] == 404
            assert service.call("/orders", {"number": -1}, "order-0")[0] == 422

    placed = collections.Counter(request.json["number"] for request in shop.requests)
    assert set(placed.values()) == {1}
    assert placed.keys() >= accepted.keys()
    consumer = pathlib.Path("consumer.py").read_text().replace("follow=True", "follow=False")
    lines = subprocess.check_output([sys.executable, "-c", consumer], env=environment, text=True).splitlines()
    assert len(lines) == len(placed)
    assert set(lines) >= {f"{id} {number}" for number, id in accepted.items()}
