"""A scripted HTTP server on loopback, and the program under test."""

import asyncio
import contextlib
import csv
import dataclasses
import inspect
import itertools
import json
import os
import pathlib
import signal
import ssl
import subprocess
import threading
import time
import typing
import urllib.request

PROGRAM = os.environ.get("IGNAREO", "ignareo")
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("IGNAREO")}
TIMEOUT_S = 90


@dataclasses.dataclass
class Request:
    method: str
    path: str
    headers: dict
    body: bytes
    at: float

    @property
    def json(self):
        return json.loads(self.body)


class Site:
    """`script(request)`, which may be async, returns a status or (status, body) or (status, body, headers)."""

    running: typing.ClassVar[list] = []
    # The tests of stored data replace this, because a recorded URL has its port.
    ports: typing.ClassVar = itertools.repeat(0)

    def __init__(self, script=lambda _: (200, "ok"), host="127.0.0.1", tls=None):
        self.script, self.requests = script, []
        self.changed = threading.Condition()
        self.loop = asyncio.new_event_loop()
        self.gate = asyncio.Event()
        listening = asyncio.start_server(self.serve, host, next(Site.ports), backlog=4096, ssl=tls)
        self.server = self.loop.run_until_complete(listening)
        self.url = f"{'https' if tls else 'http'}://{host}:{self.server.sockets[0].getsockname()[1]}"
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()
        Site.running.append(self)

    def run(self):
        with asyncio.Runner(loop_factory=lambda: self.loop) as runner:
            runner.get_loop().run_forever()
            self.server.close()

    @staticmethod
    def close_all():
        """Each site holds descriptors, and `select` fails on those from 1,024 on."""
        while Site.running:
            site = Site.running.pop()
            site.loop.call_soon_threadsafe(site.loop.stop)
            site.thread.join(TIMEOUT_S)

    def open_gate(self):
        """Releases the scripts that await `gate.wait()`."""
        self.loop.call_soon_threadsafe(self.gate.set)

    def wait_for(self, count):
        with self.changed:
            assert self.changed.wait_for(lambda: len(self.requests) >= count, TIMEOUT_S), len(self.requests)

    def paths(self):
        return [request.path for request in self.requests]

    async def serve(self, reader, writer):
        endings = ConnectionError, asyncio.IncompleteReadError, asyncio.CancelledError
        with contextlib.closing(writer), contextlib.suppress(*endings):
            while True:
                head, at = await reader.readuntil(b"\r\n\r\n"), time.time()
                first, *lines = head.decode().strip().split("\r\n")
                headers = {name.lower(): value for name, _, value in (line.partition(": ") for line in lines)}
                body = await reader.readexactly(int(headers.get("content-length", 0)))
                request = Request(*first.split()[:2], headers, body, at)
                with self.changed:
                    self.requests.append(request)
                    self.changed.notify_all()
                response = self.script(request)
                writer.write(encode(await response if inspect.isawaitable(response) else response))
                await writer.drain()


def self_signed():
    """The `tls` of a site whose certificate no client trusts. Its files are in the working directory."""
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout key -out cert"
    subprocess.run(request.split(), check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("cert", "key")
    return context


def encode(response):
    status, body, headers = (*response, {})[:3] if isinstance(response, tuple) else (response, "", {})
    if isinstance(body, dict):
        body, headers = json.dumps(body), {"Content-Type": "application/json", **headers}
    body = body.encode() if isinstance(body, str) else body
    lines = "".join(f"{name}: {value}\r\n" for name, value in {"Content-Length": len(body), **headers}.items())
    return f"HTTP/1.1 {status} X\r\n{lines}\r\n".encode() + body


def start(*words, env=None):
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "stdin": subprocess.DEVNULL}
    return subprocess.Popen([PROGRAM, *map(str, words)], env={**ENVIRONMENT, **(env or {})}, text=True, **pipes)


def finish(process):
    try:
        stdout, stderr = process.communicate(timeout=TIMEOUT_S)
    finally:
        process.kill()
    return subprocess.CompletedProcess(process.args, process.returncode, stdout, stderr)


def ignareo(*words, env=None):
    return finish(start(*words, env=env))


def until(condition):
    """Polls for a state that no event announces."""
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.05)


def write(name, lines):
    pathlib.Path(name).write_text("".join(f"{line}\n" for line in lines))
    return name


def table(name):
    with open(name, encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


def results(text):
    return sorted(map(json.loads, text.splitlines()), key=lambda result: result["index"])


def post(url, **arguments):
    return json.dumps({"task": "http", "args": {"url": url, "method": "POST", **arguments}})


class Cluster:
    """A coordinator with its data in `data/`, and nodes; all log to `log`."""

    def __init__(self, nodes=1, node_flags=(), coordinator_flags=(), **addresses):
        self.members = []
        data = () if "--journal" in coordinator_flags else ("--data", "data")
        self.command = ("coordinator", *data, *coordinator_flags)
        self.coordinator, ready = self.member(*self.command, **addresses)
        self.url, self.gossip = f"http://{ready['http']}", ready["gossip"]
        tags = [("--tag", f"number={number}") if nodes > 1 else () for number in range(nodes)]
        self.nodes = [self.member("node", "--join", self.gossip, *node_flags, *tag)[1]["http"] for tag in tags]
        if nodes > 1:
            self.run_a_task_on_each_node("number", range(nodes))

    def run_a_task_on_each_node(self, tag, values):
        """`/nodes` lists a node before the coordinator has claimed it. The first one could finish a job alone."""
        tasks = [{"task": "echo", "where": {tag: str(value)}} for value in values]
        path = "/batches/" + json.loads(self.call("/batches", {"tasks": tasks})[1])["id"]
        assert {result["status"] for result in results(self.call(f"{path}/results?follow=true")[1])} == {"ok"}
        until(lambda: self.call(f"{path}?purge=true", method="DELETE")[0] in (404, 410))

    def member(self, *words, http="127.0.0.1:0", gossip="127.0.0.1:0", env=None):
        command = [PROGRAM, *words, "--http", http, "--gossip", gossip, "--log-level", "debug"]
        with open("log", "a") as log:
            process = subprocess.Popen(command, env={**ENVIRONMENT, **(env or {})}, stdout=subprocess.PIPE, stderr=log)
        self.members.append(process)
        return process, json.loads(process.stdout.readline())

    def restart_coordinator(self):
        self.coordinator.kill()
        self.coordinator.wait()
        address = self.url.removeprefix("http://")
        self.coordinator, _ = self.member(*self.command, http=address, gossip=self.gossip)

    def call(self, path, body=None, method=None, base=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request((base or self.url) + path, data, {"Content-Type": "application/json"})
        request.method = method or request.get_method()
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT_S) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def close(self):
        for member in self.members:
            member.send_signal(signal.SIGKILL)
            member.communicate()
