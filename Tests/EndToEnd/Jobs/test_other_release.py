"""A node with another protocol number: a real member, whose HTTP address leads to a mock."""

import json
import pathlib

from harness import Site, ignareo, results, until

STATUS = {"capacity": 100, "running": 0, "messages": 18, "task_types": ["echo"]}


def join(cluster):
    mock = Site(lambda request: (200, STATUS) if request.path == "/status" else 404)
    address = mock.url.removeprefix("http://")
    cluster.member("node", "--join", cluster.gossip, "--name", "other", "--advertise-http", address)
    until(lambda: "problem" in json.loads(cluster.call("/nodes/other")[1]))
    return mock


def test_a_node_of_another_release_is_absent_and_named(cluster):
    members = cluster(nodes=0)
    mock = join(members)
    node = json.loads(members.call("/nodes/other")[1])
    assert (node["problem_severity"], "(protocol 19). Upgrade the older one" in node["problem"]) == ("error", True)

    batch = json.loads(members.call("/batches", {"tasks": [{"task": "echo"}]})[1])["id"]
    assert json.loads(members.call(f"/batches/{batch}")[1])["detail"] == f"node other {node['problem']}"
    doctor, why = (ignareo(*words, "--coordinator", members.url) for words in (["doctor"], ["why", batch]))
    assert (doctor.returncode, "other" in doctor.stdout, "protocol 19" in doctor.stdout) == (1, True, True)
    assert "protocol 19" in " ".join(why.stdout.split())
    until(lambda: "protocol 19" in members.call("/problems")[1])

    members.member("node", "--join", members.gossip, "--name", "same")
    done = results(members.call(f"/batches/{batch}/results?follow=true")[1])
    assert [(result["status"], result["node"]) for result in done] == [("ok", "same")]
    assert set(mock.paths()) == {"/status"}


def test_a_start_that_fails_leaves_the_directory_to_the_previous_release():
    stored = pathlib.Path("old/format")
    stored.parent.mkdir()
    stored.write_text("ignareo journal 1\n")
    taken = Site().url.removeprefix("http://")
    start = ignareo("coordinator", "--data", "old", "--http", taken, "--gossip", "127.0.0.1:0")
    assert (start.returncode != 0, stored.read_text()) == (True, "ignareo journal 1\n"), start.stderr
