"""A producer is refused before it fills `--keep`, and work that outgrows the limit can be freed."""

import concurrent.futures
import json
import re
import urllib.error
import urllib.request

import pytest
from harness import TIMEOUT_S, Site, ignareo, until
from test_retention import JOURNALS, finished, submit

KEEP = 3_000_000
FLAGS = ("--keep", "3MB")
TEXT = "x" * 2_000
TASK = {"task": "echo", "args": TEXT}


def post(main, path, body, key=None):
    headers = {"Content-Type": "application/json", **({"Idempotency-Key": key} if key else {})}
    request = urllib.request.Request(main.url + path, json.dumps(body).encode(), headers)
    try:
        response = urllib.request.urlopen(request, timeout=TIMEOUT_S)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, json.load(response), response.headers


def fetch(url):
    return {"task": "http", "args": {"url": url, "want": ["body"]}}


def status(main, path):
    return json.loads(main.call(path)[1])


def stored(main):
    samples = re.findall(r'ignareo_stored_bytes{state="(\w+)"} (\d+)', main.call("/metrics")[1])
    return {state: int(size) for state, size in samples}


def open_producer(main, source, text=TEXT):
    """The batch, and the path and body of a request that adds 20 tasks to it."""
    if source == "batch":
        batch = "/batches/" + post(main, "/batches", {"open": True})[1]["id"]
        return batch, f"{batch}/tasks", [{"task": "echo", "args": text}] * 20
    joining = {"template": {"task": "echo", "args": "{{text}}"}, "take": ["text"]}
    return "/batches/" + post(main, "/batches", joining)[1]["id"], "/pools/text/items", [text] * 20


def fill(main, path, body, after_each=lambda _: None):
    """Returns how many values were accepted before the first refusal."""
    count = 0
    while (response := post(main, path, body))[0] == 202:
        count += len(body)
        after_each(count)
    code, problem, headers = response
    assert (code, problem["instance"]) == (503, path.rpartition("/")[0])
    assert "--keep" in problem["detail"]
    assert int(headers["Retry-After"]) > 0
    return count


def assert_others_are_served(main):
    assert main.call("/readyz")[0] == 200
    small = submit(main, TASK, open=True)
    assert post(main, f"{small}/tasks", [TASK])[0] == 202
    assert post(main, "/pools/small/items", [TEXT])[0] == 202
    until(lambda: status(main, small)["ok"] == 2)


@JOURNALS
@pytest.mark.parametrize("source", ["batch", "pool"])
def test_an_endless_producer_stops_nobody_else(cluster, journal, source):
    main = cluster(coordinator_flags=(*FLAGS, *journal))
    batch, path, body = open_producer(main, source, TEXT * 4)
    first = post(main, path, body, key="first")[1]
    fill(main, path, body, lambda count: until(lambda: status(main, batch)["ok"] == count + len(body)))
    assert 0.75 * KEEP < stored(main)["running"] < KEEP * 15 / 16
    assert_others_are_served(main)
    code, receipt, _ = post(main, path, body, key="first")
    assert (code, receipt.get("first_index")) == (200, first.get("first_index"))

    # The fix that the refusal names.
    assert main.call(path.rpartition("/")[0] + "/close", method="POST")[0] == 200
    finished(main, batch)
    assert stored(main)["running"] < KEEP / 64 < KEEP * 0.75 < stored(main)["finished"]
    again = submit(main, {**TASK, "args": TEXT * 50}, open=True)
    assert post(main, f"{again}/tasks", [TASK] * 200)[0] == 202


@pytest.mark.parametrize("restarts", [False, True], ids=["live", "restarted"])
@pytest.mark.parametrize("text", ["x", TEXT], ids=["small", "large"])
@pytest.mark.parametrize("source", ["batch", "pool"])
def test_tasks_that_were_accepted_before_a_node_arrived_all_run(cluster, source, text, restarts):
    main = cluster(nodes=0, coordinator_flags=FLAGS)
    batch, path, body = open_producer(main, source, text)
    body *= 5 if text == "x" else 1
    with concurrent.futures.ThreadPoolExecutor(4) as producers:
        accepted = sum(producers.map(lambda _: fill(main, path, body), range(4)))

    def top_up():
        """Items count for less once they are tasks."""
        until(lambda: status(main, batch)["total"] == accepted)
        return fill(main, path, body, lambda count: until(lambda: status(main, batch)["total"] == accepted + count))

    accepted += top_up()
    if restarts:
        main.restart_coordinator()
        assert top_up() == 0
    assert accepted * (3 * len(text) + 1_200) > 0.8 * KEEP
    main.member("node", "--join", main.gossip)
    until(lambda: status(main, batch)["ok"] == accepted)
    assert_others_are_served(main)


def test_tiny_items_that_fit_are_accepted_and_run(cluster):
    main = cluster(coordinator_flags=FLAGS)
    assert {post(main, "/pools/text/items", ["x"] * 500)[0] for _ in range(12)} == {202}
    batch, _, _ = open_producer(main, "pool")
    until(lambda: status(main, batch)["ok"] == 6_000)
    assert_others_are_served(main)


@pytest.mark.parametrize("restarts", [False, True], ids=["live", "restarted"])
def test_small_results_reserve_only_their_mean_size(cluster, restarts):
    site, main = Site(), cluster(coordinator_flags=FLAGS)
    task = {"task": "http", "args": {"url": site.url, "method": "PUT", "body": TEXT, "want": ["status"]}}
    batch = submit(main, task, open=True)
    assert post(main, f"{batch}/tasks", [task] * 99)[0] == 202
    until(lambda: status(main, batch)["ok"] == 100)
    if restarts:
        main.restart_coordinator()
    main.call(f"{batch}/pause", method="POST")
    accepted = fill(main, f"{batch}/tasks", [task] * 20)
    assert accepted * len(TEXT) > 0.65 * KEEP
    main.call(f"{batch}/resume", method="POST")
    until(lambda: status(main, batch)["ok"] == 100 + accepted)
    assert_others_are_served(main)


def test_items_without_a_batch_keep_space_for_their_tasks_and_results(cluster):
    main = cluster(coordinator_flags=FLAGS)
    accepted = fill(main, "/pools/text/items", [TEXT] * 20)
    main.restart_coordinator()
    assert fill(main, "/pools/text/items", [TEXT] * 20) == 0
    batch, _, _ = open_producer(main, "pool")
    until(lambda: status(main, batch)["ok"] == accepted)
    assert 0.7 * KEEP < stored(main)["running"] < KEEP
    main.call(batch, method="DELETE")
    finished(main, batch)
    assert main.call("/pools/text", method="DELETE")[0] == 204
    assert stored(main)["running"] == 0


def test_reusable_items_reserve_nothing_and_are_freed_as_the_refusal_says(cluster):
    main = cluster(nodes=0, coordinator_flags=FLAGS)
    assert fill(main, "/pools/text/items?reuse=1", [TEXT] * 50) * len(TEXT) > 0.85 * KEEP
    assert "`ignareo pool text drop`" in post(main, "/pools/text/items", [TEXT] * 50)[1]["detail"]
    assert ignareo("pool", "text", "drop", "--coordinator", main.url).returncode == 0
    assert stored(main)["running"] == 0


def test_a_pool_of_urls_counts_with_the_results_of_its_batch(cluster):
    site, main = Site(lambda _: (200, "x" * 50_000)), cluster(coordinator_flags=FLAGS)
    batch = "/batches/" + post(main, "/batches", {"template": fetch("{{url}}"), "take": ["url"]})[1]["id"]
    fill(main, "/pools/url/items", [site.url] * 2, lambda count: until(lambda: status(main, batch)["ok"] == count))
    assert_others_are_served(main)


@pytest.mark.parametrize("fix", ["raise", "cancel"])
@pytest.mark.parametrize("source", ["batch", "pool"])
def test_why_names_the_limit_first_when_results_outgrow_it(cluster, source, fix):
    site, main = Site(lambda _: (200, "x" * 200_000)), cluster(coordinator_flags=FLAGS, node_flags=("--capacity", "2"))
    if source == "pool":
        post(main, "/pools/url/items", [site.url] * 60)
        submitted = {"template": fetch("{{url}}"), "take": ["url"]}
    else:
        submitted = {"tasks": [fetch(site.url)] * 60}
    name = post(main, "/batches", submitted, key="large")[1]["id"]
    batch = f"/batches/{name}"
    until(lambda: "storage_full" in (now := status(main, batch)) and now["running"] == 0)
    for task in ([], [59]):
        why = ignareo("why", name, *task, "--coordinator", main.url).stdout
        assert why.startswith("The storage limit is reached")
        assert f"ignareo cancel {name}" in " ".join(why.split())
        assert "nodes" not in why
    assert post(main, "/batches", {"tasks": [TASK]})[0] == 503
    assert post(main, "/batches", submitted, key="large")[1]["id"] == name

    if fix == "raise":
        main.command = (*main.command[:-1], "100MB")
        main.restart_coordinator()
        until(lambda: status(main, batch)["ok"] == 60)
    else:
        assert ignareo("cancel", name, "--coordinator", main.url).returncode == 0
        finished(main, batch)
    assert_others_are_served(main)
