"""Which addresses a member listens on, and with which credentials. The hosts are network namespaces."""

import json
import pathlib
import re
import shlex
import subprocess

import pytest
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, ignareo, results, write
from namespaces import debian_hosts

README = pathlib.Path(__file__).resolve().parents[3] / "README.md"


def start(processes, host, line, name="host"):
    """Runs a member's command as it is, in the directory `name` and with that host name. Returns its ready line."""
    pathlib.Path(name).mkdir(exist_ok=True)
    script = f"hostname {name}; cd {name}; exec {line.replace('ignareo', shlex.quote(PROGRAM), 1)} 2>> log"
    _, ready = processes.start([*host.enter, "unshare", "--uts", "sh", "-ec", script])
    assert ready, pathlib.Path(name, "log").read_text()
    return json.loads(ready)


def refused(host, *words):
    command = [*host.enter, PROGRAM, *words]
    return subprocess.run(command, env=ENVIRONMENT, text=True, capture_output=True, timeout=TIMEOUT_S, check=False)


@pytest.mark.parametrize("is_secure", [True, False])
def test_the_readmes_commands_start_a_cluster_on_three_hosts(processes, is_secure):
    hosts = dict(zip(["host-1", "host-2", "host-3"], debian_hosts(processes, 3), strict=True))
    block = README.read_text().split("## On three hosts")[1].split("```")[1]
    if not is_secure:
        block = block.replace("--secure lock", "--insecure").replace("--secure cluster", "")
        # Only credentials widen a name that Debian resolves to loopback.
        write("hosts-1", ["127.0.0.1 localhost", "10.9.0.1 host-1"])
    listing = ""
    for line in block.splitlines()[1:]:
        if on_host := re.fullmatch(r"(host-\d)\$ (.*)", line):
            start(processes, hosts[on_host[1]], on_host[2], on_host[1])
        elif copy := re.fullmatch(r"scp -r (\S+) (\S+):(\S+)", line):
            hosts["host-1"].shell(f"mkdir {copy[2]}; cp -r {copy[1]} {copy[2]}/{copy[3]}")
        else:
            listing = hosts["host-1"].run(PROGRAM, *shlex.split(line, comments=True)[1:])
    assert all(address in listing for address in ("10.9.0.1:7946", "10.9.0.2:7947", "10.9.0.3:7947"))

    # On the coordinator's own host, only credentials take a node beyond loopback.
    flag = "--secure ../cluster/node-any" if is_secure else ""
    local = start(processes, hosts["host-1"], f"ignareo node {flag} --join host-1", "local")

    client = ["--coordinator", "host-1:55555", *(["--secure", "cluster"] if is_secure else [])]
    write("tasks.ndjson", [json.dumps({"task": "sleep", "args": {"seconds": 0.1}})] * 300)
    used = set()
    for _ in range(20):
        done = results(hosts["host-2"].run(PROGRAM, "submit", "-o", "-", "tasks.ndjson", *client))
        assert [result["status"] for result in done] == ["ok"] * 300
        if len(used := used | {result["node"] for result in done}) == 3:
            break
    assert len(used) == 3
    members = json.loads(hosts["host-3"].run(PROGRAM, "nodes", "--json", *client))["nodes"]
    ip = "10.9.0.1" if is_secure else "127.0.0.1"
    advertised = [(member["http"], member["gossip"]) for member in members if member["name"] == local["name"]]
    assert advertised == [(f"{ip}:55568", f"{ip}:7947")]
    assert sum(member.get("open", False) for member in members) == (0 if is_secure else 3)


@pytest.mark.parametrize(
    ("words", "finding"),
    [
        ("coordinator --http 0.0.0.0:1", "--http 0.0.0.0:1 lacks --tls-cert, and also --token-file or"),
        ("coordinator --gossip host-2:1 --gossip-label blue", "--gossip 10.9.0.2:1 lacks --gossip-key-file"),
        ("coordinator --http 10.9.0.1:1 --journal postgres://u@127.0.0.1/d", "--http 10.9.0.1:1 lacks"),
        ("node --join host-2", "--gossip 10.9.0.1:7947 lacks"),
    ],
)
def test_a_member_without_credentials_is_refused_before_it_opens_anything(processes, words, finding):
    host, _ = debian_hosts(processes, 2)
    done = refused(host, *words.split())
    assert (done.returncode, done.stdout) == (2, "")
    assert finding in done.stderr
    assert not pathlib.Path("ignareo-data").exists()


def test_the_commands_of_the_refusal_secure_the_member(processes):
    host, _ = debian_hosts(processes, 2)
    advice = refused(host, "node", "--join", "host-2").stderr
    for line in re.findall(r"^  ignareo (.*)", advice, re.M):
        assert ignareo(*shlex.split(line, comments=True)).returncode == 0
    flag = re.search(r"--secure [\w-]+", advice)[0]
    assert start(processes, host, f"ignareo node --join host-2 {flag}", "cluster")["http"] == "10.9.0.1:55568"


def test_given_credentials_still_apply_with_insecure(processes):
    main, other = debian_hosts(processes, 2)
    ignareo("certs", "init", "cluster")
    start(
        processes, main, "env IGNAREO_INSECURE=true ignareo coordinator --http 0.0.0.0:1 --token-file tokens", "cluster"
    )
    assert other.run("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "host-1:1/backup") == "401"


@pytest.mark.parametrize("seed", ["nowhere.invalid", "192.0.2.1"])
def test_a_node_that_cannot_choose_its_address_names_the_flags(processes, seed):
    host = processes.machine("--net")
    host.shell("ip link set lo up")
    done = refused(host, "node", "--insecure", "--join", seed)
    assert done.returncode == 1
    assert all(part in done.stderr for part in (seed, "--http", "--gossip"))
    assert start(processes, host, f"ignareo node --join {seed} --gossip 127.0.0.1:0")["http"] == "127.0.0.1:55568"
