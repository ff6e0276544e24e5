"""`crawl --check-links` at other sites, which must neither cause false alarms nor delay the job."""

import asyncio
import json
import pathlib
import socket
import subprocess
import sys

import pytest
from harness import PROGRAM, Site, table, write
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


def test_other_sites_get_no_credentials_and_with_internal_only_no_request():
    other = site_of({})
    site = site_of({"/": page(other.url + "/a", "/away"), "/away": moved(other.url + "/b")})
    done, found = check(site, "--internal-only")
    assert (done.returncode, found, other.requests) == (0, {}, [])
    check(site, "-H", "X-Api-Key: 1234", "-u", "ann:secret", "-b", "session=1")
    assert sorted(other.paths()) == ["/a", "/b"]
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


@pytest.mark.parametrize("start", ["shop.test", "inner.test"])
def test_only_a_private_site_may_link_to_a_private_address(processes, start):
    host = processes.machine("--net")
    write("hosts", ["203.0.113.1 shop.test", "203.0.113.2 cdn.test", "10.1.2.3 inner.test"])
    addresses = "".join(f"; ip addr add {address} dev lo" for address in ("203.0.113.1", "203.0.113.2", "10.1.2.3"))
    host.shell("mount --bind hosts /etc/hosts; ip link set lo up" + addresses)
    links = ["http://127.0.0.1/a.txt", "http://10.1.2.3/a.txt", "http://cdn.test/moved.xml", "http://cdn.test/a.txt"]
    write("index.html", [f"<a href={link}></a>" for link in links])
    processes.start([*host.enter, sys.executable, "-c", SERVER], stderr=subprocess.DEVNULL)
    host.shell(f"{PROGRAM} crawl http://{start}/ --check-links --ignore-robots --report dead.csv > log 2>&1 || true")
    direct = "unchecked" if start == "shop.test" else "dead"
    assert [(row["link"], row["verdict"]) for row in table("dead.csv")] == list(
        zip(links, [direct, direct, "unchecked", "dead"], strict=True)
    )
    assert "via-redirect" not in pathlib.Path("requests").read_text()
