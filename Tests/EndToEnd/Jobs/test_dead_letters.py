"""A queue keeps its failed tasks beyond their segments, and retries each of them once."""

import collections
import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import socket
import time

import pytest
from harness import Site, ignareo, until
from test_full_store import post, status, stored
from test_problems import wait_for
from test_queues import ECHO, FLAGS, KEEP, LARGE, LATE, Queue, restore
from test_retention import JOURNALS, finished, submit
from test_teams import SecuredCluster


class Shop(Site):
    """Responds to orders with 503 while it is down."""

    def __init__(self):
        self.is_down, self.accepted = True, collections.Counter()
        super().__init__(self.take)

    def take(self, request):
        if self.is_down:
            return 503
        self.accepted[request.json["order"]] += 1
        return 200

    def orders(self, numbers, padding=0, **fields):
        args = {"url": self.url, "method": "POST"}
        return [{"task": "http", "args": {**args, "json": {"order": n, "x": "x" * padding}}, **fields} for n in numbers]


def command(main, *words, code=0):
    done = ignareo(*words, "--coordinator", main.url)
    assert done.returncode == code, done.stderr
    return done


def dead_letters(queue):
    return status(queue.main, queue.path)["dead_letters"]


def run(queue, *tasks):
    """Adds the tasks, reads and acknowledges their results, and returns their segment."""
    segment = queue.add(*tasks)
    queue.read(len(tasks))
    queue.acknowledge()
    return segment


def rotate_away(queue, segment):
    def is_gone():
        post(queue.main, f"{queue.path}/tasks", [LARGE])
        catch_up(queue)
        return queue.main.call(f"/batches/{segment}")[0] == 404

    until(is_gone)


def catch_up(queue):
    until(lambda: not any(map(status(queue.main, queue.path).get, ("queued", "running"))))
    while queue.page():
        pass
    queue.acknowledge()


def logs():
    return os.listdir("data/pools")


@JOURNALS
@pytest.mark.parametrize("hold", [True, False])
def test_failed_orders_outlive_their_segment_and_are_retried_once(cluster, journal, hold):
    main, shop = cluster(coordinator_flags=(*FLAGS, *journal)), Shop()
    queue = Queue(main, hold=hold)
    segment = run(queue, *shop.orders(range(45)), ECHO)
    assert dead_letters(queue) == 45
    rotate_away(queue, segment)
    assert (dead_letters(queue), status(main, "/pools")["pools"]) == (45, [])
    assert re.search(r"^ignareo_pools 0$", main.call("/metrics")[1], re.MULTILINE)
    assert command(main, "queues").stdout.splitlines()[1].split()[-2:] == ["45", "0"]
    assert re.search(r"45 +http_status .*503", command(main, "queue", "q", "errors").stdout)

    # What fails again during the retry waits for the next one.
    retry = command(main, "queue", "q", "retry", "--yes")
    assert (retry.stdout, "45 of 45 tasks may have taken effect" in retry.stderr) == ("retried 45 dead letters\n", True)
    queue.read(45)
    assert (len(shop.requests), dead_letters(queue)) == (90, 45)
    shop.is_down = False
    outputs = [command(main, "queue", "q", "retry", "--yes", "--json").stdout for _ in range(2)]
    assert [json.loads(output) for output in outputs] == [{"retried": 45}, {"retried": 0}]
    assert {result["status"] for result in queue.read(45)} == {"ok"}
    assert shop.accepted == dict.fromkeys(range(45), 1)
    assert command(main, "queue", "q", "errors").stdout == "no dead letters\n"


def test_filters_choose_and_unknown_needs_its_status(cluster):
    main, shop = cluster(), Shop()
    queue = Queue(main)
    hanging = Site(lambda _: hanging.gate.wait())
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        refused = {"task": "http", "args": {"url": f"http://127.0.0.1:{closed.getsockname()[1]}/"}}
        run(queue, *shop.orders(range(2)), refused)
    queue.add({"task": "http", "args": {"url": hanging.url, "method": "POST"}})
    hanging.wait_for(1)
    main.members[1].kill()
    assert [result["status"] for result in queue.read(1)] == ["unknown"]

    errors = status(main, "/queues/q/errors")
    assert (errors["failed"], errors["unknown"], [group["count"] for group in errors["groups"]]) == (4, 1, [2, 1, 1])
    assert (errors["groups"][0]["batch"], sorted(errors["groups"][0]["examples"])) == (queue.segments()[0], [0, 1])
    assert status(main, "/queues/q/retryable") == {"tasks": 3, "may_have_executed": 2, "in_doubt": 0}
    assert main.call("/queues/q/errors?code=connect")[0] == 400
    for query in ("cod=connect", "status=cancelled", "code=none"):
        assert main.call(f"/queues/q/errors?{query}", method="DELETE")[0] == 400
    assert command(main, "queue", "q", "discard", "--host", "other.example").stdout == "discarded 0 dead letters\n"
    assert command(main, "queue", "q", "discard", "--code", "connect").stdout == "discarded 1 dead letter\n"
    assert command(main, "queue", "q", "retry", "--yes").stdout == "retried 2 dead letters\n"
    assert "--status unknown" in command(main, "queue", "q", "retry").stderr
    assert command(main, "queue", "q", "retry", "--yes", "--status", "unknown").stdout == "retried 1 dead letter\n"
    main.restart_coordinator()
    assert (dead_letters(queue), status(main, queue.path)["queued"]) == (0, 3)


def test_an_empty_or_misplaced_filter_selects_nothing(cluster):
    main = cluster()
    queue = Queue(main)
    run(queue, *Shop().orders(range(2)))
    for action, route, method in ("retry", "retry", "POST"), ("discard", "errors", "DELETE"):
        for flag in ["--code", ""], ["--host", ""], ["--status="], ["--code", "timeout,"]:
            assert "a value is empty" in command(main, "queue", "q", action, *flag, code=2).stderr
        assert main.call(f"{queue.path}/{route}", {"code": "connect"}, method=method)[0] == 400
    assert (dead_letters(queue), status(main, queue.path)["total"]) == (2, 2)
    assert command(main, "queue", "q", "discard", "--code", "dns,connect").stdout == "discarded 0 dead letters\n"
    assert main.call(f"{queue.path}/errors", {}, method="DELETE") == (200, '{"discarded":2}')


def test_a_discarded_task_is_not_retried_with_its_segment(cluster):
    main, shop = cluster(), Shop()
    queue = Queue(main)
    segment = run(queue, *shop.orders(range(2)))
    shop.is_down = False
    command(main, "queue", "q", "discard")
    main.restart_coordinator()
    assert "queue has retried or discarded 2" in command(main, "retry", segment, code=1).stderr
    assert not shop.accepted


def test_a_retry_gets_the_longer_timeout_to_which_the_queue_was_changed(cluster):
    main = cluster()
    queue = Queue(main, defaults={"timeout_s": 0.01})
    run(queue, {"task": "sleep", "args": {"seconds": 0.2}})
    assert dead_letters(queue) == 1
    queue.change(defaults={"timeout_s": 60})
    command(main, "queue", "q", "retry")
    assert [result["status"] for result in queue.read(1)] == ["ok"]


def test_a_retry_has_the_present_secrets_and_no_delay(cluster):
    main = cluster()
    site = Site(lambda request: 200 if request.headers["x-key"] == "second-value" else 500)
    queue = Queue(main, secrets={"KEY": "first-value"}, defaults={"delay_s": 0.01})
    segment = run(queue, {"task": "http", "args": {"url": site.url, "headers": {"X-Key": "{{$secret.KEY}}"}}})
    queue.change(secrets={"KEY": "second-value"})
    command(main, "queue", "q", "retry")
    assert [result["status"] for result in queue.read(1)] == ["ok"]
    assert ["delay_s" in main.call(f"/batches/{segment}/tasks/{index}")[1] for index in (0, 1)] == [True, False]
    assert not any(b"first-value" in path.read_bytes() for path in pathlib.Path("data/pools").glob("*/*"))


def test_a_batch_and_its_queue_never_retry_the_same_task(cluster):
    main, shop = cluster(), Shop()
    queue = Queue(main)
    segment = run(queue, *shop.orders(range(3)))
    shop.is_down = False
    command(main, "queue", "q", "retry", "--yes")
    queue.read(3)
    main.restart_coordinator()
    assert "queue has retried or discarded 3" in command(main, "retry", segment, code=1).stderr

    shop.is_down = True
    run(queue, *shop.orders([3, 4]))
    shop.is_down = False
    batch = json.loads(command(main, "retry", segment, "--yes", "--json").stdout)
    assert (batch["total"], dead_letters(queue)) == (2, 0)
    assert main.call(f"/batches/{batch['id']}?purge=true", method="DELETE")[0] == 204
    main.restart_coordinator()
    assert command(main, "queue", "q", "retry").stdout == "retried 0 dead letters\n"
    assert shop.accepted == dict.fromkeys(range(5), 1)
    command(main, "retry", segment, "--yes", "--again")
    assert shop.accepted == dict.fromkeys(range(5), 2)


def test_a_batch_settles_its_tasks_even_if_it_displaces_their_segment(cluster):
    main, shop = cluster(coordinator_flags=FLAGS), Shop()
    queue = Queue(main)
    segment = run(queue, *shop.orders(range(10), padding=10_000))
    run(queue, LARGE)
    run(queue, ECHO)
    queue.settle()
    until(lambda: stored(main)["finished"] > 100_000)
    # Running batches leave space for the segment, but not for its tasks a second time.
    ballast = {**LATE, "args": "x" * (KEEP - sum(stored(main).values()) - 54_000)}
    assert post(main, "/batches", {"tasks": [ballast]})[0] == 202
    shop.is_down = False
    command(main, "retry", segment, "--yes")
    assert (main.call(f"/batches/{segment}")[0], dead_letters(queue)) == (404, 0)
    assert (post(main, "/queues/q/retry", None)[1], shop.accepted) == ({"retried": 0}, dict.fromkeys(range(10), 1))


def test_concurrent_retries_of_both_kinds_send_each_task_once(cluster):
    main, shop = cluster(), Shop()
    queue = Queue(main)
    segment = run(queue, *shop.orders(range(200), padding=5_000))
    shop.is_down = False
    paths = ["/queues/q/retry", f"/batches/{segment}/retry?new=true"] * 3
    with concurrent.futures.ThreadPoolExecutor(len(paths)) as clients:
        responses = list(clients.map(lambda path: post(main, path, None), paths))
    assert {code for code, _, _ in responses} <= {200, 202, 409}
    assert sum(body["retried" if code == 200 else "total"] for code, body, _ in responses if code != 409) == 200
    until(lambda: len(shop.accepted) == 200)
    assert dead_letters(queue) == 0


def test_a_full_queue_says_how_many_are_left(cluster):
    main, shop = cluster(coordinator_flags=FLAGS), Shop()
    queue = Queue(main, hold=True)
    queue.add(*shop.orders(range(20), padding=4_000), LARGE)
    queue.read(21)
    shop.is_down = False
    partial = command(main, "queue", "q", "retry", "--yes", "--json", code=1)
    counts = json.loads(partial.stdout)
    assert 0 < counts["retried"] == 20 - counts["left"] == 20 - dead_letters(queue)
    assert f"{counts['left']} dead letters left" in partial.stderr
    assert f"left: {counts['left']}." in command(main, "queue", "q", "retry", "--yes", code=1).stderr

    def is_done():
        catch_up(queue)
        main.call("/queues/q/retry", method="POST")
        return len(shop.accepted) == 20

    until(is_done)
    assert shop.accepted == dict.fromkeys(range(20), 1)


def test_dead_letters_refuse_their_producers_until_a_retry_has_emptied_the_queue(cluster):
    main, shop = cluster(coordinator_flags=("--keep", "4MB")), Shop()
    quiet, flooded = Queue(main, "quiet", hold=True), Queue(main, "flooded")
    run(quiet, *shop.orders([-1]))
    count = 0
    while (response := post(main, f"{flooded.path}/tasks", shop.orders([count], padding=20_000)))[0] == 202:
        count += 1
        catch_up(flooded)
        assert count < 200
    assert (response[0], "retry or discard" in response[1]["detail"], count > 100) == (503, True, True)
    main.restart_coordinator()
    assert (dead_letters(flooded), "dead_letters_dropped" in pathlib.Path("log").read_text()) == (count, False)
    # They refuse nobody else.
    finished(main, submit(main, ECHO))
    run(quiet, ECHO)

    shop.is_down = False
    with concurrent.futures.ThreadPoolExecutor(1) as operator:
        retry = operator.submit(command, main, "queue", "flooded", "retry", "--yes", "--json")
        until(lambda: (flooded.page(), flooded.acknowledge(), retry.done())[-1])
    assert json.loads(retry.result().stdout) == {"retried": count}
    catch_up(flooded)
    assert (shop.accepted, dead_letters(flooded), dead_letters(quiet)) == (dict.fromkeys(range(count), 1), 0, 1)
    flooded.add(*shop.orders(range(20), padding=20_000))
    for name in ("quiet", "flooded"):
        command(main, "queue", name, "drop")
    until(lambda: not logs())


def test_dead_letters_expire_with_the_age_of_keep_after_a_warning(cluster):
    main = cluster(coordinator_flags=("--keep", "8s,1MB"))
    queue = Queue(main, hold=True)
    rotate_away(queue, run(queue, *Shop().orders([0])))
    assert wait_for(main, "dead_letters")[0]["message"].startswith("queue q will soon drop 1 dead letter")
    until(lambda: status(main, queue.path).get("dead_letters_dropped") == 1 and not logs())
    assert 'ignareo_queue_dead_letters_dropped_total{queue="q"} 1' in main.call("/metrics")[1]
    assert "dead_letters_dropped" in pathlib.Path("log").read_text()
    until(lambda: [problem.get("dropped") for problem in wait_for(main, "dead_letters")] == [1])


def test_a_start_deletes_orphans_only_if_every_batch_is_readable(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main, hold=True)
    rotate_away(queue, run(queue, *Shop().orders([0])))
    main.coordinator.kill()
    main.coordinator.wait()
    shutil.copytree("data/batches", "intact")
    for path in pathlib.Path("data/batches").glob("*/*"):
        path.write_bytes(b"?" * 100)
    main.restart_coordinator()
    assert main.call("/queues/q")[0] == 404
    main.coordinator.terminate()
    main.coordinator.wait()
    shutil.copytree("intact", "data/batches", dirs_exist_ok=True)
    main.restart_coordinator()
    assert dead_letters(queue) == 1
    main.coordinator.kill()
    main.coordinator.wait()
    shutil.rmtree("data/batches")
    main.restart_coordinator()
    until(lambda: not logs())


def test_an_unreadable_segment_blocks_nothing(cluster):
    main, shop = cluster(coordinator_flags=("--keep", "2s,1MB")), Shop()
    queue = Queue(main, hold=True)
    broken, intact, _ = (queue.add(*shop.orders([order], padding=50_000)) for order in range(3))
    queue.add(ECHO)
    queue.read(4)
    queue.settle()
    queue.page()
    main.restart_coordinator()
    shutil.rmtree(f"data/batches/{broken}")
    errors = status(main, "/queues/q/errors")
    assert (errors["failed"], errors["unavailable"]) == (2, 1)
    discard = json.loads(command(main, "queue", "q", "discard", "--json", code=1).stdout)
    assert (discard["discarded"], discard["left"]) == (2, 1)
    queue.acknowledge()
    assert intact not in queue.segments()
    until(lambda: broken not in queue.segments())
    assert (status(main, queue.path)["dead_letters_dropped"], dead_letters(queue)) == (1, 0)


def test_a_segment_that_was_unreadable_earlier_is_still_copied_before_its_release(cluster):
    main = cluster(coordinator_flags=("--keep", "3s,1MB"))
    queue = Queue(main, hold=True)
    segment, _ = (queue.add(*Shop().orders([order], padding=65_000)) for order in range(2))
    queue.add(ECHO)
    queue.read(3)
    queue.settle()
    queue.page()
    main.restart_coordinator()
    os.rename(f"data/batches/{segment}", "away")
    # For longer than a release would wait.
    end = time.monotonic() + 3.5
    until(lambda: status(main, "/queues/q/errors")["unavailable"] == 1 and time.monotonic() > end)
    os.rename("away", f"data/batches/{segment}")
    queue.acknowledge()
    until(lambda: segment not in queue.segments())
    assert "could not be copied" not in pathlib.Path("log").read_text()


def test_a_log_stays_if_its_segment_could_not_be_deleted(cluster):
    main, shop = cluster(coordinator_flags=FLAGS), Shop()
    queue = Queue(main, hold=True)
    segment = run(queue, *shop.orders([0]))
    # A directory is renamed before it is deleted, and this one is in the way.
    obstacle = pathlib.Path(f"data/batches/{segment}.removed/taken")
    obstacle.mkdir(parents=True)
    rotate_away(queue, segment)
    until(lambda: "removal_failed" in pathlib.Path("log").read_text())
    assert command(main, "queue", "q", "discard").stdout == "discarded 1 dead letter\n"
    shutil.rmtree(obstacle.parent)
    main.coordinator.terminate()
    main.coordinator.wait()
    assert segment in os.listdir("data/batches")
    main.restart_coordinator()
    until(lambda: segment not in os.listdir("data/batches"))
    assert dead_letters(queue) == 0


def test_a_backup_has_them_and_its_retry_warns(cluster):
    main, shop = cluster(coordinator_flags=FLAGS), Shop()
    queue = Queue(main, hold=True)
    rotate_away(queue, run(queue, *shop.orders(range(3))))
    assert json.loads(command(main, "backup", "backup.tar", "--json").stdout)["pools"] == 0
    assert status(main, "/queues/q/retryable")["in_doubt"] == 0
    restore(main)
    until(lambda: status(main, "/queues/q/retryable").get("in_doubt") == 3)
    queue.change(paused=False)
    catch_up(queue)
    shop.is_down = False
    assert "3 dead letters may have been retried already" in command(main, "queue", "q", "retry", "--yes").stderr
    until(lambda: shop.accepted == dict.fromkeys(range(3), 1))


def test_the_command_does_not_repeat_a_retry_whose_response_is_lost():
    def hang_up(request):
        if request.method == "POST":
            raise ConnectionError
        return 200, {"tasks": 1}

    sites = [Site(hang_up), Site(hang_up)]
    done = ignareo("queue", "q", "retry", "--coordinator", ",".join(site.url for site in sites))
    assert (done.returncode, "not sent again" in done.stderr) == (3, True), done.stderr
    assert [request.method for site in sites for request in site.requests] == ["GET", "POST"]


def test_only_the_owner_or_an_operator_changes_them_and_readers_see_no_credentials():
    teams = SecuredCluster()
    try:
        teams.start_coordinator()
        teams.start_node()
        assert teams.request("a", "PUT", "/queues/q", {})[0] == 201
        # The error quotes the unknown argument.
        task = {"task": "sleep", "args": {"seconds": 0, "hidden-value": 1, "password": "hidden-value"}}
        teams.request("a", "POST", "/queues/q/tasks", [task])
        teams.request("a", "GET", "/queues/q/results?wait=60")
        shown = [json.dumps(teams.request(user, "GET", "/queues/q/errors")[1]) for user in ("a", "reader")]
        assert [("hidden-value" in text, '"failed": 1' in text) for text in shown] == [(True, True), (False, True)]
        for method, route in (("DELETE", "errors"), ("POST", "retry")):
            codes = [teams.request(user, method, f"/queues/q/{route}")[0] for user in ("reader", "b", "a", "admin")]
            assert codes == [403, 403, 200, 200]
        log = pathlib.Path("log").read_text()
        assert (log.count("retry_dead_letters"), log.count("discard_dead_letters")) == (2, 2)
    finally:
        teams.close()
