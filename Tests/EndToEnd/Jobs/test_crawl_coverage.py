"""A crawl reaches every page, or says which it has left out."""

import json
import pathlib
import signal
import subprocess
import sys
import urllib.parse

import pytest
from harness import PROGRAM, Site, finish, ignareo, results, self_signed, start, table, write
from namespaces import Processes
from test_crawl import HTML, Tree, crawl, moved, page, site_of

TOKEN = "9f86d081884c7d659a2feaa0c55ad01"


def warnings(summary):
    return {code: entry["example"] for code, entry in summary["summary"].get("warnings", {}).items()}


def listed(name, site):
    rows = [tuple(row[key].removeprefix(site.url) for key in ("url", "reason", "referrer")) for row in table(name)]
    return sorted(rows)


@pytest.fixture(params=["embedded", "cluster"])
def where(request, cluster):
    return ["--coordinator", cluster(nodes=2).url] if request.param == "cluster" else []


def test_skipped_lists_each_url_without_a_row_once(where):
    everywhere = "/private", "http://b.example/", "/x.zip"
    pages = {
        "/robots.txt": (200, "User-agent: *\nDisallow: /private"),
        "/": page(*everywhere, "/a?utm_source=x", f"/?sid={TOKEN}", "/old", text="<a href=/b rel=nofollow>"),
        "/a?utm_source=x": page(*everywhere, "/a", "/b"),
        "/b": page("/a", "/c/c/c/c/c", "/a?utm_source=x"),
        "/old": moved("/private/2"),
    }
    site = site_of(pages)
    rows, _ = crawl(site, "--exclude", "zip", "--skipped", "skipped.csv", *where)
    assert sorted(rows) == ["/", "/a?utm_source=x", "/b", "/old"]
    assert not any("crawl_links" in row["value"] for row in rows.values())
    assert listed("skipped.csv", site) == [
        (f"/?sid={TOKEN}", "duplicate", "/"),
        ("/a", "duplicate", "/a?utm_source=x"),
        ("/c/c/c/c/c", "repeating_path", "/b"),
        ("/private", "robots", "/"),
        ("/private/2", "robots", "/old"),
        ("/x.zip", "excluded", "/"),
        ("http://b.example/", "scope", "/"),
    ]


def test_without_the_flag_no_skipped_url_reaches_the_coordinator(cluster):
    started = cluster()
    crawl(site_of({"/": page("/a", "http://unlisted.example/")}), "--coordinator", started.url)
    assert not any(b"unlisted" in path.read_bytes() for path in pathlib.Path("data").rglob("*") if path.is_file())


@pytest.mark.parametrize("output", [[], ["--events"], ["--events", "--resume", "job"], ["-o", "out.csv"]])
@pytest.mark.parametrize("name", ["skipped.ndjson", "skipped.json"])
def test_urls_beyond_the_page_budget_are_listed_with_any_output(output, name):
    site = site_of({"/": page(*(f"/talk?sid={TOKEN}{n}" for n in range(5)))})
    done = ignareo("crawl", site.url, "--max-pages", 3, "--include", "sid=", "--skipped", name, *output)
    assert done.returncode == 0, done.stderr
    assert "crawl_links" not in done.stdout
    text = pathlib.Path(name).read_text()
    rows = json.loads(text) if name.endswith(".json") else [json.loads(line) for line in text.splitlines()]
    urls = [f"{site.url}/talk?sid={TOKEN}{n}" for n in (2, 3, 4)]
    assert rows == [{"url": url, "reason": "max_pages", "referrer": site.url + "/"} for url in urls]


def test_the_list_is_complete_after_an_interruption_and_a_kill():
    site = Tree(120)
    site.allowed = 0
    command = "crawl", site.url + "/0", "-o", "out.csv", "--limit", "4", "--exclude", "/1.[05]$", "--skipped", "s.csv"
    for count, sign in (40, signal.SIGINT), (70, signal.SIGKILL):
        process = start(*command)
        site.run_until(count)
        process.send_signal(sign)
        finish(process)
        assert {row["reason"] for row in table("s.csv")} <= {"excluded"}
    site.allowed = 1000
    assert ignareo(*command).returncode == 0
    assert listed("s.csv", site) == [(f"/{n}", "excluded", f"/{(n - 1) // 3}") for n in (100, 105, 110, 115)]


@pytest.mark.parametrize("first", [True, False])
def test_adding_or_dropping_the_flag_keeps_an_unfinished_crawl(first):
    site = Tree(40)
    site.allowed = 0
    command, flag = ("crawl", site.url + "/0", "-o", "out.ndjson", "--limit", 2), ("--skipped", "s.csv")
    process = start(*command, *flag * first)
    site.run_until(20)
    process.send_signal(signal.SIGINT)
    finish(process)
    site.allowed = 1000
    done = ignareo(*command, *flag * (not first))
    text = pathlib.Path("out.ndjson").read_text()
    assert (done.returncode, len(results(text)), site.paths().count("/0")) == (0, 40, 1), done.stderr
    assert ("crawl_links" in text, "began without it" in done.stdout + done.stderr) == (False, not first)


def test_merged_pages_warn_and_the_advice_works():
    site = site_of({"/": page(*(f"/talk?session_id={TOKEN}{n}" for n in range(3)), "/talk?session_id=7")})
    rows, summary = crawl(site)
    assert (len(rows), "'session_id=' to --include" in warnings(summary)["merged_urls"]) == (3, True)
    rows, summary = crawl(site, "--include", "session_id=")
    assert (len(rows), warnings(summary)) == (5, {})


@pytest.mark.parametrize("charset", ["gbk", "shift_jis", "euc-jp", "big5", "utf-8"])
@pytest.mark.parametrize("declared", ["header", "meta", "references"])
def test_a_query_is_sent_and_matched_in_the_pages_charset(charset, declared):
    escaped = urllib.parse.quote("特殊", encoding=charset)
    text = f'<meta charset={charset}><a href="/茶?q=茶#茶"></a><a href="?q=特殊"></a><a href="/2?q={escaped}"></a>'
    body = text.encode("ascii", "xmlcharrefreplace") if declared == "references" else text.encode(charset)
    site = site_of(
        {"/": (200, body, {"Content-Type": f"text/html; charset={charset}"} if declared == "header" else HTML)}
    )
    _, summary = crawl(site, "--exclude", "特殊", "--ignore-robots")
    assert urllib.parse.unquote_to_bytes(site.paths()[1]) == "/茶?q=".encode() + "茶".encode(charset)
    assert (len(site.requests), summary["skipped"]) == (2, {"excluded": 2})


def test_the_next_link_of_a_listing_keeps_the_pages_charset_too():
    first = '<a class=next href="?q=绿茶&amp;p=2">'.encode("gbk")
    site = Site(
        lambda request: (200, first if request.path == "/" else "end", {"Content-Type": "text/html; charset=gbk"})
    )
    done = ignareo("run", site.url + "/", "--extract", "more=a.next::attr(href)", "--next", "/more")
    assert (done.returncode, site.paths()) == (0, ["/", "/?q=%C2%CC%B2%E8&p=2"]), done.stderr


def web(script):
    """A proxy that plays all hosts, and the flags that use it."""
    proxy = Site(lambda request: script(urllib.parse.urlsplit(request.path)))
    return proxy, ["--proxy", proxy.url]


def crawl_web(*words):
    done = ignareo("crawl", *words, "-o", "out.ndjson", "--json")
    rows = {row["id"]: row for row in results(pathlib.Path("out.ndjson").read_text())}
    return done.returncode, rows, json.loads(done.stdout)


@pytest.mark.parametrize("robots_moves", [True, False])
def test_the_scope_follows_each_start_url_to_www_without_credentials(robots_moves, where):
    def script(url):
        if not url.netloc.startswith("www."):
            is_missing = url.path != "/docs/" and not robots_moves
            return (200, "") if is_missing else moved(f"http://www.{url.netloc}{url.path}")
        return {
            "/robots.txt": (200, f"User-agent: *\nDisallow: /docs/private\nSitemap: http://{url.netloc}/map.txt"),
            "/map.txt": (200, f"http://{url.netloc}/docs/unlinked"),
            "/docs/": page("a", "private", "/shop"),
            "/docs/a": page("b"),
        }.get(url.path, page())

    proxy, flags = web(script)
    starts = [f"http://{name}.test/docs/" for name in "abcdef"]
    code, rows, summary = crawl_web(*starts, "--within", "/docs/", "--sitemap", "-H", "Cookie: s=1", *flags, *where)
    pages = [url.replace("//", "//www.") + name for url in starts for name in ("", "a", "b", "unlinked")]
    assert (code, sorted(rows), summary["skipped"]) == (0, sorted(starts + pages), {"robots": 6, "scope": 6})
    assert all(("cookie" in request.headers) != ("//www." in request.path) for request in proxy.requests)
    assert proxy.paths().count("http://www.a.test/robots.txt") == 1
    assert "without the credentials" in warnings(summary)["headers_withheld"]


def test_the_scope_and_the_credentials_follow_to_https():
    pages = {"/robots.txt": (200, "User-agent: *\nCrawl-delay: 0.01"), "/": page("a.html", "logout"), "/a.html": page()}
    secure = Site(lambda request: pages[request.path], tls=self_signed())
    plain = site_of({"/": moved(secure.url)})
    rows, summary = crawl(plain, "--arg", "verify_tls=false", "-H", "Cookie: s=1", "--save", "copy/")
    assert (secure.paths(), summary["skipped"]) == (["/robots.txt", "/", "/a.html"], {"action": 1})
    assert all(request.headers["cookie"] == "s=1" for request in secure.requests)
    assert rows[secure.url + "/a.html"]["value"]["path"] == "a.html"


@pytest.mark.parametrize(("robots", "fix"), [((200, "User-agent: *\nDisallow: /"), "disallows"), (500, "unreachable")])
def test_the_robots_txt_of_www_is_obeyed(robots, fix):
    responses = {"http://a.test/": moved("http://www.a.test/"), "http://www.a.test/robots.txt": robots}
    proxy, flags = web(lambda url: responses.get(url.geturl(), 404))
    code, rows, _ = crawl_web("http://a.test/", "--attempts", 1, *flags)
    assert (code, fix in rows["http://www.a.test/"]["error"]["message"]) == (1, True)
    assert "http://www.a.test/" not in proxy.paths()


def test_pages_that_meet_www_before_the_start_url_does_are_not_lost():
    """The start URL of late.test responds only after both have met its alias: a sitemap's page, and another site."""
    responses = {
        "http://late.test/robots.txt": (200, "Sitemap: http://late.test/map.txt"),
        "http://late.test/map.txt": (200, "http://late.test/listed"),
        "http://late.test/listed": moved("http://www.late.test/listed"),
        "http://late.test/": moved("http://www.late.test/"),
        "http://blog.test/": page("http://www.late.test/"),
        "http://www.late.test/": page("a"),
        "http://www.late.test/listed": page("b"),
    }

    async def script(request):
        if {"http://late.test/listed", "http://www.late.test/"} <= set(proxy.paths()):
            proxy.gate.set()
        if request.path == "http://late.test/":
            await proxy.gate.wait()
        return responses.get(request.path, (200, ""))

    proxy = Site(script)
    flags = "--sitemap", "--check-external", "--limit", "none", "--proxy", proxy.url, "--skipped", "s.csv"
    code, rows, _ = crawl_web("http://blog.test/", "http://late.test/", *flags)
    assert (code, table("s.csv")) == (0, [])
    assert {"http://www.late.test/a", "http://www.late.test/b"} <= set(rows)


def test_only_a_start_url_moves_the_scope():
    responses = {"/": page("old"), "/sitemap.xml": (200, "http://a.test/listed"), "/robots.txt": 404}
    _, flags = web(lambda url: responses.get(url.path, moved(f"http://www.a.test{url.path}")))
    _, rows, summary = crawl_web("http://a.test/", "--sitemap", "--skipped", "s.csv", *flags)
    assert (len(rows), summary["total"], summary["skipped"]) == (3, 3, {"scope": 2})
    assert sorted(row["url"] for row in table("s.csv")) == ["http://www.a.test/listed", "http://www.a.test/old"]


def test_a_sitemap_on_another_origin_is_read_without_credentials():
    pages = {"/": page(), "/1": page()}
    site = site_of(pages)
    files = {"/map.txt": (200, f"{site.url}/1")}
    cdn = site_of(files)
    files["/index.xml"] = 200, f"<sitemapindex><sitemap><loc>{cdn.url}/map.txt</loc></sitemap></sitemapindex>"
    pages["/robots.txt"] = 200, f"Sitemap: {cdn.url}/index.xml"
    rows, _ = crawl(site, "--sitemap", "-H", "Cookie: s=1")
    assert (sorted(rows), cdn.paths()) == (["/", "/1"], ["/index.xml", "/map.txt"])
    assert not any("cookie" in request.headers for request in cdn.requests)


def test_the_target_rules_apply_to_sitemaps():
    cdn = Site(host="127.0.0.2")
    site = site_of({"/": page(), "/robots.txt": (200, f"Sitemap: {cdn.url}/map.xml")})
    rows, _ = crawl(site, "--sitemap", "--deny-target", "127.0.0.2")
    assert (rows[cdn.url + "/map.xml"]["error"]["code"], cdn.requests) == ("forbidden_target", [])


SERVER = """
import http.server
class Handler(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        print(self.headers["Host"], self.path, file=open("requests", "a"))
        if self.path != "/moved.xml":
            return super().do_GET()
        self.send_response(302)
        self.send_header("Location", "http://10.1.2.3/via-redirect.txt")
        self.end_headers()
server = http.server.ThreadingHTTPServer(("0.0.0.0", 80), Handler)
print(flush=True)
server.serve_forever()
"""


def test_a_public_site_gets_no_sitemap_from_a_private_address(request):
    processes = Processes()
    request.addfinalizer(processes.close)
    host = processes.machine("--net")
    write("hosts", ["203.0.113.1 shop.test", "203.0.113.2 cdn.test", "10.1.2.3 inner.test"])
    addresses = "203.0.113.1", "203.0.113.2", "10.1.2.3"
    host.shell(
        "mount --bind hosts /etc/hosts; ip link set lo up" + "".join(f"; ip addr add {a} dev lo" for a in addresses)
    )
    private = ["http://127.0.0.1/a.txt", "http://inner.test/a.txt", "http://[::ffff:10.1.2.3]/a.txt"]
    public = ["http://cdn.test/map.txt", "http://cdn.test/index.xml", "http://cdn.test/moved.xml"]
    write("robots.txt", [f"Sitemap: {url}" for url in private + public])
    write("index.xml", ["<sitemapindex><sitemap><loc>http://10.1.2.3/via-index.txt</loc></sitemap></sitemapindex>"])
    write("map.txt", ["http://shop.test/unlinked.html"])
    write("index.html", [])
    processes.start([*host.enter, sys.executable, "-c", SERVER], stderr=subprocess.DEVNULL)
    output = host.shell(f"{PROGRAM} crawl http://shop.test/ --sitemap 2> /dev/null || true")
    codes = {row["id"]: row.get("error", {}).get("code") for row in results(output)}
    assert [codes.pop(f"http://shop.test/{name}") for name in ("", "unlinked.html")] == [None, None]
    assert list(codes.values()) == ["forbidden_target"] * 5
    assert {line.split()[0] for line in pathlib.Path("requests").read_text().splitlines()} == {"shop.test", "cdn.test"}


def test_external_redirects_are_followed_to_their_end():
    responses = {
        "/gone": moved("/gone/2"),
        "/gone/2": moved("/gone/3"),
        "/alive": moved("/alive/2"),
        "/alive/2": page("/further"),
        "/loop": moved("/a"),
        "/a": moved("/a/"),
        "/a/": moved("/a"),
        "/broken": moved("http://[bad"),
        **{f"/hop/{n}": moved(f"/hop/{n + 1}") for n in range(20)},
        "/cookie": (302, "", {"Location": "/cookie", "Set-Cookie": "seen=1"}),
    }
    other = site_of(responses)
    links = [other.url + path for path in ("/gone", "/alive", "/loop", "/cookie", "/back", "/broken", "/hop/0")]
    site = site_of({"/": page(*links), "/hidden": page("/deeper"), "/deeper": page()})
    responses["/back"] = moved(site.url + "/hidden")
    rows, summary = crawl(site, "--check-external", "--arg", "expect_status=<400")
    dead = {url.removeprefix(other.url): row["meta"]["referrer"] for url, row in rows.items() if row["status"] != "ok"}
    assert dead == dict.fromkeys(["/gone/3", "/a/", "/broken", "/hop/10"], site.url + "/")
    assert ("/deeper" in rows, "/further" in other.paths(), list(warnings(summary))) == (True, False, ["redirect_loop"])


@pytest.mark.parametrize(
    ("pages", "flags", "expected"),
    [
        ({"/": page(text="Tea")}, [], {"one_page": "--sitemap"}),
        ({"/": moved("/en"), "/en": page("http://b.example/")}, [], {"one_page": "scope: 1"}),
        ({"/": page(text="<div id=root></div><script src=a.js></script>")}, [], {"script_page": "/", "one_page": ""}),
        ({"/": page("app"), "/app": page(text="<script></script>")}, ["--extract", "a=h1"], {"script_page": "/app"}),
        ({"/": page("app"), "/app": page(text="<script></script>")}, [], {"script_page": "guides/browser.md"}),
        ({"/": page("a", "b/b/b/b")}, [], {"traps": "--include"}),
        ({"/": page("a")}, ["--depth", 0], {}),
        ({"/": page("a")}, ["--max-pages", 1], {}),
        ({"/": page("a"), "/a": page(text="Tea<script></script>")}, [], {}),
        ({}, [], {}),
    ],
)
def test_a_doubtful_crawl_warns(pages, flags, expected):
    found = warnings(crawl(site_of(pages), *flags)[1])
    found.pop("no_match", None)
    assert set(found) == set(expected)
    assert all(text in found[code] for code, text in expected.items())


@pytest.mark.parametrize("output", [[], ["-o", "out.csv"], ["--events"], ["--events", "--resume", "job"]])
def test_one_page_can_fail_the_crawl(output):
    done = ignareo("crawl", site_of({"/": page()}).url, "--fail-if", "warnings>0", *output)
    assert (done.returncode, "only one page" in done.stdout + done.stderr) == (1, True)
    assert done.stdout.count('"code":"one_page"') == ("--events" in output)


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["--include", "("], "flag --include: '(' is not a valid regular expression"),
        (["--skipped", "a.csv", "-o", "./a.csv"], "needs a file of its own"),
        (["--skipped", "a.xlsx"], "use .csv"),
        (["--skipped", "missing/a.csv"], "cannot be written"),
    ],
)
def test_a_mistake_is_refused_before_anything_is_sent(flags, message):
    site = Site()
    done = ignareo("crawl", site.url, *flags)
    assert (done.returncode, site.requests, message in done.stderr) == (2, [], True), done.stderr
