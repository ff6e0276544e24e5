"""Flows and workers that add tasks, and concurrent rounds, checked at the server."""

import asyncio
import json
import pathlib
import re
import sys
import urllib.parse

from harness import Site, ignareo, results, write

MANUAL = (pathlib.Path(__file__).parents[3] / "Cluster/docs/reference/flow.md").read_text()
HTML = {"Content-Type": "text/html"}
WORKER = """
import json, sys
for line in sys.stdin:
    task = json.loads(line)
    n = task["args"]
    end = {"error": {"message": "no", "retryable": False}} if n == 3 else {"value": n}
    add = [{"args": child, "once": str(child)} for child in (2 * n, 2 * n + 1, 2) if child < 8]
    print(json.dumps({"id": task["id"], "add": add, **end}), flush=True)
"""


def run(task):
    return ignareo("run", write("task.ndjson", [json.dumps(task)]), "--limit", "none")


def flow(steps, **variables):
    return {"task": "flow", "args": {"vars": variables, "steps": steps}}


def test_the_manuals_flow_crawls_each_page_once():
    def page(request):
        number = int(request.path[1:] or 0)
        links = "".join(f'<a href="/{(3 * number + step) % 30 or ""}#top">' for step in (0, 1, 2))
        return 200, f'<title>page {number}</title>{links}<a href="http://elsewhere.example/">', HTML

    site = Site(page)
    task = re.search(r"### Adding tasks\n.*?```json\n(.*?)```", MANUAL, re.DOTALL).group(1)
    done = run(json.loads(task.replace("http://shop.example", site.url)))
    assert done.returncode == 0, done.stderr
    assert sorted(row["value"]["title"] for row in results(done.stdout)) == sorted(f"page {n}" for n in range(30))
    assert len(site.requests) == 30


def test_a_failed_attempt_adds_nothing():
    site = Site(lambda request: 503 if len(site.requests) == 1 else (200, str(len(site.requests))))
    child = {"add": {"task": "http", "args": {"url": site.url + "/child"}}}
    done = run(flow([child, {"get": site.url + "/parent"}]))
    assert [(row["status"], row["attempts"]) for row in results(done.stdout)] == [("ok", 2), ("ok", 1)]
    assert site.paths() == ["/parent", "/parent", "/child"]


def test_a_page_cannot_obtain_a_secret_and_none_is_stored(cluster):
    bait = "{{$secret.KEY}} {{key}}"
    site = Site(lambda request: (200, bait))
    steps = [
        {"post": site.url + "/?key={{key}}", "body": "{{text}}", "as": "page"},
        {
            "if": {"from": "text", "equals": ""},
            "do": [
                {"again": {"text": "{{page.body}}", "key": "{{key}}"}},
                {"add": {"task": "http", "args": {"url": "{{page.url}}", "method": "POST", "body": "{{page.body}}"}}},
            ],
        },
    ]
    running = cluster()
    batch = {"tasks": [flow(steps, key="{{$secret.KEY}}", text="")], "secrets": {"KEY": "s3cret-value"}}
    name = json.loads(running.call("/batches", batch)[1])["id"]
    assert [row["status"] for row in results(running.call(f"/batches/{name}/results?follow=true")[1])] == ["ok"] * 3
    assert site.paths() == ["/?key=s3cret-value"] * 3
    assert [request.body.decode() for request in site.requests] == ["", bait, bait]
    # A running coordinator may remove a file between the listing and the read.
    running.coordinator.kill()
    running.coordinator.wait()
    logs = [
        path.read_bytes() for path in pathlib.Path("data").rglob("*") if path.is_file() and "secret" not in str(path)
    ]
    assert any(b"?key={{$secret.KEY}}" in log for log in logs)
    assert not any(b"s3cret-value" in log for log in logs)


def test_a_worker_adds_tasks_only_with_a_value_and_only_in_a_batch(cluster):
    running = cluster(node_flags=["--worker", f"tree={sys.executable} {write('tree.py', [WORKER])}"])
    name = json.loads(running.call("/batches", {"tasks": [{"task": "tree", "args": 1}]})[1])["id"]
    rows = results(running.call(f"/batches/{name}/results?follow=true")[1])
    assert sorted(row.get("value", -3) for row in rows) == [-3, 1, 2, 4, 5]
    _, text = running.call("/tasks?wait=60", {"task": "tree", "args": 1}, base=f"http://{running.nodes[0]}")
    assert "needs a batch" in text


def rounds(site, at_once):
    body = [{"get": site.url + "/item?n={{n}}", "as": "item"}, {"collect": {"items": "{{item.json}}"}}]
    task = flow([{"get": site.url + "/login"}, {"for_each": list(range(9)), "as": "n", "at_once": at_once, "do": body}])
    task["args"]["return"] = "{{items}}"
    return task


def test_rounds_run_concurrently_in_one_session():
    async def shop(request):
        if request.path == "/login":
            return 200, "", {"Set-Cookie": "user=ann"}
        if not site.gate.is_set() and len(site.requests) == 1 + 3:
            site.open_gate()
            first.extend(site.paths()[1:])
        await site.gate.wait()
        return 200, urllib.parse.urlsplit(request.path).query[2:]

    site, first = Site(shop), []
    assert json.loads(run(rounds(site, 3)).stdout)["value"] == list(range(9))
    assert sorted(first[:3]) == [f"/item?n={n}" for n in range(3)]
    assert [request.headers.get("cookie") for request in site.requests[1:]] == ["user=ann"] * 9


def test_a_failing_round_cancels_the_others():
    async def shop(request):
        if request.path not in ("/login", "/item?n=1"):
            await site.gate.wait()
        return 200 if request.path == "/login" else 404

    site = Site(shop)
    error = json.loads(run(rounds(site, 3)).stdout)["error"]
    assert (error["code"], error["pointer"]) == ("http_status", "/args/steps/1/do/0")
    assert len(site.requests) <= 1 + 3


def test_rounds_keep_to_the_tasks_concurrency_limit():
    async def shop(request):
        running.append(request)
        counts.append(len(running))
        await asyncio.sleep(0.01)
        running.remove(request)
        return 200, "1"

    site, running, counts = Site(shop), [], []
    task = {**rounds(site, 5), "key": "@host", "limit": {"concurrency": 2}}
    assert json.loads(run(task).stdout)["value"] == [1] * 9
    assert max(counts) <= 2
