"""A user's program is both the client and the three nodes of a secured cluster."""

import contextlib
import json
import subprocess
import threading

import harness
import pytest
from harness import Cluster, ignareo, until

TIMEOUT_S = 300


@pytest.fixture
def cluster(programs, monkeypatch):
    ignareo("certs", "init", "ca")
    ignareo("certs", "issue", "boss", "node-*", "--host", "127.0.0.1", "--secure", "ca")
    with contextlib.closing(Cluster(nodes=0, coordinator_flags=("--secure", "ca/boss", "--name", "boss"))) as cluster:
        cluster.variables = {"IGNAREO_COORDINATOR": cluster.url.removeprefix("http://"), "IGNAREO_SECURE": "ca"}
        with monkeypatch.context() as patch:
            patch.setattr(harness, "PROGRAM", programs / "Client")
            for number in range(3):
                flags = ("--join", cluster.gossip, "--secure", "ca/node-any", "--name", f"node-{number}")
                cluster.member(*flags, env=cluster.variables)
        yield cluster


@pytest.fixture
def client(cluster, programs):
    """Runs the client, and yields each line of its output. After a line, a client that has paused continues."""

    def lines(*words):
        environment = {**harness.ENVIRONMENT, **cluster.variables}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        with subprocess.Popen([programs / "Client", *words], env=environment, bufsize=0, **pipes) as process:
            deadline = threading.Timer(TIMEOUT_S, process.kill)
            deadline.start()
            try:
                for line in process.stdout:
                    yield line.decode().strip()
                    with contextlib.suppress(BrokenPipeError):
                        process.stdin.write(b"\n")
                assert process.wait() == 0
            finally:
                deadline.cancel()
                process.kill()

    return lines


def command(cluster, *words):
    return ignareo(*words, "--secure", "ca", "--coordinator", cluster.variables["IGNAREO_COORDINATOR"], "--json")


def batches(cluster):
    return json.loads(command(cluster, "batches").stdout)["batches"]


def test_each_result_arrives_once_although_the_coordinator_is_killed(cluster, client):
    lines = client("batch", "100000")
    for step in ("uploading", "reading"):
        assert next(lines) == step
        cluster.restart_coordinator()
    summary, _ = lines
    assert summary == "100000 of 100000 on 3 nodes"
    assert [batch["total"] for batch in batches(cluster)] == [100000]


def test_a_slow_reader_of_a_million_results_needs_little_memory(cluster, client):
    lines = client("batch", "1000000")
    assert [next(lines), next(lines)] == ["uploading", "reading"]
    until(lambda: batches(cluster)[0]["state"] == "done")
    summary, peak = lines
    assert summary == "1000000 of 1000000 on 3 nodes"
    assert int(peak) < 100 << 20


def test_a_queue_continues_across_a_restart_and_a_rerun_adds_nothing(cluster, client):
    for _ in range(2):
        lines = client("queue")
        assert next(lines) == "first 42"
        cluster.restart_coordinator()
        assert list(lines) == [f"5001 {42 + 4999 * 5000}"]
    queue = json.loads(command(cluster, "queue", "orders").stdout)
    assert queue["total"] == 5001
    assert sorted(cursor["name"] for cursor in queue["cursors"]) == ["billing", "default"]


def test_a_task_submits_a_batch_from_its_node(cluster, client):
    for _ in range(2):
        assert list(client("nested")) == [f"[90, {2999 * 3000}]"]
    assert len(batches(cluster)) == 3


def test_a_cancelled_batch_has_its_results_until_it_is_deleted(cluster, client):
    lines = client("cancelled")
    assert next(lines) == "cancelled cancelled"
    with open("ca/operate.token") as token:
        authorization = f"Authorization: Bearer {token.read().strip()}"
    url = f"{cluster.url.replace('http', 'https')}/batches/{next(lines)}?purge=true"
    subprocess.run(["curl", "-fsS", "--cacert", "ca/authorities.pem", "-H", authorization, "-XDELETE", url], check=True)
    assert list(lines) == ["no_batch"]
