"""The HTTP clients that are measured, each a program that GETs one URL for a while and prints what it reached."""

import json
import re
import tempfile

from . import curve, workshop
from .api import wrk

SECONDS = 2.0
# Requests of the two runs whose instructions are counted.
FEW, MANY = 1000, 5000


class Clients:
    """Each as `workshop.available` takes it: what is missing for it, and a function that runs it once.

    expected: the bytes of each body; authorities: the environment that names them; flags: of those that know `web`.
    """

    def __init__(self, url, connections, expected, authorities=None, flags=(), seconds=SECONDS):
        self.url, self.connections, self.expected, self.flags = url, connections, expected, flags
        self.seconds = seconds
        self.common = [url, str(connections), str(seconds)]
        self.environment = {"GOMAXPROCS": "1", **curve.environment(), **(authorities or {})}

    def ignareo(self, *flags):
        return None, self.running(workshop.product("Benchmark"), "fetch", *self.common, *flags)

    def ignareo_instructions(self):
        """What a request takes of our program, as callgrind counts: by two runs, so that its start does not matter."""
        counts = []
        with tempfile.TemporaryDirectory() as directory:
            command = [*workshop.counted(workshop.product("Benchmark"), directory), "hosts", str(self.connections)]
            # The number of connections varies, and a handshake costs as much as hundreds of requests.
            command[1:1] = ["--log-fd=1", "--toggle-collect=SSL_do_handshake", "--collect-atstart=yes"]
            for requests in (FEW, MANY):
                urls = f"{self.url}\n" * requests
                text, _ = workshop.output(command, workshop.CLIENT_CORE, self.environment, text=urls)
                figures = json.loads(re.search(r"^\{.*", text, re.MULTILINE).group())
                if (figures["n"], figures["bytes"]) != (requests, requests * self.expected):
                    raise RuntimeError(f"{self.url} did not give {requests} pages of {self.expected} bytes: {figures}")
                counts.append(int(re.search(r"Collected : (\d+)", text).group(1)))
        return (counts[1] - counts[0]) / (MANY - FEW)

    def go(self):
        program = workshop.program("go_fetch")
        return workshop.needs((program, "go_fetch, built with golang-go")), self.running(program, *self.common, *self.flags)

    def libcurl(self, way="kept"):
        program = workshop.program("fetch_curl")
        need = workshop.needs((program, "fetch_curl, built with gcc"))
        return need, self.running(program, *self.common, way, *self.flags)

    def epoll(self, port, path):
        program = workshop.program("fetch_epoll")
        need = workshop.needs((program, "fetch_epoll, built with gcc"))
        return need, self.running(program, str(port), path, *self.common[1:])

    def python(self, modules, file, *kind):
        need = workshop.needs(*((workshop.has_module(module), f"{module} from PyPI") for module in modules))
        return need, self.running(workshop.PYTHON, f"{workshop.PEERS}/{file}", *kind, *self.common)

    def aiohttp(self):
        return self.python(["aiohttp", "uvloop"], "fetch.py", "aiohttp")

    def wrk(self):
        """It checks no certificate."""

        def once():
            text, processor = wrk(self.url, self.connections, seconds=self.seconds)
            requests = int(re.search(r"(\d+) requests in", text).group(1))
            rate = float(re.search(r"Requests/sec: +([\d.]+)", text).group(1))
            return {"rate": rate, "cpu": processor / requests * 1e6}

        return workshop.needs((workshop.program("wrk"), "wrk from Debian")), once

    def running(self, *command):
        def once():
            text, _ = workshop.output(list(command), workshop.CLIENT_CORE, self.environment)
            figures = json.loads(text)
            if figures["err"] > figures["n"] / 1000:
                raise RuntimeError(f"{command[0]} failed {figures['err']} times")
            if not figures["n"]:
                if command[0] == workshop.product("Benchmark"):
                    raise RuntimeError(f"{command[0]} got no response in {self.seconds:g} s")
                # A peer that is still in its handshakes counts as not measured.
                return {}
            size = figures.get("bytes", 0) / figures["n"]
            if size and abs(size - self.expected) > self.expected / 100:
                raise RuntimeError(f"{command[0]} read {size:.0f} bytes of a body, not {self.expected}")
            return {"rate": figures["n"] / figures["secs"], "cpu": figures["cpu"] / figures["n"] * 1e6}

        return once
