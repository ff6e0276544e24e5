"""A member's `resources`, compared with what the kernel and `df` say."""

import json
import os
import pathlib
import re
import shlex
import sys
import time

import pytest
from harness import ignareo, until, write

PACKAGE = pathlib.Path(__file__).resolve().parents[3] / "Cluster/python"
MIB = 1 << 20
WORKER = """
def compute():
    held = b"x" * (200 << 20)
    open("computing", "w").close()
    while held:
        pass
"""


def family(pid):
    """The fields of /proc/PID/stat after the name, for a process and its descendants."""
    table = {}
    for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
        try:
            table[int(path.parent.name)] = path.read_text().rpartition(")")[2].split()
        except OSError:
            continue
    found = [pid]
    for parent in found:
        found += [child for child, fields in table.items() if int(fields[1]) == parent]
    return [table[member] for member in found]


def cpu_seconds(pid):
    return sum(int(ticks) for fields in family(pid) for ticks in fields[11:15]) / os.sysconf("SC_CLK_TCK")


def test_cpu_and_memory_include_a_python_worker(cluster):
    write("heavy.py", [WORKER])
    command = shlex.join(["env", f"PYTHONPATH={PACKAGE}", sys.executable, "-m", "ignareo", "work", "heavy.py:compute"])
    main = cluster(nodes=0)
    flags = "--name", "n", "--worker", f"compute=exec {command}", "--worker-processes", "compute=1"
    node, ready = main.member("node", "--join", main.gossip, *flags)
    main.call("/batches", {"tasks": [{"task": "compute", "timeout_s": 600}]})
    until(pathlib.Path("computing").exists)

    def resources():
        return json.loads(main.call("/nodes/n")[1]).get("resources")

    def next_sample():
        until(resources)
        previous = resources()
        until(lambda: resources() not in (previous, None))
        return time.monotonic(), cpu_seconds(node.pid)

    (start, before), (end, after) = next_sample(), next_sample()
    reported = resources()
    assert reported["cpu"] == pytest.approx((after - before) / (end - start), rel=0.4)
    assert reported["cpu_limit"] <= len(os.sched_getaffinity(0))
    resident = sum(int(fields[21]) for fields in family(node.pid)) * os.sysconf("SC_PAGE_SIZE")
    assert 200 * MIB < reported["memory_bytes"] == pytest.approx(resident, rel=0.1)
    machine = int(re.search(r"MemTotal: +(\d+)", pathlib.Path("/proc/meminfo").read_text())[1]) << 10
    assert resident < reported["memory_limit_bytes"] <= machine

    metrics = main.call("/metrics", base=f"http://{ready['http']}")[1]
    assert float(re.search(r"^ignareo_memory_bytes (.*)", metrics, re.MULTILINE)[1]) > 200 * MIB
    assert json.loads(main.call("/nodes?order=memory&limit=1")[1])["nodes"][0]["name"] == "n"
    for view in "nodes", "top":
        shown = ignareo(view, "--coordinator", main.url).stdout
        assert re.search(r"^n .* \d\.\d\d +\d{3}\.\d MB", shown, re.MULTILINE)


def test_a_nearly_full_store_is_a_warning_everywhere(cluster, processes):
    main, host = cluster(nodes=0), processes.machine()
    host.shell(f"mkdir disk; mount -t tmpfs -o size=10m tmpfs disk; head -c {10 * MIB - 8192} /dev/zero > disk/ballast")
    processes.member("node", "--name", "n", "--store", "files=disk", "--join", main.gossip, on=host.enter)

    def node():
        return json.loads(main.call("/nodes/n")[1])

    def agrees_with_df():
        df = host.run("df", "-B1", "--output=avail,size", "disk")
        expected = dict(zip(("free_bytes", "total_bytes"), map(int, df.split()[-2:]), strict=True))
        return node().get("resources", {}).get("stores") == {"files": expected}

    until(agrees_with_df)
    problem = node()["problem"]
    assert "'files' has less than 2%" in problem
    for command in "nodes", "doctor":
        shown = ignareo(command, "--coordinator", main.url)
        assert problem in " ".join((shown.stdout + shown.stderr).split())
    assert node()["problem_severity"] == "warning"
    batch = json.loads(main.call("/batches", {"tasks": [{"task": "echo"}]})[1])["id"]
    assert json.loads(main.call(f"/batches/{batch}/results?follow=true")[1])["node"] == "n"
    host.shell("rm disk/ballast")
    until(agrees_with_df)
    assert "problem" not in node()
