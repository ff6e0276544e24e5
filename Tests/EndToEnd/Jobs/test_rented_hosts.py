"""Members on hosts that share no flat network: firewalls, container bridges, NAT and wrong clocks."""

import datetime
import json
import os
import pathlib
import re
import subprocess

import pytest
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, Site, ignareo, results, until, write
from namespaces import debian_hosts

GUIDE = pathlib.Path(__file__).parents[3] / "Cluster/docs/guides/hosts.md"
FIREWALL = """
nft add table inet rented
nft add chain inet rented input '{ type filter hook input priority 0; }'
nft add rule inet rented input udp dport 7950 drop
nft add rule inet rented input ip saddr != 10.9.0.1 meta l4proto '{ tcp, udp }' th dport 7950-7959 drop
"""
MASQUERADE = """
echo 1 > /proc/sys/net/ipv4/ip_forward
nft add table ip nat
nft add chain ip nat out '{ type nat hook postrouting priority 100; }'
nft add rule ip nat out oifname eth0 masquerade
"""
# Time namespaces cannot shift the wall clock, and Swift programs find no arguments under libfaketime.
SLOW_CLOCK = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec *time) {
  int result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_REALTIME) time->tv_sec -= 3;
  return result;
}
"""


class Client:
    def __init__(self, host, *flags):
        self.prefix, self.flags = [*host.enter, PROGRAM], flags

    def run(self, *words):
        command = [*self.prefix, *words, *self.flags]
        return subprocess.run(command, env=ENVIRONMENT, text=True, capture_output=True, timeout=TIMEOUT_S, check=False)

    def text(self, *words):
        return " ".join(self.run(*words).stdout.split())

    def nodes(self):
        return {
            node["name"]: node for node in json.loads(self.run("nodes", "--role", "node", "--json").stdout)["nodes"]
        }


def test_nodes_whose_firewall_admits_only_the_coordinator_keep_their_tasks(processes):
    main, rented = debian_hosts(processes, 2)
    rented.shell(FIREWALL)
    common = ["--profile", "local", "--insecure"]
    processes.member("coordinator", "--http", "10.9.0.1:55555", "--gossip", "10.9.0.1:7946", *common, on=main.enter)
    for number in range(8):
        flags = f"--name n{number} --capacity 2 --http 10.9.0.2:0 --gossip 10.9.0.2:795{number} --join 10.9.0.1:7946"
        processes.member("node", *flags.split(), *common, on=rented.enter, log="nodes")
    client = Client(main, "--coordinator", "10.9.0.1:55555")
    until(lambda: sum("capacity" in node for node in client.nodes().values()) == 8)

    write("tasks.ndjson", [json.dumps({"task": "sleep", "args": {"seconds": 6}})] * 32)
    done = results(client.run("submit", "tasks.ndjson", "-o", "-").stdout)
    (batch,) = json.loads(main.run("curl", "-s", "10.9.0.1:55555/batches"))["batches"]
    assert (batch["ok"], batch["retried"]) == (32, 0)
    assert {result["node"] for result in done} == {f"n{number}" for number in range(8)}

    def accused():
        # n0 receives no UDP at all, which becomes a second problem at an arbitrary time.
        others = [node for name, node in client.nodes().items() if name != "n0"]
        return [node for node in others if "keep suspecting" in node.get("problem", "")]

    until(accused)
    node = accused()[0]
    assert node["problem"].endswith(f"allow UDP and TCP from all members to {node['gossip']}")
    doctor = client.text("doctor")
    assert node["problem"] in doctor
    assert "✗ node" not in doctor


def test_a_member_on_all_interfaces_advertises_its_route_to_the_cluster(processes):
    (host,) = debian_hosts(processes, 1)
    host.shell("ip addr del 172.17.0.1/32 dev lo; ip route del default; ip addr flush dev eth0")

    def add(interface, address):
        host.shell(f"ip link add {interface} up type veth; ip addr add {address} dev {interface}")

    def advertised(*flags):
        wildcards = ["--insecure", "--http", "0.0.0.0:0", "--gossip", "0.0.0.0:0"]
        ready = processes.member("node", *wildcards, *flags, on=host.enter)
        node = json.loads(host.run("curl", "-s", f"127.0.0.1:{ready['http'].split(':')[1]}/nodes"))["nodes"][0]
        assert node["http"].split(":")[0] == node["gossip"].split(":")[0]
        return node["gossip"].split(":")[0]

    add("docker0", "172.17.0.1/16")
    add("public", "198.51.100.2/24")
    assert advertised("--join", "198.51.100.1:7946") == "198.51.100.2"
    assert advertised("--join", "172.17.0.2:7946") == "172.17.0.1"
    add("office", "192.168.1.2/24")
    assert advertised("--join", "172.17.0.2:7946") == "192.168.1.2"
    add("cluster", "10.5.0.2/24")
    assert advertised("--join", "198.51.100.1:7946") == "192.168.1.2"
    assert advertised("--join", "198.51.100.1:7946,10.5.0.1:7946") == "10.5.0.2"


@pytest.fixture
def behind_nat(processes):
    """The coordinator's host, and one that reaches it through a masquerading router."""
    main, router = debian_hosts(processes, 2)
    main.shell("ip route del default")
    laptop = processes.machine("--net", inside=router)
    router.shell(f"ip link add home up type veth peer name eth0 netns {laptop.pid}")
    router.shell(f"ip addr add 192.168.1.1/24 dev home; {MASQUERADE}")
    laptop.shell("ip link set lo up; ip link set eth0 up; ip addr add 192.168.1.2/24 dev eth0")
    laptop.shell("ip route add default via 192.168.1.1")
    return main, laptop


def test_a_node_behind_nat_has_a_problem_also_while_it_is_dead(processes, behind_nat):
    main, laptop = behind_nat
    flags = "--insecure --profile local --http 10.9.0.1:55555 --gossip 10.9.0.1:7946"
    processes.member("coordinator", *flags.split(), on=main.enter)
    flags = "--insecure --profile local --name laptop --http 0.0.0.0:55568 --gossip 0.0.0.0:7947 --join 10.9.0.1"
    processes.member("node", *flags.split(), on=laptop.enter)
    client = Client(main, "--coordinator", "10.9.0.1:55555")
    batch = client.run("submit", "--task", "echo", "--detach").stdout.strip()
    until(lambda: client.nodes()["laptop"]["state"] == "dead")

    problem = client.nodes()["laptop"]["problem"]
    assert "allow TCP from the coordinators to 192.168.1.2:55568" in problem
    why = client.text("why", batch)
    assert "The coordinator cannot reach laptop" in why
    assert problem in why
    assert problem in client.text("doctor")


@pytest.mark.skipif(not os.access("/dev/net/tun", os.W_OK), reason="wireguard-go needs /dev/net/tun")
def test_the_guides_wireguard_recipe_connects_a_node_behind_nat(processes, behind_nat):
    hosts = dict(zip(["host-1", "host-2"], behind_nat, strict=True))
    recipe = GUIDE.read_text().split("### Nodes that can only connect outward")[1].split("\n## ")[0]
    commands = re.findall(r"^(host-\d)[#$] (.*)$", recipe, re.M)
    ignareo("certs", "init", "cluster")
    ignareo("certs", "issue", "host-1", "node-*")
    for host in hosts.values():
        host.shell("mount -t tmpfs none /etc/wireguard; mount -t tmpfs none /run")

    keys = {name: hosts[name].shell(command).strip() for name, command in commands[:2]}
    for host, text in zip(hosts.values(), re.findall(r"```ini\n(.*?)```", recipe, re.S), strict=True):
        write("wg0.conf", [re.sub(r"PUBLIC-KEY-OF-(\S+)", lambda name: keys[name[1]], text)])
        host.shell("install -m 600 wg0.conf /etc/wireguard")
    try:
        for name, command in commands[2:4]:
            hosts[name].shell(f"{command} >> wg.log 2>&1")
        for (name, command), credentials in zip(commands[4:], ["cluster/host-1", "cluster/node-any"], strict=True):
            processes.member(*command.replace("lock", credentials).split()[1:], on=hosts[name].enter, defaults=())
        client = Client(hosts["host-1"], "--secure", "cluster", "--coordinator", "host-1:55555")
        (result,) = results(client.run("submit", "--task", "echo", "-o", "-").stdout)
        (node,) = client.nodes().values()
        assert (result["status"], result["node"]) == ("ok", node["name"])
        assert (node["state"], node["http"], node.get("problem")) == ("alive", "10.77.0.2:55568", None)
        assert "10.9.0.2:" in hosts["host-1"].shell("wg show wg0 endpoints")
    finally:
        # wireguard-go exits with its interface.
        for host in hosts.values():
            host.shell("ip link del wg0 || true")


def test_a_wrong_clock_is_a_problem_and_timed_results_warn(cluster, processes):
    members = cluster(nodes=0)
    subprocess.run(["clang", "-shared", "-fPIC", "-o", "clock.so", write("clock.c", [SLOW_CLOCK])], check=True)
    slow_clock = ["env", f"LD_PRELOAD={os.getcwd()}/clock.so"]
    for name, prefix in ("right", []), ("wrong", slow_clock):
        processes.member("node", "--name", name, "--tag", f"is={name}", "--join", members.gossip, on=prefix)

    site = Site(lambda request: (200, b"ok"))
    now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    timed = {"start_at": now}
    tasks = [
        json.dumps({"task": "http", "args": {"url": f"{site.url}/{number}"}, "where": {"is": name}, **fields})
        for number, (name, fields) in enumerate([("right", timed), ("wrong", {}), ("wrong", timed)])
    ]
    done = results(ignareo("submit", write("tasks.ndjson", tasks), "-o", "-", "--coordinator", members.url).stdout)
    codes = [[warning["code"] for warning in result.get("warnings", [])] for result in done]
    assert ([result["status"] for result in done], codes) == (["ok"] * 3, [[], [], ["clock_offset"]])

    right, wrong = (json.loads(members.call(f"/nodes/{name}")[1]) for name in ("right", "wrong"))
    assert (round(right["clock_offset_s"]), right.get("problem")) == (0, None)
    assert (round(wrong["clock_offset_s"]), wrong["problem_severity"]) == (-3, "warning")
    assert re.match(r"its clock is \d\.\d s behind the coordinator's.* NTP", wrong["problem"])
    until(lambda: "node wrong is degraded: its clock" in ignareo("top", "--coordinator", members.url).stdout)
