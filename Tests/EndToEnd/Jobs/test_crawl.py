"""`ignareo crawl`, checked at the server."""

import collections
import gzip
import itertools
import json
import os
import pathlib
import random
import signal

import pytest
from harness import Site, finish, ignareo, results, start, table

HTML = {"Content-Type": "text/html"}
KILLS = int(os.environ.get("CRAWL_KILLS", "2"))


def page(*links, text=""):
    return 200, text + "".join(f'<a href="{link}">x</a>' for link in links), HTML


def moved(location):
    return 301, "", {"Location": location}


def site_of(pages):
    return Site(lambda request: pages.get(request.path, 404))


def crawl(site, *flags, path="/", env=None):
    """The results by path, and the summary."""
    done = ignareo("crawl", site.url + path, "-o", "out.ndjson", "--json", *flags, env=env)
    assert done.stdout, done.stderr
    rows = results(pathlib.Path("out.ndjson").read_text())
    by_path = {row["id"].removeprefix(site.url): row for row in rows}
    summary = json.loads(done.stdout)
    assert len(by_path) == len(rows) == summary["total"]
    assert done.returncode == any(row["status"] != "ok" for row in rows)
    return by_path, summary


def test_each_url_has_one_row_and_one_request():
    outside = Site()
    pages = {
        "/robots.txt": moved("/rules"),
        "/rules": (200, "User-agent: *\nDisallow: /\nUser-agent: ignareo\nDisallow: /private"),
        "/": page(
            "a#top", "/old", "/private", "/x.zip", "/to-private", "/away", outside.url, "/tagged", text="<h1>Home</h1>"
        ),
        "/a": (
            200,
            "<h1>Чай</h1><base href=/d/><a href=ч></a><a href=../>".encode("cp1251"),
            {"Content-Type": "text/html; charset=cp1251"},
        ),
        "/old": moved("/new"),
        "/new": page(text="<a href=/ad rel=nofollow>"),
        "/to-private": moved("/private/2"),
        "/away": moved(outside.url + "/2"),
        "/tagged": (200, "<a href=/hidden>", {**HTML, "X-Robots-Tag": "nofollow"}),
    }
    site = site_of(pages)
    done = ignareo("crawl", site.url, "--exclude", r"\.zip$", "--extract", "title=h1::text", "-o", "out.csv", "--json")
    assert done.returncode == 0, done.stderr
    fields = "id", "value.status", "meta.depth", "meta.referrer", "value.location", "value.title"
    rows = sorted(tuple(row[field].removeprefix(site.url) for field in fields) for row in table("out.csv"))
    assert rows == [
        ("/", "200", "0", "", "", "Home"),
        ("/a", "200", "1", "/", "", "Чай"),
        ("/away", "301", "1", "/", outside.url + "/2", ""),
        ("/d/%D1%87", "404", "2", "/a", "", ""),
        ("/new", "200", "1", "/", "", ""),
        ("/old", "301", "1", "/", "/new", ""),
        ("/tagged", "200", "1", "/", "", ""),
        ("/to-private", "301", "1", "/", "/private/2", ""),
    ]
    assert sorted(site.paths()) == sorted([row[0] for row in rows] + ["/robots.txt", "/rules"])
    assert outside.requests == []
    assert all(request.headers["user-agent"].startswith("ignareo/") for request in site.requests)
    assert json.loads(done.stdout)["summary"]["counts"] == {"200": 4, "301": 3, "404": 1}
    assert json.loads(done.stdout)["skipped"] == {"robots": 2, "excluded": 1, "scope": 2, "nofollow": 2}


def test_credentials_stay_with_the_start_origin():
    outside = Site(lambda _: page("/further"))
    second = Site(lambda _: page(site.url + "/back"))
    links = second.url, outside.url + "/x", outside.url + "/?key=hunter22", "/?q={{$secret.KEY}}"
    site = site_of({"/robots.txt": moved(outside.url + "/rules"), "/": page(*links)})
    scope = "--within", site.url, "--within", second.url, "--check-external"
    credentials = "-H", "X-Key: {{$secret.KEY}}", "--secret", "KEY", "--arg", 'auth={"bearer":"b"}'
    rows, summary = crawl(site, *scope, *credentials, env={"KEY": "hunter22"})
    assert sorted(site.paths()) == ["/", "/?q={{$secret.KEY}}", "/back", "/robots.txt"]
    assert {(r.headers["x-key"], r.headers["authorization"]) for r in site.requests} == {("hunter22", "Bearer b")}
    assert (outside.paths(), second.paths()) == (["/rules", "/x"], ["/robots.txt", "/"])
    assert not any({"x-key", "authorization"} & set(request.headers) for request in outside.requests + second.requests)
    assert (rows[outside.url + "/x"]["value"]["status"], summary["skipped"]) == (200, {"secret": 1})


@pytest.mark.parametrize(
    ("pages", "requests", "fix"),
    [
        ({"/robots.txt": (200, "User-agent: *\nDisallow: /")}, ["/robots.txt"], "--ignore-robots"),
        ({"/robots.txt": 500}, ["/robots.txt"] * 2, "--ignore-robots"),
        ({"/": moved("https://www.example/")}, ["/robots.txt", "/"], "--within https://www.example/"),
        ({"/robots.txt": moved("/robots.txt")}, ["/robots.txt"] * 6 + ["/"], "404"),
    ],
)
def test_a_start_url_that_leads_nowhere_fails_with_the_fix(pages, requests, fix):
    site = site_of(pages)
    rows, _ = crawl(site, "--attempts", "2")
    assert (list(rows), site.paths()) == (["/"], requests)
    assert fix in rows["/"]["error"]["message"]


def test_depth_and_the_page_budget():
    site = Site(lambda request: page(*(request.path.rstrip("/") + "/" + name for name in "ab")))
    rows, summary = crawl(site, "--depth", "2", "--ignore-robots")
    assert (len(rows), len(site.requests), summary["skipped"]) == (7, 7, {"depth": 8})
    rows, summary = crawl(site, "--max-pages", "5", "--ignore-robots")
    assert (len(rows), len(site.requests), summary["skipped"]) == (5, 12, {"max_pages": 6})


def test_sitemaps_are_read_and_only_a_broken_one_is_listed():
    pages = {"/": page(), "/1": page(), "/2": page()}
    site = site_of(pages)
    index = "".join(f"<sitemap><loc>{site.url}/{name}</loc></sitemap>" for name in ("a.gz", "b.txt", "c.xml"))
    pages["/robots.txt"] = 200, f"User-agent: *\nDisallow: /3\nSitemap: {site.url}/index.xml"
    pages["/index.xml"] = 200, f"<sitemapindex>{index}</sitemapindex>"
    pages["/a.gz"] = 200, gzip.compress(f"<urlset><url><loc>{site.url}/1</loc></url></urlset>".encode())
    pages["/b.txt"], pages["/c.xml"] = (200, f"{site.url}/2\n{site.url}/3\n"), page(text="<html>")
    rows, summary = crawl(site, "--sitemap")
    assert {path: row["status"] for path, row in rows.items()} == {"/": "ok", "/1": "ok", "/2": "ok", "/c.xml": "error"}
    assert (rows["/1"]["meta"]["referrer"], summary["skipped"]) == (site.url + "/a.gz", {"robots": 1})


def test_traps_end():
    sessions = itertools.count(10**9)

    def script(request):
        if request.path.startswith("/calendar/"):
            return page(f"/calendar/{int(request.path.split('/')[2]) - 1}/01")
        if request.path.startswith("/hop/"):
            return moved(f"/hop/{int(request.path[5:]) + 1}")
        return page("loop/", "/calendar/1995/01", f"/?sid={next(sessions)}", "/hop/0")

    rows, summary = crawl(Site(script))
    assert (len(rows), summary["skipped"]) == (4 + 6 + 11, {"repeating_path": 1, "calendar": 1, "redirects": 1})


def test_a_link_that_redirects_to_itself_is_an_error():
    rows, _ = crawl(site_of({"/": page("self"), "/self": moved("/self")}))
    assert "in a loop" in rows["/self"]["error"]["message"]


def test_a_binary_costs_its_headers_and_a_long_page_is_cut():
    # The video's body never comes, so a crawl that waited for it would not end.
    video = 200, "", {"Content-Type": "video/mp4", "Content-Length": 10**10}
    long = 200, "<a href=/video>" + "<p>filler" * 200_000 + "<a href=/last>", HTML
    site = site_of({"/": long, "/video": video})
    rows, _ = crawl(site)
    assert (sorted(rows), rows["/video"]["value"]["content_type"]) == (["/", "/last", "/video"], "video/mp4")
    rows, _ = crawl(site, "--arg", "max_body_bytes=1000")
    assert (sorted(rows), rows["/"]["value"]["truncated"]) == (["/", "/video"], True)


def test_a_site_is_saved_as_a_tree():
    pages = {"/": page("a", "a/b.html", "gone"), "/a": page(), "/a/b.html": page("c.bin"), "/a/c.bin": (200, "\0")}
    rows, _ = crawl(site_of(pages), "--save", "site/")
    saved = {path: row["value"]["path"] for path, row in rows.items()}
    assert (saved.pop("/gone"), saved["/a/b.html"], saved["/a/c.bin"]) == (None, "a/b.html", "a/c.bin")
    assert {path: pathlib.Path("site", name).read_text() for path, name in saved.items()} == {
        path: response[1] for path, response in pages.items()
    }


def test_crawl_delay_holds_over_a_cluster_that_fetches_robots_once(cluster):
    site = site_of({"/robots.txt": (200, "User-agent: *\nCrawl-delay: 0.1"), "/": page(*range(6))})
    started = cluster(nodes=3)
    rows, summary = crawl(site, "--coordinator", started.url, "--limit", "none")
    assert (len(rows), site.paths().count("/robots.txt")) == (7, 1)
    # The first page went out after robots.txt had been received, so no delay on the way can shorten this.
    assert site.requests[-1].at - site.requests[0].at >= 0.4
    task = json.loads(started.call(f"/batches/{summary['id']}/tasks/7")[1])["task"]
    assert task["limit"] == {"rate_per_s": 10}


def test_retry_failed_continues_behind_the_failed_page():
    pages = {"/": page("a", "b"), "/a": 500, "/b": page()}
    site = site_of(pages)
    assert crawl(site, "--attempts", "1")[0]["/a"]["error"]["http"]["status"] == 500
    pages["/a"] = page("b", "c")
    assert ignareo("crawl", site.url + "/", "-o", "out.ndjson", "--retry-failed").returncode == 0
    assert site.paths()[4:] == ["/a", "/c"]
    assert sorted(row["id"][-1] for row in results(pathlib.Path("out.ndjson").read_text())) == list("/abc")


class Tree(Site):
    """Page N links to 3N+1 to 3N+3 and back. Requests beyond `allowed` wait, so that a kill meets a running crawl."""

    def __init__(self, size):
        super().__init__(self.respond)
        self.size, self.allowed, self.held = size, size * 100, []

    async def respond(self, request):
        while len(set(self.paths())) > self.allowed:
            self.held.append(self.loop.create_future())
            await self.held[-1]
        if request.path == "/robots.txt":
            return 404
        number = int(request.path[1:])
        return page(0, number // 3 and (number - 1) // 3, *range(3 * number + 1, min(3 * number + 4, self.size)))

    def run_until(self, count):
        def release():
            self.allowed = count
            while self.held:
                self.held.pop().set_result(None)

        self.loop.call_soon_threadsafe(release)
        with self.changed:
            assert self.changed.wait_for(lambda: len(set(self.paths())) > min(count, self.size), 90)

    def expected(self):
        depths = collections.defaultdict(int)
        for number in range(1, self.size):
            depths[number] = depths[(number - 1) // 3] + 1
        referrers = [""] + [f"{self.url}/{(number - 1) // 3}" for number in range(1, self.size)]
        return sorted((f"{self.url}/{n}", "200", str(depths[n]), referrers[n]) for n in range(self.size))


def rows_of(name):
    return sorted((row["id"], row["value.status"], row["meta.depth"], row["meta.referrer"]) for row in table(name))


def test_an_interrupted_and_a_killed_crawl_resume():
    site = Tree(120)
    site.allowed = 0
    command = "crawl", site.url + "/0", "-o", "out.csv", "--limit", "4"
    for count, sign in (30, signal.SIGINT), (70, signal.SIGKILL):
        process = start(*command)
        site.run_until(count)
        process.send_signal(sign)
        assert finish(process).returncode in (130, -9)
    process = start(*command)
    site.run_until(1000)
    assert finish(process).returncode == 0
    assert (rows_of("out.csv"), site.paths().count("/robots.txt")) == (site.expected(), 1)


def test_kills_of_nodes_and_coordinator_change_no_row(cluster):
    site, started, chance = Tree(40 * (KILLS + 1)), cluster(nodes=0), random.Random(1)
    site.allowed = 0
    nodes = [started.member("node", "--join", started.gossip, "--name", name) for name in "ab"]
    flags = "--coordinator", started.url, "--attempts", "100", "--limit", "8"
    process = start("crawl", site.url + "/0", "-o", "out.csv", *flags)
    for kill in range(KILLS):
        site.run_until(40 * kill + chance.randrange(15, 40))
        if kill % 2:
            started.restart_coordinator()
            continue
        index = chance.randrange(2)
        node, ready = nodes[index]
        node.kill()
        node.wait()
        addresses = {"http": ready["http"], "gossip": ready["gossip"]}
        nodes[index] = started.member("node", "--join", started.gossip, "--name", "ab"[index], **addresses)
    site.run_until(10**6)
    done = finish(process)
    assert done.returncode == 0, done.stderr
    assert (rows_of("out.csv"), site.paths().count("/robots.txt")) == (site.expected(), 1)


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["--exclude", "("], "flag --exclude: '(' is not a valid regular expression"),
        (["--within", "docs"], "flag --within: 'docs' must be a URL or path prefix"),
        (["--save", "page.html"], "needs a directory"),
        (["--extract", "location=h1"], "page_location"),
        (["--arg", "method=POST"], "must be GET"),
        (["docs.example"], "is not a URL"),
    ],
)
def test_a_mistake_is_refused_before_anything_is_sent(flags, message):
    site = Site()
    done = ignareo("crawl", site.url, *flags)
    assert (done.returncode, site.requests) == (2, [])
    assert message in done.stderr
