"""One suite for `ThreadPoolExecutor` and `Cluster`: both must pass every test."""

import asyncio
import concurrent.futures
import errno
import functools
import queue
import subprocess
import sys
import traceback
import urllib.error
from concurrent.futures import FIRST_COMPLETED, FIRST_EXCEPTION, CancelledError, ThreadPoolExecutor, as_completed, wait

import calls
import pytest
from conftest import WAIT_S, until

from ignareo import Cluster


@pytest.fixture(params=["threads", "cluster"])
def executor(request, tmp_path):
    """Makes executors. The end of the test releases `calls.hold`."""
    made = []

    def make(max_workers=None):
        if request.param == "threads":
            made.append(ThreadPoolExecutor(max_workers))
        else:
            local = request.getfixturevalue("local")
            made.append(Cluster(local.url, token=local.token, ship=True, max_workers=max_workers))
        return made[-1]

    yield make
    (tmp_path / "go").touch()
    for one in made:
        one.shutdown()


def started(pool, directory, name="first"):
    future = pool.submit(calls.hold, directory, name)
    until((directory / name).exists)
    return future


def test_submit_takes_any_callable(executor):
    pool = executor()
    futures = [
        pool.submit(calls.multiply, 3),
        pool.submit(calls.multiply, b=4, a=3),
        pool.submit(functools.partial(calls.multiply, b=5), 3),
        pool.submit(calls.Plain(3).times, 6),
        pool.submit(divmod, 7, 2),
        pool.submit(str.upper, "a"),
        pool.submit(dict, fn=1, self=2),
    ]
    assert [future.result(WAIT_S) for future in futures] == [6, 12, 15, 18, (3, 1), "A", {"fn": 1, "self": 2}]


def test_map_keeps_the_order_and_stops_at_the_shortest_input(executor):
    pool = executor()
    assert list(pool.map(calls.multiply, range(100), chunksize=7)) == list(range(0, 200, 2))
    assert list(pool.map(calls.multiply, "abc", iter([1, 2]))) == ["a", "bb"]
    assert list(pool.map(calls.multiply, [])) == []


def test_map_runs_all_inputs_although_nobody_reads_the_results(executor, tmp_path, monkeypatch):
    monkeypatch.setattr("ignareo.cluster.BUFFER", 5)
    with executor(4) as pool:
        pool.map(calls.touch, [tmp_path / str(n) for n in range(30)])
    assert len(list(tmp_path.iterdir())) == 30


def test_map_raises_a_failure_in_its_place(executor):
    results = executor().map(divmod, [4, 4, 4], [2, 0, 1])
    assert next(results) == (2, 0)
    with pytest.raises(ZeroDivisionError):
        next(results)
    assert list(results) == []


def test_a_timeout_of_map_cancels_what_is_queued(executor, tmp_path):
    with executor(1) as pool:
        if isinstance(pool, ThreadPoolExecutor) and sys.version_info < (3, 10):
            pytest.skip("this Python's map does not cancel the future that it waits for")
        first = started(pool, tmp_path)
        with pytest.raises(concurrent.futures.TimeoutError):
            next(pool.map(calls.touch, [tmp_path / "a", tmp_path / "b"], timeout=0.01))
        (tmp_path / "go").touch()
    assert first.result(0) == "first"
    assert {path.name for path in tmp_path.iterdir()} == {"first", "go"}


def test_a_queued_future_can_be_cancelled_and_a_running_one_cannot(executor, tmp_path):
    with executor(1) as pool:
        first = started(pool, tmp_path)
        queued, kept = (pool.submit(calls.touch, tmp_path / name) for name in ("queued", "kept"))
        assert not first.cancel()
        assert not first.cancelled()
        assert queued.cancel()
        assert queued.cancel()
        assert (queued.cancelled(), queued.done(), queued.running()) == (True, True, False)
        for read in (queued.result, queued.exception):
            with pytest.raises(CancelledError):
                read(0)
        (tmp_path / "go").touch()
    assert (first.result(0), kept.result(0), first.cancel()) == ("first", None, False)
    assert wait([queued], 0).done == {queued}
    assert {path.name for path in tmp_path.iterdir()} == {"first", "go", "kept"}


def test_running(executor, tmp_path):
    pool = executor(1)
    first = started(pool, tmp_path)
    second = pool.submit(calls.identity, 2)
    assert (first.running(), first.done(), second.running()) == (True, False, False)
    with pytest.raises(concurrent.futures.TimeoutError):
        first.result(0.01)
    (tmp_path / "go").touch()
    assert second.result(WAIT_S) == 2
    assert (first.running(), second.running()) == (False, False)


def test_max_workers_is_reached_and_not_exceeded(executor, tmp_path):
    pool = executor(3)
    (tmp_path / "running").mkdir()
    for name in "abc":
        started(pool, tmp_path, name)
    counts = pool.map(calls.overlap, [tmp_path / "running"] * 20, range(20))
    (tmp_path / "go").touch()
    assert max(counts) <= 3
    with pytest.raises(ValueError, match="max_workers must be greater than 0"):
        executor(0)


def test_wait_and_as_completed(executor, tmp_path):
    pool = executor()
    slow, quick = started(pool, tmp_path), pool.submit(calls.identity, 1)
    assert wait([slow, quick], WAIT_S, FIRST_COMPLETED) == ({quick}, {slow})
    failing = pool.submit(calls.buy, "tea")
    assert wait([slow, failing], WAIT_S, FIRST_EXCEPTION) == ({failing}, {slow})
    assert wait([slow], 0.01).not_done == {slow}
    completed = as_completed([slow, quick], WAIT_S)
    assert next(completed) is quick
    (tmp_path / "go").touch()
    assert list(completed) == [slow]


def test_each_callback_runs_once(executor, tmp_path):
    called = queue.SimpleQueue()
    with executor(1) as pool:
        futures = [started(pool, tmp_path), pool.submit(calls.buy, "tea"), pool.submit(calls.identity, 1)]
        for future in futures:
            future.add_done_callback(lambda _: 1 / 0)
            future.add_done_callback(called.put)
        futures[2].cancel()
        (tmp_path / "go").touch()
    futures[0].add_done_callback(called.put)
    assert [called.get_nowait() for _ in range(called.qsize())] == [futures[n] for n in (2, 0, 1, 0)]


def test_shutdown_without_waiting_lets_tasks_finish(executor, tmp_path):
    pool = executor(1)
    first, second = started(pool, tmp_path), pool.submit(calls.identity, 2)
    pool.shutdown(wait=False)
    with pytest.raises(RuntimeError):
        pool.submit(calls.identity, 3)
    with pytest.raises(RuntimeError):
        pool.map(calls.identity, [3])
    assert not first.done()
    (tmp_path / "go").touch()
    pool.shutdown()
    assert (first.result(0), second.result(0)) == ("first", 2)


def test_shutdown_cancels_queued_futures_on_request(executor, tmp_path):
    pool = executor(1)
    started(pool, tmp_path)
    queued = pool.submit(calls.touch, tmp_path / "queued")
    pool.shutdown(wait=False, cancel_futures=True)
    assert queued.cancelled()
    (tmp_path / "go").touch()
    pool.shutdown()
    assert not (tmp_path / "queued").exists()


def test_an_exception_has_its_class_attributes_and_traceback(executor):
    future = executor().submit(calls.buy, "tea")
    with pytest.raises(calls.SoldOut) as caught:
        future.result(WAIT_S)
    error = caught.value
    assert future.exception() is error
    assert (str(error), error.args, error.item, error.left) == ("tea is sold out", (str(error),), "tea", {"shop": 0})
    assert type(error).__name__ == "SoldOut"
    assert "raise SoldOut(item" in "".join(traceback.format_exception(type(error), error, error.__traceback__))


def test_exceptions_of_the_standard_library(executor, tmp_path):
    pool = executor()

    def raised(kind, *call):
        with pytest.raises(kind) as caught:
            pool.submit(*call).result(WAIT_S)
        return caught.value

    missing = raised(FileNotFoundError, open, str(tmp_path / "missing"))
    assert (missing.errno, missing.filename) == (errno.ENOENT, str(tmp_path / "missing"))
    key = raised(KeyError, calls.throw, KeyError, ("a", 1))
    assert (key.args, str(key)) == ((("a", 1),), "('a', 1)")
    process = raised(subprocess.CalledProcessError, subprocess.check_output, ["sh", "-c", "echo no; exit 3"])
    assert (process.returncode, process.output) == (3, b"no\n")
    text = raised(UnicodeDecodeError, bytes.decode, b"a\xff")
    assert (text.start, text.reason) == (1, "invalid start byte")
    syntax = raised(SyntaxError, compile, "\n1 +", "mine.py", "exec")
    assert (syntax.filename, syntax.lineno) == ("mine.py", 2)


def test_http_errors_have_their_status(executor, website):
    requests = pytest.importorskip("requests")
    pool = executor()
    with pytest.raises(requests.HTTPError) as caught:
        pool.submit(calls.with_requests, f"{website}/404", WAIT_S).result(WAIT_S)
    assert (caught.value.response.status_code, caught.value.response.json()) == (404, {"item": "tée"})
    assert caught.value.request.url == f"{website}/404"
    with pytest.raises(urllib.error.HTTPError) as caught:
        pool.submit(calls.with_urllib, f"{website}/503", WAIT_S).result(WAIT_S)
    assert (caught.value.code, caught.value.reason) == (503, "Service Unavailable")
    assert caught.value.headers["content-type"] == "application/json"


def test_a_wrapped_error_has_its_reason(executor, silent_url):
    with pytest.raises(urllib.error.URLError) as caught:
        executor().submit(calls.with_urllib, silent_url, WAIT_S).result(WAIT_S)
    assert isinstance(caught.value.reason, ConnectionRefusedError)
    assert caught.value.reason.errno == errno.ECONNREFUSED


def test_run_in_executor(executor, tmp_path):
    async def main(pool):
        run = functools.partial(asyncio.get_running_loop().run_in_executor, pool)
        assert await asyncio.gather(*(run(calls.multiply, n) for n in range(3))) == [0, 2, 4]
        with pytest.raises(calls.SoldOut):
            await run(calls.buy, "tea")
        first = run(calls.hold, tmp_path, "first")
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(run(calls.touch, tmp_path / "queued"), 0.01)
        (tmp_path / "go").touch()
        assert await first == "first"

    with executor(1) as pool:
        asyncio.run(main(pool))
    assert not (tmp_path / "queued").exists()
