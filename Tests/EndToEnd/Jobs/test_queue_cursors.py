"""A queue keeps its results until each of its cursors has acknowledged them, and refuses producers instead."""

import json
import os
import pathlib
import shlex

import pytest
from harness import until
from test_dead_letters import command
from test_full_store import post, status, stored
from test_problems import wait_for
from test_queues import ECHO, FLAGS, KEEP, LARGE, LATE, Queue
from test_retention import finished, submit
from test_teams import SecuredCluster


def consume(main, file):
    lines = command(main, "queue", "q", "results", "--cursor", file, "--exec", "cat").stdout.splitlines()
    return [(result["batch"], result["index"]) for result in map(json.loads, lines)]


def unread(queue):
    return {cursor["name"]: cursor["unread"] for cursor in status(queue.main, queue.path)["cursors"]}


def run(queue, task=LARGE):
    """Returns the response to the addition once the queue is idle."""
    response = post(queue.main, f"{queue.path}/tasks", [task])
    until(lambda: not any(map(status(queue.main, queue.path).get, ("queued", "running"))))
    return response


def fill(queue):
    """Returns the tasks that were accepted, and the refusal."""
    accepted = []
    while (response := run(queue))[0] == 202:
        accepted.append((response[1]["batch"], response[1]["first_index"]))
        assert len(accepted) < 20
    assert response[0] == 503
    return accepted, response[1]


@pytest.mark.parametrize("hold", [False, True])
def test_two_consumers_lose_nothing_through_a_restart_and_the_slow_one_is_named(cluster, hold):
    main = cluster(coordinator_flags=("--keep", "2MB"))
    queue, slow = Queue(main, hold=hold), os.path.abspath("it's slow")
    assert consume(main, "fast") == consume(main, slow) == []
    accepted, refusal = fill(queue)
    assert len(accepted) > (2 if hold else 9)
    assert consume(main, "fast") == accepted
    assert unread(queue) == {os.path.abspath("fast"): 0, slow: len(accepted)}

    main.restart_coordinator()
    assert unread(queue)[slow] == len(accepted)
    code, refusal, _ = run(queue)
    [problem] = wait_for(main, "queue_full")
    for message in refusal["detail"], problem["message"]:
        advice = next(part for part in message.split("`") if " forget " in part)
        assert (code, shlex.split(advice)) == (503, ["ignareo", "queue", "q", "forget", slow])
    assert consume(main, slow) == accepted
    consume(main, "fast")
    assert run(queue)[0] == 202


def test_a_forgotten_cursor_frees_the_producers_for_good(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main)
    os.symlink(".", "link")
    consume(main, "link/cursor")
    batch = finished(main, submit(main, ECHO))
    fill(queue)
    assert (main.call(batch)[0], "forget" in wait_for(main, "storage")[0]["message"]) == (200, True)
    assert f"{os.path.abspath('cursor')} (" in command(main, "queue", "q").stdout
    assert "No such cursor" in command(main, "queue", "q", "forget", "other", code=1).stderr
    assert [main.call(f"{queue.path}/cursors{query}", method="DELETE")[0] for query in ("", "?name=x")] == [400, 404]
    command(main, "queue", "q", "forget", "cursor")
    assert [run(queue)[0] for _ in range(12)] == [202] * 12
    main.restart_coordinator()
    assert (unread(queue), "forget_cursor" in pathlib.Path("log").read_text()) == ({}, True)


def test_neither_a_restart_nor_a_new_cursor_takes_released_segments_back(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main)
    for _ in range(12):
        queue.acknowledge()
        queue.add(LARGE)
        queue.read(1)
    queue.acknowledge()
    main.restart_coordinator()
    assert post(main, f"{queue.path}/ack", {"cursor": "", "name": "new"})[0] == 200
    for _ in range(2):
        assert stored(main)["running"] < KEEP / 3 < stored(main)["finished"]
        assert unread(queue)["new"] == status(main, queue.path)["ok"]
        main.restart_coordinator()
    assert run(queue)[0] == 202


def test_a_delayed_segment_does_not_grow_with_the_cursors_and_brings_none_back(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main)
    assert post(main, f"{queue.path}/ack", {"cursor": "", "name": "old"})[0] == 200
    queue.add({**LATE, **LARGE})
    size = status(main, queue.path)["segments"][-1]["bytes"]
    command(main, "queue", "q", "forget", "old")
    queue.acknowledge()
    assert status(main, queue.path)["segments"][-1]["bytes"] == size
    # The newest segment is now a delayed one, which has inherited the old cursor.
    queue.add(LATE)
    main.restart_coordinator()
    assert list(unread(queue)) == ["default"]


def test_the_age_of_keep_still_deletes_unread_results(cluster):
    queue = Queue(cluster(coordinator_flags=("--keep", "1s,1MB")))
    assert queue.page() == []
    queue.acknowledge()
    first, *_ = (queue.add(LARGE) for _ in range(3))
    until(lambda: first not in queue.segments())
    assert "older than --keep" in queue.main.call(f"{queue.path}/results?after={queue.cursor}")[1]


def test_a_reader_beyond_the_hundredth_holds_nothing_and_says_so_once(cluster):
    main = cluster()
    queue = Queue(main)
    for name in ("", 1, None, "x" * 4_097):
        assert post(main, f"{queue.path}/ack", {"cursor": "", "name": name})[1]["pointer"] == "/name"
    assert {post(main, f"{queue.path}/ack", {"cursor": "", "name": str(name)})[0] for name in range(100)} == {200}
    run(queue, ECHO)
    done = command(main, "queue", "q", "results", "--cursor", "cursor", "--exec", "cat")
    assert (len(done.stdout.splitlines()), done.stderr.count("too many cursors"), len(unread(queue))) == (1, 1, 100)


def test_only_the_owner_or_an_operator_forgets_a_cursor():
    teams = SecuredCluster()
    try:
        teams.start_coordinator()
        assert teams.request("a", "PUT", "/queues/q", {})[0] == 201
        assert teams.request("a", "PATCH", "/queues/q", {"consumers": ["b"]})[0] == 200
        assert teams.request("b", "POST", "/queues/q/ack", {"cursor": ""})[0] == 200
        users = ("reader", "b", "a", "admin")
        codes = [teams.request(user, "DELETE", "/queues/q/cursors?name=default")[0] for user in users]
        assert codes == [403, 403, 200, 404]
    finally:
        teams.close()
