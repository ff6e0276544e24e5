"""Several tokens share a secured cluster: separate idempotency keys, task ownership, and the audit log."""

import http.client
import json
import pathlib
import socket
import ssl
import time

import pytest
from harness import TIMEOUT_S, Cluster, ignareo

SLEEP = {"task": "sleep", "args": {"seconds": 600}}


class SecuredCluster(Cluster):
    """A coordinator and a node with mTLS, the `submit` tokens `a` and `b`, and the tokens `admin` and `reader`."""

    def __init__(self):
        self.members = []
        assert ignareo("certs", "init", "cluster").returncode == 0
        roles = {"a": "submit", "b": "submit", "admin": "operate", "reader": "read"}
        self.tokens = {n: ignareo("token", "new", "--role", r, "--name", n).stdout.strip() for n, r in roles.items()}
        assert ignareo("certs", "issue", "main", "worker", "--host", "127.0.0.1").returncode == 0
        self.tls = ssl.create_default_context(cafile="cluster/authorities.pem")
        self.coordinator, self.gossip = None, "127.0.0.1:0"

    def start_coordinator(self, secured=True, flags=()):
        if self.coordinator:
            self.coordinator.kill()
            self.coordinator.wait()
        tls = ["--tls-cert", "cluster/main/certificate.pem", "--tls-key", "cluster/main/key.pem"]
        flags = [*(["--secure", "cluster/main"] if secured else tls), *flags]
        self.coordinator, ready = self.member("coordinator", "--data", "data", "--log-format", "json", *flags)
        self.main, self.gossip = ready["http"], ready["gossip"]

    def start_node(self):
        flags = ["--secure", "cluster/worker", "--log-format", "json", "--join", self.gossip]
        self.node = self.member("node", *flags)[1]["http"]

    def request(self, user, method, path, body=None, *, key=None, at=None):
        """A list is sent as NDJSON."""
        lines = isinstance(body, list)
        headers = {"Authorization": f"Bearer {self.tokens[user]}", **({"Idempotency-Key": key} if key else {})}
        headers["Content-Type"] = "application/x-ndjson" if lines else "application/json"
        text = None if body is None else "".join(json.dumps(line) + "\n" for line in (body if lines else [body]))
        connection = http.client.HTTPSConnection(at or self.main, context=self.tls, timeout=TIMEOUT_S)
        try:
            connection.request(method, path, text, headers)
            response = connection.getresponse()
            data = response.read()
        finally:
            connection.close()
        return response.status, json.loads(data) if "json" in response.getheader("Content-Type", "") else None


class WebSocket:
    """Supports short text messages only."""

    def __init__(self, cluster, user):
        host, port = cluster.node.split(":")
        plain = socket.create_connection((host, int(port)), TIMEOUT_S)
        with cluster.tls.wrap_socket(plain, server_hostname=host) as connection:
            self.stream = connection.makefile("rwb")
        self.stream.write(
            f"GET /socket HTTP/1.1\r\nHost: {cluster.node}\r\nAuthorization: Bearer {cluster.tokens[user]}\r\n"
            "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n".encode()
        )
        self.stream.flush()
        assert b" 101 " in self.stream.readline()
        while self.stream.readline().strip():
            pass

    def ask(self, message):
        """Returns the next message that is not a result."""
        text = json.dumps(message).encode()
        self.stream.write(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)
        self.stream.flush()
        while True:
            length = self.stream.read(2)[1]
            response = json.loads(self.stream.read(int.from_bytes(self.stream.read(2)) if length == 126 else length))
            if "result" not in response:
                return response


@pytest.fixture
def teams():
    cluster = SecuredCluster()
    yield cluster
    cluster.close()


def eventually(probe):
    deadline = time.monotonic() + 20
    while not (found := probe()):
        assert time.monotonic() < deadline
        time.sleep(0.02)
    return found


def audit_log(count):
    """Waits for that many entries, and returns (action, target, user, auth, detail) of each."""

    def entries():
        lines = pathlib.Path("log").read_text().split("\n")[:-1]
        return [json.loads(line) for line in lines if '"event":"audit"' in line]

    eventually(lambda: len(entries()) >= count)
    assert {entry["address"] for entry in entries()} == {"127.0.0.1"}
    return [(e["action"], e["target"], e["user"], e["auth"], e.get("detail")) for e in entries()]


def echo(value):
    return [{"task": "echo", "args": value}]


def keyed_paths(teams):
    """The three kinds of request that accept a key. `a` and `admin` may send all of them."""
    batch = teams.request("a", "POST", "/batches?open=true", echo(0))[1]["id"]
    return batch, ["/batches", f"/batches/{batch}/tasks", "/pools/shared/items"]


def test_each_token_has_its_own_idempotency_keys(teams):
    def statuses(path):
        pairs = [("a", "a"), ("admin", "admin"), ("a", "admin"), ("admin", "a")]
        return [teams.request(user, "POST", path, echo(body), key="nightly")[0] for user, body in pairs]

    teams.start_coordinator()
    batch, paths = keyed_paths(teams)
    assert [statuses(path) for path in paths] == [[202, 202, 422, 422]] * 3
    assert [statuses(path) for path in paths] == [[200, 200, 422, 422]] * 3
    teams.start_coordinator()
    assert [statuses(path) for path in paths] == [[200, 200, 422, 422]] * 3

    own = teams.request("a", "POST", "/batches", echo("a"), key="nightly")[1]["id"]
    for ended in own, batch:
        eventually(lambda ended=ended: teams.request("a", "DELETE", f"/batches/{ended}")[1]["state"] == "cancelled")
    assert teams.request("a", "DELETE", f"/batches/{own}?purge=true")[0] == 204
    for _ in range(2):
        assert statuses(paths[0]) == [410, 200, 410, 422]
        assert statuses(paths[1]) == [200, 200, 422, 422]
        teams.start_coordinator()
    assert teams.request("b", "POST", "/batches", echo("a"), key="nightly")[0] == 202


def test_a_key_stored_without_an_owner_still_prevents_duplicates(teams):
    """Released versions store keys as an unauthenticated coordinator does."""
    teams.start_coordinator(secured=False)
    _, paths = keyed_paths(teams)
    assert [teams.request("admin", "POST", path, echo(1), key="old")[0] for path in paths] == [202] * 3
    teams.start_coordinator()
    assert [teams.request("admin", "POST", path, echo(1), key="old")[0] for path in paths] == [200] * 3
    assert [teams.request("admin", "POST", path, echo(2), key="old")[0] for path in paths] == [422] * 3


def test_a_submit_token_cancels_only_its_own_tasks_at_a_node(teams):
    def node(user, method, path, body=None):
        return teams.request(user, method, path, body, at=teams.node)

    def running():
        return node("a", "GET", "/tasks?state=running")[1]["tasks"]

    teams.start_coordinator()
    teams.start_node()
    batch = teams.request("a", "POST", "/batches", [SLEEP])[1]["id"]
    of_batch = eventually(running)[0]["id"]
    own_socket, other_socket = WebSocket(teams, "a"), WebSocket(teams, "b")
    tasks = [node("a", "POST", "/tasks", body)[1]["tasks"][0]["id"] for body in (SLEEP, [SLEEP])]
    tasks.append(own_socket.ask({"register": SLEEP})["registered"]["id"])
    tasks.append(own_socket.ask({"register": [SLEEP]})["registered"][0]["id"])

    for task in [*tasks, of_batch]:
        assert node("b", "DELETE", f"/tasks/{task}")[0] == 403
        assert other_socket.ask({"cancel": task})["error"]["status"] == 403
    assert node("b", "DELETE", f"/shards/{batch}")[0] == 403
    eventually(lambda: len(running()) == 5)

    assert "cancelled" in own_socket.ask({"cancel": tasks[0]})
    for user, task in zip(["a", "a", "admin"], tasks[1:], strict=True):
        assert node(user, "DELETE", f"/tasks/{task}")[1]["state"] == "cancelled"
    teams.request("a", "DELETE", f"/batches/{batch}")
    eventually(lambda: not running())
    assert node("admin", "POST", "/drain")[0] == 202
    assert set(audit_log(6)) == {
        *(("cancel_task", task, user, "token", None) for task, user in zip(tasks, [*"aaa", "admin"], strict=True)),
        ("cancel_batch", batch, "a", "token", None),
        ("drain", "self", "admin", "token", None),
    }


def test_the_log_names_who_changed_what(teams):
    expected = []

    def do(user, method, path, action, target, *, detail=None, body=None):
        status, response = teams.request(user, method, path, body)
        assert status < 300, response
        expected.append((action, target, user, "token", detail))

    teams.start_coordinator()
    batch = teams.request("a", "POST", "/batches?open=true", [SLEEP] * 4)[1]["id"]
    path = f"/batches/{batch}"
    assert teams.request("b", "DELETE", path)[0] == 403
    assert teams.request("a", "DELETE", f"{path}?purge=true")[0] == 409
    do("a", "PATCH", path, "pause_batch", batch, body={"paused": True})
    do("admin", "PATCH", path, "resume_batch", batch, body={"paused": False})
    change = {"priority": 5, "secrets": {"API_KEY": "hunter2-hunter2"}}
    do("a", "PATCH", path, "change_batch", batch, detail="priority=5 secrets", body=change)
    do("a", "DELETE", f"{path}/tasks/0", "cancel_tasks", batch, detail="index=0")
    do("a", "DELETE", f"{path}/tasks?index=1-2&if=queued", "cancel_tasks", batch, detail="index=1-2 if=queued")
    do("a", "POST", f"{path}/close", "close_batch", batch)
    do("admin", "DELETE", path, "cancel_batch", batch)
    eventually(lambda: teams.request("a", "GET", path)[1]["state"] == "cancelled")
    retry = teams.request("a", "POST", f"{path}/retry?status=cancelled")[1]["id"]
    expected.append(("retry_batch", batch, "a", "token", f"batch={retry}"))
    do("a", "DELETE", f"{path}?purge=true", "purge_batch", batch)
    teams.request("a", "POST", "/pools/shared/items", [1])
    do("b", "POST", "/pools/shared/close", "close_pool", "shared")
    do("admin", "DELETE", "/pools/shared", "drop_pool", "shared")
    do("admin", "POST", "/takeover", "takeover", "self")
    do("admin", "GET", "/backup", "backup", "self")
    assert audit_log(len(expected)) == expected

    teams.request("a", "DELETE", f"/batches/{retry}")
    pathlib.Path("new.key").write_text(ignareo("keygen").stdout)
    flags = ["--coordinator", teams.main, "--secure", "cluster", "--gossip-key-file", "cluster/gossip.key"]
    installed = ignareo("keys", "install", "new.key", *flags, env={"IGNAREO_TOKEN": teams.tokens["admin"]})
    assert installed.returncode == 0, installed.stderr
    teams.start_node()
    eventually(lambda: teams.request("admin", "POST", "/nodes/worker/drain")[0] == 202)
    keys, asked, forwarded = sorted(audit_log(len(expected) + 4)[-3:], key=lambda entry: (entry[0], entry[2]))
    assert keys == ("change_keys", keys[1], "admin", "token", "install")
    assert keys[1] in installed.stdout
    assert asked == ("drain", "worker", "admin", "token", None)
    assert forwarded == ("drain", "self", "main", "certificate", None)
    log = pathlib.Path("log").read_text()
    assert not [secret for secret in ["hunter2", *teams.tokens.values()] if secret in log]


def test_retry_links_are_bounded_and_count_only_for_their_token(teams):
    teams.start_coordinator()
    source = teams.request("a", "POST", "/batches", [SLEEP])[1]["id"]

    def retry(user, indexes):
        links = [{"retry_of": source, "runs": [[index, 0, 1]]} for index in indexes]
        return teams.request(user, "POST", "/batches?retries=true", [SLEEP, *links])

    assert "merge their runs" in str(retry("a", range(6))[1])
    others, own, repeated = (retry(user, [0]) for user in "baa")
    assert (others[0], own[0], repeated[0]) == (202, 202, 409)
    assert [each["id"] for each in teams.request("a", "GET", f"/batches/{source}/retries")[1]["retries"]] == [
        own[1]["id"]
    ]
