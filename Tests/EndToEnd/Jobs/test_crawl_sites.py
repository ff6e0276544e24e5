"""`ignareo crawl FILE` and `--max-pages-per-site`, checked at the server.

One mock is the proxy for all hosts, so that they can have names.
"""

import asyncio
import collections
import json
import pathlib
import signal
import socket
import threading
import urllib.parse

import pytest
from harness import Site, finish, ignareo, results, start, table, write
from test_crawl import HTML, moved, page

WIDE = [f"/p{n}" for n in range(30)]


class Web(Site):
    """`script(host, path, request)` may return None for a 404. It is not asked for robots.txt unless `has_robots`."""

    def __init__(self, script, has_robots=False):
        self.asked = []
        super().__init__(self.respond)
        self.pages, self.has_robots = script, has_robots
        self.flags = "--proxy", self.url

    def respond(self, request):
        url = urllib.parse.urlsplit(request.path)
        self.asked.append((url.netloc, url.path))
        is_scripted = self.has_robots or url.path != "/robots.txt"
        return (is_scripted and self.pages(url.netloc, url.path, request)) or 404

    def paths_of(self, host):
        return sorted(path for asked, path in self.asked if asked == host)


def crawl(web, lines, *flags, name="sites.txt"):
    """The results, the summary and the process. A list of lines is written to a file, and a tuple has operands."""
    operands = lines if isinstance(lines, tuple) else [write(name, lines)]
    done = ignareo("crawl", *operands, *web.flags, "-o", "out.ndjson", "--json", *flags)
    assert done.stdout, done.stderr
    rows, summary = results(pathlib.Path("out.ndjson").read_text()), json.loads(done.stdout)
    assert summary["total"] == len(rows)
    assert done.returncode == any(row["status"] != "ok" for row in rows), done.stderr
    return rows, summary, done


def pages_by_site(rows):
    return collections.Counter(row["meta"]["site"] for row in rows if row.get("value", {}).get("status") == 200)


def ids(rows):
    return sorted(row["id"] for row in rows)


@pytest.fixture(params=["embedded", "cluster"])
def where(request):
    return ["--coordinator", request.getfixturevalue("shared_cluster").url] if request.param == "cluster" else []


def test_each_row_is_a_site_with_its_own_scope_and_rules(where):
    def script(host, path, _):
        if path == "/robots.txt":
            return 200, f"User-agent: *\nDisallow: /{host[0]}"
        return page("/a", "/b", "http://a.test/linked", "http://b.test/linked", text=f"<title>{host}</title>")

    web = Web(script, has_robots=True)
    write("sites.csv", ["rank,domain", "1,a.test", "2,http://B.test/"])
    done = ignareo(
        "crawl", "sites.csv", *web.flags, "--exclude", "b.test/l", "--extract=title=title", "-o", "o.csv", *where
    )
    assert done.returncode == 0, done.stderr
    assert sorted((row["meta.site"], row["id"], row["value.title"]) for row in table("o.csv")) == [
        ("a.test", "http://a.test/", "a.test"),
        ("a.test", "http://a.test/b", "a.test"),
        ("a.test", "http://a.test/linked", "a.test"),
        ("http://B.test/", "http://b.test/", "b.test"),
        ("http://B.test/", "http://b.test/a", "b.test"),
    ]
    assert web.paths_of("b.test") == ["/", "/a", "/robots.txt"]


def test_more_than_a_hundred_sites_each_get_their_quota(where):
    sizes = {f"s{n}.test": [0, 2, 6, 30][n % 4] for n in range(120)}
    web = Web(lambda host, path, _: page(*WIDE[: sizes[host]], "http://s0.test/other"))
    rows, summary, _ = crawl(web, sizes, "--max-pages-per-site", 5, *where)
    assert pages_by_site(rows) == {host: min(5, size + 1) + (host == "s0.test") for host, size in sizes.items()}
    assert len(web.asked) == len(set(web.asked)) == len(rows) + len(sizes)
    assert summary["added"] == len(rows)
    assert "rows_left_out" not in summary["summary"]["warnings"]
    assert summary["skipped"]["max_pages_per_site"] == 30 * (2 + 26)


def test_the_quota_is_exact_when_pages_are_found_one_level_at_a_time():
    web = Web(lambda _, path, __: page("/", *(f"{path}{letter}" for letter in "abc")))
    for flags in [], ["--depth", 9]:
        rows, _, _ = crawl(web, ["a.test", "b.test"], "--max-pages-per-site", 17, *flags)
        assert pages_by_site(rows) == {"a.test": 17, "b.test": 17}


def to_www(host, path, _):
    if not host.startswith("www."):
        return moved(f"http://www.{host}{path}")
    return {"/": moved("/en/"), "/robots.txt": None}.get(path, page("/", *WIDE))


@pytest.mark.parametrize("has_robots", [False, True])
@pytest.mark.parametrize("sites", [["a.test", "b.test"], ("http://a.test/", "http://b.test/")], ids=["file", "urls"])
def test_the_redirects_of_a_start_url_use_no_quota(sites, has_robots):
    web = Web(to_www, has_robots)
    rows, _, _ = crawl(web, sites, "--max-pages-per-site", 4)
    statuses = collections.Counter((row["id"].split("/")[2], row["value"]["status"]) for row in rows)
    assert statuses == {
        **{(host, 301): 1 for host in ("a.test", "b.test", "www.a.test", "www.b.test")},
        **{(host, 200): 4 for host in ("www.a.test", "www.b.test")},
    }
    assert len(web.asked) == len(set(web.asked))


def test_rows_of_one_host_share_its_quota_and_pages():
    web = Web(lambda *_: page(*WIDE))
    rows, _, _ = crawl(web, ["a.test", "a.test/p1", "www.a.test", "a.test", "a.test:81"], "--max-pages-per-site", 6)
    assert collections.Counter(":81" in row["id"] for row in rows) == {False: 6, True: 6}
    assert len(web.asked) == len(set(web.asked))


@pytest.mark.parametrize("has_robots", [False, True])
@pytest.mark.parametrize("rows", [["a.test", "www.a.test"], ["www.a.test", "www.a.test/en/"]])
def test_a_row_that_redirects_to_another_row_costs_no_page(rows, has_robots):
    async def script(host, path, request):
        # No request shows when the coordinator has stored the redirect.
        while path in WIDE and (rows[0], "/") not in web.asked:
            await asyncio.sleep(0.01)
        await asyncio.sleep(0.3 * (path in WIDE))
        return to_www(host, path, request) or 404

    web = Web(script, has_robots)
    found, _, _ = crawl(web, rows, "--max-pages-per-site", 4)
    assert pages_by_site(found).total() == 4


def test_rows_that_a_shared_quota_leaves_out_are_counted():
    rows, summary, _ = crawl(Web(lambda *_: page()), [f"a.test/u{n}/" for n in range(5)], "--max-pages-per-site", 2)
    assert len(rows) == 2
    assert "no result for 3 start URLs" in summary["summary"]["warnings"]["rows_left_out"]["example"]


def test_url_operands_keep_their_shared_scope():
    web = Web(lambda host, path, _: page(*WIDE, f"http://b.test/from{path}") if host == "a.test" else page())
    rows, _, _ = crawl(web, ("http://a.test/", "http://b.test/"), "--max-pages-per-site", 3)
    assert collections.Counter(row["id"].split("/")[2] for row in rows) == {"a.test": 3, "b.test": 3}
    assert not any("site" in row["meta"] for row in rows)


def test_an_explicit_max_pages_applies_along_with_the_quota():
    web = Web(lambda *_: page(*WIDE))
    rows, _, _ = crawl(web, ["a.test", "b.test", "c.test"], "--max-pages-per-site", 5, "--max-pages", 7)
    assert len(rows) == 7


def test_dead_forbidden_and_moved_sites_get_one_failed_row_and_stop_nothing(where):
    kinds = {
        "denied": (lambda _: 403, "403"),
        "private": (lambda path: (200, "User-agent: *\nDisallow: /") if path == "/robots.txt" else page(), "disallows"),
        "broken": (lambda _: 500, "robots.txt is unreachable"),
        "moved": (lambda path: moved(f"http://new.test{path}"), "the site has moved"),
        "new": (lambda path: None if path == "/robots.txt" else page("/unwanted"), ""),
        "good": (lambda path: page("/a") if path in ("/", "/a") else None, ""),
    }
    web = Web(lambda host, path, _: kinds[host.split(".")[0]][0](path), has_robots=True)
    counts = {"denied": 60, "private": 3, "broken": 3, "moved": 3, "good": 2}
    hosts = [f"{kind}.s{n}.test" for kind, count in counts.items() for n in range(count)]
    rows, _, done = crawl(web, hosts, "--sitemap", "--attempts", 1, *where)
    failed = [row for row in rows if row["status"] != "ok"]
    assert sorted(row["meta"]["site"] for row in failed) == sorted(hosts[:-2])
    assert all(kinds[row["meta"]["site"].split(".")[0]][1] in row["error"]["message"] for row in failed)
    assert pages_by_site(rows) == dict.fromkeys(hosts[-2:], 2)
    assert set(web.paths_of("new.test")) == {"/robots.txt"}
    assert len(done.stderr.splitlines()) < 10


def test_sites_that_refuse_connections_fail_without_waiting_for_an_outage_to_end():
    site = Site(lambda request: page("/a") if request.path != "/robots.txt" else 404)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        dead = [f"127.0.1.{n}:{closed.getsockname()[1]}" for n in range(1, 61)]
        done = ignareo("crawl", write("sites.txt", [*dead, site.url]), "-o", "out.csv")
    assert done.returncode == 1
    expected = {**{(host, "connect"): 1 for host in dead}, (site.url, ""): 2}
    assert collections.Counter((row["meta.site"], row["error.code"]) for row in table("out.csv")) == expected


@pytest.mark.parametrize("has_robots", [False, True])
def test_a_site_that_asks_for_a_long_wait_fails_at_once(has_robots):
    web = Web(lambda *_: (429, "", {"Retry-After": "3600"}), has_robots)
    [row], _, _ = crawl(web, ["a.test"])
    assert "asks to wait 3600 s" in row["error"]["message"]
    assert len(web.asked) == 2 - has_robots


def test_only_new_applies_a_new_flag_to_the_new_rows_and_counts_only_their_pages():
    web = Web(lambda host, path, _: (200, f"http://{host}/listed") if path == "/sitemap.xml" else page())
    flags = *web.flags, "--only-new", "-o", "out.csv"
    assert ignareo("crawl", write("sites.txt", ["a.test"]), *flags).returncode == 0
    done = ignareo("crawl", write("sites.txt", ["a.test", "b.test"]), *flags, "--sitemap")
    assert done.returncode == 0 and "2 tasks" in done.stdout and "(none)" not in done.stdout, done
    assert ids(table("out.csv")) == ["http://a.test/", "http://b.test/", "http://b.test/listed"]


def test_the_user_learns_that_credentials_go_to_every_site():
    _, _, done = crawl(Web(lambda *_: page()), ["a.test"], "-u", "ann:hunter2")
    assert "go to every site of the file" in done.stderr


def test_a_quota_bounds_the_requests_for_sitemaps():
    def script(host, path, _):
        if path == "/sitemap.xml":
            entries = "".join(f"<sitemap><loc>http://{host}/{n}.txt</loc></sitemap>" for n in range(150))
            return 200, f"<sitemapindex>{entries}</sitemapindex>"
        if path.endswith(".txt"):
            return 200, f"http://{host}/only" * (path == "/50.txt")
        return page(*WIDE) if host == "full.test" else page()

    web = Web(script)
    rows, _, _ = crawl(web, ["full.test", "a.test"], "--sitemap", "--max-pages-per-site", 3)
    assert pages_by_site(rows) == {"full.test": 3, "a.test": 2}
    assert "/sitemap.xml" not in web.paths_of("full.test")
    assert sum(path.endswith((".txt", ".xml")) for path in web.paths_of("a.test")) == 1 + 3 + 100


def test_warnings_are_counted():
    shell = 200, "<script src=app.js></script><div id=root></div>", HTML
    web = Web(lambda host, path, _: page("/a") if host == "s0.test" else shell)
    _, summary, done = crawl(web, [f"s{n}.test" for n in range(21)])
    warnings = summary["summary"]["warnings"]
    assert warnings["script_page"]["count"] == 20
    assert "20 of 21 sites" in warnings["one_page"]["example"]
    assert len(done.stderr.splitlines()) < 6


def with_session(host, path, request):
    if path == "/":
        return 200, page(*WIDE[:6])[1], {**HTML, "Set-Cookie": f"{host[0]}=1; Domain=shops.test"}
    return page() if request.headers.get("cookie") == f"{host[0]}=1" else 403


def test_each_site_has_its_own_cookies(where):
    rows, _, _ = crawl(Web(with_session), ["a.shops.test", "b.shops.test"], *where)
    assert pages_by_site(rows) == {"a.shops.test": 7, "b.shops.test": 7}


class Held(Web):
    """Responds only to so many requests."""

    def __init__(self, script, allowed, **options):
        self.allowed, self.is_holding = allowed, threading.Event()
        super().__init__(script, **options)

    async def respond(self, request):
        number, response = len(self.asked), Web.respond(self, request)
        while number >= self.allowed:
            self.is_holding.set()
            await asyncio.sleep(0.01)
        return response

    def interrupt(self, process, sign):
        assert self.is_holding.wait(60)
        process.send_signal(sign)
        finish(process)
        self.allowed = float("inf")


def test_a_new_process_gets_the_alias_the_rules_and_the_cookies_of_a_site():
    def script(host, path, request):
        if not host.startswith("www."):
            return moved(f"http://www.{host}{path}")
        if path == "/robots.txt":
            return 200, "User-agent: *\nDisallow: /private"
        response = with_session(host, path, request)
        return page("/private", "/deep") if response == page() else response

    web = Held(script, allowed=4, has_robots=True)
    command = "crawl", write("sites.txt", ["shops.test"]), *web.flags, "-o", "out.csv"
    web.interrupt(start(*command), signal.SIGKILL)
    assert ignareo(*command).returncode == 0
    assert sorted(row["id"].removeprefix("http://www.shops.test") for row in table("out.csv")) == sorted(
        ["http://shops.test/", "/", "/deep", *WIDE[:6]]
    )
    assert web.paths_of("shops.test").count("/robots.txt") == 2


@pytest.mark.parametrize("allowed", [60, 200])
def test_the_quota_is_exact_after_a_kill(allowed):
    web = Held(lambda _, path, __: page(*(f"{path}{letter}" for letter in "abc")), allowed)
    hosts = [f"s{n}.test" for n in range(30)]
    command = "crawl", write("sites.txt", hosts), *web.flags, "--max-pages-per-site", 10, "-o", "out.csv"
    web.interrupt(start(*command), signal.SIGKILL)
    done = ignareo(*command)
    assert done.returncode == 0 and "resuming" in done.stderr, done.stderr
    rows = table("out.csv")
    assert collections.Counter(row["meta.site"] for row in rows) == dict.fromkeys(hosts, 10)
    assert {f"http://{host}{path}" for host, path in web.asked if path != "/robots.txt"} == {row["id"] for row in rows}


def test_a_rerun_with_new_rows_and_filters_applies_them_to_the_queued_pages():
    web = Held(lambda _, path, __: page(*WIDE[:4]), allowed=2)
    flags = *web.flags, "--limit", 1, "-o", "out.csv"
    web.interrupt(start("crawl", write("sites.txt", ["a.test"]), *flags), signal.SIGINT)
    done = ignareo("crawl", write("sites.txt", ["a.test", "b.test"]), *flags, "--exclude", "p3")
    assert done.returncode == 0, done.stderr
    assert collections.Counter(row["meta.site"] for row in table("out.csv")) == {"a.test": 4, "b.test": 4}
    assert not any(path == "/p3" for _, path in web.asked)


def test_retry_failed_crawls_a_site_that_is_back_and_keeps_the_quota_of_the_others():
    down = {("a.test", "/robots.txt"), ("b.test", "/p0")}
    web = Web(lambda host, path, _: 500 if (host, path) in down else page(*(path + p[1:] for p in WIDE)), True)
    flags = "--max-pages-per-site", 3, "--attempts", 1
    rows, _, _ = crawl(web, ["a.test", "b.test"], *flags)
    assert pages_by_site(rows) == {"b.test": 2}
    down.clear()
    done = ignareo("crawl", "sites.txt", *web.flags, *flags, "-o", "out.ndjson", "--retry-failed")
    assert done.returncode == 0, done.stderr
    assert pages_by_site(results(pathlib.Path("out.ndjson").read_text())) == {"a.test": 3, "b.test": 3}


def test_within_is_a_path_on_each_site_and_its_alias():
    web = Web(lambda host, path, _: moved(f"http://www.{host}{path}") if host == "b.test" else page("/en/a", "/de/a"))
    rows, _, _ = crawl(web, ["a.test/en/", "b.test/en/"], "--within", "/en/")
    assert ids(rows) == [
        *("http://a.test/en/", "http://a.test/en/a", "http://b.test/en/"),
        *("http://www.b.test/en/", "http://www.b.test/en/a"),
    ]


def test_a_check_of_an_external_link_leaves_the_page_to_its_own_site():
    pages = {("a.test", "/"): page("http://b.test/2"), ("b.test", "/"): page("/1"), ("b.test", "/1"): page("/2")}
    web = Web(lambda host, path, _: pages.get((host, path), page("/3")))
    rows, _, _ = crawl(web, ["a.test", "b.test"], "--check-external", "--max-pages-per-site", 4, "--depth", 5)
    assert pages_by_site(rows) == {"a.test": 2, "b.test": 4}


def test_sitemaps_count_toward_the_quota_and_only_a_named_one_must_exist():
    def script(host, path, _):
        if path == "/robots.txt":
            return (200, "Sitemap: /named.xml") if host == "named.test" else None
        if path.endswith(".xml"):
            listed = "\n".join(f"http://{host}{link}" for link in WIDE)
            return {"listed.test": (200, listed), "soft.test": page(text="<h1>Not found</h1>")}.get(host)
        return page()

    hosts = ["listed.test", "soft.test", "none.test", "named.test"]
    rows, _, _ = crawl(Web(script, has_robots=True), hosts, "--sitemap", "--max-pages-per-site", 5)
    assert pages_by_site(rows) == {"listed.test": 5, "soft.test": 1, "none.test": 1, "named.test": 1}
    assert [row["id"] for row in rows if row["status"] != "ok"] == ["http://named.test/named.xml"]


def test_crawl_delay_limits_only_its_own_site():
    def script(host, path, _):
        return (
            (200, "User-agent: *\nCrawl-delay: 0.3" * (host == "slow.test")) if "robots" in path else page("/a", "/b")
        )

    web = Web(script, has_robots=True)
    crawl(web, ["slow.test", "fast.test"])
    times = [request.at for request in web.requests if "slow.test" in request.path and "robots" not in request.path]
    assert len(times) == 3 and times[2] - times[0] > 0.45


def test_skipped_lists_the_urls_beyond_a_quota():
    web = Web(lambda _, path, __: page(*WIDE, "/deep" * (path == "/p0")))
    crawl(web, ["a.test"], "--max-pages-per-site", 2, "--skipped", "skipped.csv")
    listed = {row["url"].removeprefix("http://a.test"): row["reason"] for row in table("skipped.csv")}
    assert listed == dict.fromkeys([*WIDE[1:], "/deep"], "max_pages_per_site")


def test_files_get_a_directory_for_each_host_and_items_their_site():
    web = Web(lambda host, *_: page(text=f"<li>{host}</li>"))
    flags = "--save", "pages/", "--each", "li", "--extract", "name=:scope", "-o", "items.csv"
    assert ignareo("crawl", write("sites.txt", ["a.test", "b.test"]), *web.flags, *flags).returncode == 0
    assert sorted(path.parent.name for path in pathlib.Path("pages").glob("*/*.html")) == ["a.test", "b.test"]
    assert sorted((row["name"], row["meta.site"]) for row in table("items.csv")) == [(f"{n}.test",) * 2 for n in "ab"]


def test_a_table_with_several_urls_names_the_flag_that_chooses_one():
    web, lines = Web(lambda *_: page()), ["shop,blog", "a.test,b.test"]
    done = ignareo("crawl", write("sites.csv", lines))
    assert done.returncode != 0 and "--url '{{shop}}'" in done.stderr
    rows, _, _ = crawl(web, lines, "--arg", "url={{blog}}", name="sites.csv")
    assert [(row["id"], row["meta"]["site"]) for row in rows] == [("http://b.test/", "b.test")]


def test_an_invalid_row_or_a_password_fails_only_its_row():
    lines = ["a.test", "no site", "http://ann:hunter2@b.test/"]
    rows, _, done = crawl(Web(lambda *_: page()), lines, "--skip-invalid")
    assert sorted(row["status"] for row in rows) == ["error", "error", "ok"]
    assert "hunter2" not in json.dumps(rows) + done.stdout + done.stderr


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["sites.txt", "--login", "flow.json"], "--login: cannot be used with a FILE"),
        (["sites.txt", "--check-links"], "--check-links: cannot be used with a FILE"),
        (["sites.txt", "--within", "http://a.test/docs/"], "must be a path such as /docs/"),
        (["sites.txt", "--exclude", "{{1}}"], "cannot have a {{placeholder}}"),
        (["sites.txt", "http://a.test/"], "must be the only operand"),
        (["sites.txt", "--max-pages-per-site", "0"], "--max-pages-per-site"),
        (["missing.csv"], "nor a file of sites"),
        (["http://a.test/", "--no-headings"], "needs a FILE"),
    ],
)
def test_a_mistake_is_refused_before_anything_is_sent(words, message):
    web = Web(lambda *_: page())
    write("sites.txt", ["a.test"])
    done = ignareo("crawl", *words, *web.flags)
    assert (done.returncode, web.asked) == (2, [])
    assert message in done.stderr
