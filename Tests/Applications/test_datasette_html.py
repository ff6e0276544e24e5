"""One row for each row of Datasette's paginated HTML table, compared with parsel and with its database."""

import contextlib
import sqlite3

import ignareo
import items
import pytest
import watching

NEXT = 'a:contains("Next page")'
EACH = "table.rows-and-columns tbody tr"
TEXTS = {"id": ".col-id", "title": ".col-title", "author": ".col-author"}
FIELDS = {**TEXTS, "link": ".col-id a::url(href)", "website": ".col-website a::url(href)"}
TITLES = ["Les Misérables", "吾輩は猫である", "Война и мир", 'Q&A, "<b>" 📚', "ألف ليلة وليلة"]
# Datasette renders NULL as a no-break space, which HTML does not count as whitespace.
NULL = "\N{NO-BREAK SPACE}"


@pytest.fixture(scope="module")
def books(application, tmp_path_factory):
    """The table's URL and its rows, which fill five pages."""
    path = tmp_path_factory.mktemp("datasette") / "library.db"
    with contextlib.closing(sqlite3.connect(path)) as database:
        database.execute("create table books (id integer primary key, title text, author text, website text)")
        server = application("datasette_server.py", path)
        for n in range(450):
            author, website = f"Brontë {n}" if n % 3 else None, None if n % 4 else f"{server}/about?book={n}&lang=en"
            database.execute("insert into books values (?, ?, ?, ?)", (n, TITLES[n % 5], author, website))
        database.commit()
        return f"{server}/library/books", database.execute("select * from books order by id").fetchall()


@pytest.fixture(scope="module")
def expected(books):
    url, rows = books[0], []
    while url:
        page = items.parse(url)
        rows += [
            {name: items.text(row, selector) for name, selector in TEXTS.items()}
            | {"link": items.link(row, ".col-id a", url), "website": items.link(row, ".col-website a", url), "url": url}
            for row in page.css(EACH)
        ]
        url = items.link(page, NEXT, url)
    assert len({row["url"] for row in rows}) == 5
    return rows


@pytest.mark.parametrize("nodes", [0, 3])
def test_the_pages_have_the_rows_of_parsel_and_of_the_database(books, expected, nodes):
    url, stored = books
    rows = items.crawl(url, nodes, EACH, FIELDS, "--follow", NEXT)
    assert rows == items.cells(expected)
    assert [(int(row["id"]), row["title"], row["author"], row["website"]) for row in rows] == [
        (number, title, author or NULL, website or "") for number, title, author, website in stored
    ]


def test_python_yields_one_result_for_each_row(books, expected):
    results = ignareo.crawl(books[0], follow=NEXT, each=EACH, extract=FIELDS)
    assert [{**result.fields, "url": result.url} for result in results] == expected


@pytest.mark.parametrize("is_killed", [False, True])
def test_an_edit_and_a_deletion_are_the_only_changes(application, tmp_path, is_killed):
    """Datasette sends no validators, and the footer of each page has the duration of its queries."""
    with contextlib.closing(sqlite3.connect(tmp_path / "shop.db", isolation_level=None)) as database:
        database.execute("create table teas (id integer primary key, name text)")
        database.executemany("insert into teas values (?, ?)", [(n, f"tea {n}") for n in range(30)])
        url = application("datasette_server.py", tmp_path / "shop.db") + "/shop/teas"
        flags = ["--within", "/shop/teas", "--exclude", r"\?|\.json|\.csv"]
        assert len(watching.changes(url, *flags)) == 31
        assert watching.changes(url, *flags) == {}
        database.execute("update teas set name = 'sencha' where id = 3")
        database.execute("delete from teas where id = 20")
    if is_killed:
        watching.kill_after_storing("sencha", url, *flags)
    expected = {"/shop/teas": "changed", "/shop/teas/3": "changed", "/shop/teas/20": "removed"}
    assert watching.changes(url, *flags) == expected
    assert watching.changes(url, *flags) == {}
