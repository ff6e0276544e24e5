"""A write that may have taken effect is repeated only after a confirmation."""

import pathlib

import pytest
from harness import Site, until
from test_dead_letters import command
from test_full_store import post, status
from test_queues import Queue, restore


class Failures:
    """Failed requests in a batch or in a queue. Each is a method and the status that it gets the first time."""

    def __init__(self, main, kind):
        self.main, self.kind = main, kind
        self.site = Site(lambda request: 200 if self.count(request.path) > 1 else int(request.path[1:4]))
        if kind == "queue":
            self.queue = Queue(main)
            self.path, self.words = self.queue.path, ("queue", "q", "retry")
        else:
            batch = post(main, "/batches", {"tasks": [], "open": True})[1]["id"]
            self.path, self.words = f"/batches/{batch}", ("retry", batch)

    def count(self, path):
        return self.site.paths().count(path)

    def add(self, *requests):
        tasks = [
            {"task": "http", "args": {"url": f"{self.site.url}/{code}/{method}", "method": method}}
            for method, code in requests
        ]
        assert post(self.main, f"{self.path}/tasks", tasks)[0] == 202
        until(lambda: status(self.main, self.path)["error"] == status(self.main, self.path)["total"])

    def retry_by_command(self, is_confirmed, code):
        done = command(self.main, *self.words, *(["--yes"] if is_confirmed else []), code=code)
        assert code == 0 or all(flag in done.stderr for flag in ("--yes", "--code", "--host", "--status"))

    def retry_by_route(self, is_confirmed, code):
        response, body, _ = post(self.main, f"{self.path}/retry{'' if is_confirmed else '?safe=true'}", None)
        assert response in (200, 202) if code == 0 else (response, body["type"].split(":")[-1]) == (409, "unsafe_retry")

    def left(self):
        return status(self.main, f"{self.path}/retryable")["tasks"]


KINDS = pytest.mark.parametrize("kind", ["batch", "queue"])
INTERFACES = pytest.mark.parametrize("retry", [Failures.retry_by_command, Failures.retry_by_route])
HARMLESS = ("POST", 422), ("GET", 500), ("DELETE", 500)


@KINDS
@INTERFACES
@pytest.mark.parametrize("requests", [HARMLESS, (*HARMLESS, ("POST", 500))])
def test_a_possible_effect_needs_confirmation(cluster, kind, retry, requests):
    failures = Failures(cluster(), kind)
    failures.add(*requests)
    is_unsafe = ("POST", 500) in requests
    if is_unsafe:
        retry(failures, is_confirmed=False, code=2)
        assert (failures.left(), len(failures.site.requests)) == (4, 4)
    retry(failures, is_confirmed=is_unsafe, code=0)
    failures.site.wait_for(2 * len(requests))
    assert (failures.left(), set(map(failures.count, failures.site.paths()))) == (0, {2})


@KINDS
def test_a_task_that_fails_after_the_preview_is_not_sent(cluster, kind):
    failures = Failures(cluster(), kind)
    failures.add(("POST", 422))

    def forward(request):
        if request.method == "POST":
            failures.add(("POST", 500))
        code, body = failures.main.call(request.path, method=request.method)
        return code, body, {"Content-Type": "application/json" if code < 300 else "application/problem+json"}

    assert "has just failed" in command(Site(forward), *failures.words, code=2).stderr
    assert (failures.left(), len(failures.site.requests)) == (2, 2)


@INTERFACES
@pytest.mark.parametrize("by_segment", [False, True])
def test_a_dead_letter_in_doubt_needs_confirmation(cluster, retry, by_segment):
    failures = Failures(main := cluster(), "queue")
    failures.add(("POST", 422))
    command(main, "backup", "backup.tar")
    restore(main)
    until(lambda: status(main, "/queues/q/retryable").get("in_doubt") == 1)
    failures.queue.change(paused=False)
    if by_segment:
        segment = failures.queue.segments()[0]
        failures.path, failures.words = f"/batches/{segment}", ("retry", segment)
    retry(failures, is_confirmed=False, code=2)
    assert (failures.left(), len(failures.site.requests)) == (1, 1)
    retry(failures, is_confirmed=True, code=0)
    failures.site.wait_for(2)


@INTERFACES
@pytest.mark.parametrize(("method", "code"), [("POST", 2), ("GET", 0)])
def test_a_copy_does_not_know_whether_a_write_was_retried(cluster, retry, method, code):
    failures = Failures(main := cluster(), "batch")
    failures.add((method, 422))
    assert main.call(f"{failures.path}/close", method="POST")[0] == 200
    until(lambda: status(main, failures.path)["state"] == "done")
    command(main, "backup", "backup.tar")
    restore(main)
    until(lambda: "retries_in_doubt" in pathlib.Path("data/term").read_text())
    main.restart_coordinator()
    retry(failures, is_confirmed=False, code=code)
    if code:
        assert (failures.left(), len(failures.site.requests)) == (1, 1)
        command(main, "takeover", "--reuse-items")
        retry(failures, is_confirmed=False, code=0)
    failures.site.wait_for(2)


def test_a_repeated_request_retries_nothing(cluster):
    failures = Failures(main := cluster(), "batch")
    failures.add(("POST", 500))
    route = f"{failures.path}/retry"
    (created, first, _), (replayed, same, _) = (post(main, route, None, key="k") for _ in range(2))
    assert (created, replayed, same["id"]) == (202, 200, first["id"])
    code, problem, _ = post(main, route, None)
    assert (code, problem["type"].split(":")[-1], "new=false" in problem["detail"]) == (409, "nothing_to_retry", True)
    assert (failures.left(), status(main, f"{route}able?new=false")["tasks"]) == (0, 1)
    assert post(main, f"{route}?new=false", None)[0] == 202
    failures.site.wait_for(3)


def test_a_slow_read_is_hedged_but_a_slow_write_is_not(cluster):
    async def script(request):
        if request.path == "/slow":
            await site.gate.wait()
        return 200

    main, site = cluster(nodes=2), Site(script)
    slow = [{"url": f"{site.url}/slow", "method": method} for method in ("DELETE", "PUT", "GET")]
    tasks = [{"task": "http", "args": args} for args in slow + [{"url": site.url}] * 30]
    path = "/batches/" + post(main, "/batches", {"tasks": tasks})[1]["id"]
    site.wait_for(len(tasks) + 1)
    site.open_gate()
    until(lambda: status(main, path)["ok"] == len(tasks))
    methods = sorted(request.method for request in site.requests if request.path == "/slow")
    assert (methods, status(main, path)["hedged"]) == (["DELETE", "GET", "GET", "PUT"], 1)
