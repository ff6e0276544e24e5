"""A cluster that is locked as the README says, and a program that has its folder, or a token and the authority."""

import json
import signal
import subprocess

import pytest
from conftest import PROGRAM, environment

from ignareo import Cluster, ClusterError, Queue, fetch


@pytest.fixture(scope="module")
def locked(tmp_path_factory):
    if PROGRAM is None:
        pytest.skip("needs a cluster: set IGNAREO=/path/to/ignareo, or put ignareo into PATH")
    folder = tmp_path_factory.mktemp("locked") / "cluster"
    for words in (["init", folder], ["issue", "boss", "node-*", "--secure", folder]):
        subprocess.run([PROGRAM, "certs", *words], check=True, capture_output=True, env=environment())
    members, ready = [], {"gossip": ""}
    for role, name in (("coordinator", "boss"), ("node", "node-any")):
        flags = ["--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--secure", folder / name, "--profile", "local"]
        join = ["--join", ready["gossip"], "--allow-target", "127.0.0.1"] if members else []
        member = subprocess.Popen(
            [PROGRAM, role, *flags, *join], env=environment(), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
        )
        members.append(member)
        line = json.loads(member.stdout.readline())
        ready = ready if ready["gossip"] else line
    yield folder, ready["http"]
    for member in reversed(members):
        member.send_signal(signal.SIGTERM)
        member.wait(30)
        member.stdout.close()


def test_a_folder_opens_a_locked_cluster(locked):
    folder, address = locked
    with Cluster(address, secure=str(folder)) as cluster:
        assert list(cluster.map("echo", range(3))) == [0, 1, 2]


def test_a_wrong_ca_names_its_file_and_the_argument(locked, tmp_path):
    subprocess.run([PROGRAM, "certs", "init", tmp_path / "other"], check=True, capture_output=True, env=environment())
    with pytest.raises(ClusterError, match=r"not trusted by .*/other/authorities\.pem: .* as ca="):
        Queue("q", locked[1], secure=str(tmp_path / "other"), timeout=0).create()


def test_doctor_says_what_a_wrong_token_keeps_it_from_checking(locked):
    folder, address = locked
    command = [PROGRAM, "doctor", "--json", "--coordinator", address, "--ca", folder / "authorities.pem"]
    done = subprocess.run(command, check=False, capture_output=True, env=environment(IGNAREO_TOKEN="wrong"))
    [check] = [check for check in json.loads(done.stdout)["checks"] if check["name"] == "cluster"]
    assert (check["ok"], "token" in check["way_out"]) == (True, True), check


def test_a_token_with_too_small_a_role_is_told_so(locked):
    folder, address = locked
    token = (folder / "read.token").read_text()
    with (
        pytest.raises(ClusterError, match="requires the role 'submit'"),
        Cluster(address, token=token, ca=str(folder / "authorities.pem")) as cluster,
    ):
        cluster.submit("echo", 1).result(20)


def test_fetch_gets_the_credentials_of_its_cluster(locked, shop):
    folder, address = locked
    with Cluster(address, secure=str(folder)) as cluster:
        assert [page.status_code for page in fetch(shop.pages(2), cluster=cluster)] == [200, 200]
    assert [page.status_code for page in fetch(shop.pages(1), cluster=address, secure=folder)] == [200]
