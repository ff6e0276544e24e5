"""A program that never ends continues in new batches, and does not notice."""

import contextlib
import json
import logging
import subprocess
import threading
import time
from concurrent.futures import wait

import pytest
from conftest import PROGRAM, WAIT_S, environment, until

import ignareo
import ignareo.batching.backlog
import ignareo.batching.batch
import ignareo.batching.rotation
import ignareo.batching.sender
from ignareo import Cluster
from ignareo.addresses import Coordinator
from ignareo.connection import Line

TEXT = "x" * 5_000
calls = {"initializer": 0, "task": 0}


@pytest.fixture(autouse=True)
def small_batches(monkeypatch):
    monkeypatch.setattr(ignareo.batching.batch, "DELIVERED_BYTES", 20_000)


def call(cluster, method, path):
    with contextlib.closing(Line(Coordinator(cluster.url, cluster.token))) as line:
        return line.call(method, path)


def serve(cluster, count=12):
    """Runs tasks one after the other, and returns the ids of their batches."""
    ids = []
    for _ in range(count):
        future = cluster.submit("echo", TEXT)
        assert future.result(WAIT_S) == TEXT
        ids.append(until(lambda future=future: future.batch))
    return list(dict.fromkeys(ids))


def journal_bytes(directory):
    """Zero while a file vanishes."""
    with contextlib.suppress(FileNotFoundError):
        return sum(path.stat().st_size for path in directory.rglob("*.log"))
    return 0


def initialize():
    calls["initializer"] += 1


def count_calls(_):
    calls["task"] += 1
    return dict(calls), TEXT


def test_a_local_cluster_purges_delivered_batches_and_keeps_its_workers(program, tmp_path, monkeypatch):
    monkeypatch.setattr(ignareo.batching.batch, "DELIVERED_BYTES", 500_000)
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    with Cluster.local(processes=1, initializer=initialize) as cluster:
        seen = [counts for _ in range(10) for counts, _ in cluster.map(count_calls, range(100))]
        assert max(counts["task"] for counts in seen) == 1_000
        assert {counts["initializer"] for counts in seen} == {1}
        until(lambda: len(call(cluster, "GET", "/batches")["batches"]) == 1)
        until(lambda: 0 < journal_bytes(tmp_path) < 2_000_000)


def test_a_remote_cluster_keeps_them(cluster):
    *older, _ = serve(cluster)
    assert len(older) >= 3
    for batch in older:
        until(lambda batch=batch: call(cluster, "GET", f"/batches/{batch}")["state"] == "done")


def test_batches_share_max_workers(url):
    with Cluster(url, max_workers=2) as cluster:
        first = cluster.spawn("sleep", seconds=3_600)
        assert len(serve(cluster)) > 3
        second = cluster.spawn("sleep", seconds=3_600)
        until(lambda: second.future.batch)
        third = cluster.submit("echo", 1)
        assert not wait([third], 0.2).done
        assert not third.is_sent
        first.kill()
        assert third.result(WAIT_S) == 1
        second.kill()


def test_shutdown_reaches_the_tasks_of_older_batches(url):
    cluster = Cluster(url)
    slow = cluster.submit("sleep", seconds=3_600)
    assert len(serve(cluster)) > 3
    cluster.shutdown(cancel_futures=True)
    assert slow.cancelled()
    until(lambda: call(cluster, "GET", f"/batches/{slow.batch}")["state"] == "cancelled")


def test_the_number_of_older_batches_is_bounded(url, monkeypatch):
    monkeypatch.setattr(ignareo.batching.rotation, "OLDER_BATCHES", 2)
    cluster, ids = Cluster(url), set()
    for _ in range(12):
        cluster.submit("sleep", seconds=3_600)
        ids.update(serve(cluster, 1))
    cluster.shutdown(cancel_futures=True)
    assert len(ids) == 3


def add_once():
    ignareo.add("echo", 1, once="same")
    return TEXT


def test_once_holds_for_shipped_tasks(local):
    added = []
    with Cluster(local.url, token=local.token, ship=True, on_added=added.append) as cluster:
        for _ in range(12):
            cluster.submit(add_once).result(WAIT_S)
    assert len(added) == 1


def test_a_batch_with_delayed_added_tasks_is_not_replaced(url):
    cluster = Cluster(url)
    flow = cluster.submit("flow", steps=[{"add": {"task": "echo", "once": "same", "delay_s": 3_600}}])
    flow.result(WAIT_S)
    until(lambda: flow.batch and call(cluster, "GET", f"/batches/{flow.batch}").get("added"))
    ids = serve(cluster)
    cluster.shutdown(cancel_futures=True)
    assert ids == [flow.batch]


def start_time(_):
    return time.monotonic(), TEXT


def test_tasks_that_run_one_at_a_time_keep_their_order(local):
    with Cluster(local.url, token=local.token, ship=True, limit=1) as cluster:
        starts = list(cluster.map(start_time, range(100), buffersize=10))
    assert starts == sorted(starts)


def test_finished_serial_tasks_keep_no_batch(cluster):
    cluster.options(limit=1).submit("echo", 1).result(WAIT_S)
    slow = cluster.spawn("sleep", seconds=3_600)
    assert len(serve(cluster)) > 3
    slow.kill()


def test_a_waiting_task_that_may_add_keeps_its_batch(url):
    def adding():
        ignareo.add("echo", once="same")

    flow = {"steps": [{"add": {"task": "echo", "once": "same"}}]}
    for task in (["flow", flow], [adding], ["square", {"x": 1}]):
        cluster = Cluster(url)
        cluster.options(delay_s=3_600).submit(*task)
        ids = serve(cluster)
        cluster.shutdown(cancel_futures=True)
        assert len(ids) == 1


def test_a_worker_that_has_added_nothing_keeps_no_batch(url):
    cluster = Cluster(url)
    assert cluster.submit("square", x=2).result(WAIT_S) == 4
    cluster.options(delay_s=3_600).submit("square", x=3)
    ids = serve(cluster)
    cluster.shutdown(cancel_futures=True)
    assert len(ids) > 3


@contextlib.contextmanager
def in_last_callback(cluster):
    """Yields the id of a replaced batch while the callback of its last task runs."""
    entered, leave = threading.Event(), threading.Event()
    old = cluster.submit("sleep", seconds=3_600)
    old.add_done_callback(lambda _: (entered.set(), leave.wait(WAIT_S)))
    assert len(serve(cluster)) > 1
    call(cluster, "DELETE", f"/batches/{old.batch}/tasks/{old.index}")
    assert entered.wait(WAIT_S)
    yield old.batch
    leave.set()


def test_callbacks_of_different_batches_run_one_at_a_time(cluster):
    with in_last_callback(cluster):
        new = cluster.submit("echo", 1)
        assert not wait([new], 0.3).done
    assert new.result(WAIT_S) == 1


def test_a_replaced_batch_may_be_deleted_after_its_last_result(cluster):
    with in_last_callback(cluster) as batch:
        until(lambda: call(cluster, "GET", f"/batches/{batch}")["state"] == "done")
        call(cluster, "DELETE", f"/batches/{batch}?purge=true")
    assert len(serve(cluster)) > 1


def test_a_changed_batch_is_not_replaced(cluster):
    (batch,) = serve(cluster, 1)
    command = [PROGRAM, "change", batch, "--limit", "shop.example=1/s", "--coordinator", cluster.url]
    subprocess.run(command, env=environment(), check=True, capture_output=True)
    assert serve(cluster) == [batch]


@pytest.fixture
def small_store(program, tmp_path, monkeypatch):
    """The URL of a coordinator that keeps 2 MB, and functions that start its node and restart it."""
    monkeypatch.setattr(ignareo.batching.batch, "DELIVERED_BYTES", 64 << 20)
    monkeypatch.setattr(ignareo.batching.sender, "BACKOFF_S", 0.02)
    with contextlib.ExitStack() as members:

        def start(*words, http="127.0.0.1:0", gossip="127.0.0.1:0"):
            command = [program, *words, "--http", http, "--gossip", gossip]
            variables = environment(IGNAREO_JOURNAL="files")
            pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
            process = members.enter_context(subprocess.Popen(command, cwd=tmp_path, env=variables, **pipes))
            members.callback(process.kill)
            return process, json.loads(process.stdout.readline())

        def restart():
            coordinator.kill()
            coordinator.wait()
            start("coordinator", "--keep", "2MB", http=ready["http"], gossip=ready["gossip"])

        coordinator, ready = start("coordinator", "--keep", "2MB")
        yield f"http://{ready['http']}", lambda: start("node", "--join", ready["gossip"]), restart


def test_a_service_outlives_a_small_store(small_store):
    url, start_node, _ = small_store
    start_node()
    with Cluster(url) as cluster:
        for number in range(60):
            assert list(cluster.map("echo", [TEXT] * 10)) == [TEXT] * 10
            if number == 25:
                # It keeps its batch from finishing.
                slow = cluster.spawn("sleep", seconds=3_600)
        slow.kill()


def test_refused_tasks_wait_for_accepted_ones_beyond_the_timeout(small_store, monkeypatch):
    url, start_node, restart = small_store
    monkeypatch.setattr(ignareo.batching.backlog, "REQUEST_BYTES", 50_000)
    monkeypatch.setattr(ignareo.batching.sender, "WATCH_S", 0.1)
    warned = threading.Event()
    monkeypatch.setattr(logging.getLogger("ignareo"), "warning", lambda text, *_: "--keep" in text and warned.set())
    with Cluster(url, timeout=3) as cluster:
        futures = [cluster.submit("echo", [number, TEXT]) for number in range(300)]
        assert warned.wait(WAIT_S)
        restart()
        assert not wait(futures, 3.5, "FIRST_COMPLETED").done
        assert futures.pop().cancel()
        start_node()
        assert [future.result(WAIT_S)[0] for future in futures] == list(range(299))
