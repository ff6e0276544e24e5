"""Fetches pages and counts their titles: python_titles.py ignareo|aiohttp COUNT URL"""

# Each contender pays only for its own imports.
# ruff: noqa: PLC0415
import sys
from collections import Counter

CONNECTIONS = 100


def with_ignareo(urls: list[str]) -> list[str]:
    import ignareo

    return [page.fields["title"] for page in ignareo.fetch(urls, extract={"title": "h1"})]


def with_aiohttp(urls: list[str]) -> list[str]:
    import asyncio

    import aiohttp
    import lxml.html  # type: ignore[import-untyped]

    titles: list[str] = []
    unfetched = iter(urls)

    async def work(session: aiohttp.ClientSession) -> None:
        for url in unfetched:
            async with session.get(url, raise_for_status=True) as response:
                titles.append(lxml.html.fromstring(await response.read()).findtext(".//h1"))

    async def main() -> None:
        async with aiohttp.ClientSession() as session:
            await asyncio.gather(*(work(session) for _ in range(CONNECTIONS)))

    asyncio.run(main())
    return titles


if __name__ == "__main__":
    runner, count, base = sys.argv[1:]
    fetch = with_ignareo if runner == "ignareo" else with_aiohttp
    for title, pages in Counter(fetch([f"{base}/{number}" for number in range(int(count))])).items():
        print(pages, title)
