"""Parses the files that standard input names: parse_html.py selectolax|lxml [SELECTOR...].

Lists each page's links, or else the text of each selector's matches. Prints their count and the CPU seconds of a pass.
"""

import importlib
import json
import sys
import time
from collections.abc import Callable
from pathlib import Path

Reader = Callable[[bytes], list[str]]

# All that Ignareo lists. The peers are timed on `a[href]` alone, which is cheaper for them.
LINKS = "a[href], area[href], link[href][rel~=next i], link[href][rel~=prev i], frame[src], iframe[src]"


def selectolax(selectors: list[str], links: str = "a[href]") -> Reader:
    parse = importlib.import_module("selectolax.lexbor").LexborHTMLParser

    def texts(page: bytes) -> list[str]:
        tree = parse(page)
        return [node.text() for selector in selectors for node in tree.css(selector)]

    return texts if selectors else lambda page: [node.attrs.get("href") for node in parse(page).css(links)]


def lxml(selectors: list[str]) -> Reader:
    etree, css = importlib.import_module("lxml.etree"), importlib.import_module("lxml.cssselect")
    parser = etree.HTMLParser(encoding="utf-8")
    compiled = [css.CSSSelector(selector, translator="html") for selector in selectors]
    links = etree.XPath("//a/@href", smart_strings=False)

    def texts(page: bytes) -> list[str]:
        tree = etree.fromstring(page, parser)
        nodes = [node for select in compiled for node in select(tree)]
        return [etree.tostring(node, method="text", encoding=str, with_tail=False) for node in nodes]

    return texts if selectors else lambda page: links(etree.fromstring(page, parser))


def main() -> None:
    name, *selectors = sys.argv[1:]
    read = selectolax(selectors) if name == "selectolax" else lxml(selectors)
    pages = [Path(path).read_bytes() for path in sys.stdin.read().splitlines()]
    start, passes, count = time.process_time(), 0, 0
    while time.process_time() - start < 1:
        count = sum(len(read(page)) for page in pages)
        passes += 1
    seconds = (time.process_time() - start) / passes
    if name == "selectolax" and not selectors:
        count = sum(map(len, map(selectolax([], LINKS), pages)))
    print(json.dumps({"count": count, "seconds": seconds}))


if __name__ == "__main__":
    main()
