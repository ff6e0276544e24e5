"""OAuth 2 against token endpoints that need more parameters, round lifetimes down, or fail for a while."""

import asyncio
import pathlib
import signal
import urllib.parse

import pytest
from harness import Site, finish, ignareo, post, start, write


def token(name, seconds=3600):
    return 200, {"access_token": f"token-{name}", "expires_in": seconds}


def issuer_of(*responses):
    """The last response repeats."""
    site = Site(lambda _: responses[min(len(site.requests), len(responses)) - 1])
    return site


def job(issuer, api, *more, rows=20):
    fields = [f"token_url={issuer.url}", "client_id=me", "client_secret=sesame", *more]
    urls = write("urls.txt", [f"{api.url}/{n}" for n in range(rows)])
    return "run", urls, "--attempts", "1", *(word for field in fields for word in ("--oauth2", field))


def tokens(api):
    return [request.headers["authorization"].removeprefix("Bearer token-") for request in api.requests]


def form(request):
    return urllib.parse.parse_qs(request.body.decode())


def test_the_flag_sends_further_parameters():
    issuer, api = issuer_of(token("a")), Site()
    more = ["audience=a b&c=ä", "resource=x", "resource=y", "scope=read", "grant_type=account", "pin={{$secret.P}}"]
    done = ignareo(*job(issuer, api, *more), "--secret", "P", env={"P": "1234"})
    assert (done.returncode, tokens(api)) == (0, ["a"] * 20), done.stderr
    assert [form(request) for request in issuer.requests] == [
        {"audience": ["a b&c=ä"], "resource": ["x", "y"], "scope": ["read"], "grant_type": ["account"], "pin": ["1234"]}
    ]


def test_each_audience_has_its_own_token_and_file():
    issuer = Site(lambda request: token(form(request)["audience"][0]))
    api = Site(lambda request: (200, request.headers["authorization"][-1]))
    client = {"token_url": issuer.url, "client_id": "me", "client_secret": "sesame"}
    tasks = [post(api.url + "/f", auth={"oauth2": client | {"params": {"audience": name}}}) for name in "ab"]
    assert ignareo("run", write("t.ndjson", tasks), "--save", "out/").returncode == 0
    assert sorted(path.read_text() for path in pathlib.Path("out").glob("f*")) == ["a", "b"]


def test_bad_parameters_send_nothing():
    site = Site()
    done = ignareo(*job(site, site, "grant_type=refresh_token"))
    assert (done.returncode, "only once" in done.stderr) == (1, True), done.stderr
    assert "--oauth2 token_url=" in ignareo("run", site.url, "--oauth2", "audience=a").stderr
    assert site.requests == []


def test_a_refusal_names_its_cause_and_no_secret():
    cause = {"error": "invalid_target", "error_description": "not for hunter2"}
    done = ignareo(*job(issuer_of((400, cause), (401, {"error": "invalid_client"})), Site(), "password=hunter2"))
    said = done.stdout + done.stderr
    assert (done.returncode, "invalid_target" in said, "hunter2" in said) == (1, True, False)


@pytest.mark.parametrize("next_lifetime", [3600, 0])
def test_a_token_without_time_left_is_not_used(next_lifetime):
    issuer, api = issuer_of(token("old", 0), token("new", next_lifetime)), Site()
    assert (ignareo(*job(issuer, api)).returncode, tokens(api)) == (0, ["new"] * 20)
    assert len(issuer.requests) <= 4


def test_a_token_that_expires_in_the_queue_is_not_sent():
    async def outlast_the_old_token(request):
        await asyncio.sleep(1.1 if "old" in request.headers["authorization"] else 0)
        return 200

    issuer, api = issuer_of(token("old", 1), 503, token("new")), Site(outlast_the_old_token)
    done = ignareo(*job(issuer, api), "-X", "POST", "--limit", "none", "--connections-per-host", "1")
    assert (done.returncode, tokens(api)[1:]) == (0, ["new"] * 19), done.stderr


@pytest.mark.parametrize("before", [[], [token("old")]], ids=["at the start", "after a 401"])
def test_an_outage_uses_no_attempt_and_no_timeout(before):
    issuer = issuer_of(*before, 503, (400, {"error": "temporarily_unavailable"}), 429, 502, token("new"))
    api = Site(lambda request: 200 if "new" in request.headers["authorization"] else 401)
    done = ignareo(*job(issuer, api), "-X", "POST", "--timeout", "3")
    assert (done.returncode, tokens(api).count("new"), len(issuer.requests)) == (0, 20, len(before) + 5), done.stderr


def test_a_job_that_is_interrupted_in_an_outage_resumes():
    issuer, api = issuer_of(503), Site()
    command = *job(issuer, api), "-X", "POST", "-o", "out.csv"
    process = start(*command)
    issuer.wait_for(3)
    process.send_signal(signal.SIGINT)
    finish(process)
    issuer.script = lambda _: token("a")
    assert (ignareo(*command).returncode, tokens(api)) == (0, ["a"] * 20)
