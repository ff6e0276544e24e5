"""`crawl --check-links` on one site: what it finds, what it leaves alone, and where it says so."""

import json
import pathlib
import signal

import pytest
from harness import Site, finish, ignareo, results, start, table
from test_crawl import HTML, moved, page, site_of


def html(text):
    return 200, text, HTML


def findings(site, name="dead.csv"):
    """`{(page, link): verdict}`, without the site's origin."""
    rows = table(name)
    found = {tuple(row[key].removeprefix(site.url) for key in ("page", "link")): row["verdict"] for row in rows}
    assert len(found) == len(rows)
    return found


def reasons(site):
    return {row["link"].removeprefix(site.url): row["reason"].replace(site.url, "") for row in table("dead.csv")}


def check(site, *flags, env=None):
    done = ignareo("crawl", site.url + "/", "--check-links", "--report", "dead.csv", *flags, env=env)
    return done, findings(site)


FAULTS = {
    "/gone": "<a href=gone>",
    "/gone.png": "<img src=/gone.png>",
    "/w_2,h_2/b.png": "<img src=/ok.png srcset='/w_1,h_1/a.png 1x,/w_2,h_2/b.png 2x'>",
    "/gone.webp": "<picture><source srcset=/gone.webp></picture>",
    "/gone.js": "<script src=/gone.js></script>",
    "/gone.css": "<link rel=stylesheet href=/gone.css>",
    "/gone.ico": "<link rel='shortcut icon' href=/gone.ico>",
    "/gone.mp4": "<video src=/gone.mp4 poster=/ok.png></video>",
    "/gone.vtt": "<video><track src=/gone.vtt></video>",
    "/gone.html": "<iframe src=/gone.html></iframe>",
    "/guide#gone": "<a href=/guide#gone></a><a href=./guide#gone>",
    "/#gone": "<a href=#gone>",
    "/old#gone": "<a href=/old#gone>",
    "/to-gone": "<a href=/to-gone>",
    "/nowhere": "<a href=/nowhere>",
    "/ping": "<a href=/ping>",
    "/pong": "<a href=/pong>",
    "/gone?utm_source=x": "<a href=/gone?utm_source=x>",
    "http://exa mple.test/": "<a href='http://exa mple.test/'>",
}
HARMLESS = """
    <link rel=preconnect href=/host><link rel=dns-prefetch href=/host><link rel=pingback href=/xmlrpc.php>
    <a href=mailto:a@b.test></a><a href=javascript:go()></a><a href=tel:1></a><img src="data:image/png;base64,AA">
    <a href=/cdn-cgi/l/email-protection#ab></a><img src=""><template><a href=/{{url}}></a><img src=/{{src}}></template>
    <a href=#></a><a href=#TOP></a><a href=#/route></a><a href=#!route></a><a href=#:~:text=word></a>
    <a href=/guide#install></a><a href=/guide#install:~:text=x></a><a href=/guide#caf%C3%A9></a><a href=/guide#café></a>
    <a href=/guide#100%25></a><a href=/guide#named></a><a href=/guide#a&amp;b></a><a href=/old#install></a>
    <a href=/guide?utm_source=x#install></a><a href=/to-part#replaced></a><a href=/book.pdf#page=3></a>
    <svg><use href=#icon></use></svg><script>document.write('<img src=/written.png>')</script><!-- <a href=/comment> -->
"""
PAGES = {
    "/guide": html("<meta charset=utf-8><h1 id=install><p id=café><p id=100%25><a name=named></a><p id=a&amp;b>"),
    "/old": moved("/guide"),
    "/to-part": moved("/guide#install"),
    "/to-gone": moved("/gone"),
    "/nowhere": 302,
    "/ping": moved("/pong"),
    "/pong": moved("/ping"),
    **dict.fromkeys(("/ok.png", "/w_1,h_1/a.png", "/book.pdf"), (200, "%PDF-", {"Content-Type": "image/png"})),
}


@pytest.mark.parametrize("nodes", [0, 2])
def test_it_finds_each_kind_of_fault_and_nothing_else(nodes, cluster):
    site = site_of({**PAGES, "/": html("".join(FAULTS.values()) + HARMLESS)})
    done, found = check(site, *(["--coordinator", cluster(nodes).url] if nodes else []))
    assert done.returncode == 1
    assert found == {("/", link): "dead" for link in FAULTS}
    assert reasons(site)["/to-gone"] == "redirects to /gone: status 404"
    assert reasons(site)["/old#gone"] == "redirects to /guide: the page has no anchor #gone"
    assert sorted(set(site.paths())) == sorted(site.paths())
    assert {request.method for request in site.requests} == {"GET"}
    assert not {"/host", "/xmlrpc.php", "/cdn-cgi/l/email-protection"} & set(site.paths())


def test_a_sound_site_passes_and_leaves_only_an_empty_report():
    site = site_of({**PAGES, "/": html(HARMLESS)})
    done, found = check(site, "--fail-if", "warnings>0")
    assert (done.returncode, found) == (0, {}), done.stderr
    assert done.stdout.endswith(": 0 dead, 0 unchecked\n")
    assert pathlib.Path("dead.csv").read_text("utf-8-sig").split() == ["page,link,verdict,reason"]
    assert [path.name for path in pathlib.Path().iterdir()] == ["dead.csv"]


def test_the_report_has_every_referrer_and_the_terminal_groups_some_by_page():
    pages = {f"/{number}": page("/gone", f"/{number + 1}") for number in range(30)}
    site = site_of({**pages, "/": page("/0"), "/30": page("/lost", "/lost#too")})
    done, found = check(site)
    assert sorted(found) == sorted([*((path, "/gone") for path in pages), ("/30", "/lost"), ("/30", "/lost#too")])
    lines = [line.replace(site.url, "").split() for line in done.stdout.splitlines()]
    assert lines[-5:-2] == [["/30"], ["dead", "/lost", "status", "404"], ["dead", "/lost#too", "status", "404"]]
    assert "and 20 more" in done.stdout


def test_a_missing_anchor_alone_fails_the_job_whatever_the_conditions_are():
    site = site_of({"/": page("#gone")})
    done = ignareo("crawl", site.url, "--check-links", "--json", "--fail-if", "error>5")
    assert done.returncode == 1
    assert json.loads(done.stdout)["summary"]["links"] == {"pages": 1, "dead": 1, "unchecked": 0}
    assert f"{site.url}/#gone" in done.stderr


def test_the_summary_names_the_flag_that_exempts_a_dead_anchor():
    site = site_of({"/": page("/src#9-12", "/src#20"), "/src": html("<p>")})
    assert check(site)[0].stdout.count("--exclude-fragment") == 1
    done, _ = check(site, "--exclude-fragment", r"^\d+-\d+$", "--exclude-fragment", "^20$", "--fail-if", "warnings>0")
    assert (done.returncode, "--exclude-fragment" in done.stdout) == (0, False)


def test_an_image_for_which_the_site_falls_back_to_its_index_is_unchecked():
    index = "<!doctype html><a href=/route></a><iframe src=/frame></iframe><img src=/gone.png><script src=/js></script>"
    site = Site(
        lambda request: html("var visits" if request.path == "/js" else index if request.path == "/" else "<p>")
    )
    done, found = check(site)
    assert (done.returncode, found) == (0, {("/", "/gone.png"): "unchecked"})


def test_an_anchor_that_may_be_out_of_sight_only_warns():
    pages = {
        "/long": html("<p id=early>" + "x" * 2000 + "<p id=late>"),
        "/app": html("<div id=root></div><script src=/app.js></script>"),
        "/forward": html("<meta http-equiv=refresh content='0; url=/'>"),
        "/app.js": (200, ""),
    }
    doubtful = ["/long#late", "/app#team", "/forward#part", "/#tab=2"]
    site = site_of({**pages, "/": page("/long#early", *doubtful)})
    done, found = check(site, "--arg", "max_body_bytes=1000")
    assert (done.returncode, found) == (0, {("/", link): "unchecked" for link in doubtful})
    assert "4 unchecked links" in done.stderr


def test_links_that_a_rule_skips_are_unchecked_and_excluded_ones_are_omitted():
    pages = {
        "/robots.txt": (200, "User-agent: *\nDisallow: /private"),
        "/": page(
            "/private", "/to-private", "/logout", "/a", "/x.zip", "http://[zip", text="<a href=/ad rel=nofollow>"
        ),
        "/a": page("/deep", "/deep.zip"),
        "/to-private": moved("/private/2"),
    }
    site = site_of(pages)
    done, found = check(site, "--depth", 1, "--exclude", "zip", "-H", "Cookie: s=1")
    assert (done.returncode, set(found.values())) == (0, {"unchecked"}), done.stderr
    words = {"/private": "robots", "/to-private": "robots", "/logout": "action", "/ad": "nofollow", "/deep": "depth"}
    assert {link: words[link] in reason for link, reason in reasons(site).items()} == dict.fromkeys(words, True)
    assert sorted(site.paths()) == ["/", "/a", "/robots.txt", "/to-private"]


def test_links_beyond_the_page_budget_are_unchecked():
    site = site_of({"/": page("/a", "/b", "/a?utm_source=x"), "/a": page()})
    done, found = check(site, "--max-pages", 2)
    assert (done.returncode, found) == (0, {("/", "/b"): "unchecked"})
    assert "--max-pages" in reasons(site)["/b"]


def test_the_own_origin_is_checked_beyond_the_scope_and_its_errors_are_dead():
    pages = {"/": page("/docs/a"), "/docs/a": page("/blog#gone", "/lost", "/denied"), "/blog": page("/unread")}
    site = site_of({**pages, "/denied": 403})
    done, found = check(site, "--within", "/docs/", "--internal-only")
    assert (done.returncode, found) == (1, {("/docs/a", link): "dead" for link in ("/blog#gone", "/lost", "/denied")})
    assert "/unread" not in site.paths()


def test_with_follow_the_other_links_are_checked_but_lead_no_further():
    other = Site(lambda _: 403)
    first = page("/item#gone", other.url, text="<h1>1</h1><a href=/2 class=next></a>")
    site = site_of({"/": first, "/2": page("/gone", text="<h1>2</h1>"), "/item": page("/unread", text="<h1>3</h1>")})
    done, found = check(site, "--follow", "a.next", "--each", "h1")
    assert found == {("/", "/item#gone"): "dead", ("/2", "/gone"): "dead", ("/", other.url + "/"): "unchecked"}
    assert [json.loads(line)["text"] for line in done.stdout.splitlines()] == ["1", "2"]
    assert "/unread" not in site.paths()


def test_a_base_a_charset_and_a_sitemap_decide_what_a_link_means():
    text = "<base href=/d/><a href='find?q=ч#чай'></a><img src='i?q=ч'><a href=#part>".encode("cp1251")
    headers = {"Content-Type": "text/html; charset=cp1251"}
    pages = {"/": (200, text, headers), "/d/find?q=%F7": (200, "<p id=чай>".encode("cp1251"), headers), "/d/": page()}
    site = site_of(pages)
    pages["/sitemap.xml"] = 200, f"{site.url}/\n{site.url}/stale"
    _, found = check(site, "--sitemap")
    assert found == dict.fromkeys([("/", "/d/i?q=%F7"), ("/", "/d/#part"), ("/sitemap.xml", "/stale")], "dead")


@pytest.mark.parametrize("output", [["-o", "-"], ["--extract", "links=h1", "--extract", "ids=h1"], ["--events"]])
def test_results_on_request_have_none_of_the_evidence(output):
    site = site_of({"/": page("/gone", text="<h1 id=unseen>Home</h1>")})
    done, found = check(site, *output)
    assert (done.returncode, found) == (1, {("/", "/gone"): "dead"})
    lines = [json.loads(line) for line in done.stdout.splitlines()]
    assert "crawl.links" not in done.stdout
    if "--events" in output:
        assert [line["code"] for line in lines if line["event"] == "warning"] == ["dead_links"]
    else:
        assert [row["value"]["status"] for row in results(done.stdout)] == [200, 404]


@pytest.mark.parametrize("stop", [signal.SIGKILL, signal.SIGINT])
def test_it_resumes_with_the_links_of_earlier_pages(stop):
    async def script(request):
        if request.path == "/slow":
            await site.gate.wait()
            return page("/gone", "/#top-of-page", "/#gone")
        return page("/gone", "/slow#gone", text="<p id=top-of-page>") if request.path == "/" else 404

    site = Site(script)
    process = start("crawl", site.url + "/", "--check-links", "--report", "dead.csv")
    site.wait_for(4)
    process.send_signal(stop)
    assert finish(process).returncode != 0
    site.open_gate()
    done, found = check(site)
    assert (done.returncode, site.paths().count("/")) == (1, 1), done.stderr
    (note,) = (line for line in done.stderr.splitlines() if "--fresh" in line)
    assert " old, " in note and "warning" not in note
    assert sorted(found) == [("/", "/gone"), ("/", "/slow#gone"), ("/slow", "/#gone"), ("/slow", "/gone")]


def test_a_cached_check_finds_an_anchor_that_was_removed_from_another_page():
    pages = {"/": page("/a#part"), "/a": html("<p id=part>")}

    def script(request):
        if request.path == "/" and "if-none-match" in request.headers:
            return 304
        status, text, headers = pages.get(request.path, (404, "", {}))
        return status, text, {**headers, "ETag": f'"{len(text)}"'}

    site = Site(script)
    assert check(site, "--cache", "cache")[1] == {}
    pages["/a"] = html("<p id=renamed>")
    for flags in [], ["--offline"]:
        assert check(site, "--cache", "cache", *flags)[1] == {("/", "/a#part"): "dead"}


def test_links_that_an_earlier_run_has_omitted_are_unchecked_under_wider_filters():
    other = Site()
    site = site_of({"/": page(other.url, "/x.zip", "/y.tar")})
    assert check(site, "--only-new", "--internal-only", "--exclude", "zip|tar")[1] == {}
    done, found = check(site, "--only-new", "--exclude", "tar")
    assert found == {("/", other.url + "/"): "unchecked", ("/", "/x.zip"): "unchecked"}
    assert "stored results of an earlier run" in done.stderr


def test_a_check_that_has_read_no_page_fails():
    done, _ = check(site_of({"/": 400}), "--fail-if", "error>5")
    assert (done.returncode, "no page could be read" in done.stdout) == (1, True)


def test_results_of_a_crawl_without_the_flag_do_not_pass_for_a_check():
    site = site_of({"/": page("/gone")})
    assert ignareo("crawl", site.url, "-o", "out.csv", "--only-new").returncode == 0
    done = ignareo("crawl", site.url, "-o", "out.csv", "--only-new", "--check-links")
    assert (done.returncode, "--fresh" in done.stderr) == (1, True)


@pytest.mark.parametrize(
    "flags",
    [
        ["--report", "dead.csv"],
        ["--internal-only"],
        ["--check-links", "--internal-only", "--check-external"],
        ["--check-links", "--report", "dead.xlsx"],
        ["--check-links", "--report", "a.csv", "-o", "a.csv"],
        ["--check-links", "--report", "a.csv", "--skipped", "a.csv"],
        ["--check-links", "--detach", "--coordinator", "127.0.0.1:1"],
    ],
)
def test_contradicting_flags_are_refused(flags):
    site = Site()
    assert (ignareo("crawl", site.url, *flags).returncode, site.requests) == (2, [])
