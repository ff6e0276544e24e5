"""Replacing a member, or pressing Ctrl-C, fails no task."""

import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import time
import urllib.request

import pytest
from harness import PROGRAM, TIMEOUT_S, Site, finish, ignareo, post, results, start, until, write
from namespaces import debian_hosts

WORKER = """
import json, pathlib, sys, time
for line in sys.stdin:
    with open("debits", "a") as debits:
        debits.write("debit\\n")
    while not pathlib.Path("finish").exists():
        time.sleep(0.02)
    print(json.dumps({"id": json.loads(line)["id"], "value": "transferred"}), flush=True)
"""
TRANSFER = {"task": "transfer"}
ENDLESS = "transfer=trap '' TERM; read task; while :; do touch working; sleep 0.1; done"
LOOP = 'while :; do : > "$1"; sleep 0.1; done'
# After a suspend, only the boot clock shows that time has passed.
SUSPEND = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now) {
  static int (*original)(clockid_t, struct timespec *);
  if (!original) original = dlsym(RTLD_NEXT, "clock_gettime");
  int result = original(clock, now);
  if (clock == CLOCK_BOOTTIME && access("resumed", F_OK) == 0) now->tv_sec += 600;
  return result;
}
"""


def worker():
    return "--worker", f"transfer={sys.executable} {write('worker.py', [WORKER])}"


class Shop(Site):
    """Has no stock, and holds each payment, until it opens."""

    def __init__(self):
        super().__init__(self.respond)

    async def respond(self, request):
        if request.path == "/pay":
            await self.gate.wait()
        return 200, {"available": self.gate.is_set()}

    def buyer(self, number):
        condition = {"from": "item.json", "pointer": "/available", "equals": True}
        steps = [
            {"post": f"{self.url}/login", "repeatable": True},
            {"poll": {"get": f"{self.url}/item/{number}", "as": "item"}, "every_s": 0.5, "until": condition},
            {"post": f"{self.url}/orders/{number}"},
        ]
        return {"task": "flow", "args": {"steps": steps}}

    def payment(self):
        return json.loads(post(f"{self.url}/pay"))

    def wait_for_paths(self, count):
        until(lambda: len(set(self.paths())) >= count)

    def writes(self):
        return sorted(path for path in self.paths() if path.startswith(("/orders", "/pay")))


def submit(main, tasks):
    return json.loads(main.call("/batches", {"tasks": tasks})[1])["id"]


def status(main, batch):
    return json.loads(main.call(f"/batches/{batch}")[1])


def outcomes(main, batch):
    return results(main.call(f"/batches/{batch}/results?follow=true")[1])


def last_touch(name):
    return pathlib.Path(name).stat().st_mtime


def stop_tree(pid):
    """Stops a process and its descendants, as `docker pause` does, and yields their IDs."""
    with contextlib.suppress(ProcessLookupError, FileNotFoundError):
        os.kill(pid, signal.SIGSTOP)
        yield pid
        for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
            for child in children.read_text().split():
                yield from stop_tree(int(child))


def read_until(process, text):
    return next(line for line in process.stderr if text in line)


def test_a_rolling_replacement_with_default_flags_fails_no_task(cluster):
    main, shop = cluster(nodes=0), Shop()
    flags = {name: ("node", "--join", main.gossip, "--name", name, *worker()) for name in "ab"}
    old = {name: main.member(*flags[name])[1] for name in "ab"}
    batch = submit(main, [*map(shop.buyer, range(8)), shop.payment(), TRANSFER])
    shop.wait_for_paths(10)
    until(pathlib.Path("debits").exists)
    drains = [start("drain", name, "--wait", "--coordinator", main.url) for name in "ab"]
    # Only the buyers leave after 30 s.
    until(lambda: status(main, batch)["queued"] == 8)
    assert status(main, batch)["running"] == 2
    shop.open_gate()
    write("finish", [])
    said = ""
    for name, drain in zip("ab", drains, strict=True):
        done = finish(drain)
        assert done.returncode == 0, done.stderr
        said += done.stderr
        main.member(*flags[name], http=old[name]["http"], gossip=old[name]["gossip"])
    assert re.search(r"is waiting for \d+ tasks? in flight, for .* at most", said)
    assert re.search(r"drain_waiting .*tasks=\d+ at_most_until=", pathlib.Path("log").read_text())
    assert [(result["status"], result["attempts"]) for result in outcomes(main, batch)] == [("ok", 1)] * 10
    assert shop.writes() == [*(f"/orders/{number}" for number in range(8)), "/pay"]
    assert pathlib.Path("debits").read_text() == "debit\n"


def test_a_flow_that_is_cut_off_names_its_last_write(cluster):
    main, shop = cluster(node_flags=("--drain-timeout", "0.1")), Shop()
    batch = submit(main, [{"task": "flow", "args": {"steps": [{"post": f"{shop.url}/pay"}]}}])
    shop.wait_for(1)
    main.members[1].terminate()
    [result] = outcomes(main, batch)
    assert result["status"] == "unknown"
    assert f"/args/steps/0 (POST {shop.url}/pay)" in result["error"]["message"]


def test_a_member_waits_for_a_port_that_is_in_use():
    with socket.create_server(("127.0.0.1", 0)) as holder:
        node = start("node", "--http", f"127.0.0.1:{holder.getsockname()[1]}", "--gossip", "127.0.0.1:0")
        read_until(node, "port_in_use")
    assert json.loads(node.stdout.readline())["event"] == "ready"
    node.terminate()
    assert finish(node).returncode == 0


@pytest.mark.parametrize("second_signal", [False, True])
def test_run_waits_for_writes_and_a_rerun_starts_the_waiting_flows_again(second_signal):
    shop = Shop()
    paying = {"task": "flow", "args": {"steps": [{"post": f"{shop.url}/pay"}]}}
    write("tasks.ndjson", map(json.dumps, [paying, *map(shop.buyer, range(3))]))
    command = "run", "tasks.ndjson", "--limit", "none", "-o", "out.ndjson"
    job = start(*command)
    shop.wait_for_paths(5)
    job.send_signal(signal.SIGINT)
    assert re.search("waiting for 1 task .* at most.*second Ctrl-C .* unknown", read_until(job, "waiting for"))
    if second_signal:
        job.send_signal(signal.SIGINT)
        job.wait(TIMEOUT_S)
    shop.open_gate()
    assert (finish(job).returncode, shop.writes()) == (130, ["/pay"])
    ignareo(*command)
    statuses = [result["status"] for result in results(pathlib.Path("out.ndjson").read_text())]
    assert statuses == ["unknown" if second_signal else "ok", "ok", "ok", "ok"]
    assert shop.writes() == ["/orders/0", "/orders/1", "/orders/2", "/pay"]


def test_a_killed_run_starts_the_flows_again_that_had_not_written():
    shop = Shop()
    write("tasks.ndjson", [json.dumps(shop.buyer(0))])
    job = start("run", "tasks.ndjson", "-o", "out.ndjson")
    shop.wait_for_paths(2)
    job.kill()
    finish(job)
    shop.open_gate()
    assert (ignareo("run", "tasks.ndjson", "-o", "out.ndjson").returncode, shop.writes()) == (0, ["/orders/0"])


def test_up_stores_the_last_results_and_keeps_the_queued_tasks():
    shop = Shop()
    write("tasks.ndjson", [json.dumps(shop.payment())] * 3)
    command = "up", "--nodes", "1", "--http-port", "0"
    up = start(*command, env={"IGNAREO_CAPACITY": "1"})
    try:
        url = json.loads(up.stdout.readline())["coordinator"]
        batch = json.loads(ignareo("submit", "tasks.ndjson", "--detach", "--json", "--coordinator", url).stdout)["id"]
        shop.wait_for(1)
        up.send_signal(signal.SIGINT)
        assert re.search("waiting for 1 task .* at most.*second Ctrl-C .* unknown", read_until(up, "waiting for"))
        shop.open_gate()
        assert (finish(up).returncode, shop.writes()) == (0, ["/pay"])
        up = start(*command)
        url = json.loads(up.stdout.readline())["coordinator"]
        done = ignareo("results", batch, "--follow", "--coordinator", url)
        assert ([result["status"] for result in results(done.stdout)], len(shop.writes())) == (["ok"] * 3, 3)
    finally:
        up.kill()


@pytest.mark.parametrize("flags", [(), ("--drain-timeout", "7.0")])
def test_up_passes_on_a_drain_timeout_only_if_it_is_given(flags):
    up = start("up", "--nodes", "1", "--http-port", "0", *flags)
    try:
        up.stdout.readline()
        children = [file.read_text() for file in pathlib.Path(f"/proc/{up.pid}/task").glob("*/children")]
        commands = [pathlib.Path(f"/proc/{pid}/cmdline").read_text().split("\0") for pid in " ".join(children).split()]
        [node] = [words for words in commands if "node" in words]
        assert tuple(word for word in node if word in ("--drain-timeout", "7.0")) == flags
    finally:
        up.terminate()
        finish(up)


@pytest.mark.parametrize(
    ("file", "pattern", "unit_s"),
    [
        ("packaging/ignareo-node.service", r"TimeoutStopSec=(\d+)\n", 1),
        ("kubernetes/nodes.yaml", r"terminationGracePeriodSeconds: (\d+)\n", 1),
        ("compose.yaml", r"(?s)\n  node:.*?stop_grace_period: (\d+)m\n", 60),
        ("compose-failover.yaml", r"(?s)\n  node:.*?stop_grace_period: (\d+)m\n", 60),
    ],
)
def test_a_shipped_stop_timeout_outlasts_a_task_of_an_hour(file, pattern, unit_s):
    text = (pathlib.Path(__file__).parents[3] / "Cluster" / file).read_text()
    assert int(re.search(pattern, text)[1]) * unit_s >= 65 * 60


def start_transfer(cluster, node_grace="1"):
    main = cluster(node_flags=("--grace", node_grace, *worker()), coordinator_flags=("--grace", "1"))
    batch = submit(main, [TRANSFER])
    until(pathlib.Path("debits").exists)
    return main, batch


def wait_for_log(event):
    until(lambda: event in pathlib.Path("log").read_text())


@pytest.mark.parametrize("drains", [False, True])
def test_a_started_job_outlives_its_coordinator(cluster, drains):
    main, batch = start_transfer(cluster)
    node = main.members[1]
    main.coordinator.kill()
    wait_for_log("shard_extended")
    if drains:
        node.terminate()
        wait_for_log("member_suspect")
    write("finish", [])
    if drains:
        wait_for_log("drain_awaits_coordinator")
    main.restart_coordinator()
    assert outcomes(main, batch)[0]["status"] == "ok"
    assert not drains or node.wait(TIMEOUT_S) == 0


@pytest.mark.parametrize(("grace", "freezes_after"), [(1, None), (20, 33)])
def test_a_job_on_a_node_that_is_cut_off_has_stopped_when_it_is_unknown(processes, grace, freezes_after):
    first, second = debian_hosts(processes, 2)

    def member(role, host, ip, *flags):
        addresses = "--http", f"{ip}:55555", "--gossip", f"{ip}:7946"
        flags = "--name", role, "--insecure", "--grace", str(grace), *flags
        processes.member(role, *flags, on=host.enter, defaults=addresses)

    member("coordinator", first, "10.9.0.1", "--data", "data")
    member("node", second, "10.9.0.2", "--join", "10.9.0.1", "--worker", ENDLESS)
    node = processes.started[-1]
    command = [*first.enter, PROGRAM, "run", "-o", "-", write("tasks.ndjson", [json.dumps(TRANSFER)])]
    with subprocess.Popen([*command, "--coordinator", "10.9.0.1:55555"], stdout=subprocess.PIPE, text=True) as job:
        until(pathlib.Path("working").exists)
        second.shell("ip link set eth0 down")
        cut = time.time()
        if freezes_after:
            # The node gets only the rest of its grace period.
            until(lambda: last_touch("working") > cut + freezes_after)
            node.send_signal(signal.SIGSTOP)
        assert results(finish(job).stdout)[0]["status"] == "unknown"
    assert last_touch("working") < min(time.time() - 1, cut + grace + 27)


def test_a_frozen_node_sends_no_write_of_a_task_that_is_unknown(cluster):
    flags = "--grace", "1"
    main, shop = cluster(node_flags=(*flags, "--capacity", "3"), coordinator_flags=flags), Shop()
    steps = [{"get": f"{shop.url}/item"}, {"sleep_s": 10}, {"post": f"{shop.url}/orders"}]
    batch = submit(main, [{"task": "flow", "args": {"steps": steps}}] * 2)
    shop.wait_for(2)
    main.members[1].send_signal(signal.SIGSTOP)
    # This one waits in the node's socket.
    late = submit(main, [shop.payment()])
    assert [result["status"] for result in outcomes(main, batch) + outcomes(main, late)] == ["unknown"] * 3
    main.members[1].send_signal(signal.SIGCONT)
    assert outcomes(main, submit(main, [{"task": "sleep", "args": {"seconds": 0.5}}]))[0]["status"] == "ok"
    assert shop.writes() == []


def test_a_freeze_across_the_end_of_the_grace_period_costs_no_extension(cluster):
    main, shop = cluster(node_flags=("--grace", "15", *worker())), Shop()
    batch = submit(main, [TRANSFER, {**shop.payment(), "timeout_s": 2}])
    until(pathlib.Path("debits").exists)
    main.coordinator.kill()
    time.sleep(13)
    main.members[1].send_signal(signal.SIGSTOP)
    time.sleep(12)
    main.members[1].send_signal(signal.SIGCONT)
    wait_for_log("shard_extended")
    write("finish", [])
    main.restart_coordinator()
    assert {result["index"]: result["status"] for result in outcomes(main, batch)}[0] == "ok"


def test_a_frozen_node_loses_only_the_worker_processes_of_its_unknown_tasks(cluster):
    late_child = "stray=read task; touch started; until [ -e frozen ]; do sleep 0.1; done; setsid sh loop.sh child"
    write("loop.sh", [LOOP])
    flags = "--grace", "1", *worker(), "--worker-processes", "transfer=1", "--worker", late_child
    main = cluster(node_flags=flags, coordinator_flags=("--grace", "1"))
    node, url = main.members[1], f"http://{main.nodes[0]}"
    # The process that runs the direct task has run one for the coordinator before.
    write("finish", [])
    assert outcomes(main, submit(main, [TRANSFER]))[0]["status"] == "ok"
    pathlib.Path("finish").unlink()
    direct = json.loads(main.call("/tasks", TRANSFER, base=url)[1])["tasks"][0]["id"]
    batch = submit(main, [{"task": "stray"}])
    until(lambda: pathlib.Path("started").exists() and pathlib.Path("debits").read_text() == "debit\n" * 2)
    node.send_signal(signal.SIGSTOP)
    write("frozen", [])
    assert outcomes(main, batch)[0]["status"] == "unknown"
    assert time.time() - last_touch("child") > 1
    node.send_signal(signal.SIGCONT)
    wait_for_log("node_stalled")
    write("finish", [])
    assert json.loads(main.call(f"/tasks/{direct}?wait=30", base=url)[1])["status"] == "ok"


def test_a_worker_that_is_paused_with_its_node_never_resumes_once_its_task_is_unknown(cluster):
    write("loop.sh", [LOOP])
    both = "transfer=read task; setsid sh loop.sh child & sh loop.sh working"
    main = cluster(node_flags=("--grace", "1", "--worker", both), coordinator_flags=("--grace", "1"))
    batch = submit(main, [TRANSFER])
    until(pathlib.Path("child").exists)
    began = time.time()
    until(lambda: last_touch("child") > began + 3)
    paused = list(stop_tree(main.members[1].pid))
    try:
        assert outcomes(main, batch)[0]["status"] == "unknown"
        unknown = time.time()
    finally:
        for pid in reversed(paused):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
    assert outcomes(main, submit(main, [{"task": "sleep", "args": {"seconds": 0.5}}]))[0]["status"] == "ok"
    assert max(last_touch("working"), last_touch("child")) < unknown - 1


@pytest.mark.parametrize("timeout", [60, 1])
def test_a_task_that_cannot_be_cancelled_does_not_outlive_its_grace_period_for_a_neighbor(cluster, timeout):
    deaf = """transfer=echo '{"hello":{"cancel":true}}'; read one; read two; sh loop.sh working"""
    write("loop.sh", [LOOP])
    sizes = "--worker-processes", "transfer=1", "--worker-tasks", "transfer=2"
    main = cluster(node_flags=("--grace", "5", "--worker", deaf, *sizes))
    url = f"http://{main.nodes[0]}"
    main.call("/tasks", TRANSFER, base=url)
    # The node has no evidence of what became of this sender.
    query = "id=00000000-0000-7000-8000-000000000001&coordinator=test&epoch=1&term=1&messages=19"
    body = json.dumps({"index": 0, "attempt": 1, "timeout_s": timeout, **TRANSFER}).encode() + b"\n"
    request = urllib.request.Request(f"{url}/shards?{query}", body, {"Content-Type": "application/x-ndjson"})
    with urllib.request.urlopen(request, timeout=TIMEOUT_S):
        until(pathlib.Path("working").exists)
    cut = time.time()
    until(lambda: time.time() - last_touch("working") > 2)
    assert last_touch("working") < cut + 5 + 27


@pytest.mark.parametrize("has_own_machine", [False, True])
def test_a_suspended_node_continues_only_if_its_coordinator_slept_too(cluster, processes, has_own_machine):
    main, shop = cluster(nodes=0), Shop()
    subprocess.run(["clang", "-shared", "-fPIC", "-o", "clock.so", "-xc", "-"], input=SUSPEND, text=True, check=True)
    machine = processes.machine()
    if has_own_machine:
        machine.shell("echo other > boot; mount --bind boot /proc/sys/kernel/random/boot_id")
    prefix = [*machine.enter, "env", f"LD_PRELOAD={pathlib.Path('clock.so').resolve()}"]
    processes.member("node", "--join", main.gossip, *worker(), "--worker-processes", "transfer=1", on=prefix)
    steps = [{"get": f"{shop.url}/pay"}, {"post": f"{shop.url}/orders"}]
    batch = submit(main, [{"task": "flow", "repeatable": False, "args": {"steps": steps}}, TRANSFER])
    shop.wait_for(1)
    until(pathlib.Path("debits").exists)
    write("resumed", [])
    shop.open_gate()
    if has_own_machine:
        wait_for_log("node_stalled")
    else:
        write("finish", [])
    statuses = [result["status"] for result in outcomes(main, batch)]
    assert (statuses, shop.paths().count("/orders")) == ((["unknown"] * 2, 0) if has_own_machine else (["ok"] * 2, 1))
    assert pathlib.Path("debits").read_text() == "debit\n"


@pytest.mark.parametrize("ending", ["return", "exit", "successor", "cancel"])
def test_a_restarted_coordinator_waits_for_the_extension_on_a_silent_node(cluster, ending):
    main, batch = start_transfer(cluster, node_grace="60")
    node = main.members[1]
    until(pathlib.Path("data/peers").exists)
    node.send_signal(signal.SIGSTOP)
    main.restart_coordinator()
    until(lambda: 0 < status(main, batch).get("silent_node", {}).get("unknown_in_s", 0) < 3_626)
    assert status(main, batch)["silent_node"]["unknown_in_s"] > 3_500
    assert "extension" in ignareo("why", batch, "--coordinator", main.url).stdout
    if ending == "return":
        write("finish", [])
        node.send_signal(signal.SIGCONT)
    elif ending == "exit":
        node.kill()
    elif ending == "successor":
        # The coordinator must not see the port refuse connections in between.
        main.coordinator.kill()
        node.kill()
        node.wait()
        address = pathlib.Path("data/peers").read_text().splitlines()[1].split()[0]
        main.member("node", "--name", "successor", "--join", main.gossip, gossip=address)
        main.restart_coordinator()
    else:
        main.call(f"/batches/{batch}", method="DELETE")
    assert outcomes(main, batch)[0]["status"] == ("ok" if ending == "return" else "unknown")


def test_the_extension_of_an_inherited_task_is_as_long_as_its_timeout(cluster):
    main, shop = cluster(coordinator_flags=("--grace", "1")), Shop()
    batch = submit(main, [{**shop.payment(), "timeout_s": 200}])
    shop.wait_for(1)
    main.members[1].send_signal(signal.SIGSTOP)
    main.restart_coordinator()
    until(lambda: 200 < status(main, batch).get("silent_node", {}).get("unknown_in_s", 0) <= 228)
