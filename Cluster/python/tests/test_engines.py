"""A timeout or a cancellation affects one task, with threads, asyncio and gevent."""

import importlib.util
import json

import pytest
from conftest import HERE, WAIT_S, is_alive, preinstalled, python, until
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
    expected = {"killed": "CancelledError", "late": "timeout", "shows_where": True, "ended_early": 0, "processes": 1}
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
        assert other.get(WAIT_S) == first
    until(lambda: not is_alive(first))
    assert ordered(tmp_path) == {"other"}
