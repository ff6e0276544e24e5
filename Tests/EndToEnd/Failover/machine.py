"""Where a process runs: on loopback, or in a network namespace whose link can be cut."""

import dataclasses
import os
import subprocess
import time

TIMEOUT_S = 90


def wait_until(probe, what):
    """Returns the probe's first true value."""
    deadline = time.monotonic() + TIMEOUT_S
    while not (value := probe()):
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.05)
    return value


@dataclasses.dataclass
class Machine:
    name: str
    address: str  # What other machines dial.
    control: str  # What the test dials; that link is never cut.
    prefix: tuple = ()  # Runs a command on it.


LOOPBACK = Machine("loopback", "127.0.0.1", "127.0.0.1")


class Network:
    """Turns this process's network namespace, which must be a new one, into a switch for further namespaces."""

    address = "10.78.0.1"

    def __init__(self):
        links = subprocess.check_output(["ip", "-oneline", "link", "show", "up"], text=True)
        assert not links, "this network namespace is in use"
        self.holders = []
        ip("link set lo up", *(f"link add {name} up type bridge" for name in ("cluster", "nowhere", "control")))
        ip(f"address add {self.address}/24 dev control")

    def add(self, name):
        holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])
        self.holders.append(holder)
        namespace = f"/proc/{holder.pid}/ns/net"
        wait_until(lambda: os.readlink(namespace) != os.readlink("/proc/self/ns/net"), f"{name} has a namespace")
        number = len(self.holders) + 1
        machine = Machine(name, f"10.77.0.{number}", f"10.78.0.{number}", ("nsenter", f"--net={namespace}"))
        for port, bridge, address in [(name, "cluster", machine.address), (f"{name}-ctl", "control", machine.control)]:
            ip(f"link add name {port} up master {bridge} type veth peer name {bridge} netns {holder.pid}")
            ip("link set lo up", f"address add {address}/24 dev {bridge}", f"link set {bridge} up", on=machine)
        return machine

    def cut(self, machine):
        """Its packets vanish, and neither side is notified."""
        ip(f"link set dev {machine.name} master nowhere")

    def heal(self, machine):
        ip(f"link set dev {machine.name} master cluster")

    def cut_path(self, machine, peer):
        """Only its packets to this peer vanish."""
        ip(f"neighbor replace {peer.address} lladdr 02:00:00:00:00:01 dev cluster nud permanent", on=machine)

    def heal_path(self, machine, peer):
        ip(f"neighbor delete {peer.address} dev cluster", on=machine)


def ip(*commands, on=LOOPBACK):
    subprocess.run([*on.prefix, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)
