"""A flow may write to a name with slashes if the same server chose it."""

import json

import pytest
from harness import Site, ignareo, write

NAME = "projects/p/docs/1"
SET = {"set": {"n": "{{doc.json.name}}"}}
PUBLISH = {"post": "TARGET/v1/{{n}}:publish"}


def each(source, *steps, **options):
    return {"for_each": "{{" + source + "}}", "as": "n", "do": steps, **options}


def run(steps, name=NAME, target=None):
    site = Site(lambda _: (200, {"name": name, "names": [name]}))
    target = target or site
    flow = {"vars": {"own": "a/b"}, "steps": [{"post": site.url + "/create", "as": "doc"}, *steps]}
    task = json.dumps({"task": "flow", "args": flow}).replace("TARGET", target.url)
    done = ignareo("run", write("flow.ndjson", [task]))
    assert done.returncode == 0 or "wrong resource" in done.stdout, done.stderr + done.stdout
    return done.returncode, [path for path in target.paths() if path != "/create"]


@pytest.mark.parametrize(
    "steps",
    [
        [{"post": "TARGET/v1/{{doc.json.name}}:publish"}],
        [{"extract": {"n": {"from": "doc.body", "regex": "projects[a-z0-9/]+"}}}, PUBLISH],
        [SET, PUBLISH],
        [each("doc.json.names", {"collect": {"all": "{{n}}"}}, at_once=2), each("all", PUBLISH)],
    ],
)
def test_a_name_from_the_server_keeps_its_slashes(steps):
    assert run(steps) == (0, [f"/v1/{NAME}:publish"])


@pytest.mark.parametrize("name", ["a/../b", "a/%2e%2e/b", "a/b?c", "a/b#c", "", "/"])
def test_other_syntax_is_refused(name):
    assert run([SET, PUBLISH], name) == (1, [])


def test_slashes_from_elsewhere_are_refused():
    assert run([SET, PUBLISH], target=Site()) == (1, [])
    assert run([SET, {"set": {"n": "{{n}}/{{own}}"}}, PUBLISH]) == (1, [])
    assert run([{"collect": {"all": "{{own}}"}}, SET, {"collect": {"all": "{{n}}"}}, each("all", PUBLISH)]) == (1, [])
