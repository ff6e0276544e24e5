"""Retries, stops, secrets, OAuth 2 and start times, as the server sees them."""

import asyncio
import base64
import datetime
import json
import pathlib
import time
import urllib.parse

import pytest
from harness import Site, finish, ignareo, post, results, start, table, write

SECRET = "sk/planted+4f9a1c77e2"


def post_rows(site, count, *flags, env=None):
    write("rows.csv", ["n", *range(count)])
    return ignareo("run", "rows.csv", "--template", post(site.url, json="{{n}}"), *flags, env=env)


def flow(*steps, **fields):
    return json.dumps({"task": "flow", "args": {"steps": steps}, **fields})


@pytest.mark.parametrize(
    ("refusal", "wait"),
    [
        ((429, "", {"retry-after-ms": "700"}), 0.7),
        ((403, "", {"Retry-After": "1"}), 1),
        ((403, "", {"x-ratelimit-remaining": "0", "x-ratelimit-reset": "1"}), 1),
    ],
)
def test_a_rate_limited_post_is_sent_again_after_the_wait(refusal, wait):
    site = Site(lambda _: refusal if len(site.requests) == 1 else 200)
    assert post_rows(site, 1, "--limit", "none").returncode == 0
    assert site.requests[1].at - site.requests[0].at >= wait


def test_529_is_retried_only_if_that_is_safe():
    site = Site(lambda _: 529 if len(site.requests) != 2 else 200)
    assert ignareo("run", site.url).returncode == 0
    done = post_rows(site, 1)
    assert results(done.stdout)[0]["error"]["not_retried"] == "not_repeatable"
    assert (len(site.requests), '"repeatable":true' in done.stderr) == (3, True)


def test_a_429_after_a_redirect_does_not_resend_the_post():
    site = Site(lambda request: (303, "", {"Location": "/receipt"}) if request.method == "POST" else 429)
    assert results(post_rows(site, 1).stdout)[0]["error"]["may_have_executed"] is True
    assert site.paths() == ["/", "/receipt"]


def test_a_flow_retries_the_step_and_not_its_login():
    site = Site(lambda request: 429 if request.path == "/order" and len(site.requests) < 4 else 200)
    write("flow.ndjson", [flow({"post": site.url + "/login"}, {"post": site.url + "/order"})])
    result = results(ignareo("run", "flow.ndjson", "--limit", "none").stdout)[0]
    assert (result["status"], result["attempts"], site.paths()) == ("ok", 3, ["/login"] + 3 * ["/order"])


def test_a_slow_repeatable_post_is_not_hedged(cluster):
    async def script(request):
        await asyncio.sleep(4 if request.json == "0" else 0)
        return 200

    site = Site(script)
    template = json.loads(post(site.url, json="{{n}}")) | {"repeatable": True}
    write("rows.csv", ["n", *range(300)])
    assert (
        ignareo("submit", "rows.csv", "--template", json.dumps(template), "--coordinator", cluster(2).url).returncode
        == 0
    )
    assert len(site.requests) == 300


@pytest.mark.parametrize("refusal", [401, (429, {"error": {"code": "insufficient_quota"}})])
def test_a_wrong_key_stops_the_job_and_costs_no_row(refusal):
    site = Site(lambda request: 200 if request.headers["authorization"] == "Bearer right" else refusal)
    flags = ["-H", "Authorization: Bearer {{$secret.KEY}}", "--secret", "KEY", "-o", "out.csv", "--limit", "8"]
    stopped = post_rows(site, 1000, *flags, env={"KEY": "wrong"})
    assert (stopped.returncode, "50 consecutive" in stopped.stderr, table("out.csv")) == (1, True, [])
    assert len(site.requests) < 500
    site.requests.clear()
    assert post_rows(site, 1000, *flags, env={"KEY": "right"}).returncode == 0
    assert sorted(int(request.json) for request in site.requests) == list(range(1000))


def test_scattered_denials_are_errors_of_their_own_tasks():
    site = Site(lambda request: 403 if int(request.json) % 3 else 200)
    output = results(post_rows(site, 90, "--stop-after", "20", "--limit", "1").stdout)
    assert [result["status"] for result in output] == ["ok", "error", "error"] * 30
    assert ({result["attempts"] for result in output}, len(site.requests)) == ({1}, 90)


def test_a_planted_secret_is_nowhere(cluster, directory):
    other = Site()

    def echo(request):
        if request.path.startswith("/away"):
            return 302, "", {"Location": other.url}
        seen = {"path": request.path, "headers": request.headers, SECRET: request.body.decode()}
        return 400 if "bad" in request.path else 200, seen, {"X-Echo": request.headers["x-custom"]}

    site, members = Site(echo), cluster()
    arguments = {
        "headers": {"X-Custom": "{{$secret.KEY}}"},
        "auth": {"basic": ["ann", "{{$secret.KEY}}"]},
        "form": {"note": "{{$secret.KEY}}"},
        "want": ["headers", "body", "json"],
    }
    paths = ["/good?q={{$secret.KEY|url}}", "/bad?q={{$secret.KEY}}", "/away"]
    tasks = [post(site.url + path, **arguments) for path in paths]
    tasks += [flow({"get": site.url + "/bad", "headers": arguments["headers"]}), post("http://{{$secret.KEY}}:x/")]
    tasks.append(json.dumps({"task": "echo", "args": "{{$secret.KEY}}"}))
    flags = [write("tasks.ndjson", tasks), "--secret", "KEY", "--limit", "none"]
    runs = [
        ignareo("run", *flags, "-o", "local.csv", env={"KEY": SECRET}),
        ignareo("submit", *flags, "-o", "remote.ndjson", "--coordinator", members.url, env={"KEY": SECRET}),
    ]
    assert {request.headers["x-custom"] for request in site.requests} == {SECRET}
    assert [
        name for request in other.requests for name in ("x-custom", "authorization") if name in request.headers
    ] == []
    batch = json.loads(members.call("/batches")[1])["batches"][0]["id"]
    routes = [
        "",
        "/results",
        "/results?format=csv",
        "/summary",
        "/errors",
        "/report",
        *(f"/tasks/{n}" for n in range(6)),
    ]
    texts = [members.call(f"/batches/{batch}{route}")[1] for route in routes]
    texts += [members.call(route)[1] for route in ("/batches", "/status", "/metrics", "/hosts")]
    texts.append(members.call("/tasks", base=f"http://{members.nodes[0]}")[1])
    assert "KEY" in members.call(f"/batches/{batch}/retry", method="POST")[1]
    texts += [run.stdout + run.stderr for run in runs]
    texts += [file.read_text(errors="replace") for file in directory.rglob("*") if file.is_file()]
    basic = base64.b64encode(f"ann:{SECRET}".encode()).decode()
    for spelling in (SECRET, urllib.parse.quote(SECRET, safe=""), basic, "4f9a1c77e2"):
        assert [text for text in texts if spelling in text] == []
    retry = ignareo("retry", batch, "--yes", "--secret", "KEY", "--coordinator", members.url, env={"KEY": "another"})
    assert (retry.returncode, site.requests[-1].headers["x-custom"]) == (1, "another")


def test_secrets_and_start_times_outlive_a_coordinator(cluster):
    site, members = Site(), cluster()
    at = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=4)
    task = {"task": "http", "args": {"url": site.url + "/{{$secret.KEY}}"}, "start_at": at.isoformat()}
    batch = json.loads(members.call("/batches", {"tasks": [task], "secrets": {"KEY": "kept"}})[1])["id"]
    members.restart_coordinator()
    assert ignareo("results", batch, "--follow", "--coordinator", members.url).returncode == 0
    assert (site.paths(), site.requests[0].at >= at.timestamp()) == (["/kept"], True)


def test_a_missing_secret_is_named_before_anything_is_sent():
    site = Site()
    done = ignareo("run", site.url, "-H", "X-Key: {{$secret.KEY}}")
    assert (done.returncode, "--secret KEY" in done.stderr, site.requests) == (2, True, [])


class TokenSite(Site):
    """Issues tokens at /token; the API takes only those that are valid."""

    def __init__(self, lifetime, announced, in_body=False):
        self.expiry, self.lifetime, self.announced, self.in_body = {}, lifetime, announced, in_body
        super().__init__(self.respond)

    def respond(self, request):
        if request.path != "/token":
            token = request.headers["authorization"].removeprefix("Bearer ")
            return (200, token) if request.at < self.expiry[token] else 401
        basic = request.headers.get("authorization") == "Basic " + base64.b64encode(b"me:right").decode()
        if not (b"client_secret=right" in request.body if self.in_body else basic):
            return 400, {"error": "invalid_client"}
        token = f"issued-token-{len(self.expiry)}"
        self.expiry[token] = request.at + self.lifetime
        return 200, {"access_token": token, "expires_in": self.announced}

    def job(self, count, secret="right"):
        client = {"token_url": self.url + "/token", "client_id": "me", "client_secret": secret}
        write("rows.csv", ["n", *range(count)])
        return "run", "rows.csv", "--template", post(self.url, json="{{n}}", auth={"oauth2": client})


def test_ten_thousand_tasks_cause_one_token_request_per_node(cluster):
    site = TokenSite(3600, "3600")
    done = ignareo(*site.job(10_000), "--limit", "none", "--coordinator", cluster(2).url)
    assert (done.returncode, "issued-token" in done.stdout) == (0, False)
    assert 1 <= site.paths().count("/token") <= 2


@pytest.mark.parametrize(("announced", "in_body"), [(2, False), (None, True)])
def test_a_token_that_expires_loses_no_row(announced, in_body):
    site = TokenSite(2, announced, in_body)
    assert ignareo(*site.job(200), "--limit", "50/s", "--attempts", "1").returncode == 0
    assert 2 <= len(site.expiry) <= 10


def test_a_wrong_client_secret_stops_the_job():
    site = TokenSite(60, 60)
    done = ignareo(*site.job(500, secret="wrong"), "-o", "out.csv")
    assert (done.returncode, "invalid_client" in done.stderr, table("out.csv")) == (1, True, [])
    assert len(site.requests) <= 4


@pytest.mark.parametrize("is_flow", [False, True])
def test_nothing_is_sent_before_its_time(is_flow):
    site = Site()
    at = datetime.datetime.fromtimestamp(int(time.time()) + 4).astimezone()
    order = {"post": site.url + "/order"}
    task = (
        flow({"post": site.url + "/login"}, {"wait_until": at.isoformat()}, order) if is_flow else post(order["post"])
    )
    flags = [] if is_flow else ["--at", f"{at:%H:%M:%S}"]
    done = ignareo("run", write("t.ndjson", [task] * 100), "--limit", "none", "--timeout", "1.5", *flags)
    orders = [request.at - at.timestamp() for request in site.requests if request.path == "/order"]
    assert (done.returncode, len(orders), min(orders) >= 0) == (0, 100, True)
    assert all(result["late_ms"] >= 0 for result in results(done.stdout))


def test_a_limit_makes_tasks_late_and_that_is_reported():
    site = Site()
    at = datetime.datetime.now(datetime.UTC).isoformat()
    job = start("run", write("urls.txt", [site.url] * 6), "--at", at, "--limit", "5/s", "--fail-if", "late>300ms")
    done = finish(job)
    assert (done.returncode, "started late" in done.stderr) == (1, True)


def test_a_batch_names_the_store_that_no_node_has(cluster):
    job = start("submit", Site().url, "--save", "img/", "--store", "photos", "--coordinator", cluster().url)
    said = next(line for line in job.stderr if "the batch is waiting" in line)
    job.kill()
    finish(job)
    assert "--store photos=DIR" in said
    assert not pathlib.Path("img").exists()


def test_a_stop_without_a_file_still_reports_what_was_executed():
    site = Site(lambda request: 200 if request.json in ("1", "2") else 401)
    done = post_rows(site, 40, "--limit", "1", "--stop-after", "5", "--keep-columns")
    assert [result["index"] for result in results(done.stdout) if result["status"] == "ok"] == [1, 2]
    assert (done.returncode, "--stop-after 0" in done.stderr) == (1, True)


def test_a_retry_of_denied_rows_does_not_stop():
    site = Site(lambda request: 401 if int(request.json) % 3 == 0 else 200)
    post_rows(site, 180, "--limit", "1", "-o", "out.csv")
    done = post_rows(site, 180, "--limit", "1", "-o", "out.csv", "--retry-failed")
    assert ("stopped" in done.stderr, len(site.requests), len(table("out.csv"))) == (False, 240, 180)


def test_a_secret_is_text_in_a_flow():
    site, password = Site(), "ab{{cd}}{{ef"
    task = write("t.ndjson", [flow({"post": site.url, "json": "{{$secret.P}}"})])
    assert ignareo("run", task, "--secret", "P", env={"P": password}).returncode == 0
    assert site.requests[0].json == password


def test_a_node_sends_no_placeholder(cluster):
    site, members = Site(), cluster()
    task = json.loads(post(site.url, headers={"X-Key": "{{$secret.K}}"}))
    assert members.call("/tasks", task, base=f"http://{members.nodes[0]}")[0] == 400


def test_rows_that_are_refused_share_their_token_renewals():
    def script(request):
        if request.path == "/token":
            return 200, {"access_token": f"issued-{request.at}", "expires_in": 3600}
        return 401 if request.path.endswith("7") else 200

    site = Site(script)
    client = {"token_url": site.url + "/token", "client_id": "me", "client_secret": "sesame"}
    tasks = write("t.ndjson", [post(f"{site.url}/{n}", auth={"oauth2": client}) for n in range(300)])
    begun = time.monotonic()
    done = ignareo("run", tasks, "--limit", "100/s")
    assert sum(result["status"] == "ok" for result in results(done.stdout)) == 270
    assert site.paths().count("/token") <= 2 + time.monotonic() - begun
