"""Certificate expiry, and renewals after a gossip key rotation."""

import json
import pathlib
import shutil
import signal
import ssl
import subprocess
import urllib.request

import pytest
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, ignareo, until, write


def hand_out(name):
    """Copies a member's files as the manual says."""
    return shutil.copytree(f"cluster/{name}", name, dirs_exist_ok=True)


class Secured:
    def __init__(self):
        ignareo("certs", "init", "cluster")
        ignareo("certs", "issue", "main", "worker")
        self.members = {}

    def start(self):
        ready = self.member("main", "coordinator")
        self.http, self.gossip = ready["http"], ready["gossip"]
        self.start_node("worker")

    def member(self, name, *words):
        command = [PROGRAM, *words, "--secure", hand_out(name), "--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"]
        self.members[name] = subprocess.Popen(command, env=ENVIRONMENT, stdout=subprocess.PIPE)
        return json.loads(self.members[name].stdout.readline())

    def start_node(self, name):
        ready = self.member(name, "node", "--join", self.gossip)
        until(lambda: any(row["http"] == ready["http"] for row in self.get("/nodes?state=alive")["nodes"]))

    def open(self, path):
        token = pathlib.Path("cluster/read.token").read_text().strip()
        request = urllib.request.Request(f"https://{self.http}{path}", headers={"Authorization": f"Bearer {token}"})
        context = ssl.create_default_context(cafile="cluster/authorities.pem")
        return urllib.request.urlopen(request, timeout=TIMEOUT_S, context=context)

    def get(self, path):
        with self.open(path) as response:
            return json.load(response)

    def dashboard(self):
        with self.open("/events") as events:
            return json.loads(next(line for line in events if line.startswith(b"data:"))[5:])

    def command(self, *words):
        return ignareo(*words, "--secure", "cluster", "--coordinator", self.http)

    def checks(self):
        return {check["name"]: check for check in json.loads(self.command("doctor", "--json").stdout)["checks"]}


@pytest.fixture
def secured():
    cluster = Secured()
    yield cluster
    for member in cluster.members.values():
        member.kill()
        member.communicate()


def shorten(path, days):
    """Signs the certificate again, with another expiry."""
    signer = ["-CA", "cluster/authorities.pem", "-CAkey", "cluster/authority.key"]
    request = ["-x509toreq", "-in", path, "-key", pathlib.Path(path).with_name("key.pem"), "-copy_extensions", "copy"]
    if path == "cluster/authorities.pem":
        pem = openssl("-in", path, "-signkey", "cluster/authority.key", "-days", days)
    else:
        pem = openssl("-req", *signer, "-days", days, "-copy_extensions", "copy", stdin=openssl(*request))
    pathlib.Path(path).write_bytes(pem)


def openssl(*words, stdin=None):
    return subprocess.check_output(["openssl", "x509", *map(str, words)], input=stdin, timeout=TIMEOUT_S)


def test_expiry_is_reported_until_the_renewal(secured):
    shorten("cluster/authorities.pem", 20)
    ignareo("certs", "issue", "main", "worker")
    shorten("cluster/worker/certificate.pem", 3)
    secured.start()
    until(lambda: "ca_expires_at" in secured.get("/nodes/worker"))

    checks = secured.checks()
    assert checks["certificate"]["detail"].startswith("worker: expires within 3 days")
    assert "certs issue" in checks["certificate"]["way_out"]
    assert "within 20 days" in checks["CA certificate"]["detail"]
    assert "certs rotate" in checks["CA certificate"]["way_out"]
    first = {"member": "worker", "kind": "member", "expires_at": secured.get("/nodes/worker")["certificate_expires_at"]}
    until(lambda: secured.dashboard()["cluster"]["certificate"] == first)

    # The previous CA stays in the bundle, and must not keep the warning alive.
    assert ignareo("certs", "rotate").returncode == 0
    for name, member in secured.members.items():
        hand_out(name)
        member.send_signal(signal.SIGHUP)
    until(lambda: not any("way_out" in check for name, check in secured.checks().items() if "certificate" in name))


def keys(path):
    return [line for line in pathlib.Path(path).read_text().splitlines() if not line.startswith("#")]


@pytest.mark.parametrize("has_ca_directory", [True, False])
def test_a_renewal_restores_no_removed_gossip_key(secured, has_ca_directory):
    secured.start()
    shutil.copy("cluster/gossip.key", "old.key")
    write("new.key", [ignareo("keygen").stdout.strip()])
    token = {"IGNAREO_TOKEN": pathlib.Path("cluster/operate.token").read_text().strip()}
    for step in (["install", "new.key"], ["use", "new.key"], ["remove", "old.key"]):
        if has_ca_directory:
            done = secured.command("keys", *step)
        else:
            access = ["--ca", "cluster/authorities.pem", "--gossip-key-file", "main/gossip.key"]
            done = ignareo("keys", *step, *access, "--coordinator", secured.http, env=token)
        assert done.returncode == 0, done.stderr
        assert "gossip.key" in done.stderr

    ignareo("certs", "issue", "worker", "newcomer")
    assert keys("cluster/newcomer/gossip.key") == keys("new.key" if has_ca_directory else "old.key")
    secured.members["worker"].terminate()
    secured.members["worker"].communicate(timeout=TIMEOUT_S)
    secured.start_node("worker")
    assert keys("worker/gossip.key") == keys("new.key")
