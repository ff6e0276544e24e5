"""`--login` at a site that responds 404 to a visitor, as Gitea and WordPress do."""

import asyncio
import json
import secrets

import pytest
from harness import Site, ignareo, table, write
from test_login import HTML, where

NOTES = [f"/notes/{number}" for number in range(12)]


class Notes(Site):
    """The first session ends after `lifetime` notes or pages of the listing."""

    def __init__(self, landing="/home", lifetime=10_000, dead=("/gone",)):
        self.landing, self.lifetime, self.dead = landing, lifetime, dead
        self.sessions, self.welcomed, self.special = {}, set(), {}
        super().__init__(self.respond)

    def respond(self, request):
        path, session = request.path, request.headers.get("cookie")
        if path == "/login":
            session = f"session={secrets.token_hex(8)}"
            self.sessions[session] = 10_000 if self.sessions else self.lifetime
            return 303, "", {"Location": self.landing, "Set-Cookie": session}
        if path in self.special:
            return self.special[path](request)
        if path == "/public":
            return 200, "Hello", HTML
        return self.private_page(path, session) if self.sessions.get(session, 0) > 0 else 404

    def private_page(self, path, session):
        if path == "/home" or (path == "/once" and session not in self.welcomed):
            self.welcomed.add(session)
            return 200, "Welcome", HTML
        if path == "/notes":
            return 200, "".join(f"<a href={link}>link</a>" for link in [*self.dead, *NOTES]), HTML
        number = int(path.partition("page=")[2] or 0)
        if path not in NOTES and not 0 < number <= len(NOTES):
            return 404
        self.sessions[session] -= 1
        return (200, {"data": [number], "padding": "x" * 300_000}) if number else (200, "A note", HTML)

    def job(self, command, *flags):
        flow = write("login.json", [json.dumps({"task": "flow", "args": {"steps": [{"post": self.url + "/login"}]}})])
        listing = self.url + "/api?page=1", "--next", "page=+1", "--rows", "/data"
        source = [self.url + "/notes"] if command == "crawl" else listing
        return ignareo(command, *source, "--login", flow, "--fail-if", "warnings>0", "-o", "out.csv", *flags)

    def found(self, command):
        rows = table("out.csv")
        return len(rows) if command == "run" else sum(row["value.status"] == "200" for row in rows) - 1


@pytest.mark.parametrize("landing", ["/home", "/public", "/once"])
@pytest.mark.parametrize(("command", "nodes"), [("crawl", 0), ("run", 0), ("crawl", 2)])
def test_a_lost_login_stops_the_job_and_a_rerun_keeps_no_404(cluster, command, nodes, landing):
    notes, flags = Notes(landing, lifetime=5), where(cluster, nodes)
    stopped = notes.job(command, *flags)
    assert (stopped.returncode, "the login was lost" in stopped.stderr) == (1, True), stopped.stderr
    done = notes.job(command, *flags)
    assert (done.returncode, notes.found(command)) == (0, len(NOTES)), done.stderr


@pytest.mark.parametrize("landing", ["/home", "/public", "/once"])
@pytest.mark.parametrize("command", ["crawl", "run"])
def test_a_dead_link_and_the_end_of_a_listing_stay_ok(command, landing):
    notes = Notes(landing)
    done = notes.job(command)
    assert (done.returncode, notes.found(command)) == (0, len(NOTES)), done.stderr


def test_a_repeatable_listing_by_post_continues_after_a_lost_login():
    notes = Notes(lifetime=5)
    assert [notes.job("run", "-X", "POST", "--repeatable").returncode for _ in range(2)] == [1, 0]
    assert (notes.found("run"), notes.paths().count("/api?page=1")) == (len(NOTES), 1)


def test_a_deleted_referrer_is_no_lost_login_while_the_landing_page_opens():
    notes = Notes(dead=["/old"])
    notes.special["/old"] = lambda _: 404 if notes.paths().count("/old") > 1 else (200, "<a href=/gone>x</a>", HTML)
    assert notes.job("crawl").returncode == 0


def test_concurrent_404s_share_a_check_that_begins_after_them():
    dead = [f"/gone/{number}" for number in range(20)]
    notes = Notes(dead=dead)

    async def together(_):
        if set(dead) <= set(notes.paths()):
            notes.gate.set()
        await notes.gate.wait()
        return 404

    async def slowly(request):
        await asyncio.sleep(0.3)
        return (200, "Welcome", HTML) if "cookie" in request.headers else 404

    notes.special = dict.fromkeys(dead, together) | {"/home": slowly}
    assert notes.job("crawl", "--limit", "none").returncode == 0
    last = max(notes.paths().index(path) for path in dead)
    assert 1 <= sum("cookie" in r.headers for r in notes.requests[last:] if r.path == "/home") < len(dead) / 2


@pytest.mark.parametrize(("failures", "status"), [(1, 0), (9, 1)])
def test_a_404_that_cannot_be_checked_is_retried_and_then_warns(failures, status):
    notes = Notes("/public")
    index = 200, "<a href=/gone>link</a>", HTML
    responses = iter([index, *[500] * failures])
    notes.special["/notes"] = lambda request: next(responses, index) if "cookie" in request.headers else 404
    done = notes.job("crawl", "--attempts", 2)
    assert (done.returncode, notes.paths().count("/gone")) == (status, 2), done.stderr
    assert {row["status"] for row in table("out.csv")} == {"ok"}


def test_a_first_page_that_always_redirects_is_no_lost_login():
    notes = Notes("/public")
    notes.special = {"/api?page=1": lambda _: (301, "", {"Location": "/api"}), "/api": lambda _: (200, {"data": [1]})}
    done = notes.job("run")
    assert (done.returncode, notes.found("run")) == (0, len(NOTES)), done.stderr


def test_a_landing_page_that_refuses_a_replay_keeps_the_session():
    notes = Notes("/finish")
    refusal = 400, "Expired", {"Set-Cookie": "session=guest"}
    notes.special["/finish"] = lambda _: refusal if notes.paths().count("/finish") > 1 else (200, "Welcome", HTML)
    assert (notes.job("crawl").returncode, notes.found("crawl")) == (0, len(NOTES))


@pytest.mark.parametrize("landing", ["/finish?code=abc", "/sso/finish", "/users/callback"])
def test_a_single_use_landing_page_is_not_replayed(landing):
    notes = Notes(landing)
    notes.special[notes.landing] = lambda _: (200, "Welcome", HTML)
    assert (notes.job("crawl").returncode, notes.paths().count(notes.landing)) == (0, 1)


@pytest.mark.parametrize(("failures", "warns"), [(1, False), (3, True)])
def test_a_busy_landing_page_is_retried_and_then_warns(failures, warns):
    notes = Notes()
    notes.special["/home"] = lambda _: 503 if 1 < notes.paths().count("/home") <= 1 + failures else (200, "Hi", HTML)
    done = notes.job("crawl")
    assert (done.returncode, "did not respond a second time" in done.stderr) == (warns, warns), done.stderr


def profile(notes, links):
    """A public page that shows members their private notes."""

    def respond(request):
        is_member = notes.sessions.get(request.headers.get("cookie"), 0) > 0
        return 200, "".join(f"<a href={link}>link</a>" for link in links if is_member), HTML

    notes.special["/notes"] = respond


def test_a_page_that_the_crawl_has_read_decides_if_the_referrer_is_public():
    notes = Notes("/public", lifetime=5)
    profile(notes, [*NOTES, "/gone"])
    assert [notes.job("crawl", "--limit", 1).returncode for _ in range(2)] == [1, 0]
    assert notes.found("crawl") == len(NOTES)


def test_a_page_that_opens_once_is_overruled_by_one_that_opens_again():
    notes = Notes("/public")
    profile(notes, [NOTES[0], "/once", "/gone"])
    assert notes.job("crawl", "--limit", 1).returncode == 0


def test_one_page_that_no_longer_opens_only_warns():
    notes = Notes("/public")
    profile(notes, ["/once", "/gone"])
    done = notes.job("crawl", "--limit", 1)
    assert ("may be lost" in done.stdout, [row["status"] for row in table("out.csv")]) == (True, ["ok"] * 3)


def test_a_site_without_private_pages_gets_few_checks():
    notes, numbers = Notes("/public"), range(60)
    profile(notes, [link for number in numbers for link in (f"/open/{number}", f"/gone/{number}")])
    notes.special |= {f"/open/{number}": lambda _: (200, "Open", HTML) for number in numbers}
    assert notes.job("crawl", "--limit", 1).returncode == 0
    assert len(notes.requests) < 2 * len(numbers) + 40
