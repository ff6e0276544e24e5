"""`crawl FILE` on 10,000 hosts of one nginx, as its access log counts. The hosts are loopback addresses."""

import collections
import pathlib
import socket
import subprocess

import pytest
from harness import Cluster, start, table, until, write
from nginx import NGINX

COUNT, QUOTA = 10_000, 10
# By the second byte of their addresses. Each kind comes in runs of 100.
KINDS = {1: "good", 2: "small", 3: "redirecting", 4: "moved", 5: "denied", 6: "disallowed", 7: "dead"}
PAGES = {"good": QUOTA, "small": 3, "redirecting": QUOTA}
CAUSES = {"moved": "the site has moved", "denied": "403", "disallowed": "disallows", "dead": "unreachable"}
CONFIGURATION = """
daemon off; master_process off; pid nginx.pid; events { worker_connections 16384; }
http {
  log_format short '$host $request_uri $status'; access_log access.log short;
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
  default_type text/html;
  map $host $kind { ~^127\\.(\\d+) $1; }
  server {
    listen PORT backlog=4096;
    if ($remote_addr !~ ^127\\.) { return 444; }
    location = /robots.txt {
      if ($kind = 6) { return 200 "User-agent: *\\nDisallow: /"; }
      return 200 "User-agent: *\\nDisallow: /private";
    }
    location / {
      set $at $kind$uri;
      if ($kind = 2) { return 200 "<title>$host</title><a href=/a></a><a href=/b></a>"; }
      if ($at = 3/) { return 302 /en/; }
      if ($kind = 4) { return 301 http://127.9.0.1:PORT/; }
      if ($kind = 5) { return 403; }
      add_header Set-Cookie "host=$host";
      return 200 "<title>$host</title><a href=/private></a><a href=a/></a><a href=b/></a><a href=c/></a>
        <a href=http://127.9.0.2:PORT/></a>";
    }
  }
}
"""


@pytest.fixture
def sites():
    """The kind of each site, by its row."""
    with socket.create_server(("", 0)) as probe:
        port = probe.getsockname()[1]
    write("nginx.conf", [CONFIGURATION.replace("PORT", str(port))])
    command = [NGINX, "-p", pathlib.Path.cwd(), "-c", "nginx.conf", "-e", "stderr"]
    with subprocess.Popen(command) as server, socket.socket() as closed:
        closed.bind(("", 0))
        until(pathlib.Path("nginx.pid").exists)
        numbers = [1, 1, 1, 2, 3, 3, 4, 5, 6, 7]
        rows = {}
        for n in range(COUNT):
            kind = numbers[n // 100 % len(numbers)]
            rows[f"127.{kind}.{n // 250}.{n % 250 + 1}:{closed.getsockname()[1] if kind == 7 else port}"] = KINDS[kind]
        write("domains.csv", ["rank,domain", *(f"{rank},{row}" for rank, row in enumerate(rows))])
        yield rows
        server.kill()


def begin(*flags):
    quota = "--max-pages-per-site", QUOTA
    return start("crawl", "domains.csv", *quota, "--extract", "title=title", "-o", "pages.csv", *flags)


def check(process, sites):
    """Returns how often nginx has served each URL."""
    try:
        _, messages = process.communicate(timeout=600)
    finally:
        process.kill()
    assert process.returncode == 1, messages
    rows = table("pages.csv")
    assert len({row["id"] for row in rows}) == len(rows)
    pages = [row for row in rows if row["value.status"] == "200"]
    assert all(row["meta.site"].startswith(row["value.title"] + ":") for row in pages)
    expected = {site: PAGES[kind] for site, kind in sites.items() if kind in PAGES}
    assert collections.Counter(row["meta.site"] for row in pages) == expected
    failed = [row for row in rows if row["status"] != "ok"]
    assert sorted(row["meta.site"] for row in failed) == sorted(site for site, kind in sites.items() if kind in CAUSES)
    assert all(CAUSES[sites[row["meta.site"]]] in row["error.message"] for row in failed)
    log = [tuple(line.split()) for line in pathlib.Path("access.log").read_text().splitlines()]
    served = {(host, path) for host, path, status in log if status == "200" and path != "/robots.txt"}
    assert served == {(row["value.title"], "/" + row["id"].split("/", 3)[3]) for row in pages}
    assert not any(host.startswith("127.9.") or path == "/private" for host, path, _ in log)
    return collections.Counter((host, path) for host, path, _ in log)


def test_embedded(sites):
    assert set(check(begin(), sites).values()) == {1}


def test_on_three_nodes_of_which_one_is_killed(sites):
    cluster = Cluster(nodes=3)
    try:
        process = begin("--coordinator", cluster.url)
        until(lambda: pathlib.Path("access.log").stat().st_size > 600_000)
        cluster.members[-1].kill()
        requests = check(process, sites)
    finally:
        cluster.close()
    assert max(count for (_, path), count in requests.items() if path == "/robots.txt") <= 3
