"""Commands and the Python package against a real standby: takeovers, a secured group, and backups."""

import http.client
import importlib
import json
import pathlib
import signal
import subprocess
import sys
import urllib.request

import pytest
from database import PASSWORD
from group import assert_ran_once, posts
from harness import ENVIRONMENT, TIMEOUT_S, Site, finish, ignareo, results, start, write
from machine import wait_until
from test_forwarding import send, trusting_the_ca

PACKAGE = pathlib.Path(__file__).parents[3] / "Cluster" / "python"
SHIPPING_SCRIPT = """
import sys
from ignareo import Cluster

def double(x):
    return 2 * x

if __name__ == "__main__":
    with Cluster(sys.argv[1], secure="ca", ship=True) as cluster:
        print(cluster.submit(double, 21).result())
"""


@pytest.fixture
def package(monkeypatch):
    monkeypatch.syspath_prepend(PACKAGE)
    return importlib.import_module("ignareo")


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGSTOP])
def test_run_and_python_ride_through_a_takeover(group, package, how):
    async def script(request):
        if int(request.path.rpartition("/")[2]) >= 10:
            await site.gate.wait()
        return 200

    site = Site(script)
    first, second = group.coordinator("first"), group.coordinator("second")
    group.node()
    second.wait_until_standby()
    assert first.call("/status").json["journal_id"] == second.call("/status").json["journal_id"]
    urls = f"{first.http},{second.http}"
    tasks = write("tasks.ndjson", map(json.dumps, posts(site, "run", 20)))
    job = start("run", tasks, "--limit", "none", "--coordinator", urls)
    with package.Cluster(urls) as cluster:
        calls = [task["args"] for task in posts(site, "python", 30)]
        futures = [cluster.submit("http", call) for call in calls[:20]]
        site.wait_for(40)
        first.process.send_signal(how)
        futures += [cluster.submit("http", call) for call in calls[20:]]
        site.open_gate()
        assert [future.result(TIMEOUT_S)["status"] for future in futures] == [200] * 30
    done = finish(job)
    assert done.returncode == 0, done.stderr
    assert_ran_once(site, "run", 20, results(done.stdout))
    assert len(site.requests) == 50
    assert len(second.call("/batches").json["batches"]) == 2


def test_a_token_follows_a_redirect_that_the_clusters_ca_verifies(group, package):
    ignareo("certs", "init", "ca")
    ignareo("certs", "issue", "first", "second", "--secure", "ca")
    group.coordinator("first", "--secure", "ca/first")
    standby = group.coordinator("second", "--secure", "ca/second")
    tasks = write("tasks.ndjson", [json.dumps({"task": "echo", "args": "x" * 500_000})] * 10)
    done = ignareo("submit", tasks, "--detach", "--json", "--secure", "ca", "--coordinator", standby.http)
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["total"] == 10
    package.Cluster(standby.http, secure="ca", timeout=5).shutdown()


def test_shipped_code_survives_a_takeover(group):
    """The only node starts after the takeover, so its code can only come from the standby's journal."""
    ignareo("certs", "init", "ca")
    ignareo("certs", "issue", "first", "second", "node", "--secure", "ca")
    first, second = (group.coordinator(name, "--secure", f"ca/{name}") for name in ("first", "second"))
    urls = f"{first.http},{second.http}"

    def totals():
        listed = ignareo("batches", "--json", "--secure", "ca", "--coordinator", urls)
        assert listed.returncode == 0, listed.stderr
        return [batch["total"] for batch in json.loads(listed.stdout)["batches"]]

    command = [sys.executable, write("job.py", [SHIPPING_SCRIPT]), urls]
    job = subprocess.Popen(command, env={**ENVIRONMENT, "PYTHONPATH": str(PACKAGE)}, stdout=subprocess.PIPE, text=True)
    try:
        wait_until(lambda: totals() == [1], "the task is submitted")
        first.stop()
        group.member("node", "node", ["--secure", "ca/node", "--python", "--python-interpreter", sys.executable])
        assert finish(job).stdout == "42\n"
    finally:
        job.kill()
    assert totals() == [1]


def test_clients_that_list_only_a_standby_that_cannot_forward_reach_the_active_coordinator(group):
    """Unlike its clients, the standby does not trust the CA of the active coordinator."""
    ignareo("certs", "init", "ca")
    token = ignareo("token", "new", "--secure", "ca", "--role", "submit", "--name", "owner").stdout.strip()
    ignareo("certs", "issue", "a", "b", "--host", "127.0.0.1", "--secure", "ca")
    active = group.coordinator("a", "--secure", "ca/a")
    identity = "--tls-cert", "ca/b/certificate.pem", "--tls-key", "ca/b/key.pem", "--token-file", "ca/b/tokens"
    standby = group.coordinator("b", *identity, "--gossip-key-file", "ca/b/gossip.key")
    wait_until(lambda: "standing_by" in standby.log, "the standby knows the active coordinator")
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {token}"}
    status, problem = send(standby, "/queues/q", "{}", headers, method="PUT", tls=trusting_the_ca())
    assert (status, problem["type"]) == (503, "urn:ignareo:problem:standby")

    created = ignareo("queue", "q", "create", "--secure", "ca", "--coordinator", standby.http)
    assert created.returncode == 0, created.stderr
    script = "import ignareo, sys; ignareo.Queue('q', sys.argv[1], secure='ca').put('echo', 'hello')"
    environment = {**ENVIRONMENT, "PYTHONPATH": str(PACKAGE)}
    subprocess.run([sys.executable, "-c", script, standby.http], env=environment, check=True, timeout=TIMEOUT_S)

    shown = ignareo("queue", "q", "--json", "--secure", "ca", "--coordinator", active.http)
    assert json.loads(shown.stdout)["queued"] == 1


def test_a_backup_of_a_group_is_imported_paused(group):
    site = Site()
    first, second = group.coordinator("first"), group.coordinator("second")
    group.node()
    ended = first.submit([{"task": "echo", "args": n} for n in range(100)])
    expected = first.final_results(ended)
    waiting = first.submit(posts(site, "waiting", 3, delay_s=3600))
    first.stop(signal.SIGTERM)
    first.start()
    second.wait_until_active()
    assert ignareo("backup", "backup.tar", "--coordinator", first.http).returncode == 0
    assert ignareo("restore", "backup.tar", "--data", "restored").returncode == 0
    group.close()
    words = ["import", "restored", "--journal", group.journal, "--journal-name", "copy", "--json"]
    assert json.loads(ignareo(*words, env={"PGPASSWORD": PASSWORD}).stdout)["batches"] == 2
    again = ignareo(*words, env={"PGPASSWORD": PASSWORD})
    assert (again.returncode, "has data" in again.stderr) == (1, True), again.stderr
    copy = group.coordinator("copy", "--journal-name", "copy")
    copy.wait_until_active()
    assert copy.results(ended) == expected
    assert copy.call(f"/batches/{waiting}").json["paused"]


def test_a_backup_breaks_off_when_writes_begin_to_fail(group, server):
    """Failed additions are then truncated, so the bytes of the snapshot may change."""
    active = group.coordinator("first")
    active.submit([{"task": "echo", "args": "x" * 500_000}] * 48)
    with urllib.request.urlopen(f"http://{active.http}/backup", timeout=TIMEOUT_S) as response:
        server.stop()
        try:
            wait_until(lambda: "backup_failed" in active.log, "the backup has failed")
        finally:
            server.start()
        with pytest.raises((http.client.IncompleteRead, ConnectionError)):
            response.read()
