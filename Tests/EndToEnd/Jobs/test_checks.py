"""A check fails a task only on evidence, gives its name, and can be turned into a warning."""

import json
import pathlib
import re

import pytest
from harness import Site, ignareo, post, results, write


def redirecting(status, location):
    return Site(lambda request: 200 if request.path == location else (status, "", {"Location": location}))


def named(text):
    return re.findall(r"--ignore-check\s+(\w+)", text)


def outcome(*words):
    """The checks that failed the only task, and its warnings."""
    done = ignareo("run", *words)
    (result,) = results(done.stdout)
    failed = named(result.get("error", {}).get("message", ""))
    assert (done.returncode, named(done.stderr)) == (bool(failed), failed), done.stderr
    return failed, [warning["code"] for warning in result.get("warnings", [])]


def json_write(kind, url):
    flow = json.dumps({"task": "flow", "args": {"steps": [{"post": url, "json": {}}]}})
    return write("t.ndjson", [flow if kind == "flow" else post(url, json={})])


@pytest.mark.parametrize("kind", ["http", "flow"])
def test_a_created_page_is_no_login_page(kind):
    assert outcome(json_write(kind, redirecting(303, "/posts/designing-apis").url + "/posts")) == ([], [])


@pytest.mark.parametrize("kind", ["http", "flow"])
@pytest.mark.parametrize(
    ("check", "other", "redirect"),
    [("login_page", "redirected_write", (303, "/login")), ("redirected_write", "login_page", (301, "/thanks"))],
)
def test_an_ignored_check_warns(kind, check, other, redirect):
    task = json_write(kind, redirecting(*redirect).url + "/users")
    assert outcome(task, "--ignore-check", other) == ([check], [])
    assert outcome(task, "--ignore-check", check) == ([], [check])


def test_a_form_may_respond_301():
    site = redirecting(301, "/thanks")
    assert outcome(site.url + "/register", "-d", "a=1") == ([], ["redirected_write"])
    assert [request.method for request in site.requests] == ["POST", "GET"]


def test_the_flag_adds_to_the_checks_that_a_task_ignores():
    task = write("t.ndjson", [post(redirecting(301, "/login").url, json={}, ignore_checks=["login_page"])])
    assert outcome(task, "--ignore-check", "redirected_write") == ([], ["redirected_write", "login_page"])


def test_a_page_is_saved_as_a_file_only_on_request():
    page = 200, "<!doctype html><p>cat", {"Content-Type": "text/html"}
    site = Site(lambda request: page if request.path == "/view" else (302, "", {"Location": "/view"}))
    words = site.url + "/cat.jpg", "--save", "out/"
    assert outcome(*words) == (["html_for_file"], [])
    assert outcome(*words, "--ignore-check", "html_for_file") == ([], ["html_for_file"])
    assert pathlib.Path("out/cat.jpg").read_text() == page[1]


def test_tasks_of_the_api_ignore_checks(shared_cluster):
    url, cluster = redirecting(303, "/login").url, shared_cluster
    tasks = [json.loads(post(url, json={}, ignore_checks=names)) for names in (["login_page"], [], ["login"])]
    batch = json.loads(cluster.call("/batches", {"tasks": tasks})[1])["id"]
    ignored, checked, invalid = results(cluster.call(f"/batches/{batch}/results?follow=true")[1])
    assert (ignored["status"], ignored["warnings"][0]["code"]) == ("ok", "login_page")
    assert named(checked["error"]["message"]) == ["login_page"]
    assert "/ignore_checks/0 must be one of login_page" in invalid["error"]["message"]


def test_an_unknown_name_lists_the_checks_of_the_manual():
    site = Site()
    done = ignareo("run", site.url, "--ignore-check", "login")
    page = pathlib.Path(__file__).parents[3] / "Cluster/docs/reference/checks.md"
    manual = page.read_text().split("\n## Stating")[0]
    assert (done.returncode, site.requests) == (2, [])
    assert re.search("known: (.*)", done.stderr)[1].split(", ") == re.findall(r"^\| `(\w+)`", manual, re.MULTILINE)
