"""Runs `ignareo crawl --each`, and computes the expected rows independently with parsel."""

import contextlib
import urllib.parse
import urllib.request

import parsel
from harness import TIMEOUT_S, Cluster, ignareo, table


def crawl(url, nodes, each, fields, *flags):
    """The rows of the CSV file, from an embedded run or from a cluster with so many nodes."""
    words = ["--each", each, *flags, *(f"--extract={name}={selector}" for name, selector in fields.items())]
    with contextlib.ExitStack() as stack:
        if nodes:
            cluster = stack.enter_context(contextlib.closing(Cluster(nodes)))
            words += ["--coordinator", cluster.url]
        done = ignareo("crawl", url, *words, "-o", "items.csv")
    assert done.returncode == 0, done.stderr
    return table("items.csv")


def cells(rows):
    """In CSV, a missing field is an empty cell."""
    return [{name: value or "" for name, value in row.items()} for row in rows]


def parse(url):
    with urllib.request.urlopen(url, timeout=TIMEOUT_S) as response:
        return parsel.Selector(response.read().decode())


def text(item, selector):
    """The whole text of the first match. Parsel's own `::text` selects single text nodes instead."""
    return item.css(selector).xpath("normalize-space()").get()


def link(item, selector, base):
    href = item.css(selector).attrib.get("href")
    return None if href is None else urllib.parse.urljoin(base, href)
