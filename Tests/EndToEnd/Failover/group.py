"""Coordinators that share a journal in PostgreSQL, and their nodes."""

import base64
import dataclasses
import http.client
import json
import os
import pathlib
import signal
import subprocess

from database import PASSWORD
from harness import ENVIRONMENT, PROGRAM
from machine import LOOPBACK, TIMEOUT_S, wait_until

NETWORK_ERRORS = (OSError, http.client.HTTPException)


@dataclasses.dataclass
class Response:
    status: int  # 0 if no complete response arrived.
    text: str
    headers: dict

    @property
    def json(self):
        return json.loads(self.text)


class Member:
    """Logs to NAME.log in the working directory."""

    def __init__(self, role, name, flags, machine, environment):
        self.name, self.machine, self.environment = name, machine, {**ENVIRONMENT, **environment}
        if machine is LOOPBACK:
            addresses = ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"]
        else:
            addresses = ["--http", "0.0.0.0:55555", "--gossip", "0.0.0.0:7946", "--advertise", machine.address]
            addresses.append("--insecure")
        self.command = [*machine.prefix, PROGRAM, role, "--name", name, *addresses, *flags]
        self.start()

    def start(self):
        with open(f"{self.name}.log", "a") as log:
            self.process = subprocess.Popen(self.command, env=self.environment, stdout=subprocess.PIPE, stderr=log)
        with self.process.stdout as output:
            line = output.readline()
        assert line, self.log
        http_port, gossip_port = (json.loads(line)[field].rpartition(":")[2] for field in ("http", "gossip"))
        self.http, self.gossip = f"{self.machine.control}:{http_port}", f"{self.machine.address}:{gossip_port}"

    def start_at_the_same_address(self):
        """At another one, its name would be taken until the others have declared it dead."""
        self.command[self.command.index("--gossip") + 1] = self.gossip
        self.start()

    def stop(self, how=signal.SIGKILL):
        self.process.send_signal(how)
        return self.process.wait(TIMEOUT_S)

    @property
    def log(self):
        return pathlib.Path(f"{self.name}.log").read_text()

    def call(self, path, body=None, method=None, key=None, timeout=TIMEOUT_S):
        """Follows no redirect. `key` is an idempotency key."""
        headers = {"Content-Type": "application/json", **({"Idempotency-Key": key} if key else {})}
        connection = http.client.HTTPConnection(self.http, timeout=timeout)
        try:
            data = None if body is None else json.dumps(body).encode()
            connection.request(method or ("GET" if body is None else "POST"), path, data, headers)
            response = connection.getresponse()
            return Response(response.status, response.read().decode(), response.headers)
        except NETWORK_ERRORS as error:
            return Response(0, repr(error), {})
        finally:
            connection.close()

    def submit(self, tasks=None, key=None, **fields):
        response = self.call("/batches", {"tasks": tasks, **fields} if tasks else fields, key=key)
        assert response.status == 202, response
        return response.json["id"]

    def results(self, batch):
        """Those that are visible now."""
        response = self.call(f"/batches/{batch}/results")
        assert response.status == 200, response
        return [result for result in map(json.loads, response.text.splitlines()) if "seq" in result]

    def final_results(self, batch):
        def has_ended():
            response = self.call(f"/batches/{batch}")
            assert response.status != 404, f"the acknowledged batch {batch} is lost"
            return response.status == 200 and response.json["state"] != "running"

        wait_until(has_ended, f"batch {batch} has ended on {self.name}")
        return self.results(batch)

    def is_active(self):
        return self.call("/batches?limit=1", timeout=2).status == 200 and self.call("/readyz", timeout=2).status == 200

    def wait_until_active(self):
        wait_until(self.is_active, f"{self.name} is active")

    def wait_until_standby(self):
        wait_until(lambda: self.call("/batches", timeout=2).status == 307, f"{self.name} redirects to the active one")


class Group:
    def __init__(self, journal):
        self.journal, self.members, self.environment = journal, [], {"PGPASSWORD": PASSWORD}
        with open(os.open("journal.key", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            file.write(base64.b64encode(os.urandom(32)))
        self.partition_start = 0

    def partition(self):
        """Later members do not join the earlier ones."""
        self.partition_start = len(self.members)

    def coordinator(self, name, *flags, journal=None, has_key=True, machine=LOOPBACK):
        """Its `--data` is the directory NAME."""
        key = ["--journal-key-file", "journal.key"] if has_key else []
        flags = ["--data", name, "--journal", journal or self.journal, *key, *flags]
        return self.member("coordinator", name, flags, machine)

    def node(self, name="node", machine=LOOPBACK):
        return self.member("node", name, [], machine)

    def member(self, role, name, flags, machine=LOOPBACK):
        running = [member for member in self.members[self.partition_start :] if member.process.poll() is None]
        joins = [word for member in running for word in ("--join", member.gossip)]
        self.members.append(Member(role, name, [*flags, *joins], machine, self.environment))
        return self.members[-1]

    def close(self):
        for member in self.members:
            member.stop()


def posts(site, name, count, **fields):
    """Non-repeatable tasks, each with a path of its own."""
    urls = [f"{site.url}/{name}/{index}" for index in range(count)]
    return [{"task": "http", "args": {"url": url, "method": "POST"}, **fields} for url in urls]


def assert_ran_once(site, name, count, results):
    """The server has received each of `posts(site, name, count)` exactly once, and each has the one result `ok`."""
    received = sorted(int(path.rpartition("/")[2]) for path in site.paths() if path.startswith(f"/{name}/"))
    assert len(received) == len(set(received)), f"POSTs of {name} were sent twice: {received}"
    assert sorted(result["index"] for result in results) == list(range(count)), f"{name} has lost tasks"
    for result in results:
        assert result["status"] == "ok", f"a task of {name} should be ok: {result}"
    assert received == list(range(count)), f"POSTs of {name} are ok but were not received: {received}"
