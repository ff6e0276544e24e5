"""A queue takes tasks and gives each result once, across rotations, restarts and a full store."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import socket
import subprocess
import time

import pytest
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, Site, finish, ignareo, start, until, write
from test_full_store import post, status, stored
from test_retention import JOURNALS, submit
from test_teams import SecuredCluster

KEEP = 1_000_000
FLAGS = ("--keep", "1MB")
ECHO = {"task": "echo", "args": 1}
# The next addition after it rotates. Two of them, with their results, exceed a held queue's share.
LARGE = {"task": "echo", "args": "x" * (KEEP // 16)}
LATE = {"task": "echo", "delay_s": 3_600}


class Queue:
    def __init__(self, main, name="q", **options):
        self.main, self.path, self.cursor = main, f"/queues/{name}", ""
        assert main.call(self.path, options, method="PUT")[0] == 201

    def add(self, *tasks, key=None):
        """Returns the segment that took them."""
        code, document, _ = post(self.main, f"{self.path}/tasks", tasks, key)
        assert code == 202, document
        return document["batch"]

    def page(self, wait=0):
        code, body = self.main.call(f"{self.path}/results?wait={wait}&after={self.cursor}")
        assert code == 200, body
        self.cursor = json.loads(body)["cursor"]
        return json.loads(body)["results"]

    def read(self, count):
        found = []
        while len(found) < count:
            cursor = self.cursor
            found += self.page(wait=60)
            # A full queue responds with an empty page as soon as the cursor passes a segment.
            assert self.cursor != cursor, f"only {len(found)} results"
        return found

    def acknowledge(self):
        assert post(self.main, f"{self.path}/ack", {"cursor": self.cursor})[0] == 200

    def change(self, **fields):
        assert self.main.call(self.path, fields, method="PATCH")[0] == 200

    def segments(self, state=None):
        return [each["batch"] for each in status(self.main, self.path)["segments"] if state in (None, each["state"])]

    def settle(self):
        until(lambda: len(self.segments("running")) == 1)


def test_creation_can_be_repeated_and_refuses_what_a_rotation_would_lose(cluster):
    main = cluster(nodes=0)
    with concurrent.futures.ThreadPoolExecutor(4) as clients:
        options = {"hold": True, "defaults": {"task": "echo", "attempts": 2}}
        codes = clients.map(lambda _: main.call("/queues/q", options, method="PUT")[0], range(4))
        assert sorted(codes) == [200, 200, 200, 201]
    main.restart_coordinator()
    assert main.call("/queues/q?attempts=2&hold=true&task=echo", method="PUT")[0] == 200
    for other in ({}, {**options, "hold": False}, {**options, "stop_after": 3}, {**options, "secrets": {"A": "value"}}):
        assert main.call("/queues/q", other, method="PUT")[0] == 409
    refused = [{"callback_url": "http://a.example/"}, {"results_to": "p"}, {"tasks": [ECHO]}, {"hold": 1}]
    for options in [*refused, {"defaults": {"once": "a"}}, {"defaults": {"task": "python.call"}}]:
        assert main.call("/queues/other", options, method="PUT")[0] == 400, options
    for task, pointer in (({"once": "a"}, "/1/once"), ({"task": "python.call"}, "/1/task")):
        code, problem, _ = post(main, "/queues/q/tasks", [{}, task])
        assert (code, problem["pointer"]) == (400, pointer)
    (queue,) = status(main, "/queues")["queues"]
    assert (queue["name"], queue["total"]) == ("q", 0)

    segment = f"/batches/{queue['segments'][0]['batch']}"
    assert status(main, segment)["name"] == "q"
    for method, path in (("POST", "/tasks"), ("POST", "/close"), ("DELETE", ""), ("PUT", "/code/" + "0" * 64)):
        assert main.call(segment + path, [ECHO] if path == "/tasks" else {}, method=method)[0] == 409


@JOURNALS
def test_a_delayed_task_holds_up_no_later_result(cluster, journal):
    queue = Queue(cluster(coordinator_flags=(*FLAGS, *journal)), hold=True)
    first = queue.add(LATE, LARGE)
    assert [(result["batch"], result["index"]) for result in queue.read(1)] == [(first, 1)]
    for _ in range(12):
        while (response := post(queue.main, "/queues/q/tasks", [LARGE]))[0] == 503:
            assert queue.page(wait=60) == []
            queue.acknowledge()
        assert [result["batch"] for result in queue.read(1)] == [response[1]["batch"]]
        queue.acknowledge()
    assert len(queue.segments()) < 6
    assert queue.main.call(f"/batches/{first}", method="DELETE")[0] == 200
    until(lambda: first in queue.segments("cancelled"))
    assert [(result["batch"], result["status"]) for result in queue.read(1)] == [(first, "cancelled")]


def test_a_page_waits_for_its_first_result(cluster):
    queue = Queue(cluster())
    begun = time.monotonic()
    assert queue.page(wait=0.2) == []
    assert time.monotonic() - begun >= 0.2
    with concurrent.futures.ThreadPoolExecutor(1) as consumer:
        page = consumer.submit(queue.page, wait=60)
        queue.add(ECHO)
        assert [result["value"] for result in page.result(30)] == [1]
    assert queue.main.call(f"/queues/q/results?after={queue.cursor[:-1]}")[0] == 400
    assert queue.main.call(f"{Queue(queue.main, 'other').path}/results?after={queue.cursor}")[0] == 410


def test_a_waiting_consumer_gets_an_empty_page_when_the_coordinator_stops(cluster):
    main = cluster()
    queue = Queue(main)
    assert queue.page() == []
    with contextlib.closing(http.client.HTTPConnection(main.url.removeprefix("http://"), timeout=TIMEOUT_S)) as client:
        client.request("GET", f"/queues/q/results?wait=300&after={queue.cursor}")
        # By the response to a later request, the coordinator has read this one.
        assert queue.page(wait=0.1) == []
        main.coordinator.terminate()
        response = client.getresponse()
        assert (json.load(response), response.will_close) == ({"results": [], "cursor": queue.cursor}, True)
    assert main.coordinator.wait(TIMEOUT_S) == 0


def test_a_repeated_addition_is_not_run_twice_across_a_rotation_and_a_restart(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main, hold=True)
    first = queue.add(LARGE, key="a")
    second = queue.add(ECHO, key="b")
    queue.read(2)
    queue.settle()
    assert queue.page() == []
    queue.acknowledge()
    for _ in range(2):
        until(lambda: queue.segments() == [second])
        for key, task, segment in (("a", LARGE, first), ("b", ECHO, second)):
            code, document, _ = post(main, "/queues/q/tasks", [task], key)
            assert (code, document["batch"], document["first_index"], document["total"]) == (200, segment, 0, 1)
        assert post(main, "/queues/q/tasks", [ECHO], "a")[0] == 422
        main.restart_coordinator()
    queue.acknowledge()
    queue.add(LARGE)
    third = queue.add(ECHO)
    assert queue.segments() == [second, third]


def test_a_slow_backup_has_the_keys_of_a_segment_that_is_acknowledged_meanwhile(cluster):
    main = cluster(coordinator_flags=("--keep", "64MB"))
    # A pool comes first in the archive, and this one exceeds the sockets' buffers.
    assert post(main, "/pools/p/items?reuse=1", ["x" * 500_000] * 40)[0] == 202
    queue, large = Queue(main, hold=True), [{"task": "echo", "args": "x" * 500_000}] * 9
    first = queue.add(ECHO, key="a")
    with contextlib.closing(http.client.HTTPConnection(main.url.removeprefix("http://"), timeout=TIMEOUT_S)) as backup:
        backup.request("GET", "/backup")
        archive = backup.getresponse()
        queue.add(*large)
        second = queue.add(ECHO)
        queue.read(len(large) + 2)
        queue.settle()
        assert queue.page() == []
        queue.acknowledge()
        assert queue.segments() == [first, second]
        pathlib.Path("backup.tar").write_bytes(archive.read())
    until(lambda: queue.segments() == [second])
    restore(main)
    code, document, _ = post(main, "/queues/q/tasks", [ECHO], "a")
    assert (code, document["batch"]) == (200, first)


def test_a_slow_upload_delays_no_rotation(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue, body = Queue(main), json.dumps([ECHO]).encode()
    host, port = main.url.removeprefix("http://").split(":")
    with socket.create_connection((host, int(port)), TIMEOUT_S) as slow:
        head = f"POST /queues/q/tasks HTTP/1.1\r\nHost: {host}\r\nContent-Type: application/json\r\n"
        slow.sendall(f"{head}Expect: 100-continue\r\nContent-Length: {len(body)}\r\n\r\n".encode())
        assert b" 100 " in slow.recv(4_096)
        assert queue.add(LARGE) != queue.add(ECHO)
        slow.sendall(body)
        assert b" 202 " in slow.recv(4_096)
    assert len(queue.read(3)) == 3


def test_later_segments_get_the_secrets_and_changes_and_none_escapes_a_pause(cluster):
    main, site = cluster(coordinator_flags=FLAGS), Site()
    queue = Queue(main, secrets={"KEY": "first-value"}, defaults={"meta": "kept"}, stop_after=7)
    first = queue.add(LATE, LARGE)
    limits = {"shop.example": {"concurrency": 2}}
    queue.change(paused=True, secrets={"KEY": "second-value"}, limits=limits, priority=5)
    fetch = {"task": "http", "args": {"url": site.url, "headers": {"X-Key": "{{$secret.KEY}}"}}}
    assert queue.add(fetch) == first
    main.restart_coordinator()
    assert (queue.add(ECHO), status(main, queue.path)["paused"], site.requests) == (first, True, [])
    queue.change(paused=False)
    second = status(main, "/batches/" + queue.add(fetch))
    assert (second["id"] != first, second["limits"], second["priority"], second["stop_after"]) == (True, limits, 5, 7)
    assert {result["meta"] for result in queue.read(4)} == {"kept"}
    assert [request.headers["x-key"] for request in site.requests] == ["second-value"] * 2
    queue.change(paused=True)
    assert [status(main, f"/batches/{each}")["paused"] for each in queue.segments()] == [True, True]


def test_a_rotation_that_cannot_store_the_secrets_refuses_the_addition_and_is_repeated(cluster):
    main, site = cluster(coordinator_flags=FLAGS), Site()
    queue = Queue(main, secrets={"KEY": "some-value"})
    first = queue.add(LARGE)
    fetch = {"task": "http", "args": {"url": site.url, "headers": {"X-Key": "{{$secret.KEY}}"}}}
    os.rename("data/secrets", "secrets")
    write("data/secrets", [])
    code, _, headers = post(main, "/queues/q/tasks", [fetch], "k")
    assert (code, headers["Retry-After"], os.listdir("data/batches")) == (507, "10", [first])
    os.remove("data/secrets")
    os.rename("secrets", "data/secrets")
    assert queue.add(fetch, key="k") != first
    queue.read(2)
    assert [request.headers["x-key"] for request in site.requests] == ["some-value"]


def restore(main):
    main.coordinator.kill()
    main.coordinator.wait()
    shutil.rmtree("data")
    assert ignareo("restore", "backup.tar", "--data", "data").returncode == 0
    main.restart_coordinator()


def test_after_a_restore_a_cursor_continues_only_if_its_results_are_still_there(cluster):
    main = cluster()
    queue = Queue(main)
    queue.add(ECHO)
    queue.read(1)
    before = queue.cursor
    assert ignareo("backup", "backup.tar", "--coordinator", main.url).returncode == 0
    queue.add(ECHO)
    queue.read(1)
    restore(main)
    queue.change(paused=False)
    until(lambda: post(main, "/queues/q/tasks", [ECHO] * 3)[0] == 202)
    until(lambda: status(main, queue.path)["ok"] == 4)
    assert main.call(f"/queues/q/results?after={queue.cursor}")[0] == 410
    queue.cursor = before
    assert [result["seq"] for result in queue.page()] == [2, 3, 4]


def test_rejected_credentials_in_one_segment_pause_all(cluster):
    async def reject(_):
        await site.gate.wait()
        return 401

    main, site = cluster(coordinator_flags=FLAGS), Site(reject)
    queue = Queue(main, stop_after=2)
    queue.add(LARGE, LATE, *[{"task": "http", "args": {"url": site.url}}] * 3)
    newest = queue.add(ECHO)
    site.open_gate()
    until(lambda: "stop_reason" in status(main, queue.path))
    assert status(main, f"/batches/{newest}")["paused"]


def test_an_idle_queue_rotates_so_that_its_segment_can_finish(cluster):
    queue = Queue(cluster(coordinator_flags=("--keep", "1s,1MB")))
    first = queue.add(LARGE)
    until(lambda: queue.segments("done") == [first])


def test_a_restored_queue_stays_in_its_segment_until_the_doubt_is_resolved(cluster):
    main, site = cluster(nodes=0, coordinator_flags=FLAGS), Site()
    queue = Queue(main)
    first = queue.add(LARGE, {"task": "http", "args": {"url": site.url, "method": "POST"}})
    assert ignareo("backup", "backup.tar", "--coordinator", main.url).returncode == 0
    restore(main)
    main.member("node", "--join", main.gossip)
    assert (queue.add(ECHO), status(main, queue.path)["in_doubt"]) == (first, "restored")
    assert "ignareo queue q resume" in status(main, queue.path)["stop_reason"]
    assert "was in doubt" in ignareo("queue", "q", "resume", "--coordinator", main.url).stderr
    assert queue.add(ECHO) != first
    assert (sorted(result["status"] for result in queue.read(4)), site.requests) == (["ok"] * 3 + ["unknown"], [])


@pytest.mark.parametrize("size", [1, 5], ids=["many-segments", "one-segment"])
def test_a_held_queue_refuses_only_its_own_producers_until_it_is_acknowledged(cluster, size):
    main = cluster(coordinator_flags=("--keep", "1s,1MB"))
    queue, accepted = Queue(main, hold=True), 0
    while (response := post(main, "/queues/q/tasks", [LARGE] * size))[0] == 202:
        accepted += size
        until(lambda count=accepted: status(main, queue.path)["ok"] == count)
    assert (response[0], response[1]["instance"], response[2]["Retry-After"]) == (503, "/queues/q", "1")
    assert KEEP / 4 < status(main, queue.path)["unacknowledged_bytes"] <= stored(main)["running"]
    until(lambda: status(main, queue.path)["segments"][-1]["total"] == 0)
    queue.settle()
    main.restart_coordinator()
    other = submit(main, ECHO)
    until(lambda: main.call(other)[0] == 404)
    assert post(main, "/queues/q/tasks", [ECHO])[0] == 503
    assert len(queue.read(accepted)) == accepted
    assert queue.page() == []
    queue.acknowledge()
    queue.add(ECHO)


def test_a_refused_addition_rotates_first(cluster):
    queue = Queue(cluster(nodes=0, coordinator_flags=FLAGS), hold=True)
    first = queue.add(*[LARGE] * 5)
    assert post(queue.main, "/queues/q/tasks", [ECHO])[0] == 503
    until(lambda: not status(queue.main, f"/batches/{first}")["open"])


def test_a_page_does_not_wait_if_its_acknowledgement_frees_the_producers(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main, hold=True)
    first = queue.add(LARGE)
    queue.read(1)
    # The cursor lists the first segment, which finishes without another result.
    queue.add(LATE, *[{**LARGE, **LATE}] * 3)
    until(lambda: queue.segments("done") == [first])
    assert post(main, "/queues/q/tasks", [ECHO])[0] == 503
    begun = time.monotonic()
    assert (queue.page(wait=80), time.monotonic() - begun < 40) == ([], True)
    queue.acknowledge()
    queue.add(ECHO)


def test_without_hold_retention_deletes_acknowledged_segments_and_a_late_cursor_is_told(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main)
    queue.add(LARGE)
    queue.read(1)
    late = queue.cursor
    while status(main, queue.path)["segments"][0]["number"] < 3:
        queue.add(LARGE)
        queue.read(1)
        queue.acknowledge()
    assert len(queue.segments()) > 4
    code, body = main.call(f"/queues/q/results?after={late}")
    oldest = status(main, "/queues/q/results")["results"][0]
    assert (code, oldest["batch"]) == (410, queue.segments()[0])
    assert status(main, f"/queues/q/results?after={json.loads(body)['cursor']}")["results"][0] == oldest


def test_a_drop_cancels_and_deletes_everything_also_across_a_crash(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main, hold=True, secrets={"KEY": "some-value"})
    queue.add(LARGE)
    queue.add({**LARGE, **LATE}, ECHO)
    newest = queue.add({"task": "sleep", "args": {"seconds": 600}})
    queue.read(2)
    # Beyond its share, the queue would send the waiting consumer an empty page to acknowledge.
    assert status(main, queue.path)["unacknowledged_bytes"] < KEEP / 4
    os.link(f"data/batches/{newest}/results.log", "cancelled.log")
    shutil.copytree("data/batches", "before/batches")
    with concurrent.futures.ThreadPoolExecutor(1) as consumer:
        waiting = consumer.submit(main.call, f"/queues/q/results?wait=80&after={queue.cursor}")
        assert main.call("/queues/q", method="DELETE")[0] == 204
        assert waiting.result(30)[0] == 404
    until(lambda: not os.listdir("data/batches") and not os.listdir("data/secrets"))
    assert stored(main) == {"running": 0, "finished": 0}

    # As if only the newest segment's cancellation had become durable.
    main.coordinator.kill()
    main.coordinator.wait()
    shutil.copytree("before/batches", "data/batches", dirs_exist_ok=True)
    shutil.copy("cancelled.log", f"data/batches/{newest}/results.log")
    main.restart_coordinator()
    again = Queue(main)
    until(lambda: os.listdir("data/batches") == again.segments())
    assert main.call(f"/queues/q/results?after={queue.cursor}")[0] == 410


def test_roles_and_keys_are_those_of_an_open_batch():
    teams = SecuredCluster()
    try:
        teams.start_coordinator()
        teams.start_node()
        assert [teams.request(user, "PUT", "/queues/q", {})[0] for user in ("reader", "a", "b")] == [403, 201, 403]
        task = {"task": "echo", "args": {"headers": {"Authorization": "Bearer hidden-value"}}}
        codes = [
            teams.request(user, "POST", "/queues/q/tasks", [task], key="k")[0] for user in ("b", "a", "admin", "a")
        ]
        assert codes == [403, 202, 202, 200]
        shown = teams.request("a", "GET", "/queues/q/results?wait=60")[1]
        redacted = teams.request("reader", "GET", "/queues/q/results")[1]
        assert ["hidden-value" in json.dumps(page["results"][0]) for page in (shown, redacted)] == [True, False]
        requests = [
            ("POST", "/ack", {"cursor": shown["cursor"]}),
            ("PATCH", "", {"paused": True}),
            ("DELETE", "", None),
        ]
        for method, path, body in requests:
            codes = [teams.request(user, method, f"/queues/q{path}", body)[0] for user in ("reader", "b", "a")]
            assert codes in ([403, 403, 200], [403, 403, 204])
        log = pathlib.Path("log").read_text()
        assert ("pause_queue" in log, "drop_queue" in log) == (True, True)
    finally:
        teams.close()


def test_the_commands(cluster):
    main, site = cluster(), Site()
    env = {"IGNAREO_COORDINATOR": main.url, "KEY": "some-value"}

    def queue(*words, code=0):
        done = ignareo("queue", "q", *words, env=env)
        assert done.returncode == code, done.stderr
        return done

    assert "ignareo queue NAME create" in queue(code=1).stderr
    for _ in range(2):
        queue("create", "--hold", "--limit", "50/s", "--secret", "KEY", "--defaults", '{"attempts":2}')
    assert "other options" in queue("create", code=1).stderr
    assert "applies only to create" in queue("pause", "--hold", code=2).stderr
    template = {"task": "http", "args": {"url": site.url + "/{{sku}}", "headers": {"X-Key": "{{$secret.KEY}}"}}}
    rows = ("add", write("rows.csv", ["sku", "a", "b"]), "--template", json.dumps(template))
    assert "nothing was sent" in queue(*rows, "--dry-run").stderr
    assert "paused" in queue("pause").stdout
    for _ in range(2):
        queue(*rows, "--idempotency-key", "rows")
    queue("add", write("urls.txt", [f"{site.url}/c"]))
    assert "20/s for 127.0.0.1" in queue("change", "--limit", "127.0.0.1=20/s").stdout
    queue("resume")
    until(lambda: json.loads(queue("--json").stdout)["ok"] == 3)
    expected = [("/a", "some-value"), ("/b", "some-value"), ("/c", None)]
    assert sorted((each.path, each.headers.get("x-key")) for each in site.requests) == expected

    consume = ("results", "--exec", "cat", "--cursor")
    assert "does not contain a cursor" in queue(*consume, "urls.txt", code=2).stderr
    assert queue(*consume, "missing/cursor", code=2).stdout == ""
    assert [len(queue(*consume, "cursor").stdout.splitlines()) for _ in range(2)] == [3, 0]
    follower = start("queue", "q", *consume, "cursor", "--follow", env=env)
    for name in "de":
        queue("add", "--task", "http", "--arg", f"url={site.url}/{name}")
        assert json.loads(follower.stdout.readline())["value"]["url"].endswith(name)
        if name == "d":
            assert "another command" in queue(*consume, "cursor", code=2).stderr
            main.restart_coordinator()
    assert len(queue("results").stdout.splitlines()) == 5
    assert ignareo("queues", env=env).stdout.splitlines()[1].split()[:3] == ["q", "open", "yes"]
    queue("drop")
    assert "No such queue" in finish(follower).stderr


def test_the_command_acknowledges_only_what_it_has_written(cluster):
    main = cluster(nodes=0, coordinator_flags=FLAGS)
    queue = Queue(main, hold=True)
    first = queue.add(LARGE)
    for task in (LARGE, ECHO):
        queue.add(task)
    # Only after the additions, because the results exceed the queue's share.
    main.member("node", "--join", main.gossip)
    queue.settle()
    words = ("queue", "q", "results", "--cursor", "cursor", "--coordinator", main.url)
    with open("/dev/full", "w") as full:
        code = subprocess.call([PROGRAM, *words], stdout=full, env=ENVIRONMENT, timeout=TIMEOUT_S)
    assert (code, os.path.exists("cursor"), queue.segments()[0]) == (1, False, first)
    until(lambda: status(main, queue.path)["ok"] == 3)
    with open("out.ndjson", "a") as output:
        print('{"torn', end="", file=output, flush=True)
        subprocess.run([PROGRAM, *words], stdout=output, env=ENVIRONMENT, timeout=TIMEOUT_S, check=True)
    torn, *lines = pathlib.Path("out.ndjson").read_text().splitlines()
    assert (torn, [json.loads(line)["status"] for line in lines]) == ('{"torn', ["ok"] * 3)
    assert first not in queue.segments()
