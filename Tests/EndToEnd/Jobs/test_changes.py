"""`value.change` reports what a reader would call a change, once, and a removal only with evidence."""

import itertools
import json
import pathlib
import signal

import pytest
from harness import finish, ignareo, start, table, write
from watched_site import HTML, WatchedSite, page

COUNTER = itertools.count()


def noisy(title, text="text"):
    """A page whose bytes differ in each response."""

    def respond(_):
        number = next(COUNTER)
        noise = f"<script>{number}</script><!--{number}--><input value={number}><footer>took {number} ms</footer>"
        return page(title, extra=f"<p>{text}</p>{noise}")

    return respond


@pytest.mark.parametrize(
    ("words", "changed"),
    [
        ([], ["/title", "/text", "/json"]),
        (["--extract", "title=h1"], ["/title", "/json"]),
        (["--markdown-from", "p"], ["/text", "/json"]),
        (["--columns", "id,index,value.change,value.status", "--save", "copy/"], ["/title", "/text", "/json"]),
    ],
)
def test_the_parts_that_the_job_reads_decide(words, changed):
    def data(number):
        return 200, json.dumps({"number": number}), {"Content-Type": "application/json"}

    site = WatchedSite({"/title": noisy("a"), "/text": noisy("a"), "/noise": noisy("a"), "/json": data(1)})
    site.job("run", *site.pages)
    site.pages |= {"/title": noisy("b"), "/text": noisy("a", "other"), "/json": data(2)}
    if "--columns" in words:
        rows = site.job("run", *site.pages, *words).items()
        assert [path for path, row in rows if row["value.change"] != "same"] == changed
    else:
        assert site.changes("run", *site.pages, *words) == dict.fromkeys(changed, "changed")


def test_nearly_all_pages_changing_warns_and_names_extract():
    site = WatchedSite({f"/{n}": lambda _: page("a", extra=f"<p>{next(COUNTER)}") for n in range(6)})
    site.job("run", *site.pages)
    site.job("run", *site.pages, "--fail-if", "warnings>0", status=1)
    assert "6 of 6 pages have changed" in site.done.stderr
    assert "--extract" in site.done.stderr
    site.job("run", *site.pages, "--extract", "title=h1", "--fail-if", "warnings>0")


def test_each_attempt_and_row_of_a_job_has_the_same_baseline():
    site = WatchedSite({"/": page("a")})
    site.job("run", "/")
    site.pages["/"] = lambda _: page(f"version {next(COUNTER)}")
    tasks = [json.dumps({"task": "http", "id": str(n), "args": {"url": site.url + "/"}}) for n in range(3)]
    assert site.changes("run", write("tasks.ndjson", tasks), "--limit", "1") == dict.fromkeys("012", "changed")
    site.pages["/"] = page("b")
    assert site.changes("run", "tasks.ndjson", "--limit", "1") == dict.fromkeys("012", "changed")
    assert (site.bodies(), site.changes("run", "tasks.ndjson")) == (["/"], {})


def interrupt(site, *words, by=signal.SIGKILL):
    """Ends a crawl while it waits for `/slow`."""
    body = site.pages["/slow"]

    async def wait(_):
        process.send_signal(by)
        await site.gate.wait()
        return body

    site.pages["/slow"] = wait
    process = start("crawl", site.url + "/", *words, "-o", "out.ndjson")
    assert finish(process).returncode != 0
    site.pages["/slow"] = body


def test_a_resumed_job_reports_the_changes_since_its_start():
    site = WatchedSite({"/": page("home", "/a", "/gone"), "/a": page("a", "/slow"), "/slow": page("slow")})
    site.pages["/gone"] = page("gone")
    site.job("crawl", "/", "-o", "out.ndjson")
    site.pages |= {"/": page("edited", "/a"), "/gone": 404}
    interrupt(site, "--cache", "cache")
    site.pages["/slow"] = page("edited")
    # Another job stores the new version first.
    assert site.changes("run", "/slow") == {"/slow": "changed"}
    expected = {"/": "changed", "/slow": "changed", "/gone": "removed"}
    assert site.changes("crawl", "/", "-o", "out.ndjson", "--timeout", "50") == expected
    assert site.changes("crawl", "/", "-o", "out.ndjson") == {}


def test_offline_also_holds_for_the_queued_pages_of_a_resumed_crawl():
    site = WatchedSite({"/": page("home", "/slow"), "/slow": page("slow")})
    site.job("crawl", "/")
    interrupt(site, by=signal.SIGINT)
    assert site.job("crawl", "/", "--offline", "-o", "out.ndjson")["/slow"]["value"]["change"] == "same"
    assert site.requests == []


@pytest.mark.parametrize("words", [[], ["--extract", "title=h1"], ["--depth", "3"]])
def test_an_unlinked_page_is_probed_and_reported_once(words):
    site = WatchedSite({"/": page("home", "/section", "/orphan", "/dead", "/kept"), "/section": page("s", "/child")})
    site.pages |= {"/child": page("child"), "/orphan": page("orphan"), "/kept": page("kept")}
    site.job("crawl", "/", *words)
    site.pages |= {"/": page("home", "/kept"), "/section": 404, "/child": 410}
    assert site.changes("crawl", "/", *words) == {"/section": "removed", "/child": "removed"}
    assert "/dead" not in site.paths()
    assert (site.changes("crawl", "/", *words), sorted(site.paths())) == ({}, ["/", "/kept", "/robots.txt"])


def test_an_unlinked_page_that_still_exists_gives_no_rows_and_uses_no_quota():
    site = WatchedSite({"/": page("home", "/a", "/b"), "/a": page("a", "/below"), "/b": page("b")})
    site.pages |= {"/below": page("below"), "/c": page("c", "/d"), "/d": page("d")}
    site.job("crawl", "/")
    site.pages |= {"/": page("home", "/c"), "/b": 403}
    assert list(site.job("crawl", "/", "--max-pages", "3")) == ["/", "/c", "/d"]
    assert site.bodies() == ["/", "/c", "/d"]


def test_a_removed_page_that_others_still_link_to_has_one_row():
    site = WatchedSite({"/": page("home", "/a", "/gone"), "/a": page("a", "/gone"), "/gone": page("gone")})
    site.job("crawl", "/")
    site.pages |= {"/": page("home", "/a"), "/gone": 404}
    assert site.changes("crawl", "/") == {"/gone": "removed"}
    assert len(site.done.stdout.splitlines()) == 3
    assert site.changes("crawl", "/") == {}


def test_the_warning_stays_while_nearly_all_pages_are_missing():
    site = WatchedSite({f"/{n}": (200, '{"items":[1]}', {}) for n in range(5)})
    run = ["run", *(site.url + path for path in site.pages), "--rows", "/items", "--cache", "cache"]
    assert ignareo(*run).returncode == 0
    site.pages = {}
    for _ in range(2):
        stderr = ignareo(*run).stderr
        assert "5 of 5 pages have been removed" in stderr


def test_rows_that_a_removal_has_taken_are_a_warning_and_keep_the_previous_output():
    site = WatchedSite({"/": (200, '{"items":[1]}', {})})
    run = ["run", site.url, "--rows", "/items", "--cache", "cache", "-o", "rows.csv"]
    assert ignareo(*run).returncode == 0
    site.pages = {}
    for _ in range(2):
        assert "has been removed (status 404)" in ignareo(*run).stderr
        assert [table(path) for path in pathlib.Path().glob("rows*previous*")] == [[{"value": "1"}]]


def test_a_page_that_has_left_its_sitemap_is_probed():
    def sitemap(*paths):
        urls = "".join(f"<url><loc>{site.url}{path}</loc></url>" for path in paths)
        return 200, f"<urlset>{urls}</urlset>", {"Content-Type": "application/xml"}

    site = WatchedSite({"/": page("home"), "/a": page("a"), "/b": page("b")})
    site.pages["/sitemap.xml"] = sitemap("/a", "/b")
    site.job("crawl", "/", "--sitemap")
    site.pages |= {"/sitemap.xml": sitemap("/a"), "/b": 404}
    assert site.changes("crawl", "/", "--sitemap") == {"/b": "removed"}


def test_probes_obey_the_filters_and_the_rule_for_action_links():
    links = ["/excluded", "/private", "/items/1/delete", "/plain"]
    site = WatchedSite({"/": page("home", *links), **dict.fromkeys(links, page("page"))})
    crawl = ["crawl", "/", "-H", "Authorization: Bearer token"]
    assert len(site.job(*crawl, "--follow-actions")) == 5
    site.pages = {"/": page("home"), "/robots.txt": (200, "User-agent: *\nDisallow: /private", {})}
    assert site.changes(*crawl, "--exclude", "excluded") == {"/plain": "removed"}
    assert set(site.paths()) == {"/", "/plain", "/robots.txt"}


def test_run_accepts_the_404_of_a_page_that_has_existed():
    site = WatchedSite({"/a": page("a")})
    run = ["run", "/a", "/never", "--extract", "title=h1"]
    assert site.changes(*run, status=1) == {"/a": "new", "/never": "http_status"}
    del site.pages["/a"]
    write("strict.ndjson", [json.dumps({"task": "http", "id": "a", "args": {"url": site.url + "/a"}})])
    strict = ["run", "strict.ndjson", "--format", "tasks", "--arg", "expect_status=200"]
    assert site.changes(*strict, status=1) == {"a": "http_status"}
    rows = site.job(*run, status=1)
    assert [rows["/a"]["value"][name] for name in ("change", "status", "title")] == ["removed", 404, None]
    assert rows["/never"]["status"] == "error"
    assert site.changes("run", "/a") == {}
    site.pages["/a"] = page("a")
    assert site.changes("run", "/a") == {"/a": "new"}


def test_an_outage_or_a_rejected_response_replaces_nothing():
    good = (200, json.dumps({"ok": True}), {"Content-Type": "application/json"})
    site = WatchedSite({"/": good})
    run = ["run", "/", "--ok-if", "!/error", "--attempts", "1"]
    site.job(*run)
    for response, code in [(503, "http_status"), (403, "http_status"), ((200, '{"error":1}', good[2]), "assertion")]:
        site.pages["/"] = response
        assert site.changes(*run, status=1) == {"/": code}
    site.pages["/"] = good
    assert (site.changes(*run), site.bodies()) == ({}, [])


def test_a_redirect_to_the_login_page_is_no_change():
    site = WatchedSite({"/": page("home", "/a"), "/a": page("a"), "/login?next=/a": page("log in")})
    crawl = ["crawl", "/", "-H", "Cookie: session=1"]
    site.job(*crawl)
    site.pages["/a"] = (302, "", {"Location": "/login?next=/a"})
    assert site.changes(*crawl)["/a"] is None
    site.pages["/a"] = page("a")
    assert (site.changes(*crawl), site.bodies()) == ({}, [])


@pytest.mark.parametrize("command", ["run", "crawl"])
def test_a_lost_login_removes_nothing_and_offline_needs_none(command):
    sessions = set()

    def log_in(_):
        sessions.add(cookie := f"session=token-{next(COUNTER)}")
        return 204, "", {"Set-Cookie": cookie}

    def private(body):
        return lambda request: body if request.headers.get("cookie") in sessions else 404

    def expire(_):
        sessions.clear()
        return 404

    site = WatchedSite({"/session": log_in, "/me": private(page("me")), "/a": private(page("a"))})
    site.pages["/"] = private((200, page("home", "/a"), HTML))
    steps = [{"post": site.url + "/session"}, {"get": site.url + "/me"}]
    login = write("login.json", [json.dumps({"task": "flow", "args": {"steps": steps}})])
    job = [command, "/" if command == "crawl" else "/a", "--login", login]
    site.job(*job)
    site.pages["/a"] = expire
    site.job(*job, status=1)
    assert ("login was lost" in site.done.stderr, "removed" in site.done.stdout) == (True, False)
    site.pages["/a"] = private(page("a"))
    assert site.changes(*job) == {}
    assert (site.changes(*job, "--offline"), site.requests) == ({}, [])
    site.pages["/a"] = 404
    assert site.changes(*job) == {"/a": "removed"}


@pytest.mark.parametrize(
    ("response", "has_row"),
    [
        ((301, "", {"Location": "/"}), True),
        (page("Sold out"), True),
        ("<title>a</title><h1>Sold out</h1>", True),
        (page("a", extra="<aside><h1>Recent</h1>other posts</aside>"), False),
    ],
)
def test_an_unlinked_page_has_a_row_if_it_redirects_or_has_another_heading(response, has_row):
    site = WatchedSite({"/": page("home", "/a"), "/a": page("a")})
    site.job("crawl", "/")
    site.pages = {"/": page("home"), "/a": response}
    assert site.changes("crawl", "/") == ({"/a": "changed"} if has_row else {})
    assert len(site.done.stdout.splitlines()) == 1 + has_row
    assert list(site.job("crawl", "/")) == ["/"]


@pytest.mark.parametrize("words", [["run"], ["crawl"], ["run", "--markdown"]])
def test_new_data_in_a_page_that_scripts_build_warns(words):
    def shell(price, version=1):
        data = f'<script type="application/json">{{"props":{{"price":{price}}}}}</script>'
        return f"<h1>Shop</h1><div id=app></div>{data}<script src=app-{version}.js></script>"

    def job(source, *more):
        site.pages["/"] = source
        row = site.job(words[0], "/", *words[1:], *more)["/"]
        return row["value"]["change"], any("::json(" in warning["message"] for warning in row.get("warnings", []))

    site = WatchedSite({})
    assert [job(shell(1)), job(shell(1, 2)), job(shell(2))] == [("new", False), ("same", False), ("same", True)]
    assert job(shell(3), "--extract", "price=script::json(/props/price)") == ("changed", False)


@pytest.mark.parametrize(
    ("mark", "warns"),
    [('<a rel=nofollow href="/a"></a>', True), ('<meta name=robots content=nofollow><a href="/a"></a>', False)],
)
def test_a_link_that_has_become_nofollow_is_not_requested_and_warns(mark, warns):
    site = WatchedSite({"/": page("home", "/a"), "/a": page("a")})
    site.job("crawl", "/")
    site.pages = {"/": page("home", extra=mark)}
    codes = [warning["code"] for warning in site.job("crawl", "/")["/"].get("warnings", [])]
    assert (codes, "/a" in site.paths()) == (["nofollow_link"] * warns, False)
    assert site.changes("crawl", "/", "--ignore-robots") == {"/a": "removed"}


def test_a_page_of_another_account_that_is_denied_with_a_redirect_has_no_row():
    def name(request):
        return request.headers["authorization"].split()[1][:3]

    def order(request):
        return page("order") if request.path.endswith(name(request)) else (302, "", {"Location": "/"})

    site = WatchedSite({"/": lambda request: page("home", f"/{name(request)}"), "/ann": order, "/bob": order})
    for user in ["ann", "bob", "ann"]:
        words = ["-H", "Authorization: Bearer {{$secret.TOKEN}}", "--secret", "TOKEN", "-o", f"{user}.ndjson"]
        assert sorted(site.job("crawl", "/", *words, env={"TOKEN": f"{user}-token"})) == ["/", f"/{user}"]
    assert "other_source" in site.done.stdout + site.done.stderr


def test_an_unlinked_page_whose_body_stalls_fails_nothing():
    site = WatchedSite({"/": page("home", "/a"), "/a": page("a")}, validators=False)
    site.job("crawl", "/")
    site.pages = {"/": page("home"), "/a": (200, page("a"), {**HTML, "Content-Length": 500_000})}
    assert list(site.job("crawl", "/", "--timeout", "2", "--attempts", "1")) == ["/"]
