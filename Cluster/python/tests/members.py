"""The coordinators and nodes of a secured cluster, each a process with its own log."""

import json
import subprocess
import sys

from conftest import PROGRAM, WAIT_S, environment

from ignareo.addresses import Coordinator
from ignareo.connection import Line


class Members:
    def __init__(self, directory):
        self.directory = directory
        self.credentials = directory / "cluster"
        self.address = None
        self._processes = {}
        self._gossip = {}
        for words in (["init", self.credentials], ["issue", "boss-*", "node-*", "--secure", self.credentials]):
            subprocess.run([PROGRAM, "certs", *words], check=True, capture_output=True, env=environment())

    def __enter__(self):
        return self

    def __exit__(self, *_):
        # Workers end with their nodes, whose temporary files are in the directory.
        for name in list(self._processes):
            self.kill(name)

    def start_coordinator(self, name, *more):
        flags = ["--journal", "files", "--data", "data", *more]
        self.address = self._start("coordinator", name, "boss-any", *flags)["http"]

    def start_node(self, name, *more, runs_python=True, **variables):
        flags = ["--python", "--python-interpreter", sys.executable, "--python-processes", "1"] if runs_python else []
        self._start("node", name, "node-any", "--tag", f"host={name}", *flags, *more, **variables)

    def _start(self, role, name, certificate, *flags, **variables):
        command = [PROGRAM, role, "--name", name, "--secure", self.credentials / certificate, *flags]
        command += ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--profile", "lan", "--log-format", "json"]
        command += [word for address in self._gossip.values() for word in ("--join", address)]
        variables = environment(TMPDIR=str(self.directory), **variables)
        with open(self.directory / f"{name}.log", "wb") as log:
            self._processes[name] = process = subprocess.Popen(
                command, cwd=self.directory, env=variables, stdout=subprocess.PIPE, stderr=log
            )
        with process.stdout:
            line = process.stdout.readline()
        assert line, (self.directory / f"{name}.log").read_text()
        self._gossip[name] = json.loads(line)["gossip"]
        return json.loads(line)

    def kill(self, name):
        process = self._processes.pop(name)
        process.kill()
        process.wait()
        del self._gossip[name]

    def events(self, name, event):
        lines = (self.directory / f"{name}.log").read_text().split("\n")[:-1]
        return [entry for entry in map(json.loads, lines) if entry["event"] == event]

    @property
    def variables(self):
        """With which programs and commands use this cluster."""
        return {"IGNAREO_COORDINATOR": self.address, "IGNAREO_SECURE": str(self.credentials)}

    def get(self, path):
        line = Line(Coordinator(self.address, secure=str(self.credentials)))
        try:
            return line.call("GET", path, patience=WAIT_S)
        finally:
            line.close()

    def newest_batch(self):
        return self.get("/batches?limit=1")["batches"][0]["id"]

    def command(self, *words):
        done = subprocess.run(
            [PROGRAM, *words],
            env=environment(**self.variables),
            capture_output=True,
            text=True,
            timeout=WAIT_S,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout
