"""The coordinator behind real nginx, which runs the manual's recipe or its own defaults."""

import base64
import contextlib
import http.client
import json
import pathlib
import re
import socket
import ssl
import subprocess
import sys
import urllib.parse

import pytest
from harness import ENVIRONMENT, TIMEOUT_S, Cluster, ignareo, results, write
from nginx import Nginx

ROOT = pathlib.Path(__file__).resolve().parents[3]
DEFAULTS = "location /ignareo/ { proxy_pass http://127.0.0.1:55555/; }"
RECIPE = re.search(r"```nginx\n(.*?)```", (ROOT / "Cluster/docs/guides/operating.md").read_text(), re.S)[1]
BASIC = {"Authorization": "Basic " + base64.b64encode(b"ann:open,s@same").decode()}
USER_INFO = "ann:open%2Cs%40same@"
CA = "ca/authorities.pem"
ECHO = {"task": "echo", "args": "hello"}
# The rate limit lets the first of these tasks run, and keeps the batch from ending.
THROTTLED = {"tasks": [{**ECHO, "key": "shop.example", "limit": {"rate_per_s": 0.001}}] * 3}


class TokenCluster(Cluster):
    def member(self, role, *words):
        return super().member(role, *words, *(["--token-file", "ca/tokens"] if role == "coordinator" else []))


class SecuredCluster(Cluster):
    def __init__(self):
        super().__init__(node_flags=["--python", "--python-interpreter", sys.executable, "--python-processes", "1"])
        self.url = self.url.replace("http:", "https:")

    def member(self, role, *words):
        return super().member(role, *words, "--secure", f"ca/{role}")


class Proxy(Nginx):
    """nginx with TLS termination, and a client of it."""

    def __init__(self, locations, upstream):
        super().__init__(locations.replace("http://127.0.0.1:55555", upstream).replace("/etc/nginx/htpasswd", "users"))
        self.origin = f"https://127.0.0.1:{self.port}"
        self.url = f"{self.origin}/ignareo"
        self.url_with_password = self.url.replace("://", f"://{USER_INFO}")
        write("users", ["ann:{PLAIN}open,s@same"])

    def request(self, method, path, body=None, headers=None):
        context = ssl.create_default_context(cafile=CA)
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=20, context=context)
        headers = {"Connection": "close", **(headers or {})}
        if isinstance(body, dict):
            body, headers = json.dumps(body), {"Content-Type": "application/json", **headers}
        connection.request(method, f"/ignareo{path}", body, headers)
        return connection.getresponse()


@pytest.fixture
def behind():
    """Starts a cluster and nginx in front of it."""
    assert ignareo("certs", "init", "ca").returncode == 0
    names = ["proxy", "coordinator", "node"]
    assert ignareo("certs", "issue", *names, "--host", "127.0.0.1", "--secure", "ca").returncode == 0
    with contextlib.ExitStack() as stack:

        def start_both(locations, kind=Cluster, **options):
            cluster = stack.enter_context(contextlib.closing(kind(**options)))
            return cluster, stack.enter_context(Proxy(locations, cluster.url))

        yield start_both


def token(role):
    return pathlib.Path(f"ca/{role}.token").read_text().strip()


def python(script, **variables):
    write("script.py", ["import ignareo", script])
    environment = {**ENVIRONMENT, "PYTHONPATH": str(ROOT / "Cluster/python"), "IGNAREO_CA": CA, **variables}
    command = [sys.executable, "script.py"]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)


def test_every_stream_passes_default_buffering(behind):
    _, proxy = behind(DEFAULTS)
    with proxy.request("POST", "/batches?follow=true", THROTTLED) as response:
        assert json.loads(response.readline())["value"] == "hello"
        batch = response.headers["Location"]
    with proxy.request("GET", f"{batch}/results?follow=true") as response:
        assert json.loads(response.readline())["value"] == "hello"
    for path in ("/events", f"{batch}/events"):
        with proxy.request("GET", path, headers={"Accept": "text/event-stream"}) as response:
            assert any(line.startswith(b"data:") for line in response)


def test_a_truncated_stream_is_an_error_with_http_1_0_upstream(behind):
    cluster, proxy = behind(DEFAULTS)
    with proxy.request("POST", "/batches?follow=true", {"tasks": [ECHO] * 500}) as response:
        assert len(response.read().splitlines()) == 501
    with proxy.request("POST", "/batches?follow=true", THROTTLED) as response:
        response.readline()
        cluster.coordinator.kill()
        with pytest.raises(http.client.IncompleteRead):
            response.read()


def test_a_page_may_post_although_nginx_replaces_the_host_header(behind):
    _, proxy = behind(DEFAULTS, nodes=0)
    pages = [(proxy.origin, "same-origin", 202), ("https://127.0.0.1:1", "same-site", 403)]
    for origin, site, status in [*pages, ("https://unknown.example", "same-origin", 403)]:
        with proxy.request("POST", "/batches", THROTTLED, {"Origin": origin, "Sec-Fetch-Site": site}) as response:
            assert response.status == status, origin


def test_commands_send_the_password_and_the_token(behind):
    _, proxy = behind(RECIPE, TokenCluster)
    env = {"IGNAREO_COORDINATOR": proxy.url_with_password, "IGNAREO_TOKEN": token("operate"), "IGNAREO_CA": CA}
    # More than nginx's default limit of 1 MiB.
    write("tasks.ndjson", [json.dumps({"task": "echo", "args": "x" * 20_000})] * 60)
    commands = [["submit", "tasks.ndjson"], ["run", "tasks.ndjson", "-o", "out.ndjson"], ["backup", "backup.tar"]]
    done = [ignareo(*words, env=env) for words in [*commands, ["batches"], ["nodes"], ["doctor"], ["top"]]]
    assert [(each.args, each.stderr) for each in done if each.returncode] == []
    assert len(results(pathlib.Path("out.ndjson").read_text())) == 60
    # A suggested command must not override the variable with a URL that lacks the password.
    write("fail.ndjson", [json.dumps({"task": "fail", "args": {"code": "assertion", "message": "no"}})])
    failed = ignareo("submit", "fail.ndjson", env=env)
    assert "ignareo errors" in failed.stderr and "--coordinator" not in failed.stderr
    stored = [path.read_bytes() for path in pathlib.Path().rglob("*") if path.is_file() and path.name != "users"]
    assert not any(b"open%2C" in text for text in stored + [(each.stdout + each.stderr).encode() for each in done])

    for change, message in [
        ({"IGNAREO_COORDINATOR": proxy.url}, "USER:PASSWORD@"),
        ({"IGNAREO_COORDINATOR": proxy.url.replace("://", "://ann:wrong@")}, "rejects the user name or password"),
        ({"IGNAREO_TOKEN": ""}, "IGNAREO_TOKEN"),
        ({"IGNAREO_TOKEN": "ign_wrong"}, "token is not valid"),
    ]:
        refused = ignareo("batches", env=env | change)
        assert refused.returncode and message in refused.stderr and "wrong" not in refused.stderr


def test_python_futures_complete_one_by_one(behind):
    _, proxy = behind(RECIPE, SecuredCluster)
    script = """
def double(text): return text * 2
with ignareo.Cluster(ship=True) as cluster:
    print(cluster.submit(double, "a").result(30), cluster.submit(double, "b").result(30), cluster.url)
"""
    done = python(script, IGNAREO_COORDINATOR=proxy.url_with_password, IGNAREO_TOKEN=token("submit"))
    assert done.stdout == f"aa bb {proxy.url}\n", done.stderr
    assert "USER:PASSWORD@" in python(script, IGNAREO_COORDINATOR=proxy.url).stderr.splitlines()[-1]


def test_clients_name_the_body_limit_of_nginx(behind):
    _, proxy = behind(f"client_max_body_size 100k; {DEFAULTS}", nodes=0)
    write("tasks.ndjson", [json.dumps({"task": "echo", "args": "x" * 2000})] * 600)
    assert "client_max_body_size" in ignareo("submit", "tasks.ndjson", "--coordinator", proxy.url, "--ca", CA).stderr
    done = python("ignareo.Cluster().submit('echo', 'x' * 200_000).result(30)", IGNAREO_COORDINATOR=proxy.url)
    assert "client_max_body_size" in done.stderr


def test_the_login_stays_under_the_sub_path(behind):
    _, proxy = behind(RECIPE, TokenCluster, nodes=0)
    browser = {**BASIC, "Accept": "text/html", "Origin": proxy.origin}
    for path in ("/", "/nodes?find=a/b", "/batches/1/tasks/0"):
        with proxy.request("GET", path, headers=browser) as response:
            status, page = response.status, response.read().decode()
        action, target = (re.search(f'{name}="(.*?)"', page)[1] for name in ("action", "value"))
        assert (status, urllib.parse.urljoin(proxy.url + path, action)) == (403, f"{proxy.url}/login")
        form = urllib.parse.urlencode({"token": token("submit"), "next": target})
        with proxy.request("POST", "/login", form, browser) as response:
            assert urllib.parse.urljoin(f"{proxy.url}/login", response.headers["Location"]) == proxy.url + path
            cookie, *attributes = response.headers["Set-Cookie"].split("; ")
        assert "Secure" in attributes and not any(attribute.startswith("Path") for attribute in attributes)
    with proxy.request("POST", "/batches", THROTTLED, {**BASIC, "Cookie": cookie, "Origin": proxy.origin}) as response:
        assert response.headers["Location"] == f"{proxy.url}/batches/{json.load(response)['id']}"
    with proxy.request("GET", "/batches", headers=BASIC) as response:
        assert response.status == 401
    with proxy.request("GET", "/batches", headers={**BASIC, "Sec-Fetch-Site": "same-origin"}) as response:
        assert (response.status, json.load(response)["type"]) == (403, "urn:ignareo:problem:unauthorized")
    assert "token_refused" not in pathlib.Path("log").read_text()


def test_a_malformed_chunk_extension_gets_400_and_a_closed_connection(cluster):
    members = cluster()
    body = json.dumps(ECHO) + "\n"
    for address, path in ((members.url.removeprefix("http://"), "/batches"), (members.nodes[0], "/tasks")):
        host, port = address.split(":")
        for extension, statuses in ((";", [400]), (';a="b', [400]), (';a="b"', [202, 200])):
            kind = "application/x-ndjson" if path == "/batches" else "application/json"
            head = f"POST {path} HTTP/1.1\r\nHost: h\r\nContent-Type: {kind}\r\nTransfer-Encoding: chunked\r\n\r\n"
            following = "GET /healthz HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"
            with socket.create_connection((host, int(port)), TIMEOUT_S) as client, client.makefile("rb") as reader:
                client.sendall(f"{head}{len(body):x}{extension}\r\n{body}\r\n0\r\n\r\n{following}".encode())
                assert list(map(int, re.findall(rb"HTTP/1.1 (\d+)", reader.read()))) == statuses, (path, extension)
