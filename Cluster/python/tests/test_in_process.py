"""`Cluster.local(processes=0)`: what it adds to a pool of threads."""

import asyncio
import gc
import itertools
import json
import threading
import time
import urllib.request
import weakref
from concurrent.futures import wait
from concurrent.futures.thread import BrokenThreadPool

import pytest
from conftest import WAIT_S, until

import ignareo
from ignareo import Cluster, Session, TaskError


class Thing:
    def __call__(self, *_):
        return Thing()


@pytest.fixture(scope="module")
def shared(program):
    added = []
    with Cluster.local(processes=0, on_added=added.append) as cluster:
        yield cluster, added


@pytest.fixture
def pool(shared):
    shared[1].clear()
    return shared[0]


def get(cluster, path):
    request = urllib.request.Request(cluster.url + path, headers={"Authorization": f"Bearer {cluster.token}"})
    with urllib.request.urlopen(request, timeout=WAIT_S) as response:
        return json.load(response)


def are_freed(references):
    gc.collect()
    return not any(reference() for reference in references)


def fail_with(error, *_):
    raise error


def test_the_objects_are_the_callers_and_are_not_kept(pool, monkeypatch):
    monkeypatch.setattr("ignareo.batching.sender.WATCH_S", 3600)

    async def echo(thing):
        return thing

    function, argument, error, waiting = Thing(), Thing(), KeyError(Thing()), Thing()
    made, echoed, failed = pool.submit(function, argument), pool.submit(echo, argument), pool.submit(fail_with, error)
    cancelled = pool.options(delay_s=3600).submit(print, waiting)
    assert (echoed.result(), failed.exception(), cancelled.cancel()) == (argument, error, True)
    references = list(map(weakref.ref, (function, argument, echo, waiting, made.result(), *error.args)))
    # The cancelled future stays.
    del function, argument, error, waiting, echo, made, echoed, failed
    until(lambda: are_freed(references))


def test_coroutines_share_one_event_loop(pool):
    arrived, everyone = [], asyncio.Event()

    async def meet():
        arrived.append(asyncio.get_running_loop())
        if len(arrived) == 300:
            everyone.set()
        await everyone.wait()

    assert not wait([pool.submit(meet) for _ in range(299)] + [pool.submit(lambda: meet())], WAIT_S).not_done  # noqa: PLW0108
    assert len(set(arrived)) == 1


def test_the_dashboard_has_the_name_and_the_traceback_but_no_argument(pool):
    future = pool.submit(fail_with, KeyError("sold out"), "a password")
    future.exception()
    task = json.dumps(get(pool, f"/batches/{future.batch}/tasks/{future.index}"))
    assert "test_in_process:fail_with" in task and "raise error" in task and "sold out" in task
    assert "a password" not in task


def test_the_timeout_is_the_longest_unless_the_function_has_one(pool):
    for function, timeout in ((int, 30 * 86_400), (ignareo.task(name="own", timeout_s=5)(lambda: 0), 5)):
        future = pool.submit(function)
        future.result()
        assert get(pool, f"/batches/{future.batch}/tasks/{future.index}")["task"]["timeout_s"] == timeout


def test_a_limit_holds(pool):
    running, seen, start = [], [], time.monotonic()

    def count(n):
        running.append(n)
        seen.append((n, len(running)))
        running.remove(n)

    list(pool.options(limit={"concurrency": 1, "rate_per_s": 20}).map(count, range(7)))
    assert seen == [(n, 1) for n in range(7)]
    assert time.monotonic() - start > 0.2


def test_the_result_is_that_of_the_attempt_that_counts(pool):
    attempts, first_may_end, first_has_ended = [], threading.Event(), threading.Event()

    def flaky():
        attempts.append(Thing())
        if len(attempts) == 1:
            try:
                first_may_end.wait()
            except BaseException:
                first_has_ended.set()
                return attempts[0]
        if len(attempts) == 2:
            raise TaskError("again", effect=False)
        first_may_end.set()
        first_has_ended.wait()
        return attempts[2]

    assert pool.options(timeout_s=2, attempts=3, repeatable=True).submit(flaky).result() is attempts[2]


def test_tasks_and_the_program_share_the_limit_of_their_sessions(pool, site):
    session, may_end = Session("10/s"), threading.Event()

    def visit():
        for _ in range(4):
            session.get(site.url + "/200")
        may_end.wait()

    # Coroutines have a stub of their own, which is idle here.
    pool.submit(asyncio.sleep, 0).result()
    start = time.monotonic()
    futures = [pool.submit(visit) for _ in range(2)]
    until(lambda: site.arrivals)
    for _ in range(8):
        session.get(site.url + "/200")
    may_end.set()
    assert [future.result() for future in futures] == [None] * 2
    # Separate limits would take 0.7 s.
    assert (len(site.arrivals), time.monotonic() - start > 1.2) == (16, True)


def test_added_tasks_get_the_callers_objects_and_duplicates_are_not_kept(shared, pool):
    references, error = [], KeyError()

    def add(function, *args, **options):
        references.append(weakref.ref(thing := Thing()))
        ignareo.add(function, *args, thing, **options)

    def visit(n, _):
        for link in (2 * n % 11, 3 * n % 11):
            add(visit, link, once=str(link))
        return n

    def failing_parent():
        add(print)
        raise KeyError

    def root():
        add(visit, 1, once="1")
        ignareo.add(fail_with, error)
        ignareo.add("echo", 11)

    wait([pool.submit(root), pool.submit(failing_parent)])
    added = until(lambda: len(shared[1]) == 12 and shared[1])
    assert sorted(future.result() for future in added if future.exception() is not error) == list(range(1, 12))
    until(lambda: are_freed(references))


def test_an_awaitable_of_the_caller_is_a_value(pool):
    async def main():
        own = asyncio.get_running_loop().create_future()
        return await asyncio.wrap_future(pool.submit(lambda: own)) is own

    assert asyncio.run(main())


def test_map_has_read_a_slow_iterator_when_it_returns_and_takes_an_endless_one(pool, monkeypatch):
    monkeypatch.setattr("ignareo.mapping.HEAD_START_S", 0)
    monkeypatch.setattr("ignareo.cluster.BUFFER", 20)
    done = []

    def slow():
        for n in range(5):
            yield n
            pool.submit(int).result()
        done.append("read")

    assert (pool.map(str, slow()), done)[1] == ["read"]
    assert list(itertools.islice(pool.map(str, itertools.count()), 30)) == list(map(str, range(30)))


def test_a_failed_initializer_is_not_repeated(program):
    logins = []

    def login():
        logins.append(PermissionError("wrong password"))
        raise logins[-1]

    with Cluster.local(1, processes=0, initializer=login) as pool:
        errors = [pool.submit(logins.clear).exception() for _ in range(3)]
    assert [(type(error), error.__cause__) for error in errors] == [(BrokenThreadPool, *logins)] * 3
