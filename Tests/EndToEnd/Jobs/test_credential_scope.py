"""Where credentials go, what a logged-in crawl requests, and what masking does."""

import json
import urllib.parse

import pytest
from harness import Site, ignareo, post, results, write

KEY = "Zq7+Planted/K3y9fXw0=="
HTML = {"Content-Type": "text/html"}


def run(task, *flags, key=KEY):
    line = task if isinstance(task, str) else json.dumps(task)
    return ignareo("run", write("tasks.ndjson", [line]), "--secret", "KEY", *flags, env={"KEY": key})


def get(url, **arguments):
    return {"task": "http", "args": {"url": url, **arguments}}


def flow(*steps):
    return {"task": "flow", "args": {"steps": steps}}


@pytest.mark.parametrize("make", [get, lambda url, **more: flow({"get": url, **more})], ids=["http", "flow"])
def test_no_credential_follows_a_redirect_to_another_origin(make):
    other = Site(lambda _: 401)
    site = Site(lambda _: (302, "", {"Location": other.url}))
    done = run(make(site.url, headers={"X-Team": "{{$secret.KEY}}", "X-Api-Key": "literal", "X-Plain": "1"}))
    assert [name for name in other.requests[0].headers if name.startswith("x-")] == ["x-plain"]
    assert "credentials do not follow a redirect" in done.stdout


@pytest.mark.parametrize(
    ("body", "arrives"),
    [
        ({"form": {"a": "{{$secret.KEY}}"}}, False),
        ({"json": {"password": "p"}}, False),
        ({"json": {"n": 1}}, True),
        ({"json": {"pageToken": "abc", "token": "ETH"}}, True),
        ({"form": {"user[password]": "p"}}, False),
        ({"form": {"client_secret": "s"}}, False),
        ({"body": '--b\r\nContent-Disposition: form-data; name="password"\r\n\r\np\r\n--b--'}, False),
        ({"body": '--b\r\nContent-Disposition: form-data; name="title"\r\n\r\np\r\n--b--'}, True),
    ],
)
def test_a_307_repeats_only_a_body_without_credentials(body, arrives):
    other = Site()
    site = Site(lambda _: (307, "", {"Location": other.url}))
    done = run(post(site.url, **body))
    assert (len(site.requests), len(other.requests), done.returncode) == (1, int(arrives), int(not arrives))


def test_flags_reach_the_origins_that_a_flow_names_and_its_added_tasks():
    api, stranger = Site(), Site()
    site = Site(lambda _: (200, {"link": stranger.url}))
    child = flow({"get": "{{link}}"}, {"get": api.url})
    child["args"]["vars"] = {"link": "{{first.json/link}}"}
    steps = [{"get": site.url, "as": "first"}, {"get": "{{first.json/link}}"}, {"add": get(api.url)}, {"add": child}]
    done = run(flow(*steps), "-H", "X-Team: {{$secret.KEY}}")
    assert done.returncode == 0, done.stderr
    assert [request.headers.get("x-team") for request in site.requests + api.requests] == [KEY] * 3
    assert [request.headers.get("x-team") for request in stranger.requests] == [None] * 2
    assert "headers_withheld" in done.stderr


@pytest.mark.parametrize("times", [1, 2, 3])
def test_an_encoded_secret_is_masked(times):
    text = KEY
    for _ in range(times):
        text = urllib.parse.quote(text, safe="")
    done = run(get(Site(lambda _: (200, f"next={text}&a")).url + "/?k={{$secret.KEY|url}}"))
    assert results(done.stdout)[0]["value"]["body"] == "next=…&a"


@pytest.mark.parametrize(("number", "status"), [(9912345, 1), (7, 0)])
def test_masking_warns_when_it_changes_data(number, status):
    task = get(Site(lambda _: (200, {"id": number})).url + "/?pin={{$secret.KEY}}", want=["json"])
    done = run(task, "--fail-if", "warnings>0", key="1234")
    assert (done.returncode, "masked" in done.stderr) == (status, bool(status))


@pytest.mark.parametrize(("path", "want"), [("/9912345", "status"), ("/", "headers")])
def test_masking_warns_when_it_changes_a_url_or_a_header(path, want):
    url = Site(lambda _: (201, "", {"Location": "/orders/9912345"})).url + path
    done = run(get(url, headers={"X-Pin": "{{$secret.KEY}}"}, want=[want]), "--fail-if", "warnings>0", key="12345")
    assert (done.returncode, "masked" in done.stderr) == (1, True)


def test_a_flow_among_other_tasks_does_not_run_without_its_credentials():
    site = Site()
    tasks = write("t.ndjson", map(json.dumps, [get(site.url), flow({"get": site.url})]))
    done = ignareo("run", tasks, "-u", "a:b")
    assert (done.returncode, "does not apply to a flow" in done.stderr, site.requests) == (1, True, [])


def test_failing_on_warnings_lets_no_error_pass():
    assert ignareo("run", Site(lambda _: 404).url, "--fail-if", "warnings>0").returncode == 1


@pytest.mark.parametrize(
    ("flags", "acts"),
    [
        (["-H", "Cookie: s=1"], False),
        (["--arg", 'auth={"basic":["a","b"]}'], False),
        (["-H", "Cookie: s=1", "--follow-actions"], True),
        ([], True),
        (["-H", "From: crawler@example.org", "-H", "Connection: keep-alive"], True),
        (["-H", "X-Acme: 1"], False),
    ],
)
def test_a_crawl_with_credentials_skips_and_names_action_links(flags, acts):
    page = '<a href="/post.php?action=trash&amp;_wpnonce=90c1d2">x</a><a href=/leave>x</a><a href=/post>x</a>'
    site = Site(lambda request: (302, "", {"Location": "/logout"}) if request.path == "/leave" else (200, page, HTML))
    done = ignareo("crawl", site.url, "--ignore-robots", *flags)
    actions = {"/post.php?action=trash&_wpnonce=90c1d2", "/logout"} if acts else set()
    assert (done.returncode, set(site.paths())) == (0, {"/", "/leave", "/post"} | actions)
    assert ("/post.php?action=trash" in done.stderr, "heuristic" in done.stderr) == (not acts, not acts)
    assert "90c1d2" not in done.stderr


@pytest.mark.parametrize(("query", "skips"), [("key=shoes", False), ("key=a81fb3", True), ("api_key=shoes", True)])
def test_a_plain_word_as_key_leaves_a_crawl_anonymous(query, skips):
    site = Site(lambda _: (200, "<a href=/brands/ray-ban/>x</a><a href=/logout>x</a>", HTML))
    done = ignareo("crawl", f"{site.url}/?{query}", "--ignore-robots")
    assert (done.returncode, len(site.requests)) == (0, 1 if skips else 3)
    assert ("skipped 2 links" in done.stderr, "--follow-actions" in done.stderr) == (skips, skips)
