"""`spawn`, `joinall` and `killall`, and the cancellation of tasks that the coordinator already has."""

import queue
from concurrent.futures import CancelledError, ThreadPoolExecutor, wait

import calls
import pytest
from conftest import WAIT_S, until

from ignareo import Cluster, joinall, killall
from ignareo.connection import Line


def test_joinall_returns_while_other_tasks_run(shipping, tmp_path, caplog):
    slow = shipping.spawn(calls.hold, tmp_path, "slow")
    good, bad = shipping.spawn(calls.multiply, 2), shipping.spawn(calls.buy, "tea")
    assert set(joinall([slow, good, bad], WAIT_S, count=2)) == {good, bad}
    assert (good.value, good.successful(), good.exception) == (4, True, None)
    assert (bad.value, bad.successful(), bad.exception.item) == (None, False, "tea")
    assert bad.value is None
    assert [type(record.exc_info[1]).__name__ for record in caplog.records] == ["SoldOut"]
    assert (slow.value, slow.ready(), slow.exception) == (None, False, None)
    assert joinall([slow, good], timeout=0.01) == [good]
    with pytest.raises(calls.SoldOut):
        joinall([slow, bad], WAIT_S, raise_error=True)
    linked = queue.SimpleQueue()
    assert (bool(slow), slow.dead, bool(good), good.dead) == (True, False, False, True)
    slow.link_value(linked.put)
    bad.link_value(linked.put)
    good.link_exception(linked.put)
    (tmp_path / "go").touch()
    assert linked.get(timeout=WAIT_S).get() == "slow"


def test_a_task_that_is_queued_at_the_coordinator_can_be_cancelled(shipping, tmp_path):
    queued = shipping.options(delay_s=3600).submit(calls.touch, tmp_path / "queued")
    assert shipping.submit(calls.multiply, 2).result(WAIT_S) == 4
    assert not queued.running()
    assert queued.cancel()
    assert wait([queued], WAIT_S).done == {queued}
    shipping.shutdown()
    assert list(tmp_path.iterdir()) == []


def test_closing_a_map_cancels_its_queued_tasks(shipping, tmp_path):
    results = shipping.options(delay_s=3600).map(calls.touch, [tmp_path / str(n) for n in range(20)])
    assert shipping.submit(calls.multiply, 2).result(WAIT_S) == 4
    results.close()
    shipping.shutdown()
    assert list(tmp_path.iterdir()) == []


def test_cancel_is_true_only_for_tasks_that_never_run(shipping, tmp_path):
    shipping.submit(calls.multiply, 2).result(WAIT_S)
    verdicts = {}
    for group in range(10):
        futures = {f"{group}-{n}": shipping.submit(calls.touch, tmp_path / f"{group}-{n}") for n in range(5)}
        next(iter(futures.values())).running()
        verdicts.update({name: future.cancel() for name, future in futures.items()})
    shipping.shutdown()
    assert {path.name for path in tmp_path.iterdir()} == {name for name, verdict in verdicts.items() if not verdict}


def test_threads_that_cancel_and_kill_at_once_leave_other_tasks_alone(shipping, tmp_path):
    other, *handles = (shipping.spawn(calls.hold, tmp_path, str(n)) for n in range(11))
    until(lambda: len(list(tmp_path.iterdir())) == 11)
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(lambda stop: stop(), [stop for one in handles for stop in (one.future.cancel, one.kill)]))
    for handle in handles:
        with pytest.raises(CancelledError):
            handle.get(0)
    (tmp_path / "go").touch()
    assert other.get(timeout=WAIT_S) == "0"


def test_killall_cancels_running_queued_and_unsent_tasks_with_one_request(local, tmp_path, monkeypatch):
    call, deletions = Line.call, []

    def record(line, method, path, *args, **options):
        if method == "DELETE":
            deletions.append(path)
        return call(line, method, path, *args, **options)

    monkeypatch.setattr(Line, "call", record)
    with Cluster(local.url, token=local.token, ship=True, max_workers=7) as cluster:
        ended = cluster.spawn(calls.multiply, 2)
        ended.join(WAIT_S)
        handles = [cluster.options(delay_s=3600).spawn(calls.touch, tmp_path / "queued")]
        other = cluster.spawn(calls.hold, tmp_path, "other")
        handles += [cluster.spawn(calls.hold, tmp_path, str(number)) for number in range(10)]
        until(lambda: len(list(tmp_path.iterdir())) == 6)
        killall(iter([ended, *handles]), timeout=WAIT_S)
        assert all(isinstance(handle.exception, CancelledError) for handle in handles)
        assert (len(list(tmp_path.iterdir())), len(set(deletions))) == (6, 1)
        (tmp_path / "go").touch()
        assert (other.get(timeout=WAIT_S), ended.value) == ("other", 4)


def test_a_link_may_spawn_and_wait_and_the_shutdown_waits_for_it(shipping):
    ordered = []
    shipping.spawn(calls.multiply, 2).link(
        lambda monitor: ordered.append(shipping.spawn(calls.multiply, monitor.value).get(timeout=WAIT_S))
    )
    shipping.shutdown()
    assert ordered == [8]


def test_only_failures_that_the_program_has_not_read_are_logged(run_job):
    job = """
    import contextlib, ignareo

    def order(name):
        raise KeyError(name)

    with ignareo.Cluster(ship=True) as cluster:
        cluster.spawn(order, "dropped")
        cluster.spawn(order, "linked").link_value(print)
        cluster.options(attempts=-1).spawn(abs, 1)
        cluster.options(delay_s=3600).spawn(order, "killed").kill()
        joined, asked, raised = (cluster.spawn(order, name) for name in ("joined", "asked", "raised"))
        ignareo.joinall([joined, asked])
        assert asked.exception
        with contextlib.suppress(KeyError):
            raised.get()
    """
    _, log = run_job(job)
    refused, *failed = sorted(line for line in log.splitlines() if " has failed: " in line)
    assert ("abs" in refused, "attempts" in refused, "raise KeyError(name)" in log) == (True, True, True)
    assert failed == [
        f"the spawned task order has failed: KeyError: '{one}'" for one in ("dropped", "joined", "linked")
    ]


def test_an_unread_failure_is_logged_while_the_program_runs(shipping, caplog):
    shipping.spawn(calls.buy, "tea")
    until(lambda: "the spawned task buy has failed: SoldOut: tea is sold out" in caplog.messages)
