"""Services share a queue, and its owner changes it while it runs."""

import collections
import json

import pytest
from harness import Site, ignareo
from test_full_store import post, status
from test_queues import ECHO, FLAGS, LARGE, LATE, Queue
from test_teams import SecuredCluster


@pytest.fixture
def secured():
    cluster = SecuredCluster()
    cluster.tokens["c"] = ignareo("token", "new", "--role", "submit", "--name", "c").stdout.strip()
    yield cluster
    cluster.close()


def test_a_producer_may_only_add_and_a_consumer_only_acknowledge(secured):
    secured.start_coordinator(flags=FLAGS)
    request = secured.request
    assert request("a", "PUT", "/queues/q", {"hold": True})[0] == 201
    code, problem = request("b", "POST", "/queues/q/tasks", [ECHO])
    assert (code, "change --producer" in problem["detail"]) == (403, True)
    lists = {"producers": ["b", "reader"], "consumers": ["c", "reader"]}
    assert request("a", "PATCH", "/queues/q", lists)[0] == 200

    def allowed(method, path, body=None):
        codes = {user: request(user, method, path, body)[0] for user in ("reader", "b", "c")}
        assert set(codes.values()) <= {200, 202, 403}, codes
        return {user for user, code in codes.items() if code != 403}

    def check_rights():
        assert allowed("POST", "/queues/q/tasks", [ECHO]) == {"b"}
        cursor = request("c", "GET", "/queues/q/results")[1]["cursor"]
        assert allowed("POST", "/queues/q/ack", {"cursor": cursor}) == {"c"}
        assert allowed("PUT", "/queues/q", {"hold": True}) == set()
        assert allowed("PATCH", "/queues/q", {"producers": ["b", "c"]}) == set()
        assert allowed("POST", "/queues/q/retry") == set()
        for path in ("", "/errors", "/tasks"):
            assert allowed("DELETE", f"/queues/q{path}") == set()
        queue = request("reader", "GET", "/queues/q")[1]
        assert {name: queue[name] for name in lists} == lists
        segment = f"/batches/{queue['segments'][-1]['batch']}"
        assert allowed("PATCH", segment, {"paused": True}) == allowed("DELETE", f"{segment}/tasks/0") == set()
        assert request("a", "PATCH", segment, {"producers": []})[0] == 400
        assert request("a", "PUT", "/queues/q", {"hold": True})[0] == 200

    check_rights()
    first, second = (request("b", "POST", "/queues/q/tasks", [task])[1]["batch"] for task in (LARGE, ECHO))
    assert first != second
    check_rights()
    secured.start_coordinator(flags=FLAGS)
    check_rights()

    command = ("queue", "q", "change", "--coordinator", f"https://{secured.main}", "--secure", "cluster")
    assert ignareo(*command, "--producer", "c", "--producer", "d").returncode == 0
    assert allowed("POST", "/queues/q/tasks", [ECHO]) == {"c"}
    emptied = json.loads(ignareo(*command, "--producer", "", "--json").stdout)
    assert (emptied["producers"], emptied["consumers"]) == ([], lists["consumers"])
    assert request("a", "POST", "/queues/q/tasks", [ECHO])[0] == 202


def test_changed_defaults_apply_to_later_additions_below_their_own_values(cluster):
    main = cluster(coordinator_flags=FLAGS)
    options = {"defaults": {"task": "http", "attempts": 2}}
    queue = Queue(main, **options)

    def change(defaults):
        return ignareo("queue", "q", "change", "--coordinator", main.url, "--defaults", json.dumps(defaults))

    def attempts(query="", **own):
        # Nothing can listen on port 0.
        task = {"args": {"url": "http://127.0.0.1:0/"}, **own}
        assert post(main, f"/queues/q/tasks{query}", [task])[0] == 202
        return queue.read(1)[0]["attempts"]

    assert change({"attempts": 1}).returncode == 0
    assert change({"timeout_s": 0.05}).returncode == 0
    for refused in ({"args": {"url": "http://a.example/"}}, {"attempts": 0}, {"attempts": 3, "priority": 1}):
        assert change(refused).returncode != 0
    queue.add(LARGE)
    queue.read(1)
    queue.add({"task": "sleep", "args": {"seconds": 60}})
    assert queue.read(1)[0]["error"]["code"] == "timeout"
    main.restart_coordinator()
    assert status(main, "/queues/q")["defaults"] == {"attempts": 1, "timeout_s": 0.05}
    assert [attempts(), attempts("?attempts=2"), attempts("?attempts=2", attempts=3)] == [1, 2, 3]
    assert change({"attempts": None}).returncode == 0
    assert attempts() == 2
    assert main.call("/queues/q", options, method="PUT")[0] == 200


def purge(main):
    done = ignareo("queue", "q", "purge", "--coordinator", main.url, "--json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def test_a_purge_cancels_every_segments_waiting_tasks_durably_also_while_paused(cluster):
    main = cluster(coordinator_flags=("--keep", "16MB"))
    queue = Queue(main, hold=True)
    first = queue.add(*[{**LATE, "args": "x" * 200}] * 4_500, ECHO)
    assert queue.read(1)[0]["status"] == "ok"
    assert queue.add(ECHO) != first
    queue.read(1)
    queue.change(paused=True)
    queue.add(ECHO, ECHO)
    assert purge(main) == {"cancelled": 4_502}
    main.restart_coordinator()
    assert collections.Counter(result["status"] for result in queue.read(4_502)) == {"cancelled": 4_502}
    assert purge(main) == {"cancelled": 0}
    queue.add(ECHO)
    queue.change(paused=False)
    assert [result["status"] for result in queue.read(1)] == ["ok"]


@pytest.mark.parametrize("limit", [{}, {"key": "@host", "limit": {"concurrency": 2}}], ids=["connections", "limit"])
def test_a_purge_recalls_tasks_from_nodes_and_leaves_those_that_have_started(cluster, limit):
    async def respond(_):
        await site.gate.wait()
        return 200

    site = Site(respond)
    main = cluster(node_flags=() if limit else ("--connections-per-host", "2", "--loops", "1"))
    queue = Queue(main, defaults={"task": "http", **limit})
    queue.add(*({"id": f"/{index}", "args": {"url": f"{site.url}/{index}", "method": "POST"}} for index in range(50)))
    site.wait_for(2)
    assert purge(main) == {"cancelled": 48}
    assert status(main, "/queues/q")["cancelled"] == 48
    site.open_gate()
    assert sorted(result["id"] for result in queue.read(50) if result["status"] == "ok") == sorted(site.paths())
    assert len(site.requests) == 2
