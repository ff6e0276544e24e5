"""What `-H` and `--save` do to a flow."""

import json
import pathlib

import pytest
from harness import Site, ignareo, write


def run(steps, *flags, **variables):
    task = json.dumps({"task": "flow", "args": {"vars": variables, "steps": steps}})
    return ignareo("run", write("in.ndjson", [task]), *flags)


def contents():
    return sorted(path.read_text() for path in pathlib.Path("out").glob("[!.]*"))


def keys(site):
    return [request.headers.get("authorization") for request in site.requests]


def test_the_credential_of_a_step_wins():
    site = Site()
    steps = [{"get": site.url}, {"get": site.url, "headers": {"AUTHORIZATION": "own", "Accept": "a/own"}}]
    run(steps, "-H", "Authorization: flag", "-H", "Accept: a/flag")
    assert (keys(site), site.requests[1].headers["accept"]) == (["flag", "own"], "a/flag")


def test_a_url_that_is_only_data_gets_no_credential():
    stranger, listed, nested = Site(), Site(), Site()
    site = Site(lambda _: (200, {"link": stranger.url}))
    steps = [
        {"post": "http://{{host}}/", "json": {"a": stranger.url, "b": "{{website}}"}, "as": "r"},
        {"get": "{{r.json/link}}"},
        {"for_each": [listed.url], "as": "url", "do": [{"get": "{{url}}/a"}]},
        {"for_each": "{{shops}}", "as": "shop", "do": [{"get": "{{shop/api}}"}]},
    ]
    shops = [{"api": nested.url, "website": stranger.url}]
    done = run(steps, "-H", "Authorization: k", host=site.url[7:], website=stranger.url, shops=shops)
    assert [keys(server) for server in (site, listed, nested, stranger)] == [["k"], ["k"], ["k"], [None]], done.stderr
    assert f"did not go to {stranger.url}" in done.stderr


def test_either_branch_saves_the_file():
    site = Site(lambda request: (200 if len(site.requests) == 1 else 201, request.path))
    branches = {"do": [{"get": site.url + "/a"}], "else": [{"get": site.url + "/b"}]}
    steps = [{"get": site.url, "as": "r"}, {"if": {"from": "r.status", "equals": 200}, **branches}]
    for path in "/a", "/b":
        assert (run(steps, "--save", "out/f").returncode, contents()) == (0, [path])


def test_a_file_that_no_step_saves_fails_the_flow():
    url = Site().url
    done = run([{"get": url}, {"for_each": "{{ids}}", "as": "id", "do": [{"get": url}]}], "--save", "out/f", ids=[])
    assert (done.returncode, "'f' was not saved" in done.stdout) == (1, True)


@pytest.mark.parametrize("path", ["out/", "out/f"])
def test_a_flow_that_logs_in_replaces_its_file(path):
    site = Site(lambda request: (200, request.headers.get("authorization", {"t": len(site.requests)})))
    steps = [{"put": site.url, "as": "r"}, {"get": site.url + "/f", "headers": {"Authorization": "t{{r.json/t}}"}}]
    for token in "t1", "t3":
        done = run(steps, "--save", path, "-H", f"X-Api-Key: {token}", "-o", "out.csv")
        assert (done.returncode, contents()) == (0, [token]), done.stderr


def test_each_request_of_a_url_has_one_file_whatever_its_retries_and_polls():
    site = Site(lambda _: responses.pop(0))
    get = {"get": site.url + "/report"}
    poll = {"poll": get | {"as": "r"}, "until": {"from": "r.status", "equals": 201}, "every_s": 0.01}
    steps = [get, {"for_each": [1, 2], "as": "n", "do": [get]}, poll]
    responses = [(200, "a"), 503, (200, "b"), (200, "c"), (200, "wait"), (201, "d")]
    responses += [(201, text) for text in "efgh"]
    for texts in "abcd", "efgh":
        assert (run(steps, "--save", "out/").returncode, contents()) == (0, list(texts))


def test_two_requests_do_not_share_an_explicit_path():
    site = Site(lambda request: (200, request.path))
    done = run([{"for_each": [1, 2], "as": "n", "do": [{"get": site.url + "/{{n}}"}]}], "--save", "out/f")
    assert (done.returncode, contents()) == (1, ["/1"])
