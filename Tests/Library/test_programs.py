"""The library as a user gets it: a package outside the checkout that depends on the last commit, by a git URL."""

import asyncio
import contextlib
import json
import os
import pathlib
import subprocess

import harness
import pytest
from harness import Cluster, Site, results

LOGIN = (200, "", {"Set-Cookie": "user=ann"})


@pytest.fixture
def cluster_with(programs, monkeypatch):
    """Starts a coordinator whose only node is one of the programs."""
    with contextlib.closing(Cluster(nodes=0)) as cluster:

        def start(name):
            monkeypatch.setattr(harness, "PROGRAM", programs / name)
            _, ready = cluster.member("--join", cluster.gossip, "--loops", "3")
            cluster.nodes.append(ready["http"])
            return cluster

        yield start


def run_batch(cluster, tasks):
    status, text = cluster.call("/batches", {"tasks": tasks})
    assert status < 300, text
    return results(cluster.call(f"/batches/{json.loads(text)['id']}/results?follow=true")[1])


def output(program, *words):
    return subprocess.run(
        [program, *words], check=True, stdout=subprocess.PIPE, text=True, timeout=harness.TIMEOUT_S
    ).stdout.splitlines()


def test_tasks_of_two_batches_share_a_session_from_any_task(cluster_with):
    shop = Site(lambda request: LOGIN if request.path == "/login" else (200, request.headers.get("cookie", "")))
    cluster = cluster_with("AnyTask")
    task = {"task": "read", "args": {"url": shop.url}, "key": "@host", "limit": {"concurrency": 4}}
    for _ in range(2):
        values = [result.get("value", result) for result in run_batch(cluster, [task] * 200)]
        assert values == [["user=ann"] * 3] * 200 + [3]
    assert shop.paths().count("/login") == 1


@pytest.mark.parametrize("name", ["order", "order-by-name"])
def test_a_function_charges_once(cluster_with, name):
    ledger = pathlib.Path(harness.write("ledger", [])).resolve()
    arguments = {"ledger": os.fspath(ledger), "shop": "http://127.0.0.1:1/"}
    [result] = run_batch(cluster_with("Definitions"), [{"task": name, "args": arguments, "attempts": 3}])
    assert ledger.read_text().count("charged") == 1
    assert (result["error"]["code"], result["error"]["may_have_executed"]) == ("connect", True)


def test_a_definition_without_arguments_is_spawned_and_added(cluster_with):
    both = run_batch(cluster_with("Definitions"), [{"task": "fan-out"}])
    assert [(result["status"], result["value"]) for result in both] == [("ok", None)] * 2


def test_foundation_types_have_their_usual_forms(cluster_with):
    shop = Site(lambda request: (200, request.body))
    cluster = cluster_with("FoundationTypes")
    invoice = {"url": f"{shop.url}/invoices", "total": 19.99, "scan": "AQI="}
    assert [result.get("value", result) for result in run_batch(cluster, [{"task": "file", "args": invoice}])] == [
        invoice
    ]
    assert shop.requests[0].json == {**invoice, "scan": [1, 2]}
    assert '"format":"uri"' in cluster.call("/task-types", base=f"http://{cluster.nodes[0]}")[1]


def test_a_page_behind_a_login_is_parsed(programs):
    page = (200, '<h1>Orders of <b>Ann</b></h1><a href="orders/1">1</a>', {"Content-Type": "text/html"})
    shop = Site(lambda request: LOGIN if request.path == "/login" else page if "cookie" in request.headers else 401)
    assert output(programs / "Select", shop.url) == ["Orders of Ann", f"{shop.url}/orders/1"]


def test_an_attempt_runs_without_a_node(programs):
    assert output(programs / "UnitTest") == ['at 3 ["count 2"]', "timeout"]


def test_a_server_stops_its_node_by_cancelling_it(programs):
    assert output(programs / "Embedded").count("stopped") == 2


def test_a_limit_paces_a_host(programs):
    active, counts = set(), []

    async def respond(request):
        active.add(id(request))
        counts.append(len(active))
        await asyncio.sleep(0.02)
        active.remove(id(request))
        return 200

    shop = Site(respond)
    assert output(programs / "Paced", shop.url, "3") == ["400"]
    assert max(counts) <= 3
    assert output(programs / "Paced", shop.url, "100/s") == ["400"]
    assert shop.requests[-1].at - shop.requests[400].at > 3.5
