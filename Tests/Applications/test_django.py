"""Exports, imports and reruns against Django REST framework, compared with its database."""

import contextlib
import json
import sqlite3
import urllib.request

import pytest
from harness import TIMEOUT_S, ignareo, post, table, write


def items(count):
    return [(f"item {n:03}", n or None) for n in range(count)]


class Shop:
    def __init__(self, url, database):
        self.url, self.database = url, database
        fields = f"token_url={url}/o/token/", "client_id=job", "client_secret=hunter22"
        self.oauth = [word for field in fields for word in ("--oauth2", field)]

    def new_token(self):
        form = b"grant_type=client_credentials&client_id=job&client_secret=hunter22"
        with urllib.request.urlopen(self.url + "/o/token/", form, TIMEOUT_S) as response:
            return "-H", "Authorization: Bearer " + json.load(response)["access_token"]

    def revoke_tokens_after(self, count):
        self.database.execute(
            f"create trigger revoke after insert on items when (select count(*) from items) = {count} "
            "begin delete from oauth2_provider_accesstoken; end"
        )

    def stored(self):
        return self.database.execute("select name, stock from items order by name").fetchall()

    def export(self, path, rule):
        self.database.executemany("insert into items (name, stock) values (?, ?)", items(95))
        done = ignareo("run", self.url + path, "--next", rule, "--rows", "/results", "-o", "out.csv", *self.oauth)
        return done, [(row["name"], int(row["stock"]) if row["stock"] else None) for row in table("out.csv")]

    def send(self, rows, *flags, path="/items/"):
        write("in.csv", ["Name,Stock", *(f"{name},{stock or ''}" for name, stock in rows)])
        template = post(self.url + path, json={"name": "{{name}}", "stock": "{{stock|json}}"}, want=["status", "json"])
        output = "--keep-columns", "--columns", "status,value.json.id", "-o", "out.csv"
        return ignareo("run", "in.csv", "--template", template, "--limit", 4, *output, *flags)

    def check(self, done, rows):
        """Each row is stored once, and the output has the id that the database gave it."""
        assert (done.returncode, self.stored()) == (0, sorted(rows)), done.stderr
        ids = dict(self.database.execute("select name, id from items"))
        written = [(row["Name"], int(row["value.json.id"])) for row in table("out.csv")]
        assert written == [(name, ids[name]) for name, _ in rows]


@pytest.fixture(scope="module")
def server(application, tmp_path_factory):
    path = tmp_path_factory.mktemp("django") / "shop.db"
    return application("django_server.py", path), path


@pytest.fixture
def shop(server):
    url, path = server
    with contextlib.closing(sqlite3.connect(path, TIMEOUT_S, isolation_level=None)) as database:
        database.executescript(
            "pragma synchronous=off; drop trigger if exists revoke; delete from items; "
            "delete from oauth2_provider_accesstoken"
        )
        yield Shop(url, database)


@pytest.mark.parametrize(
    ("path", "rule"),
    [
        ("/items/", "/next"),
        ("/items/", "page=+1"),
        ("/offset/", "offset=+20"),
        ("/offset/?limit=50", "offset=+rows"),
        ("/cursor/", "/next"),
    ],
)
def test_each_style_exports_the_table_with_one_token(shop, path, rule):
    done, rows = shop.export(path, rule)
    assert (done.returncode, rows) == (0, shop.stored()), done.stderr
    assert shop.database.execute("select count(*) from oauth2_provider_accesstoken").fetchall() == [(1,)]


@pytest.mark.parametrize(
    ("path", "rule", "count", "message"),
    [
        ("/offset/", "page=+1", 20, "20 of the 95"),
        ("/cursor/", "page=+1", 20, "/next names a next page"),
        ("/items/", "link", 20, "try --next /next"),
        ("/offset/?limit=50", "offset=+50", 40, "+rows"),
    ],
)
def test_a_wrong_rule_fails_and_keeps_its_rows(shop, path, rule, count, message):
    done, rows = shop.export(path, rule)
    assert (done.returncode, len(rows)) == (1, count)
    assert message in done.stderr


def test_a_post_without_the_trailing_slash_fails_and_names_the_url(shop):
    done = shop.send(items(3), *shop.oauth, path="/items")
    assert (done.returncode, shop.stored()) == (1, [])
    assert shop.url + "/items/" in done.stderr + done.stdout


def test_a_trial_and_then_all_rows(shop):
    shop.check(shop.send(items(30), *shop.oauth, "--first", 5), items(5))
    for _ in range(2):
        shop.check(shop.send(items(30), *shop.oauth), items(30))


def test_appended_and_reordered_rows(shop):
    for rows in items(10), items(15), items(20)[::-1]:
        shop.check(shop.send(rows, *shop.new_token()), rows)


@pytest.mark.parametrize("count", [30, 100])
def test_a_new_token_continues_after_a_revoked_one(shop, count):
    shop.revoke_tokens_after(20)
    assert shop.send(items(count), *shop.new_token()).returncode == 1
    assert 20 <= len(shop.stored()) < count
    shop.check(shop.send(items(count), *shop.new_token()), items(count))


def test_client_credentials_replace_a_revoked_token(shop):
    shop.revoke_tokens_after(20)
    shop.check(shop.send(items(40), *shop.oauth), items(40))


def create_pages(shop, body, names, *flags):
    rows = write("in.csv", ["name,author", *(f"{name},ann" for name in names)])
    template = post(shop.url + "/pages/", **{body: {"name": "{{name}}"}})
    done = ignareo("run", rows, "--template", template, "-o", "out.csv", *flags)
    assert [name for name, _ in shop.stored()] == names
    return done.returncode, [row["status"] for row in table("out.csv")]


@pytest.mark.parametrize("body", ["form", "json"])
def test_a_redirect_to_the_created_page_succeeds(shop, body):
    assert create_pages(shop, body, ["cataloging", "designing-apis", "how-to-login"]) == (0, ["ok"] * 3)


def test_a_false_alarm_is_settled_without_a_duplicate(shop):
    assert create_pages(shop, "json", ["login", "tea"]) == (1, ["error", "ok"])
    assert create_pages(shop, "json", ["login", "tea"], "--ignore-check", "login_page") == (0, ["ok", "ok"])
