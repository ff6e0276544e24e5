"""`Cluster.local(processes=0)`: what it adds to a pool of threads, and what it leaves behind."""

import asyncio
import gc
import itertools
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.request
import weakref
from concurrent.futures import wait
from concurrent.futures.thread import BrokenThreadPool

import pytest
from conftest import WAIT_S, environment, until, write_files

import ignareo
from ignareo import Cluster, Session, TaskError
from ignareo.gate.client import source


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
    monkeypatch.setattr("ignareo.sender.WATCH_S", 3600)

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
    running, seen = [], []

    def count(n):
        running.append(n)
        seen.append((n, len(running), time.monotonic()))
        running.remove(n)

    list(pool.options(limit={"concurrency": 1, "rate_per_s": 20}).map(count, range(7)))
    assert [entry[:2] for entry in seen] == [(n, 1) for n in range(7)]
    assert seen[-1][2] - seen[0][2] > 0.2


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

    assert pool.options(timeout_s=1, attempts=3, repeatable=True).submit(flaky).result() is attempts[2]


def test_a_blocked_call_costs_only_the_stub(program, site):
    blocked, streams, starts = threading.Event(), (sys.stdin, sys.stdout, os.fstat(1)[:3]), []
    with Cluster.local(2, processes=0, initializer=starts.append, initargs=[1]) as pool:
        stuck = pool.options(timeout_s=0.2).submit(blocked.wait)
        assert (stuck.exception().code, "keeps its thread" in str(stuck.exception())) == ("timeout", True)
        *_, old = source.hosted
        with Session("1/h") as session, Session("none") as other:
            pool.submit(other.get, site.url + "/200").result()
            until(lambda: old not in source.hosted)
            assert [pool.submit(session.get, site.url + "/200").result().text, len(starts)] == ["2", 2]
    blocked.set()
    assert (sys.stdin, sys.stdout, os.fstat(1)[:3]) == streams
    assert other.get(site.url + "/200").text == "3"


def test_tasks_and_the_program_share_the_limit_of_their_sessions(pool, site):
    session, may_end = Session("10/s"), threading.Event()

    def visit():
        for _ in range(4):
            session.get(site.url + "/200")
        may_end.wait()

    # Coroutines have a stub of their own, which is idle here.
    pool.submit(asyncio.sleep, 0).result()
    futures = [pool.submit(visit) for _ in range(2)]
    until(lambda: site.arrivals)
    for _ in range(8):
        session.get(site.url + "/200")
    may_end.set()
    assert [future.result() for future in futures] == [None] * 2
    # Separate limits would take 0.7 s.
    assert (len(site.arrivals), site.span > 1) == (16, True)


def test_a_request_that_waits_at_the_shutdown_is_sent(program, site):
    session, responses = Session(1), []
    threads = [threading.Thread(target=lambda: responses.append(session.get(site.url + "/hold"))) for _ in range(2)]
    with Cluster.local(processes=0) as pool:
        pool.submit(int).result()
        gate = source.get()
        for thread in threads:
            thread.start()
        until(lambda: site.arrivals and gate._waiting)
    site.released.set()
    for thread in threads:
        thread.join(WAIT_S)
    assert [response.status_code for response in responses] == [200, 200]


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


def test_callbacks_may_block_and_the_shutdown_waits_for_them(program):
    may_end, both, saved = threading.Event(), threading.Barrier(2, timeout=WAIT_S), []

    def save(future):
        both.wait()
        saved.append(future.result() and last.result())

    with Cluster.local(2, processes=0) as pool:
        for _ in range(2):
            pool.submit(may_end.wait).add_done_callback(save)
        last = pool.submit(str, "last")
        may_end.set()
    assert saved == ["last"] * 2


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


def test_a_successful_exit_runs_all_tasks(program):
    done = []
    with pytest.raises(SystemExit), Cluster.local(1, processes=0) as pool:
        pool.map(done.append, range(9))
        sys.exit()
    assert done == list(range(9))


def test_a_failed_initializer_is_not_repeated(program):
    logins = []

    def login():
        logins.append(PermissionError("wrong password"))
        raise logins[-1]

    with Cluster.local(1, processes=0, initializer=login) as pool:
        errors = [pool.submit(logins.clear).exception() for _ in range(3)]
    assert [(type(error), error.__cause__) for error in errors] == [(BrokenThreadPool, *logins)] * 3


def test_an_exception_cancels_waiting_tasks_and_lets_running_calls_finish(program, caplog):
    started, ended, futures = [], [], []

    def order(n):
        started.append(n)
        until(lambda: futures and futures[-1].cancelled())
        if n == 1:
            raise ConnectionRefusedError
        ignareo.add(ended.append, "added")
        ended.append(n)
        return n

    with pytest.raises(KeyError), Cluster.local(3, processes=0, attempts=9, repeatable=True) as pool:
        futures = [pool.submit(order, n) for n in range(10)]
        futures[0].add_done_callback(lambda _: until(futures[1].done) and ended.append(-1))
        until(lambda: len(started) == 3)
        raise KeyError
    assert (sorted(started), sorted(ended)) == ([0, 1, 2], [-1, 0, 2])
    assert (futures[0].result(), type(futures[1].exception()), futures[2].result()) == (0, ConnectionRefusedError, 2)
    assert not wait(futures, 0).not_done and all(future.cancelled() for future in futures[3:])
    assert "an exception cancels 7 waiting tasks" in caplog.text


INTERRUPTED = """
import os, signal, sys, time
import ignareo
signal.signal(signal.SIGINT, signal.default_int_handler)

def order(n):
    os.write(1, b"sent\\n")
    while not os.path.exists("may-end"):
        # Under gevent, the signal then arrives in this call.
        sum(range(200_000))
        time.sleep(0.001)
    os.write(1, b"recorded\\n")

if __name__ == "__main__":
    {}
"""
IN_MAP = "with ignareo.Cluster.local(4, processes=0) as pool: list(pool.map(order, range(40)))"
PATCH = "from gevent import monkey; monkey.patch_all()"


def interrupt(directory, job):
    write_files(directory, {"job.py": job})
    pipe = subprocess.PIPE
    command = [sys.executable, "job.py"]
    program = subprocess.Popen(command, cwd=directory, env=environment(), stdout=pipe, stderr=pipe, text=True)
    threading.Thread(target=lambda: (time.sleep(WAIT_S), program.kill()), daemon=True).start()
    assert [program.stdout.readline() for _ in range(4)] == ["sent\n"] * 4
    program.send_signal(signal.SIGINT)
    return program


@pytest.mark.parametrize(
    "job",
    [
        INTERRUPTED.format(IN_MAP),
        PATCH + INTERRUPTED.format(IN_MAP),
        INTERRUPTED.format("with ignareo.Cluster.local(4, processes=0) as pool: pool.map(order, range(40))"),
        INTERRUPTED.format("pool = ignareo.Cluster.local(4, processes=0); list(pool.map(order, range(40)))"),
        INTERRUPTED.format("ignareo.Cluster.local(4, processes=0).map(order, range(40))"),
    ],
    ids=["in map", "under gevent", "at the end of the block", "without a block", "at exit"],
)
def test_the_first_ctrl_c_lets_running_calls_finish(program, tmp_path, job):
    with interrupt(tmp_path, job) as script:
        assert any(line.startswith("waiting for 4 running calls to finish") for line in script.stderr)
        (tmp_path / "may-end").touch()
        assert (script.stdout.read(), "cut off" in (errors := script.stderr.read())) == ("recorded\n" * 4, False)
        # At exit, Python only prints the exception.
        assert script.wait() == -signal.SIGINT or "Exception ignored" in errors


def test_the_second_ctrl_c_cuts_them_off(program, tmp_path):
    with interrupt(tmp_path, INTERRUPTED.format(IN_MAP)) as script:
        assert script.stderr.readline().startswith("waiting for 4 running calls")
        script.send_signal(signal.SIGINT)
        assert "has cut off 4 running calls" in script.stderr.readline()
        assert (script.stdout.read(), script.wait()) == ("", -signal.SIGINT)


def test_with_processes_ctrl_c_in_a_map_counts_the_calls_that_it_cuts_off(program, tmp_path):
    with interrupt(tmp_path, INTERRUPTED.format(IN_MAP.replace("=0", "=1"))) as script:
        assert script.stderr.readline() == "the cancellation has cut off 4 running calls, which may have taken effect\n"
        assert (script.stdout.read(), script.wait()) == ("", -signal.SIGINT)


def test_with_processes_a_timeout_is_still_a_task_error_with_its_message(shipping):
    error = shipping.options(timeout_s=0.2).submit(exec, "import time\nwhile True: time.sleep(0.001)", {}).exception()
    assert (type(error).__name__, "timeout_s expired" in str(error)) == ("TaskError", True)


def test_nothing_is_left_in_the_process(program):
    def leftovers():
        gc.collect()
        return set(threading.enumerate()) - threads, set(os.listdir("/proc/self/fd")) - descriptors

    threads, descriptors = set(threading.enumerate()), set(os.listdir("/proc/self/fd"))
    with Cluster.local(processes=0) as pool:
        list(pool.map(time.sleep, [0.01] * 20))
    dropped = Cluster.local(processes=0).submit(int)
    assert dropped.result() == 0
    del pool, dropped
    until(lambda: leftovers() == (set(), set()))


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root, to become another user")
def test_another_user_cannot_pose_as_a_stub(program):
    def addresses():
        with open("/proc/net/unix") as table:
            return {line.split("@")[1].strip() for line in table if "@ignareo-" in line}

    before = addresses()
    with Cluster.local(processes=0), socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
        # Other tests may run on this machine, so only a socket of this process counts.
        own = [one.getsockname() for one in gc.get_objects() if type(one) is socket.socket and one.fileno() >= 0]
        (address,) = (f"\0{name}" for name in addresses() - before if f"\0{name}".encode() in own)
        client = f"import os, socket; os.setuid(65534); s = socket.socket(fileno={connection.fileno()}); "
        client += f"s.connect({address!r}); s.settimeout(20); assert s.recv(1) == b''"
        subprocess.run([sys.executable, "-c", client], pass_fds=[connection.fileno()], check=True)
