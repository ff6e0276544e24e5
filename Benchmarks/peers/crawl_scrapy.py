"""Crawls a site with Scrapy: crawl_scrapy.py usual|tuned URL FILE. Writes each page's title, in Ignareo's columns.

The usual spider leaves duplicate links to Scrapy, as its tutorial does. That costs a Request and a SHA-1 for each
link, so the tuned one keeps its own set.
"""

import sys
from collections.abc import AsyncIterator, Iterator
from typing import Any
from urllib.parse import urldefrag, urljoin

import scrapy  # type: ignore[import-not-found]
from scrapy_runner import run  # type: ignore[import-not-found]

STYLE, START, OUTPUT = sys.argv[1:]
ORIGIN = urljoin(START, "/")


class Titles(scrapy.Spider):  # type: ignore[misc]
    name = "titles"

    def __init__(self) -> None:
        super().__init__()
        self.seen = {START}

    async def start(self) -> AsyncIterator[object]:
        # Unlike one of start_urls, this request is known to the duplicate filter.
        yield scrapy.Request(START)

    def parse(self, response: Any) -> Iterator[object]:
        yield {"id": response.url, "value.status": response.status, "value.title": response.css("title::text").get()}
        links = response.css("a::attr(href)").getall()
        if STYLE == "usual":
            urls = (urldefrag(response.urljoin(link)).url for link in links)
            yield from (scrapy.Request(url) for url in urls if url.startswith(ORIGIN))
            return
        for link in set(links):
            url = urldefrag(response.urljoin(link)).url
            if url.startswith(ORIGIN) and url not in self.seen:
                self.seen.add(url)
                yield scrapy.Request(url, dont_filter=True)


run(Titles, OUTPUT)
