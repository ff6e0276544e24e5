"""The settings that the Scrapy spiders of the crawl benchmarks share."""

from scrapy.crawler import CrawlerProcess  # type: ignore[import-not-found]


def run(spider: type, output: str, **settings: object) -> None:
    """Crawls to the end, and writes the items to a CSV file."""
    process = CrawlerProcess(
        {
            "CONCURRENT_REQUESTS": 16,
            "CONCURRENT_REQUESTS_PER_DOMAIN": 16,
            "COOKIES_ENABLED": False,
            "DOWNLOAD_DELAY": 0,
            "FEEDS": {output: {"format": "csv"}},
            "LOG_LEVEL": "ERROR",
            "REMOTE_CONTROL_ENABLED": False,
            "ROBOTSTXT_OBEY": True,
            "TELNETCONSOLE_ENABLED": False,
            **settings,
        }
    )
    process.crawl(spider)
    process.start()
