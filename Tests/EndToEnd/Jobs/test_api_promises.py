"""What the HTTP API promises as a whole: rotated secrets, a node's own tags, and memory under slow readers."""

import concurrent.futures
import http.client
import json
import pathlib
import re
import time

import pytest
from harness import TIMEOUT_S, Site, ignareo, until


def test_creating_a_queue_again_replaces_its_secrets(cluster):
    main, site = cluster(), Site()
    task = {"task": "http", "args": {"url": site.url, "headers": {"X-Key": "{{$secret.KEY}}"}}}
    for count, key in enumerate(["first-key", "first-key", "rotated-key"], 1):
        done = ignareo("queue", "q", "create", "--secret", "KEY", "--coordinator", main.url, env={"KEY": key})
        assert done.returncode == 0, done.stderr
        main.call("/queues/q/tasks", [task])
        site.wait_for(count)
    assert [request.headers["x-key"] for request in site.requests] == ["first-key", "first-key", "rotated-key"]
    assert pathlib.Path("log").read_text().count("change_queue") == 1


def test_a_node_runs_only_the_tasks_for_its_own_tags(cluster):
    main = cluster(node_flags=("--tag", "zone=eu"))
    tasks = [{"task": "echo", "where": {"zone": zone}} for zone in ("eu", "us")]
    assert [main.call("/tasks", task, base=f"http://{main.nodes[0]}")[0] for task in tasks] == [202, 400]


def peak_mib(process):
    return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())[1]) / 1024


@pytest.mark.parametrize(
    "route", ["{batch}/tasks/1", "{batch}/results", "{batch}/results?order=index", "/queues/q/results"]
)
def test_slow_readers_of_a_large_value_wait_for_memory(cluster, route):
    size, readers = 6 << 20, 24
    main, site = cluster(coordinator_flags=("--memory", "64MiB")), Site(lambda _: (200, "x" * size))
    main.call("/queues/q", {}, "PUT")
    tasks = [{"task": "echo"}, {"task": "http", "args": {"url": site.url, "max_body_bytes": size}}]
    batch = "/batches/" + json.loads(main.call("/queues/q/tasks", tasks)[1])["batch"]
    until(lambda: json.loads(main.call("/queues/q")[1])["ok"] == 2)
    path = route.format(batch=batch)
    expected = main.call(path)[1]
    assert len(expected) > size
    before = peak_mib(main.coordinator)

    connections = [
        http.client.HTTPConnection(main.url.removeprefix("http://"), timeout=TIMEOUT_S) for _ in range(readers)
    ]
    for connection in connections:
        connection.request("GET", path)
    assert main.call(f"{batch}/tasks/0")[0] == 200
    # This is what makes the readers slow.
    time.sleep(1)
    with concurrent.futures.ThreadPoolExecutor(readers) as pool:
        assert all(pool.map(lambda connection: connection.getresponse().read().decode() == expected, connections))
    assert peak_mib(main.coordinator) - before < 64
