"""The last complete output is kept, and never in place of a user's file."""

import pathlib

from harness import Site, ignareo, table, write


def succeed_then_fail(text):
    site = Site(lambda _: (200, text) if len(site.requests) == 1 else 404)
    return [ignareo("run", site.url, "--columns", "value.body", "-o", "out.csv") for _ in range(2)][1].stderr


def copies():
    return {path.name: table(path)[0]["value.body"] for path in pathlib.Path().glob("out.*.csv")}


def test_only_the_jobs_own_copy_is_replaced():
    write("out.previous.csv", ["value.body", "mine"])
    for text in "first", "second":
        assert "kept as out.previous-2.csv" in succeed_then_fail(text)
        assert copies() == {"out.previous.csv": "mine", "out.previous-2.csv": text}


def test_an_edited_copy_is_the_users():
    succeed_then_fail("first")
    write("out.previous.csv", ["value.body", "edited"])
    succeed_then_fail("second")
    assert copies() == {"out.previous.csv": "edited", "out.previous-2.csv": "second"}
