"""Commands ride through standbys, restarts, frozen coordinators and a proxy's errors, and create nothing twice."""

import json
import os
import pathlib
import shutil
import signal
import socket
import urllib.request

import pytest
from failover_servers import Proxy, standby
from harness import TIMEOUT_S, Site, finish, ignareo, post, results, start, write


def echoes(count, size=0):
    return write("tasks.ndjson", (json.dumps({"task": "echo", "args": [n, "x" * size]}) for n in range(count)))


def totals(cluster):
    return [batch["total"] for batch in json.loads(cluster.call("/batches")[1])["batches"]]


def read_lines(process, count):
    """Without a buffer, which `finish` would miss."""
    text = b""
    while text.count(b"\n") < count and (byte := os.read(process.stdout.fileno(), 1)):
        text += byte
    return text.decode()


def gated_batch(cluster):
    """Two tasks end at once, and two when the site's gate opens."""

    async def script(request):
        if request.path.startswith("/late"):
            await site.gate.wait()
        return 200

    site = Site(script)
    tasks = [json.loads(post(f"{site.url}/{path}")) for path in ("a", "b", "late-c", "late-d")]
    return site, json.loads(cluster.call("/batches", {"tasks": tasks})[1])["id"]


@pytest.fixture
def refused():
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{bound.getsockname()[1]}"


@pytest.fixture
def frozen():
    """The kernel accepts connections, and no process reads them."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"


@pytest.mark.parametrize("command", ["submit", "run"])
def test_the_first_urls_are_dead_frozen_and_standby(cluster, refused, frozen, command):
    cluster = cluster()
    urls = [refused, *([frozen] if command == "submit" else []), standby(lambda: cluster.url).url]
    done = ignareo(command, echoes(3), "-o", "out.ndjson", env={"IGNAREO_COORDINATOR": ",".join(urls)})
    assert done.returncode == 0, done.stderr
    assert len(results(pathlib.Path("out.ndjson").read_text())) == 3
    assert totals(cluster) == [3]


def test_no_url_responds(refused):
    done = ignareo("batches", "--coordinator", f"{refused},127.0.0.1:1")
    assert done.returncode == 3
    assert refused in done.stderr and "http://127.0.0.1:1 " in done.stderr and "waiting" not in done.stderr


def test_a_command_waits_for_a_takeover(cluster):
    cluster = cluster()
    other = standby(lambda: cluster.url if len(other.requests) > 2 else None)
    done = ignareo("nodes", "--coordinator", other.url)
    assert done.returncode == 0
    assert done.stderr.count("waiting up to 60 s") == 1


def test_a_token_goes_only_to_listed_urls():
    active = Site(lambda _: (200, {"batches": []}))
    other, env = standby(lambda: active.url), {"IGNAREO_TOKEN": "ign_test"}
    waiting = start("batches", "--coordinator", other.url, env=env)
    other.wait_for(3)
    waiting.kill()
    assert f"--coordinator {other.url},{active.url}" in finish(waiting).stderr
    assert active.requests == []
    assert ignareo("batches", "--coordinator", f"{other.url},{active.url}", env=env).returncode == 0
    assert active.requests[0].headers["authorization"] == "Bearer ign_test"


def test_a_redirect_to_a_login_page_gets_no_tasks():
    login = Site()
    gateway = Site(lambda _: (307, "", {"Location": f"{login.url}/login?next=/batches"}))
    done = ignareo("submit", "--task", "echo", "--coordinator", gateway.url)
    assert (done.returncode, login.requests) == (3, [])
    assert "not a coordinator" in done.stderr


@pytest.mark.parametrize(("count", "size"), [(3, 0), (20, 500_000)])
def test_a_lost_response_makes_no_second_batch(cluster, count, size):
    cluster = cluster(nodes=0)
    proxy = Proxy(cluster.url)
    proxy.lose = [("POST /batches", status) for status in (502, 503, 504)]
    done = ignareo("submit", echoes(count, size), "--detach", "--coordinator", proxy.url)
    assert done.returncode == 0 and "used before" not in done.stderr, done.stderr
    assert (totals(cluster), proxy.lose) == ([count], [])


def test_a_lost_response_is_not_resent_to_an_unrelated_coordinator(cluster):
    cluster = cluster(nodes=0)
    other = "http://" + cluster.member("coordinator", "--data", "other")[1]["http"]
    proxy = Proxy(cluster.url)
    proxy.lose = [("POST /batches", 502)]
    done = ignareo("submit", echoes(3), "--detach", "--coordinator", f"{proxy.url},{other}")
    assert done.returncode == 0 and f"{other} is skipped" in done.stderr, done.stderr
    assert (totals(cluster), json.loads(cluster.call("/batches", base=other)[1])["batches"]) == ([3], [])


def test_a_lost_response_is_resent_to_another_url_of_the_same_journal(cluster):
    cluster = cluster(nodes=0)
    proxy = Proxy(cluster.url)
    proxy.lose = [("POST /batches", 502)] * 2
    done = ignareo("submit", echoes(3), "--detach", "--coordinator", f"{proxy.url},{cluster.url}")
    assert done.returncode == 0, done.stderr
    assert (totals(cluster), len(proxy.lose)) == ([3], 1)


def test_a_lost_response_adds_and_retries_nothing_twice(cluster):
    cluster = cluster()
    proxy = Proxy(cluster.url)
    env = {"IGNAREO_COORDINATOR": proxy.url}
    proxy.lose = [("/tasks", 502), ("/close", 502), ("/items", 502), ("/retry", 502)]
    batch = json.loads(cluster.call("/batches", {"tasks": [], "open": True})[1])["id"]
    assert ignareo("add", batch, write("f.ndjson", ['{"task":"fail"}'] * 2), env=env).returncode == 0
    assert ignareo("close", batch, env=env).returncode == 0
    assert (
        json.loads(ignareo("pool", "p", "add", write("i.ndjson", ["1", "2"]), "--json", env=env).stdout)["items"] == 2
    )
    cluster.call(f"/batches/{batch}/results?follow=true")
    assert ignareo("retry", batch, "--again", "--detach", env=env).returncode == 0
    assert (totals(cluster), proxy.lose) == ([2, 2], [])


@pytest.mark.parametrize("flags", [[], ["--in-order"], ["--status", "ok"]])
def test_results_resume_behind_a_proxy(cluster, flags):
    cluster = cluster()
    site, batch = gated_batch(cluster)
    proxy = Proxy(cluster.url)
    follower = start("results", batch, "--follow", *flags, "--coordinator", proxy.url)
    first = read_lines(follower, 2)
    site.wait_for(4)
    cluster.coordinator.kill()
    proxy.wait_for("failed 502")
    cluster.restart_coordinator()
    site.open_gate()
    done = finish(follower)
    assert done.returncode == 0, done.stderr
    assert [result["index"] for result in results(first + done.stdout)] == [0, 1, 2, 3]
    assert len(site.requests) == 4
    assert any("after=2" in line or "from=2" in line for line in proxy.seen)


@pytest.mark.parametrize("is_behind_proxy", [True, False])
def test_results_resume_when_the_coordinator_freezes(cluster, is_behind_proxy):
    cluster = cluster(nodes=0)
    batch = json.loads(cluster.call("/batches", {"tasks": [{"task": "echo"}, {"task": "none"}]})[1])["id"]
    cluster.member("node", "--join", cluster.gossip)
    proxy, successors = Proxy(cluster.url), []
    other = standby(lambda: successors[0] if successors else cluster.url)
    urls = proxy.url if is_behind_proxy else f"{cluster.url},{other.url}"
    follower = start("results", batch, "--follow", "--coordinator", urls)
    first = read_lines(follower, 1)
    cluster.coordinator.send_signal(signal.SIGSTOP)
    # Only the follower's connections matter, so a coordinator outside the cluster stands in for the successor.
    shutil.copytree("data", "copy", ignore=shutil.ignore_patterns("peers"))
    proxy.target = cluster.member("coordinator", "--data", "copy")[1]["http"]
    successors.append(f"http://{proxy.target}")
    cluster.call(f"/batches/{batch}", method="DELETE", base=successors[0])
    assert [result["status"] for result in results(first + finish(follower).stdout)] == ["ok", "cancelled"]


def test_a_quiet_stream_has_heartbeats_if_they_are_asked_for(cluster):
    cluster = cluster(nodes=0)
    batch = json.loads(cluster.call("/batches", {"tasks": [{"task": "echo"}]})[1])["id"]
    path = f"/batches/{batch}/results?follow=true"
    with (
        urllib.request.urlopen(cluster.url + path, timeout=TIMEOUT_S) as plain,
        urllib.request.urlopen(f"{cluster.url}{path}&heartbeat=true", timeout=TIMEOUT_S) as beating,
    ):
        assert beating.readline() == b"\n"
        cluster.call(f"/batches/{batch}", method="DELETE")
        assert json.loads(plain.readline())["status"] == "cancelled"
    assert cluster.call(f"{path}&heartbeat=true&format=csv")[0] == cluster.call(f"{path}&from=1")[0] == 400
    assert cluster.call(f"{path}&order=index&from={2**63 - 1}") == (200, "")


def test_a_run_resumes_with_another_list_of_the_same_group(cluster, refused):
    cluster = cluster()

    async def script(_):
        await site.gate.wait()
        return 200

    site = Site(script)
    words = ["run", write("tasks.ndjson", [post(site.url)]), "-o", "out.ndjson", "--coordinator"]
    first = start(*words, cluster.url)
    site.wait_for(1)
    first.kill()
    finish(first)
    site.open_gate()
    done = ignareo(*words, f"{refused},{cluster.url}")
    assert (done.returncode, len(site.requests)) == (0, 1), done.stderr


def test_doctor_reports_each_coordinator(cluster, refused):
    cluster = cluster()
    other = standby(lambda: cluster.url)
    report = ignareo("doctor", "--coordinator", f"{refused},{other.url},{cluster.url}").stdout
    for part in (f"{refused} cannot be reached", f"{other.url} is a standby", f"{cluster.url} is ready"):
        assert part in report
