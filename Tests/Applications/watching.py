"""Crawls with `--cache`, as a cron job does."""

import pathlib
import urllib.parse

from harness import finish, ignareo, start, table, until


def changes(url, *flags):
    """By decoded path, each `value.change` but `same`."""
    done = ignareo("crawl", url, *flags, "--cache", "cache", "-o", "pages.csv")
    assert done.returncode == 0, done.stderr
    rows = (row for row in table("pages.csv") if row["value.change"] != "same")
    return {urllib.parse.unquote("/" + row["id"].split("/", 3)[3]): row["value.change"] for row in rows}


def kill_after_storing(text, url, *flags):
    """Kills a slow crawl once the cache has this text, so that the resumed one finds that version stored."""

    def is_stored():
        entries = pathlib.Path("cache/responses").glob("*/" + "?" * 32)
        return any(text.encode() in entry.read_bytes() for entry in entries)

    assert not is_stored()
    process = start("crawl", url, *flags, "--cache", "cache", "-o", "pages.csv", "--limit", "5/s")
    until(is_stored)
    process.kill()
    assert finish(process).returncode == -9
