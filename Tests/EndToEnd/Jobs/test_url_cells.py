"""Cells, variables and pool items in a URL, checked at the receiving server."""

import json
import urllib.parse

import pytest
from harness import Site, ignareo, results, write


def http(url, method="DELETE"):
    return {"task": "http", "args": {"url": url, "method": method}}


def flow(*steps, **variables):
    return {"task": "flow", "args": {"vars": variables, "steps": steps}}


def run(template, cells, *flags):
    rows = write("rows.ndjson", [json.dumps({"tag": cell, "verb": "delete"}) for cell in cells])
    return ignareo("run", rows, "--template", write("template.json", [json.dumps(template)]), *flags)


TEMPLATES = {
    "http": lambda url: http(url + "/tags/{{tag}}"),
    "method in a cell": lambda url: http(url + "/tags/{{tag}}", "{{verb}}"),
    "flow": lambda url: flow({"delete": "{{base}}/tags/{{tag}}"}, base=url),
    "variable": lambda url: flow({"delete": url + "/tags/{{name}}"}, name="{{tag}}"),
    "added task": lambda url: flow({"add": http(url + "/tags/{{name}}")}, name="{{tag}}"),
}


@pytest.mark.parametrize("kind", TEMPLATES)
def test_a_cell_addresses_its_own_resource_or_is_refused(kind):
    site = Site()
    template = TEMPLATES[kind](site.url)
    ambiguous = ["CI/CD", "a\\b", "a#b", "a?b=c", "..", "", "C ", "%43", None, "a;v=1", "..%2Fb"]
    done = run(template, ambiguous)
    assert (done.returncode, site.paths()) == (1, [])
    assert (done.stdout + done.stderr).count("|raw}}") >= len(ambiguous)
    assert run(template, ["C#", "why?", "a b", "a;b"]).returncode == 0
    assert sorted(site.paths()) == ["/tags/C%23", "/tags/a%20b", "/tags/a%3Bb", "/tags/why%3F"]


def test_one_ambiguous_row_stops_the_job_and_the_advice_works():
    site = Site()
    done = run(http(site.url + "/tags/{{tag}}", "GET"), ["Go", "CI/CD"], "-X", "DELETE")
    assert (done.returncode, site.paths()) == (1, [])
    for placeholder in "{{tag|url}}", "{{tag|raw}}":
        assert placeholder in done.stderr
        assert run(http(f"{site.url}/tags/{placeholder}"), ["CI/CD"]).returncode == 0
    assert run(flow({"delete": site.url + "/tags/{{name|raw}}"}, name="{{tag}}"), ["a/b"]).returncode == 0
    assert site.paths() == ["/tags/CI%2FCD", "/tags/CI/CD", "/tags/a/b"]


def test_a_variable_cannot_add_a_query_parameter():
    site = Site()
    run(flow({"delete": site.url + "/tags?q=name:{{name}}"}, name="{{tag}}"), ["R&D", "C#", "Go"])
    assert site.paths() == ["/tags?q=name:Go"]


def test_encoding_does_not_let_a_cell_leave_its_directory():
    site = Site()
    for placeholder in "{{tag}}", "{{tag|url}}":
        done = run(http(f"{site.url}/d/{placeholder}"), ["../a"])
        assert (done.returncode, "as one name" in done.stdout + done.stderr, site.paths()) == (1, False, [])


@pytest.mark.parametrize("kind", ["http", "flow"])
def test_a_plus_in_a_secret_reaches_the_server_and_is_masked(kind):
    site = Site(lambda request: (200, urllib.parse.parse_qs(request.path)["/?key"][0] + request.path))
    url = site.url + "/?key={{$secret.K}}"
    task = http(url, "POST") if kind == "http" else flow({"post": url, "as": "r"})
    if kind == "flow":
        task["args"]["return"] = "{{r.body}}"
    done = ignareo("run", write("t.ndjson", [json.dumps(task)]), "--secret", "K", env={"K": "abcd+efgh/ijkl=="})
    assert urllib.parse.parse_qs(site.paths()[0]) == {"/?key": ["abcd+efgh/ijkl=="]}
    assert (done.returncode, "efgh" in done.stdout) == (0, False)


def test_a_plus_in_a_query_does_not_become_a_space():
    site = Site()
    assert run(flow({"delete": site.url + "/?q={{name}}"}, name="{{tag}}"), ["C++", "a%2Cb+c"]).returncode == 1
    assert run(flow({"delete": site.url + "/?r={{name|url}}"}, name="{{tag}}"), ["C++"]).returncode == 0
    assert run(http(site.url + "/?s={{tag}}"), ["C++"]).returncode == 0
    assert site.paths() == ["/?q=a%2Cb+c", "/?r=C%2B%2B", "/?s=C%2B%2B"]


def test_pool_items_with_a_default_method(cluster):
    site, main = Site(), cluster()
    at = ("--coordinator", main.url)
    assert ignareo("pool", "tag", "add", write("tags.ndjson", ['"C#"', '"CI/CD"']), *at).returncode == 0
    ignareo("pool", "tag", "close", *at)
    template = {"task": "http", "args": {"url": site.url + "/tags/{{tag}}"}}
    batch = {"take": ["tag"], "template": template, "defaults": {"args": {"method": "DELETE"}}}
    done = ignareo("submit", write("batch.json", [json.dumps(batch)]), "--output", "-", *at)
    assert [(request.method, request.path) for request in site.requests] == [("DELETE", "/tags/C%23")]
    assert "{{tag|url}}" in results(done.stdout)[1]["error"]["message"]
