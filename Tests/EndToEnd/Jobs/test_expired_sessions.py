"""A site that redirects to its login page, as Django does, has not served the request."""

import json
import pathlib

import pytest
from harness import Site, ignareo, post, results, write

HTML = {"Content-Type": "text/html"}
STRICT = "--fail-if", "warnings>0"


def respond(request):
    if request.path.startswith("/login"):
        return 200, "<title>Log in</title>", HTML | ({"Set-Cookie": "s=valid"} if request.body == b"right" else {})
    if request.path == "/robots.txt":
        return 404
    if request.headers.get("cookie") == "s=valid" and request.path != "/staff":
        return 200, "<title>Orders</title><a href=/staff>", HTML
    return 302, "", {"Location": f"/login?next={request.path}"}


def flow(*steps):
    return write("flow.ndjson", [json.dumps({"task": "flow", "args": {"steps": steps}})])


def saved():
    return [path.read_text() for path in pathlib.Path("out").rglob("[!.]*") if path.is_file()]


@pytest.mark.parametrize("command", ["run", "crawl"])
def test_an_expired_cookie_fails_and_replaces_no_page(command):
    words = command, Site(respond).url + "/orders", "--save", "out/", "-o", "out.csv"
    assert ignareo(*words, "-b", "s=valid").returncode == 0
    before = saved()
    done = ignareo(*words, "-b", "s=expired")
    assert (done.returncode, "login page" in done.stdout, saved()) == (1, True, before)
    assert any("Orders" in text for text in before)


def test_an_anonymous_check_of_a_url_only_warns():
    url = Site(respond).url + "/orders"
    assert [ignareo("run", url, *flags).returncode for flags in [(), STRICT, ("-b", "s=expired")]] == [0, 1, 1]


def test_a_crawl_names_the_pages_that_its_session_may_not_read():
    done = ignareo("crawl", Site(respond).url + "/orders", "-b", "s=valid", *STRICT)
    assert (done.returncode, "/staff was redirected to the login page" in done.stderr) == (1, True)


@pytest.mark.parametrize(("last", "flags"), [("post", ()), ("get", ("--save", "out/")), ("get", STRICT)])
def test_a_flow_with_a_wrong_password_does_not_succeed(last, flags):
    url = Site(respond).url
    done = ignareo("run", flow({"post": url + "/login", "body": "typo"}, {last: url + "/orders"}), *flags)
    assert (done.returncode, "login page" in done.stdout + done.stderr, saved()) == (1, True, [])


def test_a_flow_may_follow_the_redirect_to_log_in():
    url = Site(respond).url
    steps = {"get": url + "/orders"}, {"post": url + "/login", "body": "right"}, {"post": url + "/orders"}
    done = ignareo("run", flow(*steps), *STRICT)
    assert (done.returncode, results(done.stdout)[0]["status"]) == (0, "ok")


@pytest.mark.parametrize("is_flow", [False, True])
@pytest.mark.parametrize(("path", "status"), [("/orders", 1), ("/api/logout", 0)])
def test_a_json_write_that_ends_on_a_login_page_fails_unless_it_logs_out(path, status, is_flow):
    url = Site(lambda request: (302, "", {"Location": "/login"}) if request.method == "POST" else 200).url + path
    source = flow({"post": url, "json": {}}) if is_flow else write("t.ndjson", [post(url, json={})])
    assert ignareo("run", source).returncode == status
