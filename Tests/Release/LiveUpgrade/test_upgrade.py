"""Upgrades from the previous release under load, in the documented order and in the wrong ones. See ../upgrade."""

import asyncio
import collections
import contextlib
import os
import pathlib
import signal
import subprocess
import time

import pytest
from database import PASSWORD, Database, url
from group import Member, assert_ran_once, posts
from harness import ENVIRONMENT, Site
from machine import LOOPBACK, TIMEOUT_S, wait_until

OLD, NEW = os.environ["RELEASED_IGNAREO"], os.environ["IGNAREO"]
CAPACITY = 6
TASKS = 60
LEASE_S = 6
FIX = "all nodes first, and then the coordinators"

on_both_journals = pytest.mark.parametrize("fleet", ["files", "postgres"], indirect=True)
on_postgres = pytest.mark.parametrize("fleet", ["postgres"], indirect=True)


class Shop(Site):
    """Responds only while its gate is open, so that a test decides which tasks are running at each step."""

    def __init__(self):
        self.held = set()
        super().__init__(self.respond)

    async def respond(self, request):
        self.held.add(request.path)
        await asyncio.sleep(0.05)
        await self.gate.wait()
        self.held.discard(request.path)
        return 200, "ok"

    def close_gate(self):
        self.loop.call_soon_threadsafe(self.gate.clear)


class Process(Member):
    def __init__(self, program, role, name, flags):
        self.program, self.role, self.flags = program, role, flags
        super().__init__(role, name, flags, LOOPBACK, {"PGPASSWORD": PASSWORD})

    def start(self):
        self.command[0] = self.program
        super().start()

    def command_line(self, program):
        """The same member at the same addresses, as a service manager restarts it."""
        return [program, self.role, "--name", self.name, "--http", self.http, "--gossip", self.gossip, *self.flags]

    def restart(self, program):
        self.program, self.command = program, self.command_line(program)
        self.start()

    def terminate(self):
        assert self.stop(signal.SIGTERM) == 0

    def batch(self, batch):
        response = self.call(f"/batches/{batch}")
        assert response.status == 200, response
        return response.json

    def client(self, *words):
        """Runs a command of this coordinator's release against it."""
        return run(self.program, *words, "--coordinator", f"http://{self.http}")


class Fleet:
    """A cluster of the previous release: a coordinator, a standby if the journal is in a database, and two nodes."""

    def __init__(self, database):
        self.database, self.shop, self.members, self.batches = database, Shop(), [], {}

    def start(self):
        # A coordinator on files waits for its batches, which cannot end while the shop holds them or no node obeys.
        self.coordinator_flags = ["--drain-timeout", "2", *(["--journal", url(self.database)] if self.database else [])]
        self.active = self.add("coordinator", "main", "--data", "main", *self.coordinator_flags)
        self.standby = None
        if self.database:
            self.standby = self.add("coordinator", "standby", "--data", "standby", *self.coordinator_flags)
            self.standby.wait_until_standby()
        # A node whose results no coordinator collects drains until its timeout.
        node_flags = ["--capacity", str(CAPACITY), "--drain-timeout", "10"]
        self.nodes = [self.add("node", name, *node_flags, "--tag", f"name={name}") for name in "ab"]
        # A node is listed before the coordinator has claimed it.
        self.active.final_results(self.active.submit([{"task": "echo", "where": {"name": name}} for name in "ab"]))

    def add(self, role, name, *flags):
        joins = [word for member in self.members for word in ("--join", member.gossip)]
        self.members.append(Process(OLD, role, name, [*flags, *joins]))
        for member in self.members[:-1]:
            member.flags += ["--join", self.members[-1].gossip]
        return self.members[-1]

    def submit(self, count=TASKS, **fields):
        name = f"batch{len(self.batches)}"
        batch = self.active.submit(posts(self.shop, name, count, **fields))
        self.batches[batch] = name, count
        return batch

    def load(self, **fields):
        """Fills the nodes of the coordinator's release with POSTs that the shop holds, and queues more."""
        self.shop.close_gate()
        # A limit brings in the leases between the coordinator and the nodes.
        self.submit(10, key="shop", limit={"concurrency": 2}, **fields)
        batch = self.submit(**fields)
        slots = CAPACITY * sum(node.program == self.active.program for node in self.nodes)
        wait_until(lambda: len(self.shop.held) >= slots, "the nodes are full")
        assert self.active.batch(batch)["queued"] > 0
        return batch

    def replace(self, node):
        node.process.send_signal(signal.SIGTERM)
        wait_until(lambda: node.call("/readyz").status != 200, f"{node.name} drains")
        self.shop.open_gate()
        assert node.process.wait(TIMEOUT_S) == 0
        node.restart(NEW)

    def replace_nodes_under_load(self):
        """Returns the last batch, which the old coordinator cannot finish."""
        for node in self.nodes:
            batch = self.load()
            self.replace(node)
        return batch

    def stop_coordinators(self):
        for coordinator in filter(None, [self.standby, self.active]):
            coordinator.terminate()

    def start_new_coordinators(self):
        self.active.restart(NEW)
        self.active.wait_until_active()
        if self.standby:
            self.standby.restart(NEW)
            self.standby.wait_until_standby()

    def assert_each_task_ran_once(self):
        self.shop.open_gate()
        for batch, (name, count) in self.batches.items():
            results = self.active.final_results(batch)
            assert_ran_once(self.shop, name, count, results)
            assert [result for result in results if result["attempts"] != 1] == []

    def schema(self):
        return int(self.database.sql("SELECT max(version) FROM ignareo_schema"))

    def election(self):
        """Grows whenever a coordinator takes the lease."""
        return int(self.database.sql("SELECT election FROM ignareo_journals"))

    def dump(self):
        """Without `restrict` and `unrestrict`, whose key is random."""
        return [line for line in self.database.dump("ignareo").splitlines() if "restrict " not in line[:12]]

    def close(self):
        for member in self.members:
            member.stop()
            # pytest shows this only for a failed test.
            print(f"== {member.name}\n{member.log[-6000:]}")
        Site.close_all()


@pytest.fixture
def fleet(request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with contextlib.ExitStack() as stack:
        database = stack.enter_context(contextlib.closing(Database())).create() if request.param == "postgres" else None
        fleet = stack.enter_context(contextlib.closing(Fleet(database)))
        fleet.start()
        yield fleet


def run(*command):
    environment = {**ENVIRONMENT, "PGPASSWORD": PASSWORD}
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)


def unwrapped(text):
    return " ".join(text.split())


def refusal(command):
    """The message of a coordinator that must not start."""
    done = run(*command)
    assert (done.returncode > 0, done.stdout) == (True, ""), done
    return unwrapped(done.stderr)


def files(directory):
    """Without `lock`, in which each process leaves its ID before it reads the format."""
    paths = [path for path in pathlib.Path(directory).rglob("*") if path.name != "lock"]
    return {path: path.is_file() and path.read_bytes() for path in paths}


@on_both_journals
def test_by_the_steps_each_task_runs_once(fleet):
    interrupted = fleet.replace_nodes_under_load()

    untouched = fleet.submit()
    for batch in (interrupted, untouched):
        wait_until(lambda b=batch: FIX in fleet.active.batch(b).get("detail", ""), "a new node has refused the batch")
        wait_until(lambda b=batch: FIX in unwrapped(fleet.active.client("why", b).stdout), "`why` quotes the node")
    wait_until(lambda: fleet.active.batch(untouched)["queued"] == TASKS, "the refused tasks are queued")
    assert not [path for path in fleet.shop.paths() if path.startswith(f"/{fleet.batches[untouched][0]}/")]

    fleet.stop_coordinators()
    fleet.start_new_coordinators()
    fleet.assert_each_task_ran_once()

    if fleet.standby:
        fleet.load()
        fleet.active.terminate()
        fleet.active = fleet.standby
        fleet.active.wait_until_active()
        fleet.assert_each_task_ran_once()


@on_both_journals
def test_paused_batches_resume_after_the_upgrade(fleet):
    def set_paused(is_paused):
        for batch in fleet.batches:
            assert fleet.active.call(f"/batches/{batch}", {"paused": is_paused}, "PATCH").status == 200

    last = fleet.load()
    set_paused(True)
    fleet.shop.open_gate()
    wait_until(lambda: not any(fleet.active.batch(batch)["running"] for batch in fleet.batches), "nothing runs")
    received = fleet.shop.paths()
    assert fleet.active.batch(last)["queued"] > 0

    for node in fleet.nodes:
        fleet.replace(node)
    fleet.stop_coordinators()
    fleet.start_new_coordinators()
    fleet.active.final_results(fleet.active.submit([{"task": "echo"}]))
    assert fleet.shop.paths() == received

    set_paused(False)
    fleet.assert_each_task_ran_once()


@on_both_journals
def test_with_the_coordinator_first_no_post_is_sent_twice(fleet):
    shop, active = fleet.shop, fleet.active
    repeatable = active.submit([{"task": "http", "args": {"url": f"{shop.url}/get/{index}"}} for index in range(3)])
    shop.wait_for(3)
    # The new coordinator also waits for the tasks' extension, which is as long as their timeout.
    last = fleet.load(timeout_s=40)
    fleet.stop_coordinators()
    active.flags += ["--grace", "3"]
    fleet.start_new_coordinators()

    def incompatible_nodes():
        nodes = active.call("/nodes").json["nodes"]
        return {n["name"] for n in nodes if n.get("problem_severity") == "error" and FIX in n["problem"]}

    wait_until(lambda: incompatible_nodes() == {"a", "b"}, "/nodes lists the old nodes with an error")
    doctor = active.client("doctor")
    assert doctor.returncode == 1, doctor
    assert "a, b have a problem" in doctor.stdout
    assert FIX in unwrapped(doctor.stdout)

    wait_until(lambda: active.batch(last)["unknown"] > 0 and not active.batch(last)["running"], "the nodes are lost")
    queued = fleet.submit()
    for batch in (repeatable, last, queued):
        wait_until(lambda b=batch: FIX in active.batch(b).get("detail", ""), "the batch names the cause")
        assert FIX in unwrapped(active.client("why", batch).stdout)
    assert active.batch(queued)["queued"] == TASKS

    for node in fleet.nodes:
        fleet.replace(node)
    assert [result["status"] for result in active.final_results(repeatable)] == ["ok"] * 3
    results = {batch: active.final_results(batch) for batch in fleet.batches}
    arrivals = collections.Counter(request.path for request in shop.requests if request.method == "POST")
    assert set(arrivals.values()) == {1}, arrivals.most_common(5)
    for batch, (name, count) in fleet.batches.items():
        assert sorted(result["index"] for result in results[batch]) == list(range(count))
        for result in results[batch]:
            has_arrived = f"/{name}/{result['index']}" in arrivals
            assert result["status"] == "unknown" or (result["status"] == "ok" and has_arrived), result
    assert any(result["status"] == "ok" for result in results[last])
    assert_ran_once(shop, *fleet.batches[queued], results[queued])


@on_postgres
def test_a_new_standby_first_disturbs_nothing(fleet):
    fleet.load()
    election = fleet.election()
    addresses = ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--join", fleet.active.gossip]
    additional = refusal([NEW, "coordinator", "--data", "additional", *addresses, *fleet.coordinator_flags])
    fleet.standby.terminate()
    in_place = refusal(fleet.standby.command_line(NEW))
    for message in (additional, in_place):
        assert f"http://{fleet.active.http} still runs" in message
        assert "Upgrade all nodes first. Then stop all standbys and the active coordinator" in message
    assert (fleet.schema(), fleet.election(), fleet.active.is_active()) == (1, election, True)

    fleet.standby.restart(OLD)
    fleet.standby.wait_until_standby()
    fleet.active.terminate()
    fleet.active = fleet.standby
    fleet.active.wait_until_active()
    fleet.assert_each_task_ran_once()


@on_postgres
def test_a_forgotten_old_standby_never_takes_over(fleet):
    fleet.replace_nodes_under_load()
    forgotten, fleet.standby = fleet.standby, None
    forgotten.process.send_signal(signal.SIGSTOP)
    fleet.stop_coordinators()
    fleet.start_new_coordinators()
    forgotten.process.send_signal(signal.SIGCONT)

    fleet.load()
    fleet.stop_coordinators()
    before = fleet.dump()
    # No event announces that nothing happens. The lease is free, so a standby that could take it would at once.
    deadline = time.monotonic() + LEASE_S + 2
    while time.monotonic() < deadline:
        assert not forgotten.is_active()
        time.sleep(0.2)
    assert fleet.dump() == before

    fleet.start_new_coordinators()
    fleet.assert_each_task_ran_once()


@on_postgres
def test_the_migration_waits_for_the_lease_of_a_killed_coordinator(fleet):
    fleet.replace_nodes_under_load()
    fleet.standby.terminate()
    fleet.active.stop(signal.SIGKILL)
    expiry = fleet.database.sql("SELECT expires FROM ignareo_journals WHERE expires > clock_timestamp()")
    assert expiry, "the lease should outlive its holder"

    fleet.active.restart(NEW)
    assert (fleet.database.sql(f"SELECT clock_timestamp() > '{expiry}'"), fleet.schema()) == ("t", 2)
    fleet.active.wait_until_active()
    fleet.assert_each_task_ran_once()


@on_both_journals
def test_the_old_release_refuses_upgraded_data(fleet):
    fleet.replace_nodes_under_load()
    fleet.stop_coordinators()
    fleet.start_new_coordinators()
    fleet.load()
    fleet.stop_coordinators()

    directory, dump = files("main"), fleet.database and fleet.dump()
    assert "contains 'ignareo journal 2'" in refusal(fleet.active.command_line(OLD))
    assert files("main") == directory
    if fleet.database:
        # With an empty directory, only the database can stop it.
        command = fleet.active.command_line(OLD)
        command[command.index("--data") + 1] = "empty"
        assert "upgrade Ignareo, or use another database" in refusal(command)
        assert fleet.dump() == dump

    fleet.start_new_coordinators()
    fleet.assert_each_task_ran_once()
