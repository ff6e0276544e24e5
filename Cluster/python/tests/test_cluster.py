"""The client against a real cluster."""

import asyncio
import functools
import gc
import itertools
import logging
import threading
from concurrent.futures import CancelledError, ThreadPoolExecutor, as_completed, wait

import pytest
from conftest import until
from functions import add, fails, inner, loud, meet, square, together, wrapped

import ignareo.batching.backlog
import ignareo.batching.batch
import ignareo.batching.sender
from ignareo import Cluster, TaskError, Unreachable
from ignareo.addresses import Coordinator
from ignareo.connection import Line
from ignareo.futures import TaskFuture

WAIT_S = 60


def newest(url):
    return Line(Coordinator(url)).call("GET", "/batches?limit=1")["batches"][0]


def test_submit_and_map(cluster):
    assert cluster.submit(square, 3).result(WAIT_S) == 9
    assert cluster.submit("echo", text="a\nü").result(WAIT_S) == {"text": "a\nü"}
    assert cluster.submit("echo", [1, None]).result(WAIT_S) == [1, None]
    assert list(cluster.map(square, range(3000))) == [n * n for n in range(3000)]
    assert list(cluster.map(add, [1, 2], [3, 4])) == [[1, 3, 100, [], 1000, {}], [2, 4, 100, [], 1000, {}]]
    assert list(cluster.map(functools.partial(add, 7, e=5), [1])) == [[7, 1, 100, [], 1000, {"e": 5}]]
    assert cluster.submit(wrapped, 1).result(WAIT_S) == [1, 1]


def test_results_come_as_tasks_end(cluster):
    slow = cluster.submit("sleep", seconds=30)
    until(slow.running)
    quick = [cluster.submit(square, n) for n in range(5)]
    assert sorted(future.result() for future in as_completed(quick, WAIT_S)) == [0, 1, 4, 9, 16]
    assert not slow.done()
    assert not slow.cancel()
    cluster.shutdown(cancel_futures=True)
    with pytest.raises(CancelledError):
        slow.result(WAIT_S)


def test_many_run_at_a_time_in_one_process(cluster):
    for function in (together, meet):
        # Two nodes with a process each, which share them about evenly.
        futures = [cluster.submit(function, n) for n in range(40)]
        assert wait(futures, WAIT_S).not_done == set()


def test_print_does_not_corrupt_answers(cluster):
    assert list(cluster.map(loud, ['{"id":"1","value":0}'] * 3)) == [""] * 3


@pytest.mark.parametrize(
    ("how", "code", "message"),
    [
        ("exit", "internal", "SystemExit: 3"),
        ("raise", "internal", "ZeroDivisionError: division by zero"),
        ("refuse", "assertion", "sold out"),
        ("bad text", "internal", r"ValueError: \udc80"),
        ("timeout", "timeout", "TimeoutError: too slow"),
        ("object", "internal", "fails returned an unserializable value: JSON cannot hold an object"),
        ("circle", "internal", "Circular reference"),
        ("surrogate", "internal", "surrogate"),
        ("generator", "internal", "generator"),
    ],
)
def test_a_failure_is_raised_with_its_cause(cluster, how, code, message):
    with pytest.raises(TaskError) as caught:
        cluster.submit(fails, how).result(WAIT_S)
    assert caught.value.code == code
    assert message in str(caught.value)


def test_bad_calls_are_refused_before_anything_is_sent(cluster):
    with pytest.raises(TypeError, match="missing"):
        cluster.submit(square)
    with pytest.raises(TypeError, match="square: JSON cannot hold an Event"):
        cluster.submit(square, threading.Event())
    with pytest.raises(ValueError, match="bytes as JSON"):
        cluster.submit(square, "x" * (1 << 20))
    with pytest.raises(TypeError, match="one value"):
        cluster.submit("echo", 1, 2)
    with pytest.raises(TypeError, match="no field 'retries'"):
        cluster.options(retries=1)


def test_args_that_do_not_fit_name_the_signature(cluster):
    with pytest.raises(TaskError, match=r"square\(x\): missing a required argument: 'x'") as caught:
        cluster.submit("square", y=1).result(WAIT_S)
    assert caught.value.code == "bad_arguments"


def test_a_task_that_the_coordinator_refuses_fails_alone(cluster):
    wrong = cluster.options(attempts=0)
    futures = [(wrong if n % 3 == 0 else cluster).submit("echo", n) for n in range(100)]
    wait(futures, WAIT_S)
    for n, future in enumerate(futures):
        if n % 3 == 0:
            assert "attempts must be" in str(future.exception())
        else:
            assert future.result() == n


def test_attempts(cluster):
    assert cluster.options(attempts=2).submit("fail", times=1).result(WAIT_S) == {"attempt": 2}


def test_map_reads_an_endless_generator_as_results_are_taken(cluster):
    read = itertools.count()
    results = cluster.map("echo", (next(read) for _ in itertools.count()), buffersize=50)
    assert list(itertools.islice(results, 500)) == list(range(500))
    assert next(read) <= 551
    results.close()


def test_map_gives_the_results_before_a_failure(cluster):
    def inputs():
        yield 1
        yield 2
        raise OSError("the file has ended")

    results = cluster.map(square, inputs())
    assert [next(results), next(results)] == [1, 4]
    with pytest.raises(OSError, match="the file has ended"):
        next(results)
    assert list(results) == []


def test_map_runs_though_nobody_takes_the_results(url, caplog):
    with Cluster(url) as cluster:
        cluster.map("echo", range(500))
    assert newest(url)["ok"] == 500
    with Cluster(url) as cluster:
        cluster.map("echo", range(500), buffersize=100)
    assert newest(url)["ok"] == 500
    assert caplog.text == ""
    with Cluster(url) as cluster:
        cluster.map("echo", iter(range(500)), buffersize=100)
    assert newest(url)["ok"] == 100
    assert "map has left inputs unread: it reads 100" in caplog.text


def test_a_lazy_map_that_nobody_can_read_keeps_few_futures(url):
    alive = []

    class Counting(list):
        def __iter__(self):
            yield from range(299)
            gc.collect()
            alive.append(sum(type(one) is TaskFuture for one in gc.get_objects()))

    before = sum(type(one) is TaskFuture for one in gc.get_objects())
    with Cluster(url) as cluster:
        cluster.map("echo", Counting(range(299)), buffersize=30)
    assert newest(url)["ok"] == 299
    assert alive[0] - before <= 100


def test_many_threads_submit(cluster, monkeypatch):
    monkeypatch.setattr(ignareo.batching.batch, "TASKS", 50)
    with ThreadPoolExecutor(8) as threads:
        futures = threads.map(lambda n: cluster.submit("echo", n), range(1000))
        assert [future.result(WAIT_S) for future in futures] == list(range(1000))


def test_map_timeout(url):
    with pytest.raises(TimeoutErrors), Cluster(url) as cluster:
        list(cluster.map("sleep", [{"seconds": 30}], timeout=0.05))
    assert newest(url)["state"] == "cancelled"


def test_an_exception_cancels_the_batch(url):
    with pytest.raises(ZeroDivisionError), Cluster(url) as cluster:
        futures = [cluster.submit("sleep", seconds=30) for _ in range(5)]
        raise ZeroDivisionError
    for future in futures:
        with pytest.raises(CancelledError):
            future.result(0)
    assert newest(url)["state"] == "cancelled"


def test_leaving_the_block_waits_and_ends_the_batch(url):
    with Cluster(url) as cluster:
        futures = [cluster.submit("sleep", seconds=0.05) for _ in range(5)]
    assert all(future.done() for future in futures)
    assert newest(url)["state"] == "done"
    with pytest.raises(RuntimeError, match="shut down"):
        cluster.submit(square, 1)


def test_a_cluster_that_nobody_closes(url, monkeypatch):
    monkeypatch.setattr(ignareo.batching.sender, "WATCH_S", 0.02)
    before = threading.active_count()
    future = Cluster(url).submit("sleep", seconds=0.1)
    assert future.result(WAIT_S) == {"seconds": 0.1}
    gc.collect()
    until(lambda: newest(url)["state"] == "done" and threading.active_count() <= before)


def test_callbacks_may_submit_and_fail(cluster, monkeypatch):
    monkeypatch.setattr(ignareo.batching.backlog, "QUEUED_BYTES", 1)
    last = threading.Event()

    def again(future):
        if future.result() == 0:
            last.set()
            raise RuntimeError("a callback's own")
        cluster.submit("echo", future.result() - 1).add_done_callback(again)

    cluster.submit("echo", 10).add_done_callback(again)
    assert last.wait(WAIT_S)


def test_it_is_an_executor_for_asyncio(cluster):
    async def main():
        loop = asyncio.get_running_loop()
        return await asyncio.gather(*(loop.run_in_executor(cluster, square, n) for n in range(5)))

    assert asyncio.run(main()) == [0, 1, 4, 9, 16]


def test_a_task_may_submit_tasks(cluster, url):
    assert cluster.submit(inner, url, 10).result(WAIT_S) == 285


def test_a_batch_that_is_full_is_followed_by_another(cluster, monkeypatch):
    monkeypatch.setattr(ignareo.batching.batch, "TASKS", 10)
    assert list(cluster.map("echo", range(95))) == list(range(95))


def test_a_type_that_no_node_has_is_told(cluster, monkeypatch, caplog):
    monkeypatch.setattr(ignareo.batching.sender, "WATCH_S", 0.02)
    told = threading.Event()
    monkeypatch.setattr(logging.getLogger("ignareo"), "warning", lambda *_: told.set())
    cluster.submit("sqare", x=1)
    assert told.wait(WAIT_S)
    cluster.shutdown(cancel_futures=True)


def test_a_batch_that_somebody_cancels(url):
    # Who never looks at the futures hears of it at the end of the block.
    with pytest.raises(ignareo.ClusterError, match="cancelled"), Cluster(url) as cluster:
        future = cluster.submit("sleep", seconds=30)
        until(lambda: newest(url)["state"] == "running" and newest(url)["total"])
        batch = newest(url)
        Line(Coordinator(url)).call("DELETE", f"/batches/{batch['id']}")
        with pytest.raises(CancelledError):
            future.result(WAIT_S)
        while True:
            cluster.submit("echo", 1).result(WAIT_S)


def test_nobody_there(silent_url):
    with pytest.raises(Unreachable, match=rf"no coordinator responds at {silent_url} .*ignareo up"):
        Cluster(silent_url)
    with pytest.raises(Unreachable, match=rf"no coordinator responds at {silent_url} "):
        Cluster(silent_url.removeprefix("http://"))
    with pytest.raises(ValueError, match="not a valid coordinator URL"):
        Cluster(silent_url.replace("http://", "ftp://"))


# A name of its own only since Python 3.11.
TimeoutErrors = (TimeoutError, __import__("concurrent.futures").futures.TimeoutError)
