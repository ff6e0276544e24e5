"""`ignareo crawl` and its HTML parser, compared with other crawlers and parsers on Debian's PostgreSQL manual.

CRAWL=site,extract,items,long,html,frontier in the environment chooses some of the parts:

site      the manual from nginx, in pages per CPU second, compared with wget2
extract   the same with each page's title, compared with Scrapy
items     one CSV row for each row of a Datasette table of 500 pages, from nginx, in CPU time, compared with Scrapy
long      CPU time per item on one page of 100,000, compared with one of 25,000
html      links and selectors without any I/O, compared with selectolax and lxml; PAGES=DIRECTORY takes other pages
frontier  time and memory until 1 and 10 million URLs are discovered, once each; FRONTIER=0.1,1 takes other millions
"""

import csv
import itertools
import json
import os
import string
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from urllib.parse import urlsplit

from peers.processor import processor_seconds

from . import workshop
from .cluster import Cluster
from .contest import Contest
from .datasette_pages import ROW_COUNT, TABLE, DatasettePages
from .figure import Figure, Goal
from .jobs import Measures, timed

MANUAL = Path("/usr/share/doc/postgresql-doc-15/html")
SELECTORS = ["title", "div.sect1 h2.title", "table tr > td:first-child", "a[href^='sql-']", "p + pre", "dl dt code"]
LINKS_PER_SECTION = 5_000
LIST_LENGTHS = 25_000, 100_000

# The title of each page, by its path. It is empty where none was asked for.
Pages = dict[str, str]


class Sites(workshop.Nginx):
    """The manual at /, and at /N/index.html a site of N sections, each with links to its own items.

    /list-N.html is one list of N items.
    """

    def __init__(self, section_counts: list[int]) -> None:
        self.section_counts = section_counts
        super().__init__()

    def servers(self) -> str:
        root = Path(self.folder)
        # Sections have letters for names, because a crawl takes some numbers for the years of a calendar.
        letters = str.maketrans(string.digits, string.ascii_lowercase[:10])
        for count in self.section_counts:
            (root / str(count)).mkdir()
            sections = [f"/section-{str(n).translate(letters)}/" for n in range(count)]
            (root / str(count) / "index.html").write_text(page_of(sections))
        for length in LIST_LENGTHS:
            (root / f"list-{length}.html").write_text(page_of([f"item-{100_000 + n}.html" for n in range(length)]))
        (root / "section.html").write_text(page_of([f"item-{100_000 + n}.html" for n in range(LINKS_PER_SECTION)]))
        return f"""server {{ listen 127.0.0.1:{self.port} backlog=4096; root {MANUAL}; sendfile on;
          types {{ text/html html; text/css css; image/svg+xml svg; }} default_type text/html;
          location ~ ^/[0-9]+/index.html$ {{ root {root}; }}
          location ~ ^/list-[0-9]+.html$ {{ root {root}; }}
          location ~ ^/section-[a-z]+/$ {{ root {root}; try_files /section.html =404; }}
          location ~ ^/section- {{ return 200 "<title>Item</title>"; }} }}"""


def page_of(links: list[str]) -> str:
    return "<!doctype html><ul>" + "".join(f'<li><a href="{link}">{link}</a>\n' for link in links)


def measure(rounds: int, quiet: bool) -> list[Figure]:
    parts = {"site": site, "extract": extract, "items": items, "long": long_list, "html": html, "frontier": frontier}
    chosen = os.environ.get("CRAWL", ",".join(parts)).split(",")
    if unknown := [name for name in chosen if name not in parts]:
        raise SystemExit(f"CRAWL has no part {unknown[0]}; there are {', '.join(parts)}")
    if not MANUAL.is_dir():
        workshop.Missing.note("crawl", "postgresql-doc-15 from Debian")
        return []
    millions = os.environ.get("FRONTIER", "1,10").split(",")
    with Sites(sorted({max(1, round(float(n) * 1e6 / LINKS_PER_SECTION)) for n in millions})) as nginx:
        return [figure for name in chosen for figure in parts[name](nginx, Contest(rounds, quiet))]


def needs_module(name: str) -> str | None:
    return None if workshop.has_module(name) else f"{name} from PyPI"


class Crawls:
    """Makes contenders of crawlers, and checks that each run finds the same pages as the first."""

    def __init__(self) -> None:
        self.expected: Pages | None = None

    def contender(self, command: list[str], read: Callable[[Path], Pages]) -> Callable[[], Measures]:
        def once() -> Measures:
            with tempfile.TemporaryDirectory() as directory:
                measures = timed(command, directory)
                pages = read(Path(directory))
            self.expected = self.expected or pages
            if not pages or pages != self.expected:
                differing = sorted(pages.items() ^ self.expected.items())
                raise SystemExit(f"{' '.join(command)} found {len(pages)} pages; these differ: {differing[:6]}")
            return {**measures, "rate": len(pages) / measures["cpu"] * 1e3}

        return once


def ours(url: str, *flags: str) -> list[str]:
    return [workshop.product("ignareo"), "crawl", url, *flags, "-o", "pages.csv"]


def listed_pages(directory: Path) -> Pages:
    with (directory / "pages.csv").open(newline="", encoding="utf-8-sig") as file:
        rows = [row for row in csv.DictReader(file) if row["value.status"] == "200"]
    pages = {urlsplit(row["id"]).path: " ".join(row.get("value.title", "").split()) for row in rows}
    if len(pages) != len(rows):
        raise SystemExit(f"{len(rows)} rows list only {len(pages)} different pages")
    return pages


def fetched_pages(directory: Path) -> Pages:
    with (directory / "pages.csv").open(newline="") as file:
        paths = [urlsplit(row["URL"]).path for row in csv.DictReader(file) if row["Status"] == "200"]
    return {path: "" for path in paths if path.endswith(".html")}


def site(nginx: Sites, contest: Contest) -> list[Figure]:
    url, crawls = nginx.url("/index.html"), Crawls()
    # Like Ignareo, it saves no page, and writes one table.
    command = ["wget2", "-q", "-r", "-l", "0", "--delete-after", "--stats-site=csv:pages.csv", url]
    wget2 = crawls.contender(command, fetched_pages)
    contenders = {
        "ignareo": (None, crawls.contender(ours(url), listed_pages)),
        "wget2": (workshop.needs((workshop.program("wget2"), "wget2 from Debian")), wget2),
    }
    contest.run(workshop.available(contenders))
    return [
        contest.figure("crawl-site", "rate", "pages/CPU s", [Goal("wget2", 1)], higher_is_better=True),
        contest.figure("crawl-site-wall", "wall", "ms"),
    ]


def extract(nginx: Sites, contest: Contest) -> list[Figure]:
    url, crawls = nginx.url("/index.html"), Crawls()

    def scrapy(style: str) -> tuple[str | None, Callable[[], Measures]]:
        command = [workshop.PYTHON, f"{workshop.PEERS}/crawl_scrapy.py", style, url, "pages.csv"]
        return needs_module("scrapy"), crawls.contender(command, listed_pages)

    contenders = {
        "ignareo": (None, crawls.contender(ours(url, "--extract", "title=title::text"), listed_pages)),
        "scrapy": scrapy("usual"),
        "scrapy-tuned": scrapy("tuned"),
    }
    contest.run(workshop.available(contenders))
    return [contest.figure("crawl-extract", "rate", "pages/CPU s", [Goal("scrapy", 15)], higher_is_better=True)]


def items(_nginx: Sites, contest: Contest) -> list[Figure]:
    if need := needs_module("datasette"):
        workshop.Missing.note("crawl-items", need)
        return []
    expected: list[list[str]] = []

    def contender(command: list[str]) -> Callable[[], Measures]:
        """Checks that each run writes the same header and rows as the first, in the same order."""

        def once() -> Measures:
            with tempfile.TemporaryDirectory() as directory:
                measures = timed(command, directory)
                with Path(directory, "pages.csv").open(newline="", encoding="utf-8-sig") as file:
                    rows = list(csv.reader(file))
            expected[:] = expected or rows
            if len(rows) - 1 != ROW_COUNT or rows != expected:
                differing = [pair for pair in itertools.zip_longest(rows, expected) if pair[0] != pair[1]]
                raise SystemExit(f"{' '.join(command)} wrote {len(rows) - 1} of {ROW_COUNT} rows: {differing[:3]}")
            return measures

        return once

    flags = ["--follow", 'a:contains("Next page")', "--each", "table.rows-and-columns tbody tr"]
    flags += [f"--extract={name}=td.col-{name}" for name in ("character", "name", "decomposition")]
    with DatasettePages() as nginx:
        url = nginx.url(TABLE)
        scrapy = [workshop.PYTHON, f"{workshop.PEERS}/items_scrapy.py", url, "pages.csv"]
        contenders = {
            "ignareo": (None, contender(ours(url, *flags, "--extract=link=td.col-code a::url(href)"))),
            "scrapy": (needs_module("scrapy"), contender(scrapy)),
        }
        contest.run(workshop.available(contenders))
    return [
        contest.figure("crawl-items", "cpu", "CPU ms", [Goal("scrapy", 5)]),
        contest.figure("crawl-items-wall", "wall", "ms"),
    ]


def long_list(nginx: Sites, _contest: Contest) -> list[Figure]:
    flags = ["--follow", "a.next", "--each", "li", "--extract=link=a::url(href)", "--extract=absent=ul .price"]
    flags += ["--extract=odd=:scope:nth-child(odd)", "--extract=seven=a:contains(7)"]

    def time_per_item(length: int) -> float:
        with tempfile.TemporaryDirectory() as directory:
            measures = timed(ours(nginx.url(f"/list-{length}.html"), *flags), directory)
            if (count := Path(directory, "pages.csv").read_text().count("\n") - 1) != length:
                raise SystemExit(f"a list of {length} items gave {count} rows")
        return measures["cpu"] / length

    short, long = (min(time_per_item(length) for _ in range(3)) for length in LIST_LENGTHS)
    return [Figure("crawl-long-growth", "x the CPU time per item", long / short, {}, goals=[Goal(limit=1.25)])]


def html(_nginx: Sites, contest: Contest) -> list[Figure]:
    paths = sorted(Path(os.environ.get("PAGES", MANUAL)).rglob("*.html"))
    megabytes = sum(path.stat().st_size for path in paths) / 1e6
    counts: dict[str, dict[str, int]] = {"links": {}, "selectors": {}}

    def parser(name: str, *command: str) -> Callable[[], Measures]:
        def rate(job: str, *selectors: str) -> float:
            printed, _ = workshop.output([*command, *selectors], workshop.CLIENT_CORE, text="\n".join(map(str, paths)))
            result = json.loads(printed)
            counts[job][name] = result["count"]
            return megabytes / float(result["seconds"])

        return lambda: {"links": rate("links"), "selectors": rate("selectors", *SELECTORS)}

    contenders: dict[str, tuple[str | None, Callable[[], Measures]]] = {"ignareo": (None, parser("ignareo", driver()))}
    for name in ("selectolax", "lxml"):
        contenders[name] = (needs_module(name), parser(name, workshop.PYTHON, f"{workshop.PEERS}/parse_html.py", name))
    contest.run(workshop.available(contenders))
    # lxml builds another tree than browsers do, so only selectolax must agree.
    if any(found.get("selectolax", found["ignareo"]) != found["ignareo"] for found in counts.values()):
        raise SystemExit(f"the parsers find different numbers of values: {counts}")
    return [
        contest.figure("crawl-links", "links", "MB/s", [Goal("selectolax", 2)], higher_is_better=True),
        contest.figure("crawl-selectors", "selectors", "MB/s", [Goal("lxml", 1)], higher_is_better=True),
    ]


def driver() -> str:
    """Compiles Sources/Formats/HTML with its driver. As a target of the package, it would lengthen every build."""
    program = Path(workshop.PLACE, "parse_html")
    formats = Path(workshop.ROOT, "Sources/Formats")
    sources = [*(formats / "HTML").rglob("*.swift"), Path(__file__).with_name("ParseHTML.swift")]
    if not program.exists() or program.stat().st_mtime < max(path.stat().st_mtime for path in sources):
        program.parent.mkdir(exist_ok=True)
        headers = ["-I", str(formats / "JSONScan/include")]
        swift = ["swiftc", "-O", "-wmo", "-swift-version", "6", "-parse-as-library", "-package-name", "ignareo"]
        swift += ["-enable-upcoming-feature", "InternalImportsByDefault"]
        with tempfile.TemporaryDirectory() as objects:
            subprocess.run(["clang", "-O2", "-c", *headers, formats / "JSONScan/JSONScan.c"], cwd=objects, check=True)
            for name in ["JSON", "XML"]:
                output = ["-module-name", name, "-c", "-emit-module", "-o", f"{name}.o"]
                subprocess.run([*swift, *headers, *output, *(formats / name).glob("*.swift")], cwd=objects, check=True)
            imported = ["-I", objects, *map(str, Path(objects).glob("*.o"))]
            subprocess.run([*swift, *headers, *imported, *sources, "-o", program], check=True)
    return str(program)


def frontier(nginx: Sites, _contest: Contest) -> list[Figure]:
    figures, costs = [], []
    for sections in nginx.section_counts:
        count = sections * LINKS_PER_SECTION
        name, measures = f"crawl-frontier-{count / 1e6:g}", discover(nginx.url(f"/{sections}/index.html"), count)
        costs.append(measures["wall"] / count)
        figures += [
            Figure(f"{name}-wall", "s", measures["wall"], {}),
            Figure(f"{name}-fetched", "pages meanwhile", measures["fetched"], {}),
            Figure(f"{name}-cpu", "CPU s", measures["cpu"], {}),
            Figure(f"{name}-memory", "MiB", measures["memory"], {}, goals=[Goal(limit=600)]),
            Figure(f"{name}-coordinator", "MiB", measures["coordinator"], {}),
        ]
    growth = Figure("crawl-frontier-growth", "x the time per URL", costs[-1] / costs[0], {}, goals=[Goal(limit=1.25)])
    return [*figures, growth] if len(costs) > 1 else figures


def discover(url: str, count: int) -> Measures:
    """Crawls until the batch has so many tasks. CPU time and peak memory are those of coordinator, node and client."""
    with tempfile.TemporaryDirectory() as directory, Cluster(nodes=1) as cluster:
        command = ours(url, "--max-pages", str(2 * count), "--coordinator", cluster.coordinator.http)
        start = time.monotonic()
        with subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as client:
            try:
                while (total := batch_count(cluster, "total")) < count:
                    if client.poll() is not None or time.monotonic() - start > 1_800:
                        raise SystemExit(f"{' '.join(command)} discovered only {total} of {count} URLs")
                    time.sleep(0.05)
                wall = time.monotonic() - start
                pids = [*(member.process.pid for member in cluster.members), client.pid]
                peaks = [peak_mebibytes(pid) for pid in pids]
                cpu, fetched = processor_seconds(pids), batch_count(cluster, "ok")
                return {"wall": wall, "cpu": cpu, "memory": sum(peaks), "coordinator": peaks[0], "fetched": fetched}
            finally:
                client.kill()


def batch_count(cluster: Cluster, field: str) -> int:
    return sum(batch[field] for batch in cluster.coordinator.get("/batches")["batches"])


def peak_mebibytes(pid: int) -> float:
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM")) / 1024
