"""`GET /problems`, and the log, metrics, `doctor` and `top` that show the same list."""

import json
import pathlib
import re
import shutil

from harness import Site, ignareo, until
from test_full_store import post, status
from test_queues import ECHO, FLAGS, LARGE, LATE, Queue
from test_retention import submit

RENDER = {"task": "render"}


def problems(main, kind=None):
    return [each for each in status(main, "/problems")["problems"] if kind in (None, each["kind"])]


def wait_for(main, kind):
    until(lambda: problems(main, kind))
    return problems(main, kind)


def metric(main, series):
    return float(re.search(f"^{re.escape(series)} (.*)", main.call("/metrics")[1], re.MULTILINE)[1])


def logged(kind):
    return re.findall(f" problem kind={kind} subject=(\\S+)", pathlib.Path("log").read_text())


def fill(queue):
    """Adds results that nobody acknowledges, until an addition is refused."""
    while post(queue.main, f"{queue.path}/tasks", [LARGE])[0] == 202:
        until(lambda: (counts := status(queue.main, queue.path))["ok"] == counts["total"])


def test_a_queue_without_its_consumer_is_named_everywhere(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue, _ = Queue(main, "invoices", hold=True), Queue(main, "healthy", hold=True)
    fill(queue)
    # The cause is `unfinished` until the last closed segment has ended.
    until(lambda: [each["cause"] for each in problems(main, "queue_full")] == ["unacknowledged"])
    [problem] = problems(main)
    assert (problem["subject"], problem["severity"]) == ("invoices", "warning")
    assert "Restart its consumer" in problem["message"]
    assert metric(main, 'ignareo_problems{kind="queue_full",severity="warning"}') == 1
    assert metric(main, 'ignareo_queue_refusals_total{queue="invoices"}') == 1
    assert metric(main, 'ignareo_queue_refusals_total{queue="healthy"}') == 0
    assert metric(main, 'ignareo_queue_unacknowledged_bytes{queue="invoices"}') > 250_000

    assert problem["message"] in ignareo("top", "--coordinator", main.url).stdout
    doctor = json.loads(ignareo("doctor", "--json", "--coordinator", main.url).stdout)
    [check] = [check for check in doctor["checks"] if check["name"] == "problem"]
    assert (check["ok"], check["way_out"]) == (True, problem["message"])

    def has_recovered():
        queue.page()
        queue.acknowledge()
        return not problems(main)

    until(has_recovered)
    assert logged("queue_full") == ["invoices"]


def test_a_queue_is_full_for_a_request_that_the_storage_cannot_take(cluster):
    main = cluster(nodes=0, coordinator_flags=FLAGS)
    queue = Queue(main)
    while post(main, f"{queue.path}/tasks", [{**RENDER, "args": "x" * 100_000}])[0] == 202:
        pass
    assert wait_for(main, "queue_full")[0]["cause"] == "storage"
    queue.add(RENDER)
    until(lambda: not problems(main, "queue_full"))


def test_a_pause_is_an_error_only_if_the_coordinator_made_it_even_after_a_restart(cluster):
    main = cluster()
    by_hand, idle = Queue(main, "by-hand"), Queue(main, "idle")
    by_hand.add(LATE)
    for queue in (by_hand, idle):
        queue.change(paused=True)
    by_hand.add(ECHO, ECHO)
    assert len(by_hand.segments("running")) == 2
    batch = submit(main, LATE)
    assert main.call(batch, {"paused": True}, method="PATCH")[0] == 200
    denied = Queue(main, "denied", stop_after=2)
    url = Site(lambda request: (403, f"not {request.headers['x-api-key']}")).url
    args = {"url": f"{url}/?token=hunter22", "headers": {"X-Api-Key": "hunter33"}}
    task = {"task": "http", "args": args, "key": "@host", "limit": {"concurrency": 1}}
    denied.add(*[task] * 20)

    def pauses():
        return {each["subject"]: each["severity"] for each in problems(main, "paused")}

    expected = {"denied": "error", "by-hand": "warning", batch.removeprefix("/batches/"): "warning"}
    until(lambda: pauses() == expected)
    assert sorted(logged("paused")) == sorted(expected)
    main.restart_coordinator()
    until(lambda: pauses() == expected)
    worst, *others = problems(main, "paused")
    assert "403" in worst["message"]
    assert "hunter" not in main.call("/problems")[1]
    assert [each["tasks"] for each in others] == [3, 1]


def test_the_list_is_cut_without_losing_a_kind_and_doctor_still_passes(cluster):
    main = cluster()
    for number in range(120):
        submit(main, {"task": f"render-{number}"})
    paused = submit(main, LATE)
    main.call(paused, {"paused": True}, method="PATCH")
    wait_for(main, "paused")
    listed = status(main, "/problems")
    assert [each["kind"] for each in listed["problems"]] == ["task_type"] * 99 + ["paused"]
    assert listed["omitted"] == 21
    assert metric(main, 'ignareo_problems{kind="task_type",severity="error"}') == 120
    checks = json.loads(ignareo("doctor", "--json", "--coordinator", main.url).stdout)["checks"]
    assert [check["ok"] for check in checks if check["name"] == "problem"] == [True] * 101


def test_failures_of_a_queue_stop_being_a_problem_when_they_are_discarded(cluster):
    main = cluster()
    queue = Queue(main)
    queue.add(*[ECHO] * 400)
    queue.read(400)
    for _ in range(2):
        queue.add({"task": "fail", "args": {"code": "assertion"}})
        [failed] = wait_for(main, "failed")
        assert (failed["subject"], failed["tasks"]) == ("q", 1)
        assert main.call(f"{queue.path}/errors", method="DELETE")[0] == 200
        until(lambda: not problems(main))


def test_each_queue_with_dead_letters_is_named_while_other_tasks_wait(cluster):
    main = cluster()
    Queue(main, "reminders").add(LATE)
    for name, count in ("a", 3), ("b", 2):
        Queue(main, name).add(*[{"task": "fail", "args": {"code": "assertion"}}] * count)
    until(lambda: {each["subject"]: each["tasks"] for each in problems(main, "failed")} == {"a": 3, "b": 2})


def test_the_suggested_command_shows_the_tasks_that_missed_their_deadline(cluster):
    main = cluster()
    Queue(main).add({"task": "sleep", "args": {"seconds": 60}, "deadline_s": 0.05})
    [errors] = wait_for(main, "errors")
    _, *words = errors["message"].split("`")[1].split()
    assert "deadline" in ignareo(*words, "--coordinator", main.url).stdout


def test_a_queue_that_a_wrong_key_has_paused_names_its_secret(cluster):
    main, site = cluster(), Site(lambda _: 401)
    task = {"task": "http", "args": {"url": site.url, "headers": {"X-Key": "{{$secret.KEY}}"}}}
    Queue(main, secrets={"KEY": "first-value"}, stop_after=1).add(task)
    assert "`--secret KEY`" in wait_for(main, "paused")[0]["message"]


def test_the_suggested_command_resumes_a_queue_that_has_lost_its_secrets(cluster):
    main = cluster(nodes=0)
    Queue(main, secrets={"KEY": "first-value"}).add(LATE)
    shutil.rmtree("data/secrets")
    main.restart_coordinator()
    [pause] = wait_for(main, "paused")
    _, *words = pause["message"].split("`")[1].split()
    done = ignareo(*words, "--coordinator", main.url, env={"KEY": "second-value"})
    assert (pause["severity"], done.returncode) == ("error", 0), done.stderr
    until(lambda: not problems(main, "paused"))


def test_the_oldest_task_of_a_queue_ages_also_while_no_node_has_answered_a_restart(cluster):
    main = cluster(nodes=0)
    queue = Queue(main)
    oldest = 'ignareo_queue_oldest_task_seconds{queue="q"}'
    queue.add(LATE)
    assert metric(main, oldest) == 0
    queue.add({"task": "sleep", "args": {"seconds": 600}})
    until(lambda: metric(main, oldest) > 1)
    main.restart_coordinator()
    assert metric(main, oldest) > 1
    assert metric(main, 'ignareo_queue_tasks{queue="q",state="queued"}') == 2
    main.member("node", "--join", main.gossip)
    until(lambda: metric(main, 'ignareo_queue_tasks{queue="q",state="running"}') == 1)
    assert metric(main, oldest) == 0
