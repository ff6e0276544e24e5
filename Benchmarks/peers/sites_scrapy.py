"""Crawls a list of hosts with Scrapy: sites_scrapy.py HOSTS PAGES FILE. Writes each page's title, in Ignareo's columns.

Like Ignareo, it searches a page for links only while its site has quota left.
"""

import sys
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urldefrag

import scrapy  # type: ignore[import-not-found]
from scrapy_runner import run  # type: ignore[import-not-found]

HOSTS, PAGES, OUTPUT = sys.argv[1:]


class Titles(scrapy.Spider):  # type: ignore[misc]
    name = "titles"

    async def start(self) -> AsyncIterator[object]:
        for site in Path(HOSTS).read_text().split():
            url = f"http://{site}/"
            yield scrapy.Request(url, dont_filter=True, cb_kwargs={"site": site, "seen": {url}})

    def parse(self, response: Any, site: str, seen: set[str]) -> Iterator[object]:
        yield {"id": response.url, "meta.site": site, "value.title": response.css("title::text").get()}
        for link in response.css("a::attr(href)").getall() if len(seen) < int(PAGES) else []:
            url = urldefrag(response.urljoin(link)).url
            if url.startswith(f"http://{site}/") and url not in seen:
                seen.add(url)
                yield scrapy.Request(url, dont_filter=True, cb_kwargs={"site": site, "seen": seen})
            if len(seen) == int(PAGES):
                break


# With 10,000 hosts, the default queue makes the crawl several times slower.
run(Titles, OUTPUT, SCHEDULER_PRIORITY_QUEUE="scrapy.pqueues.ScrapyPriorityQueue")
