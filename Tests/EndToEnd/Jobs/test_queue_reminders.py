"""Tasks with a long delay get segments of their own, and keep no other results on disk."""

from harness import until
from test_full_store import post, status
from test_queues import ECHO, FLAGS, KEEP, LARGE, LATE, Queue


def add_through_backpressure(queue, task):
    while post(queue.main, "/queues/q/tasks", [task])[0] == 503:
        assert queue.page(wait=60) == []
        queue.acknowledge()
    while "delay_s" not in task and not queue.page(wait=60):
        queue.acknowledge()
    queue.acknowledge()


def test_reminders_get_a_second_open_segment_with_the_queues_terms(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main, secrets={"A": "hidden-value"})
    queue.change(priority=5, paused=True)
    first = queue.add(LATE)
    assert queue.segments() == [first]
    queue.change(paused=False)
    delayed = queue.add(LATE, LATE)
    assert [queue.add(LATE, ECHO), queue.add({**LATE, "delay_s": 599}), queue.add(LATE)] == [first, first, delayed]
    segment = status(main, f"/batches/{delayed}")
    assert (segment["priority"], segment["secret_names"]) == (5, ["A"])
    for batch in (first, delayed):
        assert main.call(f"/batches/{batch}", method="DELETE")[0] == 409
        assert main.call(f"/batches/{batch}/close", method="POST")[0] == 409

    queue.add(LARGE)
    second = queue.add(ECHO)
    main.restart_coordinator()
    listed = [(each["number"], each["batch"], "delayed" in each) for each in status(main, "/queues/q")["segments"]]
    assert listed == [(1, first, False), (2, delayed, True), (3, second, False)]
    assert (queue.add(ECHO), queue.add(LATE)) == (second, delayed)
    assert "paused" not in status(main, "/queues/q")
    assert main.call(f"/batches/{second}", method="DELETE")[0] == 409

    assert queue.add({**LATE, **LARGE}) == delayed
    assert queue.add(LATE) not in (first, second, delayed)
    assert [status(main, f"/batches/{batch}")["open"] for batch in (delayed, second)] == [False, True]
    assert main.call("/queues/q", method="DELETE")[0] == 204
    main.restart_coordinator()
    assert main.call("/queues/q")[0] == 404
    until(lambda: status(main, "/batches")["batches"] == [])


def test_after_a_rotation_reminders_can_be_cancelled_by_their_batch_as_in_released_versions(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main)
    delayed = queue.add(LATE)
    queue.add(LARGE)
    queue.add(ECHO)
    queue.read(2)
    assert main.call(f"/batches/{delayed}", method="DELETE")[0] == 200
    assert [(result["batch"], result["status"]) for result in queue.read(1)] == [(delayed, "cancelled")]
    main.restart_coordinator()
    assert queue.add(LATE) != delayed
    queue.add(ECHO)
    assert [result["status"] for result in queue.read(1)] == ["ok"]


def test_a_restart_gives_an_empty_segment_nothing_of_the_other_kind(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main)
    assert main.call(f"/batches/{queue.add(LATE)}", {"paused": True}, method="PATCH")[0] == 200
    first = queue.add(LARGE)
    # It rotates, and adds nothing.
    assert post(main, "/queues/q/tasks", [{}])[0] == 400
    until(lambda: queue.segments("done") == [first])
    main.restart_coordinator()
    queue.add(ECHO)
    assert [result["status"] for result in queue.read(2)] == ["ok", "ok"]


def test_a_reminders_key_outlives_any_number_of_other_segments_and_a_restart(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main, hold=True)
    delayed = queue.add(LATE, key="k")
    for _ in range(20):
        add_through_backpressure(queue, LARGE)
    main.restart_coordinator()
    code, receipt, _ = post(main, "/queues/q/tasks", [LATE], "k")
    assert (code, receipt["batch"], receipt["first_index"]) == (200, delayed, 0)


def test_a_pinned_queue_frees_its_open_segment_and_then_names_the_fix(cluster):
    queue = Queue(cluster(coordinator_flags=FLAGS), hold=True)
    queue.add({**LATE, "args": "x" * (KEEP // 4 - 54_000)})
    for _ in range(10):
        add_through_backpressure(queue, {**ECHO, "args": "x" * 10_000})
    add_through_backpressure(queue, {**LATE, **LARGE})
    code, problem, _ = post(queue.main, "/queues/q/tasks", [ECHO])
    assert (code, "in requests of their own" in problem["detail"]) == (503, True)
