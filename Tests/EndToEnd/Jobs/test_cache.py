"""`--cache` transfers only what has changed, and `--offline` nothing."""

import contextlib
import gzip
import hashlib
import json
import os
import pathlib
import shutil
import stat

import pytest
from harness import ENVIRONMENT, Site, ignareo, post, results, table, write
from s3_dialects import DialectS3
from watched_site import HTML, WatchedSite, page

BINARY = {"Content-Type": "application/octet-stream"}


def small_site(**options):
    pages = {"/": page("home", "/a", "/old", "/dead"), "/a": page("a", "/b"), "/b": page("b")}
    return WatchedSite({**pages, "/old": (301, "", {"Location": "/a"})}, **options)


def entries():
    return [path for path in pathlib.Path("cache/responses").rglob("*") if path.is_file()]


def versions(directory):
    files = (path for path in pathlib.Path(directory).rglob("*") if path.is_file())
    return {path.name: (path.stat().st_ino, path.stat().st_mtime_ns) for path in files}


def test_an_unchanged_site_transfers_no_bodies_and_a_change_below_it_is_found():
    site = small_site()
    assert site.changes("crawl", "/") == dict.fromkeys(["/", "/a", "/b", "/old", "/dead"], "new")
    stored = versions("cache")
    rows = site.job("crawl", "/", "--extract", "title=h1")
    assert (site.bodies(), versions("cache")) == ([], stored)
    assert {row["value"]["change"] for row in rows.values()} == {"same"}
    assert (rows["/b"]["value"]["status"], rows["/b"]["value"]["title"]) == (200, "b")
    site.pages |= {"/b": page("edited", "/c"), "/c": page("c")}
    assert site.changes("crawl", "/") == {"/b": "changed", "/c": "new"}
    assert site.bodies() == ["/b", "/c"]


def test_the_table_and_the_summary_have_the_changes():
    site = small_site()
    crawl = ["crawl", site.url, "--cache", "cache", "-o", "pages.csv"]
    assert " ".join(ignareo(*crawl).stdout.split()).endswith("changes new 5 changed 0 same 0 removed 0")
    site.pages["/b"] = page("edited")
    summary = json.loads(ignareo(*crawl, "--json").stdout)["summary"]
    assert summary["changes"] == {"new": 0, "changed": 1, "same": 4, "removed": 0}
    assert [row["id"] for row in table("pages.csv") if row["value.change"] != "same"] == [site.url + "/b"]
    ignareo("run", site.url + "/b", "--cache", "cache", "-o", "run.csv")
    ignareo("run", site.url + "/b", "--cache", "cache", "--each", "h1", "--extract", "change=::text", "-o", "each.csv")
    assert table("run.csv")[0]["value.change"] == "same"
    assert table("each.csv") == [{"change": "edited", "url": site.url + "/b", "page_change": "same"}]


def test_offline_tries_selectors_without_a_request_or_a_rate_limit():
    site = small_site(validators=False)
    site.pages["/robots.txt"] = (200, "User-agent: *\nCrawl-delay: 0.01\nDisallow: /secret", {})
    site.pages["/b"] = page("b", "/secret")
    online = site.job("crawl", "/")
    entry = next(path for path in entries() if b"Crawl-delay" in path.read_bytes())
    site.pages["/robots.txt"] = (200, "User-agent: *\nCrawl-delay: 200\nDisallow: /secret", {})
    site.job("run", "/robots.txt")
    assert b"Crawl-delay: 200" in entry.read_bytes()
    offline = site.job("crawl", "/", "--offline", "--extract", "title=h1", "--limit", "1/min")
    assert (offline.keys(), offline["/b"]["value"]["title"], site.requests) == (online.keys(), "b", [])
    rows = site.job("run", "/a", "/dead", "/never", "--offline", "--limit", "1/min", status=1)
    assert (rows["/a"]["value"]["body"], rows["/dead"]["error"]["http"]["status"]) == (site.pages["/a"], 404)
    assert "is not in the cache" in rows["/never"]["error"]["message"]
    assert (rows["/never"]["attempts"], site.requests) == (1, [])


def test_a_job_that_counts_its_bodies_still_stores_them():
    site = WatchedSite({"/": page("large", extra="word " * 400_000), "/moved": (302, "", {"Location": "/"})})
    assert ignareo("run", site.url + "/moved", "--cache", "cache", "-o", "sizes.csv").returncode == 0
    assert table("sizes.csv")[0]["value.bytes"] == str(len(site.pages["/"]))
    value = site.job("run", "/moved", "--offline", "--extract", "title=h1")["/moved"]["value"]
    assert (value["title"], value["url"]) == ("large", site.url + "/")
    assert site.changes("run", "/moved", status=1) == {"/moved": "too_large"}
    assert site.bodies() == []


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["--offline"], "needs --cache"),
        (["--cache", "missing", "--offline"], "does not exist"),
        (["--cache", ".", "--offline", "-X", "POST"], "is not a GET"),
        (["--cache", "s3://bucket/cache"], "cannot be in S3"),
        (["--cache", "cache", "--extract", "change=h1"], "another name"),
        (["--cache", "cache", "--coordinator", "127.0.0.1:1"], "needs --store"),
    ],
)
def test_refusals(words, message):
    site = Site()
    done = ignareo("run", site.url, *words)
    assert (done.returncode, message in done.stderr, site.requests) == (2, True, []), done.stderr


def test_without_the_cache_a_field_may_be_named_change():
    site = small_site()
    assert results(ignareo("run", site.url, "--extract", "change=h1").stdout)[0]["value"]["change"] == "home"


def test_writes_ranges_and_the_users_own_validators_bypass_the_cache():
    site = small_site()
    own = [{"url": site.url, "headers": {name: value}} for name, value in [("Range", "bytes=0-1"), ("If-Match", "*")]]
    tasks = write("tasks.ndjson", [post(site.url), *(json.dumps({"task": "http", "args": args}) for args in own)])
    assert ignareo("run", tasks, "--cache", "cache").returncode == 0
    assert (len(site.requests), entries()) == (3, [])


def test_a_corrupt_entry_is_a_miss():
    site = WatchedSite({f"/{name}": page(name) for name in "abc"})
    site.job("run", *site.pages)
    corruptions = [lambda data: data[:-1] + b"?", lambda data: data[:30], lambda _: b""]
    for path, corrupt in zip(entries(), corruptions, strict=True):
        path.write_bytes(corrupt(path.read_bytes()))
    assert site.changes("run", *site.pages) == dict.fromkeys(site.pages, "new")
    assert [request for request in site.requests if "if-none-match" in request.headers] == []
    assert (site.changes("run", *site.pages), site.bodies()) == ({}, [])


def test_a_304_counts_only_from_the_stored_final_url():
    def dated(title):
        headers = {**HTML, "Last-Modified": "Mon, 01 Jan 2024 00:00:00 GMT"}
        return lambda request: (304, "", {}) if "if-modified-since" in request.headers else (200, page(title), headers)

    site = WatchedSite({"/v1": dated("one"), "/v2": dated("two")}, validators=False)
    for target, change, bodies in [("/v1", "new", ["/v1"]), ("/v1", "same", []), ("/v2", "changed", ["/v2"])]:
        site.pages["/latest"] = (302, "", {"Location": target})
        value = site.job("run", "/latest")["/latest"]["value"]
        assert (value["change"], value["url"], site.bodies()) == (change, site.url + target, bodies)
    assert value["body"] == page("two")


def test_the_etag_of_a_body_that_apache_has_compressed_matches():
    def respond(request):
        if '"v1"' in request.headers.get("if-none-match", "").split(", "):
            return 304, "", {"ETag": '"v1"'}
        return 200, gzip.compress(page("a").encode()), {**HTML, "Content-Encoding": "gzip", "ETag": '"v1-gzip"'}

    site = WatchedSite({"/": respond}, validators=False)
    site.job("run", "/")
    assert (site.job("run", "/")["/"]["value"]["body"], site.bodies()) == (page("a"), [])


def test_saved_files_of_any_size_are_written_again_only_if_they_are_missing():
    large = os.urandom(20 << 20)
    pages = {"/large.bin": (200, large, BINARY), "/small.bin": (200, b"\0small", BINARY), "/page.html": page("page")}
    site = WatchedSite({**pages, "/": page("home", *pages)})
    first = site.job("crawl", "/", "--save", "copy/")
    saved = versions("copy")
    assert sum(path.stat().st_size for path in entries()) < 1 << 20
    second = site.job("crawl", "/", "--save", "copy/")
    assert (site.bodies(), versions("copy")) == ([], saved)
    assert [row["value"] for row in second.values()] == [first[path]["value"] | {"change": "same"} for path in second]
    for path in pages:
        os.remove("copy" + path)
    assert site.changes("crawl", "/", "--save", "copy/", "--offline", status=1) == {"/large.bin": "rejected"}
    assert pathlib.Path("copy/small.bin").read_bytes() == b"\0small"
    assert (site.changes("crawl", "/", "--save", "copy/"), site.bodies()) == ({}, ["/large.bin"])
    assert pathlib.Path("copy/large.bin").read_bytes() == large
    site.pages["/large.bin"] = (200, large[::-1], BINARY)
    assert site.changes("run", "/large.bin", "--save", "other/") == {"/large.bin": "changed"}
    value = site.job("crawl", "/", "--save", "copy/")["/large.bin"]["value"]
    assert value["sha256"] == hashlib.sha256(pathlib.Path("copy/large.bin").read_bytes()).hexdigest()
    assert pathlib.Path("copy/large.bin").read_bytes() == large[::-1]


def test_objects_in_s3_are_revalidated_too():
    site = WatchedSite({"/small.bin": (200, b"\0small", BINARY), "/large.bin": (200, bytes(9 << 20), BINARY)})
    with contextlib.closing(DialectS3()) as s3:
        env = {"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_ENDPOINT_URL": s3.url}
        run = ["run", *site.pages, "--save", "s3://bucket/"]
        site.job(*run, env=env)
        assert (site.changes(*run, env=env), site.bodies(), len(s3.commits)) == ({}, [], 2)
        s3.objects.clear()
        assert (site.changes(*run, env=env), site.bodies(), len(s3.objects)) == ({}, ["/large.bin"], 2)


@pytest.mark.parametrize("words", [[], ["--markdown"]])
def test_an_equal_body_leaves_its_file_alone(words):
    site = small_site(validators=False)
    site.job("crawl", "/", "--save", "copy/", *words)
    saved = versions("copy")
    rows = site.job("crawl", "/", "--save", "copy/", *words)
    assert (versions("copy"), len(saved), rows["/b"]["value"]["path"] in saved) == (saved, 3, True)


def test_offline_keeps_a_file_that_may_be_newer():
    site = small_site()
    site.job("run", "/b", "--save", "b.html")
    site.pages["/b"] = page("newer")
    assert ignareo("run", site.url + "/b", "--save", "b.html").returncode == 0
    row = site.job("run", "/b", "--save", "b.html", "--offline")["/b"]
    assert (row["warnings"][0]["code"], pathlib.Path("b.html").read_text()) == ("nothing_saved", page("newer"))


@pytest.mark.parametrize("words", [[], ["--save", "copy/"]])
@pytest.mark.parametrize("refusal", [403, 404, page("no session")])
def test_a_page_gets_the_cookie_that_the_304_of_the_start_url_lacks(refusal, words):
    site = WatchedSite({"/": (200, page("home", "/a", "/dead"), {**HTML, "Set-Cookie": "visit=1"}), "/a": page("a")})
    site.job("crawl", "/", *words)
    assert (site.changes("crawl", "/", *words), site.bodies()) == ({}, [])
    site.pages["/a"] = lambda request: page("a") if "cookie" in request.headers else refusal
    assert site.changes("crawl", "/", *words) == {}
    assert not words or [path.read_text() for path in pathlib.Path("copy").glob("a-*")] == [page("a")]


def test_a_page_gets_the_choice_that_the_304_of_its_link_lacks():
    chooser = 200, page("Canada", "/tea"), {**HTML, "Set-Cookie": "store=ca; Path=/"}
    site = WatchedSite({"/": page("home", "/stores/ca"), "/stores/ca": chooser})
    site.pages["/tea"] = lambda request: page(request.headers.get("cookie", "no price"))
    site.job("crawl", "/")
    assert site.changes("crawl", "/") == {}
    assert "/stores/ca" not in site.bodies()
    assert site.job("crawl", "/", "--offline")["/tea"]["meta"]["choice"] == "store=ca"


def test_a_crawl_and_a_run_keep_their_own_views_of_a_redirect():
    site = small_site()
    for expected in ["new", "same"]:
        assert site.job("crawl", "/")["/old"]["value"]["change"] == expected
        assert site.job("run", "/old")["/old"]["value"]["change"] == expected


def test_a_crawl_does_not_wait_for_the_end_of_a_stream():
    endless = (200, b"4\r\nline\r\n" * 20_000, {"Content-Type": "text/plain", "Transfer-Encoding": "chunked"})
    site = WatchedSite({"/": page("home", "/log"), "/log": endless}, validators=False)
    assert site.changes("crawl", "/", "--timeout", "20", "--attempts", "1") == {"/": "new", "/log": "new"}


def account_site():
    def respond(request):
        name = request.headers["authorization"].split()[1].split("-")[0]
        secret = request.headers["authorization"].split()[1]
        return 200, page(name), {**HTML, "Set-Cookie": "session=planted-cookie", "X-Echo": secret}

    return WatchedSite({"/": respond})


def test_accounts_have_their_own_entries_and_a_rotated_token_keeps_them():
    site = account_site()

    def run(token, *words, status=0):
        row = site.job("run", "/", "-H", f"Authorization: Bearer {token}", *words, status=status)["/"]
        return row["error"]["code"] if status else (row["value"]["change"], row["value"]["body"])

    assert run("ann-planted-1", "-o", "ann.ndjson") == ("new", page("ann"))
    assert run("bob-planted-1", "--offline", status=1) == "rejected"
    assert run("bob-planted-1", "-o", "bob.ndjson") == ("new", page("bob"))
    assert (run("ann-planted-2", "-o", "ann.ndjson"), site.bodies()) == (("same", page("ann")), [])
    assert "the credentials have changed" in site.done.stderr
    assert run("ann-planted-2", "--offline") == ("same", page("ann"))
    assert run("ann-planted-1", "--offline", status=1) == "rejected"
    for name, token, change in [
        ("A", "cy-planted-1", "new"),
        ("A", "cy-planted-2", "same"),
        ("B", "di-planted", "new"),
    ]:
        header = f"Authorization: Bearer {{{{$secret.{name}}}}}"
        assert site.job("run", "/", "-H", header, "--secret", name, env={name: token})["/"]["value"]["change"] == change
    for path in [pathlib.Path("cache"), *pathlib.Path("cache").rglob("*")]:
        assert stat.S_IMODE(path.stat().st_mode) == (0o700 if path.is_dir() else 0o600)
        assert path.is_dir() or b"planted" not in path.read_bytes()


def test_on_a_cluster_the_nodes_share_a_store_and_the_values_of_credentials_count(cluster):
    site, members = account_site(), cluster(2, ["--store", "shared=store"])
    site.pages["/"] = lambda request: page(request.headers["authorization"].split()[1][:3])
    words = ["/", "--coordinator", members.url, "--store", "shared", "--secret", "TOKEN"]
    words += ["-H", "Authorization: Bearer {{$secret.TOKEN}}"]
    assert site.changes("crawl", *words, env={"TOKEN": "ann-token"}) == {"/": "new"}
    assert (site.changes("crawl", *words, env={"TOKEN": "ann-token"}), site.bodies()) == ({}, [])
    assert site.changes("run", *words, "--offline", env={"TOKEN": "ann-token"}) == {}
    assert site.changes("run", *words, "--offline", env={"TOKEN": "bob-token"}, status=1) == {"/": "rejected"}
    assert stat.S_IMODE(os.stat("store/cache").st_mode) == 0o700
    login = write("login.json", [json.dumps({"task": "flow", "args": {"steps": [{"post": site.url}]}})])
    site.job("run", *words, "--login", login, env={"TOKEN": "ann-token"}, status=2)
    assert ("--login on a cluster" in site.done.stderr, site.requests) == (True, [])


def test_a_cache_in_s3_is_refused(cluster, monkeypatch):
    for name in ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"]:
        monkeypatch.setitem(ENVIRONMENT, name, "unused")
    site = small_site()
    monkeypatch.setitem(ENVIRONMENT, "AWS_ENDPOINT_URL", site.url)
    members = cluster(1, ["--store", "shared=s3://bucket"])
    row = site.job("run", "/", "--coordinator", members.url, "--store", "shared", status=1)["/"]
    assert ("needs a directory" in row["error"]["message"], site.requests) == (True, [])


@pytest.mark.parametrize("words", [[], ["--markdown"]])
def test_a_copy_without_its_owner_is_updated_unless_it_was_edited(words):
    site = WatchedSite({"/a.html": page("a"), "/b.html": page("b")})
    run = ["run", *site.pages, "--save", "saved/", *words]
    first = site.job(*run)
    os.rename("saved", "archive")
    shutil.copytree("archive", "saved", copy_function=shutil.copyfile)
    edited = pathlib.Path("saved", first["/b.html"]["value"]["path"])
    edited.write_text(edited.read_text().replace("b", "x"))
    site.pages = {"/a.html": page("new a"), "/b.html": page("new b")}
    second = site.job(*run)
    assert second["/a.html"]["value"]["path"] == first["/a.html"]["value"]["path"]
    assert "new a" in pathlib.Path("saved", first["/a.html"]["value"]["path"]).read_text()
    assert "new" not in edited.read_text()


def test_a_copy_that_two_urls_share_is_not_updated():
    site = WatchedSite({"/a/terms.html": page("terms"), "/b/terms.html": page("terms")})
    site.job("run", "/a/terms.html", "--save", "archive/")
    shutil.copytree("archive", "saved", copy_function=shutil.copyfile)
    site.job("run", *site.pages, "--save", "saved/")
    site.pages["/b/terms.html"] = page("new terms")
    for path, row in site.job("run", *site.pages, "--save", "saved/").items():
        assert pathlib.Path("saved", row["value"]["path"]).read_text() == site.pages[path]


def test_a_login_page_does_not_replace_a_copied_file():
    site = WatchedSite({"/a.pdf": (200, b"%PDF-1.7\n\0", BINARY)})
    site.job("run", "/a.pdf", "--save", "saved/")
    os.rename("saved", "archive")
    shutil.copytree("archive", "saved", copy_function=shutil.copyfile)
    site.pages["/a.pdf"] = "<!DOCTYPE html><html>" + page("log in")
    site.job("run", "/a.pdf", "--save", "saved/", status=1)
    assert pathlib.Path("saved/a.pdf").read_bytes().startswith(b"%PDF")


def sectioned_site():
    """Only the pages of the last section are requested before a bound of 7 is reached."""

    async def slow(request):
        await site.gate.wait()
        return page("slow", *(f"{request.path}/{n}" for n in range(9)))

    def leaf(_):
        site.gate.set()
        return page("leaf")

    leaves = [f"/c/{n}" for n in range(9)]
    pages = {"/": page("home", "/a", "/b", "/c"), "/a": slow, "/b": slow, "/c": page("c", *leaves)}
    site = WatchedSite(pages | dict.fromkeys(leaves, leaf))
    return site


@pytest.mark.parametrize("bound", ["--max-pages", "--max-pages-per-site"])
def test_offline_a_bounded_crawl_reads_the_pages_that_were_taken(bound):
    site, words = sectioned_site(), ["--limit", "8", "-H", "Authorization: Bearer token", "--skipped", "skipped.csv"]
    first = site.job("crawl", "/", bound, "7", *words)
    skipped = sorted(map(str, table("skipped.csv")))
    assert sorted(first) == ["/", "/a", "/b", "/c", "/c/0", "/c/1", "/c/2"]
    replayed = site.job("crawl", "/", bound, "7", *words, "--offline", "--fail-if", "warnings>0")
    assert (replayed.keys(), sorted(map(str, table("skipped.csv")))) == (first.keys(), skipped)
    assert all(replayed[path]["value"].keys() == first[path]["value"].keys() for path in first)
    assert site.job("crawl", "/", bound, "8", *words, "--offline").keys() == first.keys()
    assert "not in the cache" in site.done.stderr
    assert site.changes("crawl", "/", *words, "--offline", status=1)["/a/0"] == "rejected"


def test_offline_a_small_site_among_bounded_ones_is_no_warning():
    large, small = sectioned_site(), WatchedSite({"/": page("home", "/a"), "/a": page("a")})
    crawl = ["crawl", write("sites.txt", [large.url, small.url]), "--max-pages-per-site", "7", "--limit", "8"]
    first = large.job(*crawl)
    assert large.job(*crawl, "--offline", "--fail-if", "warnings>0").keys() == first.keys()


def test_offline_a_bounded_link_check_still_fails_on_a_broken_link():
    site = WatchedSite({"/": page("home", "/broken"), "/broken": 500})
    check = ["crawl", site.url + "/", "--check-links", "--max-pages", "50", "--attempts", "1", "--cache", "cache"]
    assert [ignareo(*check, *mode).returncode for mode in ([], ["--offline"])] == [1, 1]
