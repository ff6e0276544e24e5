"""`ignareo crawl --check-links`: its findings and CPU time compared with lychee's, and its memory.

LINKS=manual,memory in the environment chooses some of the parts:

manual  Debian's python3-doc with ten planted faults. Ignareo reads it from nginx, and lychee from its files
memory  peak memory for a million links: on 10,000 pages, and to as many different URLs
"""

import csv
import json
import os
import shutil
import string
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path

from . import workshop
from .contest import Contest
from .figure import Figure, Goal

MANUAL = Path("/usr/share/doc/python3-doc/html")
# By page: the markup that is added to it, and the link that is then dead.
FAULTS = {
    "index.html": ('<a href="missing.html">x</a>', "missing.html"),
    "library/os.html": ('<a href="sys.html#sys.missing">x</a>', "library/sys.html#sys.missing"),
    "library/re.html": ('<a href="#missing">x</a>', "library/re.html#missing"),
    "library/json.html": ('<img src="../_images/missing.png">', "_images/missing.png"),
    "howto/logging.html": ('<img srcset="../_static/py.svg 1x, w_2,h_2.png 2x">', "howto/w_2,h_2.png"),
    "tutorial/index.html": ('<script src="../_static/missing.js"></script>', "_static/missing.js"),
    "reference/index.html": ('<link rel="stylesheet" href="missing.css">', "reference/missing.css"),
    "faq/general.html": ('<link rel="icon" href="/missing.ico">', "missing.ico"),
    "c-api/intro.html": ('<video><source src="missing.mp4"></video>', "c-api/missing.mp4"),
    "using/unix.html": ('<a href="../missing.html">x</a>', "missing.html"),
}
PAGE_COUNT, LINKS_PER_PAGE = 10_000, 100
SECTION_COUNT, LINKS_PER_SECTION = 200, 5_000
LETTERS = str.maketrans(string.digits, string.ascii_lowercase[:10])

Measures = dict[str, float]
Findings = set[tuple[str, str]]


class Site(workshop.Nginx):
    """Serves `root`. Each /item/ that is no file is a small page."""

    def __init__(self, root: Path) -> None:
        self.root = root
        super().__init__()

    def servers(self) -> str:
        return f"""server {{ listen 127.0.0.1:{self.port} backlog=4096; root {self.root}; sendfile on;
          include /etc/nginx/mime.types; log_not_found off;
          location ~ /item/ {{ default_type text/html; return 200 "<h1 id=title>Item</h1>"; }} }}"""


def measure(rounds: int, quiet: bool) -> list[Figure]:
    parts = {"manual": manual, "memory": memory}
    chosen = os.environ.get("LINKS", ",".join(parts)).split(",")
    if unknown := [name for name in chosen if name not in parts]:
        raise SystemExit(f"LINKS has no part {unknown[0]}; there are {', '.join(parts)}")
    return [figure for name in chosen for figure in parts[name](Contest(rounds, quiet))]


def timed(command: list[str], directory: str) -> Measures:
    """Both programs fail if a link is dead, so their reports show whether they have worked."""
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        usage = os.wait4(process.pid, 0)[2]
    return {"cpu": (usage.ru_utime + usage.ru_stime) * 1e3, "memory": usage.ru_maxrss / 1024}


def check(site: Site, *flags: str) -> tuple[Measures, Findings]:
    command = [workshop.product("ignareo"), "crawl", site.url("/index.html"), "--check-links", "--report", "dead.csv"]
    with tempfile.TemporaryDirectory() as directory:
        measures = timed([*command, "--internal-only", *flags], directory)
        with Path(directory, "dead.csv").open(newline="", encoding="utf-8-sig") as file:
            rows = list(csv.DictReader(file))
    if unchecked := [row for row in rows if row["verdict"] != "dead"]:
        raise SystemExit(f"{len(unchecked)} links are unchecked, such as {unchecked[0]}")
    origin = site.url("/")
    return measures, {(row["page"].removeprefix(origin), row["link"].removeprefix(origin)) for row in rows}


def check_with_lychee(program: str, root: Path) -> tuple[Measures, Findings]:
    flags = ["--offline", "--include-fragments", "--no-progress", "--format", "json", "--output", "report.json"]
    with tempfile.TemporaryDirectory() as directory:
        measures = timed([program, *flags, "--root-dir", str(root), f"{root}/**/*.html"], directory)
        errors = json.loads(Path(directory, "report.json").read_text())["error_map"]
    found = {(page, error["url"]) for page, listed in errors.items() for error in listed}
    return measures, {(page.removeprefix(f"{root}/"), link.removeprefix(f"file://{root}/")) for page, link in found}


def manual(contest: Contest) -> list[Figure]:
    lychee = workshop.program("lychee/bin/lychee") or workshop.program("lychee")
    if not lychee or not MANUAL.is_dir():
        workshop.Missing.note("links-manual", "python3-doc from Debian, and lychee from conda-forge")
        return []
    found: dict[str, Findings] = {}

    def contender(name: str, run: Callable[[], tuple[Measures, Findings]]) -> Callable[[], Measures]:
        def once() -> Measures:
            measures, found[name] = run()
            return measures

        return once

    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        shutil.copytree(MANUAL, root, dirs_exist_ok=True)
        for name, (markup, _) in FAULTS.items():
            (root / name).write_text((root / name).read_text().replace("</body>", markup + "</body>"))
        with Site(root) as site:
            runs = {"ignareo": lambda: check(site), "lychee": lambda: check_with_lychee(lychee, root)}
            contest.run({name: contender(name, run) for name, run in runs.items()})
    planted = {(page, link) for page, (_, link) in FAULTS.items()}
    ours, theirs = found["ignareo"], found["lychee"]
    if missed := (theirs | planted) - ours:
        raise SystemExit(f"{len(missed)} dead links were missed, such as {sorted(missed)[:5]}")
    if alarms := ours - theirs - planted:
        raise SystemExit(f"lychee does not confirm {len(alarms)} dead links, such as {sorted(alarms)[:5]}")
    return [
        Figure("links-manual-found", "dead links", len(ours), {"lychee": len(theirs)}, higher_is_better=True),
        contest.figure("links-manual", "cpu", "CPU ms", [Goal("lychee", 1)]),
        contest.figure("links-manual-memory", "memory", "MiB"),
    ]


def name_of(number: int) -> str:
    """Has no digits, because a crawl takes some numbers for the years of a calendar."""
    return f"page-{str(number).translate(LETTERS)}.html"


def write_page(path: Path, links: list[str]) -> None:
    path.write_text("<!doctype html>" + "".join(f'<a id=a{n} href="{link}">x</a>\n' for n, link in enumerate(links)))


def linked_pages(root: Path) -> int:
    """Each page links to anchors of the next ones, and to one dead URL. Returns the number of dead links."""
    write_page(root / "index.html", [name_of(0)])
    for number in range(PAGE_COUNT):
        links = [f"{name_of((number + n) % PAGE_COUNT)}#a{n}" for n in range(1, LINKS_PER_PAGE)]
        write_page(root / name_of(number), [*links, "gone.html"])
    return PAGE_COUNT


def different_urls(root: Path) -> int:
    # nginx responds 403 for a directory. A failed task makes the job store a row for each URL.
    (root / "gone.html").mkdir()
    write_page(root / "index.html", [name_of(number) for number in range(SECTION_COUNT)])
    for number in range(SECTION_COUNT):
        links = [f"item/{number}-{name_of(n)}#title" for n in range(1, LINKS_PER_SECTION)]
        write_page(root / name_of(number), [*links, "gone.html"])
    return SECTION_COUNT


def memory(_contest: Contest) -> list[Figure]:
    figures = []
    for name, build in ("pages", linked_pages), ("urls", different_urls):
        with tempfile.TemporaryDirectory() as directory:
            dead = build(Path(directory))
            with Site(Path(directory)) as site:
                measures, found = check(site, "--max-pages", "2000000")
        if len(found) != dead:
            raise SystemExit(f"links-million-{name} found {len(found)} of {dead} dead links")
        figures.append(Figure(f"links-million-{name}", "MiB", measures["memory"], {}, goals=[Goal(limit=300)]))
        figures.append(Figure(f"links-million-{name}-cpu", "CPU s", measures["cpu"] / 1e3, {}))
    return figures
