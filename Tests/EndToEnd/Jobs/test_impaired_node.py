"""One node of three is half broken: its responses are dropped, its disk or worker fails, or the hosts refuse it."""

import collections
import contextlib
import json
import pathlib
import subprocess
import sys

import pytest
from download_checks import mounted
from download_servers import File
from download_servers import Site as FileSite
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, Site, ignareo, post, results, until, write
from namespaces import debian_hosts
from nginx import NGINX

CONFIGURATION = """
daemon off; master_process off; user root; pid nginx.pid; events {}
http {
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
  server {
    listen 8080;
    access_log access.log;
    set $refused "$remote_addr$arg_refuse";
    if ($refused = 10.9.0.2yes) { return 403; }
    return 200 ok;
  }
}
"""
DROP_RESPONSES = """
nft add table inet broken
nft add chain inet broken input '{ type filter hook input priority 0; }'
nft add rule inet broken input tcp sport 8080 tcp flags '&' psh == psh drop
"""
WORKER = """
import json, os, sys, time
for line in sys.stdin:
    key = (json.loads(line)["args"] or {}).get("api_key", "")
    reply = {"error": {"message": f"cannot connect to the database with {key}"}}
    if os.path.exists(sys.argv[1]):
        time.sleep(0.1)
        reply = {"value": None}
    print(json.dumps({"id": json.loads(line)["id"]} | reply), flush=True)
"""


class TwoHosts:
    """The first has nginx on 10.9.1.0/24, the coordinator and the nodes a and b. The second has the node c."""

    def __init__(self, processes):
        self.first, self.second = debian_hosts(processes, 2)
        self.first.shell("ip route add local 10.9.1.0/24 dev lo")
        self.second.shell("ip route add 10.9.1.0/24 via 10.9.0.1")
        write("nginx.conf", [CONFIGURATION])
        processes.start([*self.first.enter, "sh", "-c", f"echo; exec {NGINX} -p . -c nginx.conf -e stderr"])
        flags = "--insecure --http 10.9.0.1:55555 --gossip 10.9.0.1:7946"
        processes.member("coordinator", *flags.split(), on=self.first.enter)
        for name, host, number in ("a", self.first, 1), ("b", self.first, 1), ("c", self.second, 2):
            flags = f"--insecure --name {name} --tag is={name} --http 10.9.0.{number}:0 --gossip 10.9.0.{number}:0"
            processes.member("node", *flags.split(), "--join", "10.9.0.1:7946", on=host.enter)
        until(pathlib.Path("nginx.pid").exists)
        self.run([json.dumps({"task": "echo", "where": {"is": name}}) for name in "abc"])

    def command(self, *words):
        command = [*self.first.enter, PROGRAM, *words, "--coordinator", "10.9.0.1:55555"]
        return subprocess.run(command, env=ENVIRONMENT, text=True, capture_output=True, timeout=TIMEOUT_S, check=False)

    def text(self, *words):
        shown = self.command(*words)
        return " ".join((shown.stdout + shown.stderr).split())

    def run(self, lines, *flags):
        """Returns the results and the batch's id."""
        done = results(self.command("run", write("tasks.ndjson", lines), *flags).stdout)
        assert len(done) == len(lines)
        return done, self.get("/batches")["batches"][0]["id"]

    def get(self, path):
        return json.loads(self.first.run("curl", "-s", f"http://10.9.0.1:55555{path}"))


@pytest.fixture
def hosts(processes):
    return TwoHosts(processes)


def urls(count, query=""):
    return [f"http://10.9.1.{1 + number % 40}:8080/{number}{query}" for number in range(count)]


def get(url):
    return json.dumps({"task": "http", "args": {"url": url}})


def test_hosts_leave_a_node_whose_responses_are_dropped(hosts):
    hosts.second.shell(DROP_RESPONSES)
    done, batch = hosts.run([get(url) for url in urls(120)] + [post(url) for url in urls(120)], "--timeout", "2")
    assert {(result["status"], result["node"] != "c") for result in done[:120]} == {("ok", True)}
    assert {result["node"] for result in done[120:] if result["status"] != "ok"} == {"c"}
    lines = pathlib.Path("access.log").read_text().splitlines()
    posts = collections.Counter(line.split('"')[1] for line in lines if "POST" in line)
    assert (len(posts), set(posts.values())) == (120, {1})

    node = hosts.get("/nodes/c")
    assert "requests get no response" in node["problem"]
    assert "ejected" not in node
    for command in ["nodes"], ["why", batch], ["doctor"], ["errors", batch]:
        assert node["problem"] in hosts.text(*command)
    assert "node c is impaired: requests get no response" in hosts.text("top")

    hosts.second.shell("nft flush ruleset")
    hosts.run([json.dumps({**json.loads(get(urls(1)[0])), "where": {"is": "c"}})])
    assert "problem" not in hosts.get("/nodes/c")


def test_a_single_host_stays_off_a_node_where_its_posts_hang(hosts):
    sample, _ = hosts.run([get(url) for url in urls(40)])
    host = urls(40)[next(result["index"] for result in sample if result["node"] == "c")].rpartition("/")[0]
    hosts.second.shell(DROP_RESPONSES)
    done, batch = hosts.run([post(f"{host}/{number}") for number in range(120)], "--timeout", "1", "--limit", "20/s")
    assert {result["node"] for result in done if result["status"] != "ok"} == {"c"}
    lines = pathlib.Path("access.log").read_text().splitlines()
    assert sum("POST" in line for line in lines) == 120
    assert "It is suspended for 'http' tasks" in hosts.get("/nodes/c")["problem"]
    assert {group["suspect_node"] for group in hosts.get(f"/batches/{batch}/errors")["groups"]} == {"c"}


def test_tasks_leave_a_worker_that_fails_at_once_and_return_after_its_repair(cluster, processes, directory):
    members = cluster(nodes=0)
    write("worker.py", [WORKER])
    for name in "abc":
        flags = "--worker", f"w={sys.executable} worker.py database-{name}", "--worker-processes", "w=2"
        processes.member("node", "--name", name, "--tag", f"is={name}", *flags, "--join", members.gossip)

    def run(tasks):
        batch = json.loads(members.call("/batches", {"tasks": tasks})[1])["id"]
        return results(members.call(f"/batches/{batch}/results?follow=true")[1]), batch

    write("database-a", [])
    write("database-b", [])
    run([{"task": "w", "where": {"is": name}} for name in "aabbcc"])
    done, batch = run([{"task": "w", "args": {"api_key": "made-up-key"}}] * 160)
    failed = [result["node"] for result in done if result["status"] != "ok"]
    assert set(failed) == {"c"}
    assert len(failed) <= 16
    problem = json.loads(members.call("/nodes/c")[1])["problem"]
    assert "its 'w' tasks fail, but succeed on other nodes (internal: cannot connect to the database with …)" in problem
    log = pathlib.Path("log").read_text()
    assert "node_impaired" in log
    assert "made-up-key" not in log + members.call("/problems")[1]
    (group,) = json.loads(members.call(f"/batches/{batch}/errors")[1])["groups"]
    assert group["suspect_node"] == "c"

    write("database-c", [])
    until(lambda: "c" in {result["node"] for result in run([{"task": "w"}] * 6)[0]})
    assert "problem" not in json.loads(members.call("/nodes/c")[1])


def test_with_one_attempt_errors_names_the_node_and_its_retry_succeeds(hosts):
    hosts.second.shell("ip route replace unreachable 10.9.1.0/24")
    _, batch = hosts.run([get(url) for url in urls(80)], "--attempts", "1")
    text = hosts.text("errors", batch)
    assert "Only node c had these failures" in text
    assert f"`ignareo retry {batch} --code connect`" in text
    assert hosts.command("retry", batch, "--code", "connect").returncode == 0


def test_a_status_moves_nothing_and_errors_names_the_node(hosts):
    tasks = [get(url) for url in urls(40, "?refuse=yes")]
    runs = [hosts.run(tasks) for _ in range(2)]
    first, second = ({result["index"] for result in done if result["status"] != "ok"} for done, _ in runs)
    assert first == second
    batch = runs[1][1]
    (group,) = hosts.get(f"/batches/{batch}/errors")["groups"]
    assert (group["http_status"], group["suspect_node"], group["count"]) == (403, "c", len(first))
    assert "ignareo retry" not in hosts.text("errors", batch)
    assert "problem" not in hosts.get("/nodes/c")


def test_downloads_leave_a_full_disk_and_pause_when_all_are_full(cluster, processes, directory):
    members = cluster(nodes=0)
    stores = []
    for name, size in ("a", "2m"), ("b", "2m"), ("c", "16k"):
        store = directory / name
        flags = "--name", name, "--tag", f"is={name}", "--store", f"files={store}", "--join", members.gossip
        processes.member("node", *flags, on=mounted(store, "tmpfs", f"size={size}"))
        stores.append(pathlib.Path(f"/proc/{processes.started[-1].pid}/root{store}"))
    site = Site(lambda request: (200, bytes(int(request.path.split("/")[1])), {"ETag": '"1"'}))

    def submit(size, keys):
        tasks = [{"task": "http", "key": str(key), "attempts": 1} for key in range(keys)]
        for task in tasks:
            task["args"] = {"url": f"{site.url}/{size}/{task['key']}", "save": {"store": "files", "path": "new/"}}
        return json.loads(members.call("/batches", {"tasks": tasks})[1])["id"]

    members.run_a_task_on_each_node("is", "abc")
    done = results(members.call(f"/batches/{submit(20_000, 30)}/results?follow=true")[1])
    assert {(result["status"], result["attempts"], result["node"] != "c") for result in done} == {("ok", 1, True)}
    problem = json.loads(members.call("/nodes/c")[1])["problem"]
    assert "the store 'files' failed" in problem
    assert "free some disk space" in problem

    batch = submit(3_000_000, 1)
    until(lambda: "stop_reason" in members.call(f"/batches/{batch}")[1])
    reason = json.loads(members.call(f"/batches/{batch}")[1])["stop_reason"]
    assert reason.endswith(("on node a; it also failed on b, c)", "on node b; it also failed on a, c)"))
    assert site.paths().count("/3000000/0") == 2
    assert sum(len(list(store.glob(".ignareo-partial/*.part"))) for store in stores) == 1

    assert ignareo("resume", batch, "--coordinator", members.url).returncode == 0
    until(lambda: "stop_reason" in members.call(f"/batches/{batch}")[1])
    assert site.paths().count("/3000000/0") == 5


def test_a_download_that_breaks_off_stays_with_its_partial_file(cluster, processes):
    members = cluster(nodes=0)
    for name in "ab":
        flags = "--name", name, "--tag", f"is={name}", "--store", f"files={name}", "--join", members.gossip
        processes.member("node", *flags)
    members.run_a_task_on_each_node("is", "ab")
    file = File(bytes(3_000_000), cuts=[2_000_000], dropped_ranges=4)
    with contextlib.closing(FileSite()) as site:
        arguments = {"url": site.add("/f", file), "save": {"store": "files", "path": "f"}}
        batch = json.loads(members.call("/batches", {"tasks": [{"task": "http", "attempts": 2, "args": arguments}]})[1])
        (result,) = results(members.call(f"/batches/{batch['id']}/results?follow=true")[1])
    assert (result["status"], result["attempts"]) == ("ok", 2)
    assert file.ranges.count(None) == 1
