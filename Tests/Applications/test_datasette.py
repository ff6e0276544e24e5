"""Exports from Datasette, compared with its database."""

import contextlib
import sqlite3

import pytest
from harness import ignareo, table


@pytest.fixture(scope="module")
def books(application, tmp_path_factory):
    """The table's URL and its rows. The compound key puts commas, slashes and spaces into cursors."""
    path = tmp_path_factory.mktemp("datasette") / "library.db"
    with contextlib.closing(sqlite3.connect(path)) as database, database:
        database.execute("create table books (shelf text, title text, primary key (shelf, title))")
        database.executemany("insert into books values (?, ?)", [(f"a/{n % 7}", f"é, +{n}&") for n in range(450)])
        rows = database.execute("select * from books order by shelf, title").fetchall()
    return application("datasette_server.py", path) + "/library/books.json?_shape=", rows


def export(url, rule, pointer="/rows"):
    done = ignareo("run", url, "--next", rule, "--rows", pointer, "-o", "out.csv")
    return done.returncode, [tuple(row.values()) for row in table("out.csv")], done.stderr + done.stdout


@pytest.mark.parametrize("rule", ["link", "/next_url", "_next=/next"])
def test_each_style_exports_the_table(books, rule):
    url, rows = books
    assert export(url + "objects", rule)[:2] == (0, rows)


def test_a_bare_array_is_followed_by_its_link_header(books):
    url, rows = books
    assert export(url + "array", "link", "/")[:2] == (0, rows)


@pytest.mark.parametrize(
    ("shape", "pointer", "evidence"), [("objects", "/rows", "100 of the 450"), ("array", "/", "Link")]
)
def test_an_ignored_page_parameter_fails(books, shape, pointer, evidence):
    url, rows = books
    status, exported, text = export(url + shape, "_page=+1", pointer)
    assert (status, exported) == (1, rows[:100])
    assert evidence in text
