"""A public site does not lead a crawl into the private network, which here is a namespace."""

import pathlib
import subprocess
import sys

import pytest
from harness import PROGRAM, results, table, write
from namespaces import Processes

SERVER = """
import http.server
URLS = ["/2", "http://10.1.2.3/link", "http://cdn.test/", "http://cdn.test/in"]
LINKS = "".join(f"<a href={url}></a>" for url in URLS)
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        host = self.headers["Host"]
        print(host + self.path, file=open("requests", "a"))
        is_redirect = self.path == "/in" or self.path == "/robots.txt" and host != "cdn.test"
        self.send_response(302 if is_redirect else 200)
        self.send_header("Location", "http://inner.test/via" + self.path)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write({"/": LINKS, "/via/robots.txt": "User-agent: *\\nDisallow: /2"}.get(self.path, "").encode())
server = http.server.ThreadingHTTPServer(("0.0.0.0", 80), Handler)
print(flush=True)
server.serve_forever()
"""


@pytest.fixture
def crawl(request):
    """Returns the results, the private URLs that were requested, and the messages of a command that succeeds."""
    processes = Processes()
    request.addfinalizer(processes.close)
    host = processes.machine("--net")
    write("hosts", ["203.0.113.1 shop.test cdn.test", "10.1.2.3 inner.test wiki.test"])
    host.shell("mount --bind hosts /etc/hosts; ip link set lo up")
    host.shell("ip addr add 203.0.113.1 dev lo; ip addr add 10.1.2.3 dev lo")
    processes.start([*host.enter, sys.executable, "-c", SERVER], stderr=subprocess.DEVNULL)

    def run(words):
        log = pathlib.Path(write("requests", []))
        rows = results(host.shell(f"{PROGRAM} crawl {words} 2> messages"))
        private = sorted(url for url in log.read_text().split() if url.startswith(("10.", "inner.")))
        return sorted(row["id"] for row in rows), private, pathlib.Path("messages").read_text()

    return run


def test_the_robots_txt_of_a_public_site_follows_no_redirect_to_a_private_address(crawl):
    for mode in ["", "--offline"]:
        assert crawl(f"http://shop.test/ --cache cache {mode}")[:2] == (["http://shop.test/", "http://shop.test/2"], [])
    assert crawl("http://wiki.test/")[:2] == (["http://wiki.test/"], ["inner.test/via/robots.txt"])


def test_a_list_of_public_sites_skips_links_to_private_addresses(crawl):
    write("sites.txt", ["http://shop.test/"])
    for mode in ["", "--offline"]:
        rows, private, messages = crawl(f"sites.txt --check-external --skipped skipped.csv --cache cache {mode}")
        assert rows == ["http://cdn.test/", "http://cdn.test/in", "http://shop.test/", "http://shop.test/2"]
        assert (private, "private_address" in messages) == ([], True)
        skipped = sorted((row["url"], row["reason"]) for row in table("skipped.csv") if row["reason"] != "scope")
        assert skipped == [("http://10.1.2.3/link", "private_address"), ("http://inner.test/via/in", "private_address")]


@pytest.mark.parametrize("start", ["sites.txt", "http://shop.test/"])
def test_a_private_site_and_a_crawl_of_urls_check_such_links(crawl, start):
    write("sites.txt", ["http://wiki.test/"])
    assert crawl(f"{start} --check-external --ignore-robots")[1] == ["10.1.2.3/link", "inner.test/via/in"]
