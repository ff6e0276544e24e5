"""Three nodes against real nginx. One lacks the CA, or nginx is down for all of them."""

import json
import pathlib

import pytest
from harness import finish, ignareo, post, results, start, until, write
from nginx import Nginx

HOSTS = [f"127.0.0.{number}" for number in range(1, 31)]
TRUST = {"SSL_CERT_FILE": "ca/authorities.pem"}


@pytest.fixture
def nginx():
    ignareo("certs", "init", "ca")
    assert ignareo("certs", "issue", "proxy", *(f"--host={host}" for host in HOSTS), "--secure", "ca").returncode == 0
    return Nginx("access_log access.log; return 200 ok;", HOSTS)


@pytest.fixture
def fleet(cluster, nginx):
    def start_nodes(**environments):
        members = cluster(nodes=0)
        for name, env in environments.items():
            members.member("node", "--join", members.gossip, "--name", name, "--tag", f"is={name}", env=env)
        members.run_a_task_on_each_node("is", environments)
        return members

    return start_nodes


def logged_requests():
    return sorted(line.split('"')[1].rsplit(" ", 1)[0] for line in pathlib.Path("access.log").read_text().splitlines())


def test_work_leaves_a_node_that_lacks_the_ca(fleet, nginx):
    cluster = fleet(a=TRUST, b=TRUST, c={})
    to = "--coordinator", cluster.url
    urls = [f"https://{HOSTS[number % 30]}:{nginx.port}/{number}" for number in range(120)]
    tasks = [post(url) for url in urls] + [json.dumps({"task": "http", "args": {"url": url}}) for url in urls]
    with nginx:
        done = ignareo("run", write("tasks.ndjson", tasks), *to)
        assert done.returncode == 0, done.stderr
        until(lambda: len(set(logged_requests())) == 240)
    assert {result["node"] for result in results(done.stdout)} == {"a", "b"}
    assert [line for line in logged_requests() if "POST" in line] == sorted(f"POST /{number}" for number in range(120))

    node = json.loads(cluster.call("/nodes/c")[1])
    assert (node["state"], node["ejected"]) == ("alive", True)
    assert "(tls: 127.0.0." in node["problem"]
    assert "verify_tls" not in node["problem"]
    assert json.loads(cluster.call("/nodes?order=trouble&limit=1")[1])["nodes"][0]["name"] == "c"
    assert 'ignareo_nodes_ejected{node="c",cause="tls"} 1' in cluster.call("/metrics")[1]
    batch = json.loads(cluster.call("/batches")[1])["batches"][0]["id"]
    for command, name in (["nodes"], "c: ejected"), (["why", batch], "Node c"), (["doctor"], "c has a problem"):
        shown = ignareo(*command, *to)
        text = " ".join((shown.stdout + shown.stderr).split())
        assert name in text
        assert node["problem"] in text
    assert "node c is ejected: tls" in ignareo("top", *to).stdout

    # Tasks that bring their own CA work on that node too.
    task = {"task": "http", "args": {"url": urls[0], "ca": pathlib.Path("ca/authorities.pem").read_text()}}
    with nginx:
        until(lambda: results(ignareo("run", write("probe.ndjson", [json.dumps(task)]), *to).stdout)[0]["node"] == "c")
    assert "problem" not in json.loads(cluster.call("/nodes/c")[1])


def test_an_outage_of_the_host_fails_no_task_and_ejects_nobody(fleet, nginx):
    cluster = fleet(a=TRUST, b=TRUST, c=TRUST)
    write("urls.txt", [f"https://127.0.0.1:{nginx.port}/{number}" for number in range(100)])
    with nginx:
        job = start("run", "urls.txt", "--limit", "auto,30/s", "--attempts", "1", "--coordinator", cluster.url)
        until(lambda: len(logged_requests()) >= 10)
    until(lambda: job.poll() is not None or '"waiting_for":"host_down"' in cluster.call("/batches")[1])
    with nginx:
        done = finish(job)
    assert done.returncode == 0, done.stderr
    assert "node_ejected" not in pathlib.Path("log").read_text()
