"""One group in network namespaces that goes through failovers; `Tests/Endurance/failovers` runs several side by side.

Usage: drill.py FAULT...   Prints a line of JSON for each, and exits with 1 at the first broken guarantee.
"""

import asyncio
import collections
import contextlib
import http.client
import itertools
import json
import random
import shutil
import signal
import sys
import threading
import time

from database import Database, url
from group import NETWORK_ERRORS, Group, assert_ran_once, posts
from harness import Site
from machine import Network, wait_until

ORDERS = 60


class Clients:
    """For each coordinator, one client submits small batches and one follows the large batch. They keep trying a
    coordinator that is cut off or deposed, since whatever it acknowledges or shows must hold too."""

    def __init__(self, coordinators, site, name, followed):
        self.site, self.followed = site, followed
        self.names = (f"{name}-{number}" for number in range(1_000_000))
        self.lock = threading.Lock()  # Guards `names` and `in_doubt`.
        self.in_doubt = collections.deque()
        self.acknowledged = []  # Of (name, batch, coordinator, sent at, acknowledged at).
        self.seen = []
        self.is_stopping = threading.Event()
        jobs = itertools.product([self.submit, self.follow], coordinators)
        self.threads = [threading.Thread(target=job, args=[coordinator], daemon=True) for job, coordinator in jobs]
        for thread in self.threads:
            thread.start()

    def submit(self, coordinator):
        while not self.is_stopping.wait(0.15):
            with self.lock:
                name = self.in_doubt.popleft() if self.in_doubt else next(self.names)
            self.send(coordinator, name)

    def send(self, coordinator, name):
        sent_at = time.time()
        response = coordinator.call("/batches", {"tasks": posts(self.site, name, 1)}, key=name, timeout=5)
        if response.status in (200, 202):
            self.acknowledged.append((name, response.json["id"], coordinator, sent_at, time.time()))
        else:
            with self.lock:
                self.in_doubt.append(name)

    def follow(self, coordinator):
        while not self.is_stopping.wait(0.25):
            connection = http.client.HTTPConnection(coordinator.http, timeout=2)
            with contextlib.closing(connection), contextlib.suppress(*NETWORK_ERRORS):
                connection.request("GET", f"/batches/{self.followed}/results?follow=true")
                for line in connection.getresponse():
                    if line.startswith(b'{"seq"') and line.endswith(b"\n"):
                        self.seen.append(line)
                    elif b'"summary"' in line:
                        return

    def wait_for_service(self, since, failed=None):
        """Returns the seconds until a coordinator other than `failed` had acknowledged a submission sent after `since`,
        and the server had received its POST."""

        def times():
            arrivals = {request.path.split("/")[1]: request.at for request in self.site.requests[-200:]}
            return [
                max(at, arrivals[name])
                for name, _, by, sent_at, at in self.acknowledged
                if sent_at > since and by is not failed and name in arrivals
            ]

        return min(wait_until(times, "service resumes")) - since

    def stop(self, active):
        self.is_stopping.set()
        for thread in self.threads:
            thread.join()

        def settle():
            if self.in_doubt:
                self.send(active, self.in_doubt.popleft())
            return not self.in_doubt

        wait_until(settle, "all submissions are acknowledged")


class Drill:
    """Two coordinators, two nodes, a primary and its synchronous replica, each in a network namespace of its own.

    A fault's method breaks something, waits until service resumes, repairs it, and returns the seconds without service.
    """

    def __init__(self, cleanup):
        self.network = network = Network()
        self.site = Site(self.respond, network.address)
        self.primary, self.replica = Database(network.add("db-1")), Database(network.add("db-2"))
        cleanup.callback(self.primary.close)
        cleanup.callback(self.replica.close)
        self.primary.create().sql("ALTER SYSTEM SET synchronous_standby_names = '*'; SELECT pg_reload_conf()")
        self.replica.replicate(self.primary)
        self.group = group = Group(url(self.primary, self.replica))
        cleanup.callback(group.close)
        self.coordinators = [group.coordinator(name, machine=network.add(name)) for name in ("a", "b")]
        for name in ("node-1", "node-2"):
            group.node(name, network.add(name))
        # The first member had nobody to join, and forgets its peers with its disk.
        self.coordinators[0].command += ["--join", group.members[-1].gossip]
        self.finished = {}

    @staticmethod
    async def respond(request):
        await asyncio.sleep(random.uniform(0, 0.6))
        # Differs between two runs of one task.
        return 200, str(request.at)

    def active(self):
        active = wait_until(lambda: next((each for each in self.coordinators if each.is_active()), None), "one serves")
        next(each for each in self.coordinators if each is not active).wait_until_standby()
        return active

    def run(self, name, fault):
        active = self.active()
        batch = active.submit(posts(self.site, name, ORDERS, key="shop", limit={"concurrency": 6}))
        self.clients = clients = Clients(self.coordinators, self.site, name, batch)
        wait_until(lambda: clients.seen and clients.acknowledged, "results arrive")
        time.sleep(random.uniform(0, 1))
        outage = getattr(self, fault)(active)

        active = self.active()
        results = active.final_results(batch)
        clients.stop(active)
        assert_ran_once(self.site, name, ORDERS, results)
        changed = [line for line in clients.seen if json.loads(line) not in results]
        assert not changed, f"a result that a client saw has changed: {changed[0]}"
        self.finished[batch] = results
        for small, batch, *_ in clients.acknowledged:
            assert_ran_once(self.site, small, 1, active.final_results(batch))
        for member in self.group.members:
            assert member.process.poll() is None, f"{member.name} has exited with {member.process.returncode}"
        return {"fault": fault, "outage_s": outage, "posts": ORDERS + len(clients.acknowledged)}

    def check_history(self):
        """On a coordinator that has nothing but the database."""
        for coordinator in self.coordinators:
            coordinator.stop(signal.SIGTERM)
        last = self.coordinators[0]
        shutil.rmtree(last.name)
        last.start()
        last.wait_until_active()
        for batch, results in self.finished.items():
            assert last.results(batch) == results, f"the results of {batch} have changed"
        twice = [path for path, count in collections.Counter(self.site.paths()).items() if count > 1]
        assert not twice, f"POSTs were sent twice: {twice}"

    def kill(self, active, how=signal.SIGKILL):
        begun = time.time()
        active.stop(how)
        outage = self.clients.wait_for_service(begun, active)
        if random.random() < 0.3:
            shutil.rmtree(active.name)
        active.start()
        return outage

    def sigterm(self, active):
        return self.kill(active, signal.SIGTERM)

    def freeze(self, active):
        active.process.send_signal(signal.SIGSTOP)
        outage = self.clients.wait_for_service(time.time(), active)
        time.sleep(random.uniform(0, 0.5))
        active.process.send_signal(signal.SIGCONT)
        return outage

    def partition(self, active):
        """From everything, or only from the database, so that the old coordinator still reaches the nodes."""
        if is_total := random.random() < 0.5:
            self.network.cut(active.machine)
        else:
            self.network.cut_path(active.machine, self.primary.machine)
        outage = self.clients.wait_for_service(time.time(), active)
        time.sleep(random.uniform(0, 2))
        if is_total:
            self.network.heal(active.machine)
        else:
            self.network.heal_path(active.machine, self.primary.machine)
        return outage

    def restart(self, _):
        """Of the database; the outage counts from its new start. Sometimes the lease expires meanwhile."""
        self.primary.stop(random.choice(["fast", "immediate"]))
        time.sleep(random.choice([0, 0, 7]))
        begun = time.time()
        self.primary.start()
        return self.clients.wait_for_service(begun)

    def promotion(self, _):
        """The new primary commits nothing until the old one is its synchronous replica, which the outage includes."""
        old, new = self.primary, self.replica
        self.network.cut(old.machine)
        begun = time.time()
        new.promote()
        old.stop()
        self.network.heal(old.machine)
        self.primary, self.replica = new, old.replicate(new)
        return self.clients.wait_for_service(begun)


if __name__ == "__main__":
    with contextlib.ExitStack() as stack:
        drill = Drill(stack)
        for number, fault in enumerate(sys.argv[1:]):
            print(f"{time.strftime('%H:%M:%S', time.gmtime())} round {number}: {fault}", file=sys.stderr, flush=True)
            print(json.dumps(drill.run(f"round{number}", fault)), flush=True)
        drill.check_history()
