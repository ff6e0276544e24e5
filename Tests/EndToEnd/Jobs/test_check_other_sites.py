"""`crawl --check-links` at other sites, which must neither cause false alarms nor delay the job."""

import asyncio
import json
import pathlib
import socket
import ssl
import subprocess
import sys

import pytest
from harness import PROGRAM, Site, finish, start, table, write
from test_check_links import check, html
from test_crawl import moved, page, site_of
from test_crawl_coverage import SERVER


def verdicts(other):
    return {row["link"].removeprefix(other.url): row["verdict"] for row in table("dead.csv")}


def test_a_refusal_only_warns():
    other = Site(lambda request: int(request.path[1:]))
    refusals = ["/401", "/403", "/405", "/503", "/999"]
    site = site_of({"/": page(other.url + "/200#unread", *(other.url + path for path in refusals))})
    done, _ = check(site, "--stop-after", 1)
    assert (done.returncode, verdicts(other)) == (0, dict.fromkeys(refusals, "unchecked")), done.stderr
    assert sorted(other.paths()) == ["/200", *refusals]
    assert check(site, "--fail-if", "warnings>0")[0].returncode == 1
    assert check(site, "--arg", 'expect_status=["<400",401,403,405,503]')[1] == {("/", other.url + "/999"): "unchecked"}


@pytest.mark.parametrize("flags", [[], ["--cache", "cache"]])
def test_a_missing_page_is_requested_once_more_as_a_browser_would(flags):
    def script(request):
        first, second = map(int, request.path[1:].split("-"))
        if "text/html" not in request.headers.get("accept", ""):
            return first
        return 304 if "if-none-match" in request.headers else (second, "", {"ETag": '"1"'})

    other = Site(script)
    once, twice = ["/200-404", "/410-200"], ["/404-200", "/404-302", "/404-403", "/406-200", "/406-404"]
    site = site_of({"/": page(*(other.url + path for path in once + twice))})
    for runs in 1, 2:
        check(site, *flags)
        assert verdicts(other) == {"/410-200": "dead", "/404-302": "dead", "/404-403": "dead", "/406-404": "unchecked"}
        assert sorted(other.paths()) == sorted((once + twice * 2) * runs)


def test_an_image_stays_dead_if_its_site_has_only_a_page_for_it():
    other = Site(lambda request: html("<p>") if "text/html" in request.headers.get("accept", "") else 404)
    markup = "<a href={0}/a></a><iframe src={0}/b></iframe><img src={0}/c><video src={0}/d></video>"
    site = site_of({"/": html(markup.format(other.url))})
    for flags in ["--cache", "cache"], ["--cache", "cache", "--offline"]:
        check(site, *flags)
        assert verdicts(other) == {"/c": "dead", "/d": "dead"}


def test_what_fails_in_a_browser_is_dead():
    responses = {"/500": 500, "/old": moved("/404"), "/a": moved("/b"), "/b": moved("/a"), "/bad": moved("http://[x")}
    responses |= {f"/hop/{n}": moved(f"/hop/{n + 1}") for n in range(30)}
    responses |= {"/gate": (302, "", {"Location": "/back", "Set-Cookie": "seen=1"}), "/back": moved("/gate")}
    other = site_of({**responses, "/app": moved("app://open")})
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        refused = f"http://127.0.0.1:{closed.getsockname()[1]}/"
        dead = ["/404", "/500", "/old", "/a", "/bad", "/hop/0"]
        text = f"<img src={other.url}/gone.png><a href={other.url}/ad rel=nofollow>"
        site = site_of({"/": page(refused, *(other.url + path for path in (*dead, "/gate", "/app")), text=text)})
        assert check(site, "--attempts", 1)[0].returncode == 1
    assert verdicts(other) == {**dict.fromkeys([refused, *dead, "/gone.png", "/ad"], "dead"), "/gate": "unchecked"}


def test_a_temporary_error_and_a_stalled_body_delay_nothing():
    stalled = {"Content-Length": 100}
    responses = {"/down": (502, "", {"Retry-After": "3600"}), "/ok": (200, "x", stalled), "/gone": (404, "x", stalled)}
    other = site_of(responses)
    check(site_of({"/": page(*(other.url + path for path in responses))}), "--timeout", 2)
    assert verdicts(other) == {"/down": "unchecked", "/gone": "dead"}


def test_each_spelling_is_requested_unless_it_has_a_secret():
    first, second = (f"/share?sid={digit * 16}0123456789abcdef" for digit in "12")
    other = site_of({first: (200, "")})
    site = site_of({"/": page(*(other.url + path for path in (first, second, "/?key=planted-key")))})
    check(site, "-H", "X-Key: {{$secret.KEY}}", "--secret", "KEY", env={"KEY": "planted-key"})
    assert [(row["verdict"], "secret" in row["reason"]) for row in table("dead.csv")] == [
        ("dead", False),
        ("unchecked", True),
    ]
    assert sorted(other.paths()) == [first, second, second]
    assert "planted-key" not in pathlib.Path("dead.csv").read_text()


def test_an_adaptive_limit_of_a_resumed_check_does_not_wait_for_other_sites():
    async def script(request):
        if request.path != "/":
            return 404
        await site.gate.wait()
        return page(*(f"{other.url}/{number}" for number in range(20)))

    site, other = Site(script), Site(lambda _: (429, "", {"Retry-After": "3600"}))
    process = start("crawl", site.url + "/", "--check-links", "--report", "dead.csv", "--limit", 2)
    site.wait_for(2)
    process.kill()
    finish(process)
    site.open_gate()
    done, found = check(site, "--limit", "auto")
    assert (done.returncode, list(found.values())) == (0, ["unchecked"] * 20)


def test_a_missing_intermediate_certificate_is_no_evidence_but_another_name_is():
    def openssl(*words):
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", *words], check=True, capture_output=True
        )

    openssl("-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=CA")
    openssl("-keyout", "key.pem", "-out", "cert.pem", "-subj", "/CN=other.test", "-CA", "ca.pem", "-CAkey", "ca.key")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("cert.pem", "key.pem")
    other = Site(tls=context)
    site = site_of({"/": page(other.url)})
    assert list(check(site)[1].values()) == ["unchecked"]
    trust = "ca=" + json.dumps(pathlib.Path("ca.pem").read_text())
    assert list(check(site, "--arg", trust, "--attempts", 1)[1].values()) == ["dead"]


def test_other_sites_get_no_credentials_and_with_internal_only_no_request():
    other = site_of({})
    site = site_of({"/": page(other.url + "/a", "/away"), "/away": moved(other.url + "/b")})
    done, found = check(site, "--internal-only")
    assert (done.returncode, found, other.requests) == (0, {}, [])
    check(site, "-H", "X-Api-Key: 1234", "-u", "ann:secret", "-b", "session=1")
    assert sorted(other.paths()) == ["/a", "/a", "/b", "/b"]
    assert not any({"x-api-key", "authorization", "cookie"} & set(request.headers) for request in other.requests)


@pytest.mark.parametrize("nodes", [0, 2])
def test_a_site_that_limits_or_stalls_gets_a_few_requests(nodes, cluster):
    async def stall(_):
        await asyncio.Event().wait()

    limited, stalled, sound = Site(lambda _: (429, "", {"Retry-After": "3600"})), Site(stall), site_of({})
    links = [f"{other.url}/{number}" for number in range(60) for other in (limited, stalled)]
    site = site_of({"/": page(*links, "/later"), "/later": page(sound.url + "/gone")})
    done, found = check(site, "--timeout", 2, *(["--coordinator", cluster(nodes).url] if nodes else []))
    assert done.returncode == 1
    assert found == {**{("/", link): "unchecked" for link in links}, ("/later", sound.url + "/gone"): "dead"}
    assert 1 <= len(limited.requests) <= 3 * max(1, nodes)
    assert 3 <= len(stalled.requests) <= 3 * max(1, nodes)


def test_a_page_that_another_site_leads_back_to_has_the_limit_of_the_crawl(cluster):
    started = cluster()
    pages = {"/back": html("")}
    site = site_of(pages)
    other = site_of({"/away": moved(site.url + "/back")})
    pages["/"] = page(other.url + "/away")
    done, found = check(site, "--coordinator", started.url, "--limit", "auto,50/s")
    assert (done.returncode, found) == (0, {}), done.stderr
    batch = json.loads(started.call("/batches")[1])["batches"][0]["id"]
    tasks = [json.loads(started.call(f"/batches/{batch}/tasks/{index}")[1])["task"] for index in (1, 2, 3)]
    own = "@host", {"rate_per_s": 50, "auto": True}
    assert [(task["key"], task["limit"]) for task in tasks] == [
        own,
        (other.url, {"rate_per_s": 50, "concurrency": 3}),
        own,
    ]


@pytest.mark.parametrize("name", ["shop.test", "inner.test"])
def test_only_a_private_site_may_link_to_a_private_address(processes, name):
    host = processes.machine("--net")
    write("hosts", ["203.0.113.1 shop.test", "203.0.113.2 cdn.test", "10.1.2.3 inner.test"])
    addresses = "".join(f"; ip addr add {address} dev lo" for address in ("203.0.113.1", "203.0.113.2", "10.1.2.3"))
    host.shell("mount --bind hosts /etc/hosts; ip link set lo up" + addresses)
    links = ["http://127.0.0.1/a.txt", "http://10.1.2.3/a.txt", "http://cdn.test/moved.xml", "http://cdn.test/a.txt"]
    write("index.html", [f"<a href={link}></a>" for link in links])
    processes.start([*host.enter, sys.executable, "-c", SERVER], stderr=subprocess.DEVNULL)
    host.shell(f"{PROGRAM} crawl http://{name}/ --check-links --ignore-robots --report dead.csv > log 2>&1 || true")
    direct = "unchecked" if name == "shop.test" else "dead"
    assert [(row["link"], row["verdict"]) for row in table("dead.csv")] == list(
        zip(links, [direct, direct, "unchecked", "dead"], strict=True)
    )
    assert "via-redirect" not in pathlib.Path("requests").read_text()
