"""The jobs of the guides, with their own commands, undisturbed and with a kill in the middle."""

import asyncio
import collections
import datetime
import hashlib
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess

import pytest
from harness import ENVIRONMENT, PROGRAM, Site, finish, results, table, write
from watched_site import WatchedSite, page

GUIDES = pathlib.Path(__file__).parents[3] / "Cluster/docs/guides"
RECIPES = "".join(guide.read_text() for guide in GUIDES.glob("*.md")).replace("\\\n", "")
ROWS = 300
with_and_without_kill = pytest.mark.parametrize("is_killed", [False, True])


def start(heading, url, is_repeated=False):
    """A repetition runs the last command alone, with the files and variables that it had."""
    block = re.search(rf"## {heading}\n.*?```sh\n(.*?)```", RECIPES, re.DOTALL).group(1)
    *setup, command = re.sub(r"http://(shop\.example|127\.0\.0\.1:8080)", url, block).splitlines()
    setup = [line for line in setup if not is_repeated or line.startswith("export ")]
    program = f'"{shutil.which(PROGRAM)}"'
    command = f"exec {program}" + command.removeprefix("ignareo")
    script = "\n".join([f'ignareo() {{ {program} "$@"; }}', *setup, command])
    return subprocess.Popen(
        ["bash", "-c", script], env=ENVIRONMENT, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE
    )


def run(heading, script, is_killed):
    """From the middle of the job until the kill, the site does not respond."""

    async def held(request):
        if is_killed and len(site.requests) > ROWS // 2:
            await site.gate.wait()
        return script(request)

    site = Site(held)
    write("urls.txt", (f"{site.url}/{n}.jpg" for n in range(ROWS)))
    write("rows.csv", ["First name,amount", *(f"user{n},{n}" for n in range(ROWS))])
    job = start(heading, site.url)
    if is_killed:
        site.wait_for(ROWS // 2 + 1)
        job.kill()
        finish(job)
        site.open_gate()
        job = start(heading, site.url, is_repeated=True)
    return site, finish(job)


@with_and_without_kill
def test_a_list_of_urls(is_killed):
    site, done = run("Fetch a list of URLs", lambda _: (200, "page"), is_killed)
    assert done.returncode == 0, done.stderr
    assert [(row["id"], row["value.status"]) for row in table("pages.csv")] == [
        (f"{site.url}/{n}.jpg", "200") for n in range(ROWS)
    ]


def test_a_dry_run_one_row_and_the_rest_send_each_row_once():
    site, done = run("Send a request for each row", lambda _: (200, "ordered"), is_killed=False)
    assert done.returncode == 0, done.stderr
    orders = sorted((request.json for request in site.requests), key=lambda order: order["amount"])
    assert orders == [{"name": f"user{n}", "amount": n} for n in range(ROWS)]
    assert {request.headers["authorization"] for request in site.requests} == {"Bearer example-key"}


def test_an_upload_may_be_larger_than_a_task():
    site, content = Site(), os.urandom(3 << 20)
    pathlib.Path("scans").mkdir()
    pathlib.Path("scans/large.pdf").write_bytes(content)
    write("files.csv", ["name", "large.pdf"])
    done = finish(start("Upload files", site.url, is_repeated=True))
    assert done.returncode == 0, done.stderr
    assert [content in request.body for request in site.requests] == [True]


@with_and_without_kill
def test_rows_to_an_llm_api(is_killed):
    refused, paid = set(), collections.Counter()

    def api(request):
        assert request.headers["authorization"] == "Bearer example-key"
        name = request.json["messages"][0]["content"].split()[-1]
        if name in ("user7", "user250") and name not in refused:
            refused.add(name)
            return 429, "", {"retry-after-ms": "50"}
        paid[name] += 1
        return 200, {"choices": [{"message": {"content": f"Hello {name}"}}]}

    _, done = run("Send each row to an LLM API", api, is_killed)
    rows = table("answers.csv")
    assert [row["First name"] for row in rows] == [f"user{n}" for n in range(ROWS)]
    for row in rows:
        is_answered = row["value.json.choices.0.message.content"] == f"Hello {row['First name']}"
        assert is_answered or (is_killed and "may have executed" in row["error.message"])
    assert (max(paid.values()), done.returncode) == (1, int(is_killed))


def test_a_graphql_export_is_retried_and_fresh_in_each_run():
    def api(request):
        if len(site.requests) == 2:
            return 502
        start = int(request.json.get("variables", {}).get("after", 0))
        nodes = [{"sku": sku, "stock": 1} for sku in skus[start : start + 2]]
        info = {"endCursor": str(start + 2), "hasNextPage": start + 2 < len(skus)}
        return 200, {"data": {"products": {"nodes": nodes, "pageInfo": info}}}

    site, skus = Site(api), ["a", "b"]
    for added in "cd":
        skus.append(added)
        done = finish(start("Export a GraphQL query", site.url))
        assert (done.returncode, [row["sku"] for row in table("products.csv")]) == (0, skus), done.stderr


@with_and_without_kill
def test_downloads(is_killed):
    def content(path):
        return hashlib.sha256(path.encode()).digest() * 1000

    _, done = run("Download files", lambda request: (200, content(request.path)), is_killed)
    assert done.returncode == 0, done.stderr
    assert sorted(os.listdir("img")) == sorted(f"{n}.jpg" for n in range(ROWS))
    for n, row in enumerate(table("saved.csv")):
        assert pathlib.Path("img", row["value.path"]).read_bytes() == content(f"/{n}.jpg")


@with_and_without_kill
def test_a_token_that_expires(is_killed):
    uses = []

    def api(request):
        if request.path == "/token":
            uses.append(0)
            return 200, {"access_token": f"token-{len(uses) - 1}", "expires_in": 3600}
        number = int(request.headers["authorization"].removeprefix("Bearer token-"))
        uses[number] += 1
        return 200 if number > 0 or uses[0] <= 76 else 401

    _, done = run("An API whose token expires", api, is_killed)
    assert done.returncode == 0, done.stderr
    assert (len(results(pathlib.Path("items.ndjson").read_text())), len(uses)) == (ROWS, 2 + is_killed)


@with_and_without_kill
def test_orders_at_a_fixed_time(is_killed):
    refused, orders = set(), collections.Counter()

    def shop(request):
        if request.path == "/login":
            return 200, "", {"Set-Cookie": request.body.decode()}
        assert request.headers["cookie"] == "user=user" + request.body.decode().removeprefix("amount=")
        if request.body.endswith(b"7") and request.body not in refused:
            refused.add(request.body)
            return 429
        orders[request.body] += 1
        return 200

    site, _ = run("Order at a fixed time", shop, is_killed)
    at = json.loads(pathlib.Path("order.json").read_text())["args"]["steps"][1]["wait_until"]
    earliest = datetime.datetime.fromisoformat(at).timestamp()
    assert all(request.at >= earliest for request in site.requests if request.path == "/order")
    statuses = collections.Counter(row["status"] for row in table("orders.csv"))
    assert (statuses["ok"], statuses["ok"] + statuses["unknown"]) == (sum(orders.values()), ROWS)
    assert is_killed or (len(orders), site.paths().count("/login")) == (ROWS, ROWS)
    assert max(orders.values(), default=1) == 1


def test_the_load_test_passes_a_healthy_server_and_fails_a_frozen_one_and_a_closed_port():
    async def freezing(_):
        if len(frozen.requests) == 1000:
            frozen.gate.clear()
            asyncio.get_running_loop().call_later(5, frozen.gate.set)
        await frozen.gate.wait()
        return 200

    frozen = Site(freezing)
    frozen.open_gate()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        urls = {"healthy": Site().url, "frozen": frozen.url, "closed": f"http://127.0.0.1:{closed.getsockname()[1]}"}
        jobs = {}
        for name, url in urls.items():
            os.mkdir(name)
            os.chdir(name)
            jobs[name] = start("A load test", url)
            os.chdir("..")
        done = {name: finish(job) for name, job in jobs.items()}
    assert [job.returncode for job in done.values()] == [0, 1, 1], done
    assert "the rate was missed" in done["frozen"].stderr
    assert "✗  failed>1%" in done["closed"].stderr


@with_and_without_kill
def test_one_row_for_each_product(is_killed):
    def shop(request):
        if not request.path.startswith("/catalog"):
            return 404
        n = int(request.path.partition("page=")[2] or 0)
        price, link = f"<b class=price>{n}</b>" * (n % 2), f"<a class=next href=?page={n + 1}></a>" * (n + 1 < ROWS)
        return 200, f"<ul><li class=product><h3>tea {n}</h3>{price}<a href=/{n}></a></ul>{link}"

    site, done = run("One row for each product", shop, is_killed)
    assert done.returncode == 0, done.stderr
    assert [(row["name"], row["price"], row["link"]) for row in table("products.csv")] == [
        (f"tea {n}", str(n) * (n % 2), f"{site.url}/{n}") for n in range(ROWS)
    ]


def test_a_list_and_then_the_page_of_each_item():
    items = "".join(f"<li class=product><h3>tea {n}</h3><a href=/{n}></a>" for n in range(3))
    site = Site(lambda request: (200, items if request.path == "/catalog" else f"<h1 class=product>{request.path}"))
    for heading in "One row for each product", "A list, then each item's page":
        done = finish(start(heading, site.url))
        assert done.returncode == 0, done.stderr
    assert [(row["name"], row["value.title"]) for row in table("details.csv")] == [
        (f"tea {n}", f"/{n}") for n in range(3)
    ]


@with_and_without_kill
def test_an_export_from_behind_a_login(is_killed):
    sessions = []

    def shop(request):
        html = {"Content-Type": "text/html"}
        if request.path == "/login" and request.method == "GET":
            return 200, "<input name=csrf value=t0ken><input type=password>", html | {"Set-Cookie": "csrf=t0ken"}
        if request.path == "/login":
            assert request.body == b"user=ann&password=example-password&csrf=t0ken"
            sessions.append(f"session={os.urandom(16).hex()}")
            return 302, "", {"Location": "/orders", "Set-Cookie": sessions[-1]}
        if request.path == "/robots.txt":
            return 404
        if sessions[-1] not in request.headers["cookie"]:
            return 302, "", {"Location": "/login?next=/orders"}
        page = int(request.path.partition("=")[2] or 0)
        link = f"<a class=next href='?page={page + 1}'>next</a>" if page + 1 < ROWS else ""
        return 200, f"<table><tr class=order><td class=number>{page}</table>{link}", html

    _, done = run("Export from behind a login", shop, is_killed)
    assert done.returncode == 0, done.stderr
    assert ([int(row["number"]) for row in table("export.csv")], len(sessions)) == (list(range(ROWS)), 1 + is_killed)


def test_watching_a_site_prints_only_its_changes():
    site = WatchedSite({"/": page("home", "/a", "/b"), "/a": page("a"), "/b": page("b")})
    script = re.search(r"## Watch a site from cron\n.*?```sh\n(.*?)```", RECIPES, re.DOTALL)[1]
    script = script.replace("http://shop.example", site.url).replace("ignareo ", f'"{shutil.which(PROGRAM)}" ')

    def mail():
        output = subprocess.check_output(["sh", "-c", script], env=ENVIRONMENT, text=True, stderr=subprocess.STDOUT)
        return sorted(output.replace(site.url, "").split())

    assert (mail(), mail()) == (["new,/", "new,/a", "new,/b"], [])
    site.pages = {"/": page("home", "/a"), "/a": page("edited")}
    assert (mail(), mail()) == (["changed,/a", "removed,/b"], [])
