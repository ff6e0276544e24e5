"""A site's redirect leads neither to a member nor, from another address, to this machine."""

import json
import pathlib
import re
import subprocess
import sys
import uuid

import pytest
from harness import PROGRAM, Site, ignareo, post, results, until, write

# Redirects to the URL in the query. It is also a proxy that responds itself.
SERVER = """
import http.server
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        print(self.headers["Host"], file=open("requests", "a"))
        target = self.path.partition("?")[2]
        self.send_response(307 if target else 200)
        self.send_header("Location", target)
        self.end_headers()
    def do_GET(self):
        if self.path != "/links":
            return self.do_POST()
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"<a href=/?http://app.localhost/></a>")
server = http.server.ThreadingHTTPServer(("0.0.0.0", 80), Handler)
print(flush=True)
server.serve_forever()
"""


def test_a_redirect_reaches_no_member_but_a_tasks_own_url_does(cluster):
    members = cluster()
    site = Site(lambda request: (307, "", {"Location": request.path[1:]}))
    members.call("/queues/next", {}, method="PUT")
    node, port = members.nodes[0], members.nodes[0].split(":")[1]
    targets = [f"{node}/drain", f"localhost:{port}/drain", f"0.0.0.0:{port}/drain", f"{members.url[7:]}/batches"]
    tasks = [post(f"{site.url}/http://{target}") for target in targets]
    tasks.append(post(f"{members.url}/queues/next/tasks", json=[{"task": "echo"}]))
    *redirected, direct = results(
        ignareo("submit", write("tasks.ndjson", tasks), "-o", "-", "--coordinator", members.url).stdout
    )
    assert direct["status"] == "ok"
    for error in (result["error"] for result in redirected):
        assert (error["code"], error["may_have_executed"]) == ("forbidden_target", True)
        assert "--allow-target" in error["message"]
    assert len(site.requests) == len(targets)

    members.call("/batches", {"tasks": [{"task": "echo"}], "callback_url": f"{site.url}/http://{node}/drain"})
    until(lambda: "it responded with 307" in pathlib.Path("log").read_text())
    assert "draining" not in pathlib.Path("log").read_text()


def test_a_member_refuses_the_redirect_of_a_job_that_does_not_know_it(cluster):
    members = cluster()
    site = Site(lambda request: (307, "", {"Location": request.path[1:], "Ignareo-Redirect": str(uuid.uuid4())}))
    members.call("/queues/next", {}, method="PUT")
    by_name = members.url.replace("127.0.0.1", "localhost")
    addition = post(f"{site.url}/{by_name}/queues/next/tasks", json=[{"task": "echo"}])
    drain = post(f"{site.url}/http://{members.nodes[0]}/drain")
    refused = results(ignareo("run", write("tasks.ndjson", [addition, drain]), "-o", "-").stdout)
    errors = [result["error"] for result in refused]
    assert [(error["code"], error["may_have_executed"]) for error in errors] == [("forbidden_target", True)] * 2
    assert all("--allow-target" in error["message"] for error in errors)
    assert (len(site.requests), "draining" in pathlib.Path("log").read_text()) == (2, False)

    allowed = ignareo("run", write("addition.ndjson", [addition]), "-o", "-", "--allow-target", "127.0.0.1")
    assert [result["value"]["status"] for result in results(allowed.stdout)] == [202]


def test_a_login_for_a_cluster_takes_the_flag_that_its_refusal_names(cluster):
    members = cluster()
    site = Site(lambda request: (302, "", {"Location": f"{members.url}/status", "Set-Cookie": "session=abcdef123456"}))
    write("login.json", [json.dumps({"task": "flow", "args": {"steps": [{"get": site.url}]}})])
    job = ["run", f"{members.url}/healthz", "--login", "login.json", "--coordinator", members.url, "-o", "-"]
    assert re.search("--allow-target 127.0.0.1 .* the login runs in this command", ignareo(*job).stderr)
    assert [row["status"] for row in results(ignareo(*job, "--allow-target", "127.0.0.1").stdout)] == ["ok"]


def test_a_crawl_follows_no_redirect_to_a_member(cluster):
    target = f"{cluster().url}/status"
    page = (200, "<a href=/out></a>", {"Content-Type": "text/html"})
    site = Site(lambda request: page if request.path == "/" else (302, "", {"Location": target}))
    rows = results(ignareo("crawl", site.url, "--check-external", "--ignore-robots", "-o", "-").stdout)
    assert [(row["id"], row["error"]["code"]) for row in rows if "error" in row] == [(target, "forbidden_target")]


@pytest.fixture
def host(processes):
    """A machine on which `SERVER` has a public, a private and the loopback addresses."""
    host = processes.machine("--net")
    write("hosts", ["203.0.113.1 shop.test", "10.1.2.3 wiki.test", "127.0.0.1 localhost app.localhost"])
    host.shell("mount --bind hosts /etc/hosts; ip link set lo up")
    host.shell("for address in 203.0.113.1 10.1.2.3; do ip addr add $address dev lo; done")
    processes.start([*host.enter, sys.executable, "-c", SERVER], stderr=subprocess.DEVNULL)
    return host


@pytest.mark.parametrize("arguments", [{}, {"proxy": "http://127.0.0.1:80"}])
def test_a_job_follows_no_redirect_from_another_address_to_this_machine(host, arguments):
    def run(chain, flags=""):
        log = pathlib.Path(write("requests", []))
        write("tasks.ndjson", [post("?".join(f"http://{name}/" for name in chain.split()), **arguments)])
        (result,) = results(host.shell(f"{PROGRAM} run tasks.ndjson {flags} 2> messages || true"))
        return result.get("error", {}).get("code"), " ".join(log.read_text().split())

    assert run("shop.test app.localhost") == ("forbidden_target", "shop.test")
    assert run("wiki.test 127.0.0.2") == ("forbidden_target", "wiki.test")
    assert run("shop.test app.localhost", "--allow-target app.localhost") == (None, "shop.test app.localhost")
    for chain in "shop.test wiki.test", "localhost 127.0.0.2", "localhost shop.test localhost":
        assert run(chain) == (None, chain)


def test_a_crawl_follows_no_redirect_from_another_address_to_this_machine(host):
    def crawl(site, flags=""):
        log = pathlib.Path(write("requests", []))
        command = f"{PROGRAM} crawl http://{site}/links --within http://{site}/ --check-external --ignore-robots"
        rows = results(host.shell(f"{command} {flags} 2> messages || true"))
        return [row["error"]["code"] for row in rows if "error" in row], "app.localhost" in log.read_text()

    assert crawl("shop.test") == crawl("wiki.test") == (["forbidden_target"], False)
    assert crawl("localhost") == crawl("shop.test", "--allow-target app.localhost") == ([], True)
