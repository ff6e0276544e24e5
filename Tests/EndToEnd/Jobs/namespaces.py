"""Machines made of Linux namespaces, and members that run on them. Nothing outside the namespaces changes."""

import json
import os
import select
import subprocess

import pytest
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, write

PATH = f"{os.environ['PATH']}:/usr/sbin:/sbin"


class Processes:
    """Starts members and machines, and ends them all."""

    def __init__(self):
        self.started = []

    def start(self, command, **options):
        """Returns the process and its first line."""
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        process = subprocess.Popen(command, env={**ENVIRONMENT, "PATH": PATH}, text=True, **pipes, **options)
        self.started.append(process)
        assert select.select([process.stdout], [], [], TIMEOUT_S)[0]
        return process, process.stdout.readline()

    def member(self, *words, on=(), log="log", defaults=("--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0")):
        """Returns its ready line. `on` is a command prefix, such as a machine's `enter`."""
        with open(log, "a") as file:
            _, line = self.start([*on, PROGRAM, words[0], *defaults, *words[1:]], stderr=file)
        return json.loads(line)

    def machine(self, *namespaces, inside=None):
        outer = [*inside.enter, "unshare"] if inside else ["unshare", "--map-root-user"]
        holder, line = self.start([*outer, "--mount", *namespaces, "sh", "-c", "echo; exec cat"])
        if not line:
            assert not os.environ.get("IGNAREO_STRICT"), "namespaces are not available"
            pytest.skip("namespaces are not available")
        return Machine(holder.pid, namespaces)

    def close(self):
        for process in reversed(self.started):
            process.kill()
            process.communicate()


class Machine:
    def __init__(self, pid, namespaces):
        self.pid = pid
        self.enter = ["nsenter", f"--target={pid}", "--user", "--preserve-credentials", "--mount", *namespaces]
        self.enter.append(f"--wdns={os.getcwd()}")

    def run(self, *command):
        options = {"env": {**ENVIRONMENT, "PATH": PATH}, "timeout": TIMEOUT_S}
        return subprocess.check_output([*self.enter, *command], text=True, **options)

    def shell(self, script):
        return self.run("sh", "-ec", script)


def debian_hosts(processes, count):
    """Each has Debian's hosts file, and first an address that no other host reaches, as Docker's bridge is."""
    switch = processes.machine("--net")
    switch.shell("ip link add lan type bridge; ip link set lan up")
    hosts = [processes.machine("--net", inside=switch) for _ in range(count)]
    for number, host in enumerate(hosts, 1):
        others = [f"10.9.0.{other} host-{other}" for other in range(1, count + 1) if other != number]
        write(f"hosts-{number}", ["127.0.0.1 localhost", f"127.0.1.1 host-{number}", *others])
        host.shell(f"mount --bind hosts-{number} /etc/hosts; ip link set lo up; ip addr add 172.17.0.1/32 dev lo")
        switch.shell(f"ip link add port{number} master lan up type veth peer name eth0 netns {host.pid}")
        host.shell(f"ip addr add 10.9.0.{number}/24 dev eth0; ip link set eth0 up")
    # The nodes have no default route: they find their address by the route to the coordinator.
    hosts[0].shell("ip route add default dev eth0")
    return hosts
