"""Tasks that add tasks."""

import contextvars

import pytest
from functions import fan, square, tree

import ignareo
from ignareo import Cluster, TaskError, tasks
from ignareo.adding import ADDED_BYTES, Additions, current


def test_added_results_stay_apart_from_those_of_submitted_tasks(url):
    added = []
    with Cluster(url, on_added=added.append) as cluster:
        root = cluster.submit(tree, 0)
        assert root.result() == 0
        assert list(cluster.map(square, range(30), buffersize=3)) == [n * n for n in range(30)]
    assert sorted(future.result() for future in added if not future.exception()) == list(range(1, 19))
    assert [future.exception().message for future in added if future.exception()] == ["the last one"]
    assert len({(future.batch, future.index) for future in added}) == 19


def test_concurrent_async_calls_each_add_their_own(url):
    added = []
    with Cluster(url, on_added=added.append) as cluster:
        for n in range(10):
            cluster.submit(fan, n)
    expected = [[n, where] for n in range(0, 10, 2) for where in ("child", "own", "thread")]
    assert sorted(future.result() for future in added) == expected


def test_a_flow_that_inherits_its_id_settles_one_future(url):
    added = []
    step = {"if": {"from": "n", "equals": 0}, "do": [{"again": {"n": 1}}]}
    with Cluster(url, on_added=added.append) as cluster:
        assert cluster.submit("flow", {"vars": {"n": 0}, "steps": [step], "return": "{{n}}"}).result() == 0
    assert [future.result() for future in added] == [1]


def test_a_failure_that_nobody_reads_is_logged(url, caplog):
    with Cluster(url) as cluster:
        cluster.submit(tree, 18)
    assert "an added task failed" in caplog.text


def test_misuse_is_refused():
    with pytest.raises(RuntimeError, match="only inside a task"):
        ignareo.add(square, 1)
    contextvars.copy_context().run(misuse_inside_a_task)


def misuse_inside_a_task():
    additions = Additions(tasks.prepare)
    current.set(additions)
    with pytest.raises(TypeError, match="once must be a str"):
        ignareo.add(square, 1, once=1)
    for _ in range(ADDED_BYTES // 1_000_000):
        ignareo.add("echo", "x" * 1_000_000)
    with pytest.raises(TaskError, match="at most"):
        ignareo.add("echo", "x" * 1_000_000)
    additions.close()
    with pytest.raises(RuntimeError, match="had returned"):
        ignareo.add(square, 1)
