"""`ignareo crawl FILE`: ten pages from each of many sites, which are loopback addresses of one nginx.

Each page has 16 KB and 100 links. SITES=scrapy,scale in the environment chooses some of the parts:

scrapy  CPU time for 10,000 sites, compared with Scrapy
scale   on a cluster, once each: the time per page for 100,000 sites compared with 10,000, and the coordinator's memory
"""

import collections
import csv
import os
import tempfile
from collections.abc import Callable
from pathlib import Path

from . import workshop
from .cluster import Cluster
from .contest import Contest
from .crawl import needs_module, peak_mebibytes
from .figure import Figure, Goal
from .jobs import Measures, timed

SMALL, LARGE, PAGES = 10_000, 100_000, 10


class Web(workshop.Nginx):
    """Serves the same page at every path of every loopback address, with the address as its title."""

    def servers(self) -> str:
        root = Path(self.folder)
        words = [a + b for a in "abcdefghij" for b in "klmnopqrst"]
        links = [f"/articles/{word}.html" for word in words[:80]] + [f"http://{word}.example/" for word in words[80:]]
        text = "Each link has a sentence or two of text, so that the page is as long as a small real one. "
        items = "".join(f'<li class=item><a href="{link}">{link}</a><p>{text}</p>\n' for link in links)
        (root / "page.html").write_text(f"<!doctype html><title>HOST</title><ul>{items}</ul>")
        return f"""server {{ listen {self.port} backlog=4096; allow 127.0.0.0/8; deny all; root {root};
          default_type text/html; keepalive_timeout 75s;
          location = /robots.txt {{ default_type text/plain; return 200 "User-agent: *\\nDisallow: /admin/\\n"; }}
          location / {{ sub_filter HOST $host; try_files /page.html =404; }} }}"""

    def sites(self, count: int) -> list[str]:
        return [f"127.{1 + n // 62_500}.{n // 250 % 250}.{n % 250 + 1}:{self.port}" for n in range(count)]


def measure(rounds: int, quiet: bool) -> list[Figure]:
    parts = {"scrapy": scrapy, "scale": scale}
    chosen = os.environ.get("SITES", ",".join(parts)).split(",")
    if unknown := [name for name in chosen if name not in parts]:
        raise SystemExit(f"SITES has no part {unknown[0]}; there are {', '.join(parts)}")
    with Web() as web:
        return [figure for name in chosen for figure in parts[name](web, Contest(rounds, quiet))]


def ours(*flags: str) -> list[str]:
    command = [workshop.product("ignareo"), "crawl", "sites.txt", "--max-pages-per-site", str(PAGES)]
    return [*command, "--extract", "title=title", "-o", "pages.csv", *flags]


def crawl(command: list[str], sites: list[str]) -> Measures:
    """Checks that each site has exactly its quota of different pages, each with the site's title."""
    # In the checkout, because /tmp may be memory, where nothing is ever synced.
    os.makedirs(workshop.PLACE, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=workshop.PLACE) as directory:
        Path(directory, "sites.txt").write_text("".join(f"{site}\n" for site in sites))
        measures = timed(command, directory)
        with Path(directory, "pages.csv").open(newline="", encoding="utf-8-sig") as file:
            rows = [(row["meta.site"], row["value.title"], row["id"]) for row in csv.DictReader(file)]
    found = collections.Counter(site for site, title, _ in set(rows) if site.startswith(f"{title}:"))
    if len(rows) != len(sites) * PAGES or found != dict.fromkeys(sites, PAGES):
        raise SystemExit(f"{' '.join(command)} wrote {len(rows)} rows, with {found.total()} of the expected pages")
    return measures


def scrapy(web: Web, contest: Contest) -> list[Figure]:
    def contender(command: list[str]) -> Callable[[], Measures]:
        return lambda: crawl(command, web.sites(SMALL))

    spider = [workshop.PYTHON, f"{workshop.PEERS}/sites_scrapy.py", "sites.txt", str(PAGES), "pages.csv"]
    contenders = {"ignareo": (None, contender(ours())), "scrapy": (needs_module("scrapy"), contender(spider))}
    contest.run(workshop.available(contenders))
    return [
        contest.figure("sites-cpu", "cpu", "CPU ms", [Goal("scrapy", 5)]),
        contest.figure("sites-wall", "wall", "ms"),
        contest.figure("sites-memory", "memory", "MiB"),
    ]


def on_cluster(sites: list[str]) -> Measures:
    """The CPU time is that of the coordinator, the node and the client."""
    with Cluster(nodes=1) as cluster:
        measures = crawl(ours("--coordinator", cluster.coordinator.http), sites)
        coordinator, node = (peak_mebibytes(member.process.pid) for member in cluster.members)
        cpu = measures["cpu"] + cluster.processor_seconds * 1e3
    return {"wall": measures["wall"], "cpu": cpu, "coordinator": coordinator, "node": node}


def scale(web: Web, _contest: Contest) -> list[Figure]:
    small, large = on_cluster(web.sites(SMALL)), on_cluster(web.sites(LARGE))
    growth = {measure: large[measure] / LARGE / (small[measure] / SMALL) for measure in ("wall", "cpu")}
    return [
        Figure("sites-large-wall", "s", large["wall"] / 1e3, {}),
        Figure("sites-large-cpu", "CPU s", large["cpu"] / 1e3, {}),
        Figure("sites-growth", "x the time per page", growth["wall"], {}, goals=[Goal(limit=1.2)]),
        Figure("sites-growth-cpu", "x the CPU time per page", growth["cpu"], {}, goals=[Goal(limit=1.2)]),
        Figure("sites-coordinator", "MiB", large["coordinator"], {}, goals=[Goal(limit=600)]),
        Figure("sites-node", "MiB", large["node"], {}),
    ]
