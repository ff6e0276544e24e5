"""Members on hosts and in containers: their addresses, cores, memory, CA certificates, disks and signals."""

import contextlib
import http.client
import http.server
import json
import os
import pathlib
import signal
import socket
import ssl
import subprocess
import threading
import time

import pytest
from harness import TIMEOUT_S, ignareo, results, until, write
from namespaces import debian_hosts

ECHO = {"task": "echo"}


def call(member, path, body=None, method=None):
    """Calls a member, given by its ready line; returns the status and the parsed body."""
    with contextlib.closing(http.client.HTTPConnection(member["http"], timeout=TIMEOUT_S)) as connection:
        data = body and json.dumps(body)
        connection.request(method or ("POST" if body else "GET"), path, data, {"Content-Type": "application/json"})
        response = connection.getresponse()
        status, text = response.status, response.read().decode()
    return status, json.loads(text) if text.startswith("{") else text


def test_an_unauthenticated_member_stays_on_loopback_and_warns(processes):
    (host,) = debian_hosts(processes, 1)
    flags = "--insecure --http host-1:55555 --gossip host-1:7946"
    ready = processes.member("coordinator", *flags.split(), on=host.enter)
    assert (ready["http"], ready["gossip"]) == ("127.0.1.1:55555", "127.0.1.1:7946")
    assert pathlib.Path("log").read_text().count("listening_on_loopback") == 2

    processes.member("node", "--http", "localhost:0", on=host.enter, log="quiet")
    assert "listening_on_loopback" not in pathlib.Path("quiet").read_text()

    flags = "--insecure --gossip 0.0.0.0:7947 --advertise host-1"
    processes.member("node", *flags.split(), on=host.enter, log="wildcard")
    until(lambda: "advertised_gossip=10.9.0.1:7947" in pathlib.Path("wildcard").read_text())


@pytest.mark.parametrize(
    ("flags", "warns"),
    [
        ("--advertise alias", True),
        ("--advertise-http alias", True),
        ("--gossip 0.0.0.0:0 --advertise localhost", True),
        ("--advertise localhost", False),
        ("--gossip 0.0.0.0:0 --advertise host-1", False),
        ("--gossip 0.0.0.0:0 --advertise 127.0.0.1", False),
    ],
)
def test_a_member_warns_when_it_advertises_a_name_of_loopback(processes, flags, warns):
    (host,) = debian_hosts(processes, 1)
    host.shell("echo 127.0.0.1 alias >> /etc/hosts")
    processes.member("node", "--insecure", *flags.split(), on=host.enter)
    until(lambda: "advertised_gossip=" in pathlib.Path("log").read_text())
    assert ("advertising_loopback" in pathlib.Path("log").read_text()) == warns


def forward(listener, target):
    """A mapped TCP port."""

    def copy(source, destination):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                destination.sendall(data)
            destination.shutdown(socket.SHUT_WR)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                ends = listener.accept()[0], socket.create_connection(("127.0.0.1", int(target.split(":")[1])))
                for pair in ends, ends[::-1]:
                    threading.Thread(target=copy, args=pair, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()


def test_members_connect_to_the_advertised_ports(processes):
    with socket.create_server(("127.0.0.1", 0)) as api, socket.socket(type=socket.SOCK_DGRAM) as gossip:
        gossip.bind(("127.0.0.1", 0))
        gossip.settimeout(TIMEOUT_S)
        mapped = [f"127.0.0.1:{port.getsockname()[1]}" for port in (gossip, api)]
        main = processes.member("coordinator")
        node = processes.member(
            "node", "--join", main["gossip"], "--advertise", mapped[0], "--advertise-http", mapped[1]
        )
        forward(api, node["http"])
        assert gossip.recv(2048)
        done = ignareo("submit", "-o", "-", write("tasks.ndjson", [json.dumps(ECHO)]), "--coordinator", main["http"])
        assert results(done.stdout)[0]["status"] == "ok"
        assert [call(main, f"/nodes/{node['name']}")[1][field] for field in ("gossip", "http")] == mapped


CGROUPS = {
    "v2": (
        "0::/pod/app",
        {"pod/cpu.max": "50000 100000", "pod/app/cpu.max": "max 100000", "pod/memory.max": 256 << 20},
    ),
    "v1": (
        "4:cpu,cpuacct:/docker/1\n3:memory:/docker/1",
        {"cpu/cpu.cfs_quota_us": 100000, "cpu/cpu.cfs_period_us": 100000, "memory/memory.limit_in_bytes": 256 << 20},
    ),
}


@pytest.mark.parametrize("version", CGROUPS)
def test_loops_and_capacity_follow_the_cgroup(processes, version):
    membership, files = CGROUPS[version]
    for name, value in files.items():
        pathlib.Path("groups", name).parent.mkdir(parents=True, exist_ok=True)
        write(f"groups/{name}", [value])
    write("membership", [membership])
    container = processes.machine()
    container.shell("mount --bind groups /sys/fs/cgroup")
    inside = [*container.enter, "sh", "-ec", 'mount --bind membership /proc/$$/cgroup; exec "$@"', "sh"]
    node = processes.member("node", on=inside)
    until(lambda: "resources" in call(node, "/status")[1])
    status = call(node, "/status")[1]
    assert (len(status["loops"]), status["capacity"]) == (1, 4096)
    assert (status["resources"]["cpu_limit"], status["resources"]["cpu_quota"]) == (1, {"v1": 1, "v2": 0.5}[version])


def test_loops_follow_the_cpu_affinity(processes):
    node = processes.member("node", on=["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))])
    assert len(call(node, "/status")[1]["loops"]) == 1


@pytest.mark.parametrize(("steps", "at_once"), [(1, 128), (200, 4)])
def test_a_full_node_fits_its_memory_budget(processes, steps, at_once):
    node = processes.member("node", "--memory", "32MiB", "--loops", "8")
    idle = call(node, "/status")[1]["rss_bytes"]
    tasks = [{"task": "flow", "args": {"steps": [{"sleep_s": 100}] * steps}}] * at_once
    while (status := call(node, "/tasks", tasks)[0]) == 202:
        # A sanitizer multiplies the size of everything.
        assert "ASAN_OPTIONS" in os.environ or call(node, "/status")[1]["rss_bytes"] - idle < 32 << 20
    assert status == 503 and call(node, "/status")[1]["running"] > 0


def test_a_batch_fits_its_nodes_memory_budget(cluster):
    small = cluster(node_flags=["--memory", "1MiB"])
    node = {"http": small.nodes[0]}
    flow = {"task": "flow", "attempts": 1, "args": {"steps": [{"set": {"a": 1}}] * 199 + [{"sleep_s": 0.3}]}}
    batch = json.loads(small.call("/batches", {"tasks": [flow] * 8})[1])["id"]
    held = []

    def has_ended():
        held.append(int(call(node, "/metrics")[1].split("\nignareo_tasks_held_bytes ")[1].split()[0]))
        return json.loads(small.call(f"/batches/{batch}")[1])["ok"] == 8

    until(has_ended)
    assert 0 < max(held) < 1 << 19


def test_an_idle_node_accepts_a_document_larger_than_its_budget(processes):
    node = processes.member("node", "--memory", "4MiB")
    assert call(node, "/tasks", [{**ECHO, "args": "x" * 100_000}] * 50)[0] == 202


def test_tasks_larger_than_the_budget_still_run(cluster):
    small = cluster(node_flags=["--memory", "1MiB"])
    tasks = [json.dumps({**ECHO, "args": "x" * 300_000})] * 2
    done = ignareo("submit", "-o", "-", write("tasks.ndjson", tasks), "--coordinator", small.url)
    assert [result["status"] for result in results(done.stdout)] == ["ok", "ok"]


class Empty(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(204)
        self.end_headers()


def test_both_http_engines_trust_ssl_cert_dir():
    os.mkdir("trusted")
    request = (
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out trusted/site.pem -subj /CN=x"
    )
    subprocess.run(["openssl", *request.split(), "-addext", "subjectAltName=IP:127.0.0.1"], check=True)
    write("trusted/corrupt.pem", ["-----BEGIN CERTIFICATE-----", "AAAA", "-----END CERTIFICATE-----"])
    os.mkfifo("trusted/pipe")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("trusted/site.pem", "key")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Empty) as site:
        site.socket = context.wrap_socket(site.socket, server_side=True)
        threading.Thread(target=site.serve_forever, args=[0.05], daemon=True).start()
        url = f"https://127.0.0.1:{site.server_port}/"
        for version, directories, status in ("1.1", "no:trusted", "ok"), ("2", "trusted", "ok"), ("1.1", "no", "error"):
            task = {"task": "http", "attempts": 1, "args": {"url": url, "http_version": version}}
            done = ignareo("run", write("tasks.ndjson", [json.dumps(task)]), env={"SSL_CERT_DIR": directories})
            assert results(done.stdout)[0]["status"] == status, done.stdout
        site.shutdown()


def test_a_coordinator_at_its_retention_limit_stays_ready_and_doctor_fails(processes):
    main = processes.member("coordinator", "--keep", "1d,1MiB")
    batch = call(main, "/batches", {"tasks": [{**ECHO, "args": "x" * 1_030_000}]})[1]
    until(lambda: call(main, "/batches", {"tasks": [ECHO]})[0] == 503)
    assert call(main, "/readyz")[0] == 200
    doctor = ignareo("doctor", "--coordinator", main["http"], "--json")
    assert doctor.returncode == 1 and "the coordinator is full" in doctor.stdout, doctor.stdout
    assert 'ignareo_unready{reason="full"} 1' in call(main, "/metrics")[1]
    call(main, f"/batches/{batch['id']}", method="DELETE")
    until(lambda: "storage_full" not in str(call(main, "/problems")))


def test_readyz_fails_while_a_disk_with_free_space_rejects_writes(processes):
    host = processes.machine()
    host.shell("mkdir disk; mount -t tmpfs -o size=64m,nr_inodes=64 tmpfs disk")
    main = processes.member("coordinator", "--data", "disk/data", on=host.enter)
    host.shell("for n in $(seq 64); do touch disk/filler$n 2> /dev/null || break; done")
    assert call(main, "/batches", {"tasks": [ECHO]})[0] == 507
    # Longer than the failed commit's retry and the disk monitor's interval.
    end = time.monotonic() + 1.5
    until(lambda: call(main, "/readyz")[0] != 503 or time.monotonic() > end)
    assert call(main, "/readyz")[0] == 503
    host.shell("rm disk/filler*")
    until(lambda: call(main, "/readyz")[0] == 200)
    assert call(main, "/batches", {"tasks": [ECHO]})[0] == 202


def test_inherited_signal_settings_do_not_hide_exit_statuses_or_sigint(processes):
    inherited = ["env", "--ignore-signal=INT,CHLD", "--block-signal=TERM,INT"]
    node = processes.member("node", "--worker", "bad=exit 7", on=inherited)
    until(lambda: "status 7" in pathlib.Path("log").read_text())
    os.kill(node["pid"], signal.SIGINT)
    assert processes.started[-1].wait(TIMEOUT_S) == 0
