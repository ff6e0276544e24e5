"""A standby forwards writes, and says truthfully what became of them."""

import contextlib
import gzip
import http.client
import json
import os
import signal
import socket
import ssl
import subprocess
import time

import pytest
from harness import Site, ignareo, write
from machine import TIMEOUT_S, wait_until

ECHO = [{"task": "echo"}]
TASKS = "/queues/q/tasks"
LINES = {"Content-Type": "application/x-ndjson"}


def send(member, path, body, headers, *, method="POST", tls=None):
    if tls:
        connection = http.client.HTTPSConnection(member.http, timeout=TIMEOUT_S, context=tls)
    else:
        connection = http.client.HTTPConnection(member.http, timeout=TIMEOUT_S)
    with contextlib.closing(connection):
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        return response.status, json.load(response)


def pair(group):
    active, standby = group.coordinator("a"), group.coordinator("b")
    standby.wait_until_standby()
    assert active.call("/queues/q", {}, method="PUT").status == 201
    return active, standby


def test_an_addition_arrives_as_it_was_sent(group):
    active, standby = pair(group)
    group.node()
    curl = ["curl", "-fsS", "--noproxy", "*", "-H", "Content-Type: application/x-ndjson"]
    subprocess.run([*curl, f"http://{standby.http}{TASKS}", "-d", '{"task":"echo","args":"curl"}'], check=True)
    headers = {**LINES, "Content-Encoding": "gzip", "Idempotency-Key": "k"}
    body = gzip.compress(b'{"args":"compressed"}\n')
    responses = [send(member, f"{TASKS}?task=echo", body, headers) for member in (standby, standby, active)]
    assert [(status, receipt["first_index"]) for status, receipt in responses] == [(202, 1), (200, 1), (200, 1)]
    wait_until(lambda: active.call("/queues/q").json["ok"] == 2, "both tasks have run")
    assert {result["value"] for result in active.call("/queues/q/results").json["results"]} == {"curl", "compressed"}
    line = json.dumps({"task": "echo", "args": "x" * 100_000}).encode() + b"\n"
    for large in (line * 100, iter([line] * 100)):
        assert send(standby, TASKS, large, LINES)[0] == 202
    assert send(standby, TASKS, b"{\n" * 10 + line * 30, LINES)[0] == 400
    assert standby.call("/queues/none/tasks", ECHO).status == 404
    assert standby.call(TASKS, method="POST").status == 400
    assert (
        ignareo("queue", "q", "add", write("tasks", [json.dumps(*ECHO)]), "--coordinator", standby.http).returncode == 0
    )
    wait_until(lambda: active.call("/queues/q").json["ok"] == 203, "all tasks have run")

    status, problem = send(standby, TASKS, line, {**LINES, "Ignareo-Forwarded-By": "c"})
    assert (status, problem["type"]) == (503, "urn:ignareo:problem:standby")
    assert active.call("/queues/q").json["total"] == 203


def test_every_write_is_forwarded_but_a_login_and_a_foreign_pages(group):
    active, standby = pair(group)
    status, batch = send(standby, "/batches", json.dumps(*ECHO), {**LINES, "Ignareo-Default-Name": "nightly"})
    assert (status, batch["name"]) == (202, "nightly")
    for method, path, body, status in [
        ("PUT", "/schedules/s", {"cron": "0 3 * * *", "batch": {"tasks": ECHO}}, 201),
        ("PATCH", "/queues/q", {"paused": True}, 200),
        ("DELETE", f"{TASKS}?host=a", None, 400),
        ("DELETE", f"/batches/{batch['id']}", None, 200),
        ("DELETE", "/schedules/s", None, 204),
        ("POST", "/login", {}, 307),
        ("GET", "/queues/q", None, 307),
    ]:
        assert standby.call(path, body, method=method).status == status, path
    assert send(standby, "/queues/q", None, {"Origin": "http://site.example"}, method="DELETE")[0] == 403
    assert send(standby, TASKS, json.dumps(*ECHO), {**LINES, "Origin": f"http://{standby.http}"})[0] == 202
    assert active.call("/queues/q").json["paused"] is True
    assert active.call(f"/batches/{batch['id']}").json["state"] == "cancelled"


def test_a_followed_batch_streams_its_results_also_while_the_standby_drains(group):
    """With SILENCE_S=90, the response is silent for longer than the forwarder's idle timeout."""
    silence_s = int(os.environ.get("SILENCE_S", "0"))
    site = Site(lambda _: (200, "x" * 5_000_000))
    active, standby = pair(group)
    group.node()
    tasks = [
        {"task": "http", "args": {"url": site.url, "max_body_bytes": 5_000_000}},
        {"task": "echo", "where": {"is": "late"}},
    ]
    with contextlib.closing(http.client.HTTPConnection(standby.http, timeout=TIMEOUT_S)) as connection:
        connection.request("POST", "/batches?follow=true", (json.dumps(task).encode() + b"\n" for task in tasks), LINES)
        response = connection.getresponse()
        assert len(json.loads(response.readline())["value"]["body"]) == 5_000_000
        time.sleep(silence_s)
        standby.process.terminate()
        wait_until(lambda: standby.call("/healthz").status == 0, "the standby accepts no more connections")
        assert active.call(response.headers["Location"], method="DELETE").status == 200
        cancelled, last = map(json.loads, response.read().splitlines())
    assert (cancelled["status"], last["summary"]["state"]) == ("cancelled", "cancelled")
    assert standby.process.wait(TIMEOUT_S) == 0


def test_a_caller_that_disconnects_adds_nothing(group):
    active, standby = pair(group)
    host, port = standby.http.split(":")
    head = f"POST {TASKS} HTTP/1.1\r\nHost: {standby.http}\r\nContent-Type: application/x-ndjson\r\n"
    with socket.create_connection((host, int(port)), TIMEOUT_S) as caller:
        caller.sendall(
            f'{head}Idempotency-Key: k\r\nTransfer-Encoding: chunked\r\n\r\n10\r\n{{"task":"echo"}}\n\r\n'.encode()
        )
        wait_until(lambda: active.call(TASKS, [], key="k").status == 409, "the active coordinator is reading it")
    wait_until(lambda: standby.call(TASKS, ECHO, key="k").status == 202, "the key is free")
    assert active.call("/queues/q").json["total"] == 1


def test_a_dead_coordinator_gets_nothing_and_the_caller_is_told(group):
    active, standby = pair(group)
    active.stop()
    response = standby.call(TASKS, ECHO)
    assert (response.status, response.json["type"]) == (503, "urn:ignareo:problem:standby")
    standby.wait_until_active()
    assert standby.call("/queues/q").json["total"] == 0


def test_a_frozen_coordinators_callers_are_disconnected_once_it_is_replaced(group):
    active, _ = pair(group)
    standbys = [group.members[-1], group.coordinator("c")]
    standbys[1].wait_until_standby()
    active.process.send_signal(signal.SIGSTOP)
    callers = [http.client.HTTPConnection(standby.http, timeout=40) for standby in standbys]
    for caller in callers:
        caller.request("POST", TASKS, json.dumps(ECHO), {"Content-Type": "application/json"})
    for caller in callers:
        with contextlib.closing(caller), pytest.raises(ConnectionError):
            caller.getresponse()


def test_a_lost_response_closes_the_connection_and_nothing_is_sent_twice(group):
    def respond(request):
        if request.path.endswith("lost"):
            raise ConnectionError
        return 202, {}

    site = Site(respond)
    group.coordinator("a", "--advertise-http", site.url.removeprefix("http://"))
    standby = group.coordinator("b")
    standby.wait_until_standby()
    queries = ["kept", "lost"]
    assert [standby.call(f"{TASKS}?{query}", ECHO, key="k").status for query in queries] == [202, 0]
    assert [request.path for request in site.requests if request.method == "POST"] == [f"{TASKS}?{q}" for q in queries]


def test_a_standby_without_a_route_to_the_active_coordinator_names_it(group):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        group.coordinator("a", "--advertise-http", f"127.0.0.1:{closed.getsockname()[1]}")
        standby = group.coordinator("b")
        standby.wait_until_standby()
        assert standby.call(TASKS, ECHO).status == 503
        wait_until(lambda: "forwarding_unavailable" in standby.log, "the standby has given up")
        response = standby.call(TASKS, ECHO)
        location = f"http://127.0.0.1:{closed.getsockname()[1]}{TASKS}"
        assert (response.status, response.headers["Location"]) == (503, location)


def secured_pair(group, flags=lambda name: ["--secure", f"ca/{name}"]):
    members = [group.coordinator(name, *flags(name)) for name in "ab"]
    wait_until(lambda: "standing_by" in members[1].log, "the standby knows the active coordinator")
    return members


def trusting_the_ca():
    tls = ssl.create_default_context(cafile="ca/authorities.pem")
    tls.check_hostname = False
    return tls


def test_a_secured_standby_passes_on_the_callers_token_and_no_other_right(group):
    ignareo("certs", "init", "ca")
    roles = {"owner": "submit", "producer": "submit", "consumer": "submit", "reader": "read", "admin": "operate"}
    tokens = {
        n: ignareo("token", "new", "--secure", "ca", "--role", r, "--name", n).stdout.strip() for n, r in roles.items()
    }
    ignareo("certs", "issue", "a", "b", "--secure", "ca")
    active, standby = secured_pair(group)

    def call(member, user, path=TASKS, body=ECHO, method="POST", *, field="Authorization", scheme="Bearer "):
        headers = {"Content-Type": "application/json", field: scheme + tokens.get(user, user)}
        return send(member, path, json.dumps(body), headers, method=method, tls=trusting_the_ca())[0]

    assert call(active, "owner", "/queues/q", {}, "PUT") == 201
    assert call(active, "owner", "/queues/q", {"producers": ["producer"], "consumers": ["consumer"]}, "PATCH") == 200
    wait_until(lambda: call(standby, "owner") == 202, "gossip has named the active coordinator")
    assert [call(standby, user) for user in [*roles, "wrong"]] == [202, 202, 403, 403, 202, 401]
    cookies = [call(standby, user, field="Cookie", scheme="ignareo=") for user in ("producer", "consumer")]
    assert cookies == [202, 403]
    assert [call(standby, user, "/queues/q/ack", {}) for user in ("producer", "consumer")] == [403, 400]
    secrets = [("owner", "first"), ("producer", "other"), ("admin", "rotated")]
    statuses = [call(standby, user, "/queues/s", {"secrets": {"KEY": key}}, "PUT") for user, key in secrets]
    assert statuses == [201, 403, 200]


def test_a_caller_with_only_a_certificate_is_refused(group):
    ignareo("certs", "init", "ca")
    ignareo("certs", "issue", "a", "b", "client", "--secure", "ca")
    active, standby = secured_pair(
        group,
        lambda name: [
            *("--tls-cert", f"ca/{name}/certificate.pem", "--tls-key", f"ca/{name}/key.pem"),
            *("--tls-client-ca", "ca/authorities.pem", "--gossip-key-file", "journal.key"),
        ],
    )
    tls, headers = trusting_the_ca(), {"Content-Type": "application/json"}
    tls.load_cert_chain("ca/client/certificate.pem", "ca/client/key.pem")
    assert send(active, "/queues/q", "{}", headers, method="PUT", tls=tls)[0] == 201
    assert [send(member, TASKS, json.dumps(ECHO), headers, tls=tls)[0] for member in (active, standby)] == [202, 503]


def test_another_member_at_the_active_coordinators_address_gets_no_token(group):
    ignareo("certs", "init", "ca")
    token = ignareo("token", "new", "--secure", "ca", "--role", "submit", "--name", "owner").stdout.strip()
    ignareo("certs", "issue", "a", "b", "node", "--host", "127.0.0.1", "--secure", "ca")
    identity = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    identity.load_cert_chain("ca/node/certificate.pem", "ca/node/key.pem")
    site = Site(lambda _: (202, {}), tls=identity)
    group.coordinator("a", "--secure", "ca/a", "--advertise-http", site.url.removeprefix("https://"))
    standby = group.coordinator("b", "--secure", "ca/b")
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {token}"}

    def is_refused_for_its_certificate():
        status, problem = send(standby, TASKS, json.dumps(ECHO), headers, tls=trusting_the_ca())
        return (status == 503 and "certificate" in problem["detail"]) or "forwarding_unavailable" in standby.log

    wait_until(is_refused_for_its_certificate, "the standby has tried to forward")
    assert site.requests == []
