"""A timeout or a cancellation affects one task, with threads, asyncio and gevent."""

import importlib.util
import json
import select
import subprocess
import sys

import calls
import pytest
from conftest import HERE, WAIT_S, environment, is_alive, preinstalled, python, until, write_files
from engines import with_threads

from ignareo import Cluster

ENGINES = ["threads", "asyncio", *(["gevent"] if importlib.util.find_spec("gevent") else [])]


@pytest.fixture(scope="module")
def monitors(program, tmp_path_factory):
    modules = [HERE / "engines" / f"with_{engine}.py" for engine in ENGINES]
    with preinstalled(tmp_path_factory.mktemp("monitors"), *modules, "--nodes", "1") as url:
        yield url


@pytest.fixture(params=["shipped", "preinstalled"])
def mode(request):
    return request.param


@pytest.fixture
def variables(mode, request):
    if mode == "shipped":
        return request.getfixturevalue("local_variables")
    return {"IGNAREO_COORDINATOR": request.getfixturevalue("monitors")}


def ordered(directory):
    return {path.stem for path in directory.glob("*.ordered")}


@pytest.mark.parametrize("engine", ENGINES)
def test_a_timeout_and_a_kill_stop_one_task_each(engine, mode, variables, tmp_path):
    done = python(HERE / "engines", "scenario.py", engine, mode, tmp_path, **variables)
    expected = {"killed": "CancelledError", "late": "timeout", "ended_early": 0}
    expected.update(shows_where=True, kept_process=True)
    assert (json.loads(done.stdout), done.stderr) == (expected, "")
    assert ordered(tmp_path) == {"other0", "other1", "other2", "after"}


def test_the_process_of_a_stuck_thread_ends_after_its_other_tasks(mode, variables, tmp_path):
    monitor, free = with_threads.monitor, tmp_path / "free"
    free.mkdir()
    (free / "go").touch()
    url, token = variables["IGNAREO_COORDINATOR"], variables.get("IGNAREO_TOKEN")
    with Cluster(url, token=token, ship=mode == "shipped") as cluster:

        def serving_process():
            return cluster.submit(monitor, free, "probe").result(WAIT_S)

        first = serving_process()
        other, stuck = cluster.spawn(monitor, tmp_path, "other"), cluster.spawn(monitor, tmp_path, "stuck", 3600)
        until(lambda: len(list(tmp_path.glob("*.started"))) == 2)
        # The thread needs only the interpreter lock to reach its sleep.
        assert [serving_process() for _ in range(5)] == [first] * 5
        stuck.kill(timeout=WAIT_S)
        assert stuck.future.cancelled()
        until(lambda: serving_process() != first)
        assert (is_alive(first), other.ready()) == (True, False)
        (tmp_path / "go").touch()
        assert other.get(timeout=WAIT_S) == first
    until(lambda: not is_alive(first))
    assert ordered(tmp_path) == {"other"}


@pytest.mark.parametrize("function", [calls.log, calls.lock_and_hold])
def test_a_thread_that_is_interrupted_while_it_waits_for_a_lock_leaves_it_free(shipping, tmp_path, function):
    first = shipping.spawn(function, tmp_path, "first")
    until((tmp_path / "locked").exists)
    victim, other = (shipping.spawn(function, tmp_path, name) for name in ("victim", "other"))
    until(lambda: (tmp_path / "victim").exists() and (tmp_path / "other").exists())
    victim.kill(timeout=WAIT_S)
    (tmp_path / "go").touch()
    try:
        assert (first.get(timeout=WAIT_S), other.get(timeout=WAIT_S)) == (None, None)
    finally:
        shipping.shutdown(cancel_futures=True)


def test_a_forked_child_of_a_task_may_print_much(shipping):
    assert shipping.options(timeout_s=WAIT_S).submit(calls.print_in_a_child, 21_000).result() == 0


def test_a_greenlet_responds_before_the_next_one_yields(tmp_path):
    pytest.importorskip("gevent")
    module = """
    import os, time
    from gevent import monkey
    blocking_sleep = time.sleep
    monkey.patch_all()

    def work(path):
        blocking_sleep(0.01)
        while not os.path.exists(path):
            blocking_sleep(0.01)
    """
    write_files(tmp_path, {"busy.py": module})
    command = [sys.executable, "-m", "ignareo", "work", "busy.py:work"]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, cwd=tmp_path, env=environment(), stdin=pipe, stdout=pipe, bufsize=0) as worker:
        worker.stdin.write(b'{"id":"1","args":{"path":"."}}\n{"id":"2","args":{"path":"go"}}\n')
        worker.stdin.close()
        assert b"hello" in worker.stdout.readline()
        has_responded = select.select([worker.stdout], [], [], WAIT_S)[0]
        (tmp_path / "go").touch()
        assert [json.loads(line)["id"] for line in worker.stdout] == ["1", "2"]
    assert has_responded
