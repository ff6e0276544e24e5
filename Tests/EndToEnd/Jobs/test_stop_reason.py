"""The reason for which a batch has paused quotes the server, but no credential that the server has echoed."""

import json
import pathlib

from harness import Site, until

KEY = "made-up-key-4711-abcdef"


def test_an_echoed_credential_is_in_no_status_log_or_stored_reason(cluster):
    members = cluster()
    site = Site(lambda _: (401, {"error": f"the key {KEY} has expired"}))
    tasks = [{"task": "http", "args": {"url": f"{site.url}/{n}", "headers": {"X-Api-Key": KEY}}} for n in range(10)]
    batch = "/batches/" + json.loads(members.call("/batches", {"tasks": tasks, "stop_after": 3})[1])["id"]
    members.call("/queues/q?stop_after=3", {}, method="PUT")
    members.call("/queues/q/tasks", tasks)
    for path in batch, "/queues/q":
        until(lambda path=path: "paused" in json.loads(members.call(path)[1]))
        assert "the key … has expired" in json.loads(members.call(path)[1])["stop_reason"]
    log = pathlib.Path("log").read_text()
    assert "the key … has expired" in log
    assert KEY not in log + members.call("/batches")[1] + members.call("/problems")[1]

    stored = pathlib.Path("data", batch[1:], "results.log")
    until(lambda: "the key … has expired".encode() in stored.read_bytes())
    members.restart_coordinator()
    until(lambda: members.call("/problems")[1].count("consecutive requests were denied") >= 2)
    assert json.loads(members.call(batch)[1])["paused"]
    assert KEY not in members.call("/problems")[1]
