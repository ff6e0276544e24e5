"""`ignareo run --markdown`, compared with trafilatura: HTML per CPU second, and how much of the text is the content.

It always measures the speed on Debian's PostgreSQL manual. Two public sets with ground truth are named by their
directories in the environment:

ARTICLES  scrapinghub/article-extraction-benchmark at 4a3bc97 (MIT)
MIXED     Murrough-Foley/web-content-extraction-benchmark at c039d5e (CC BY 4.0)

Tune only with SPLIT=dev and without ARTICLES. That leaves out the pages of Mixed's `dev` that are also in `test`.
"""

import gzip
import json
import os
import re
import statistics
import tempfile
from collections import Counter
from pathlib import Path

from . import workshop
from .contest import Contest
from .crawl import MANUAL, needs_module
from .figure import Figure, Goal
from .jobs import Measures, timed

# By contender, the text of each page.
Texts = dict[str, list[str]]
# Precision and recall. Each is None if nothing could be counted for it.
Score = tuple[float | None, float | None]


class Pages(workshop.Nginx):
    def __init__(self, pages: list[bytes]) -> None:
        self.pages = pages
        super().__init__()

    def servers(self) -> str:
        root = Path(self.folder)
        self.paths = [root / f"{number}.html" for number in range(len(self.pages))]
        for path, page in zip(self.paths, self.pages, strict=True):
            path.write_bytes(page)
        return f"""server {{ listen 127.0.0.1:{self.port} backlog=4096; root {root}; sendfile on;
          types {{ text/html html; }} charset utf-8; }}"""


def measure(rounds: int, quiet: bool) -> list[Figure]:
    if missing := needs_module("markdown_it") or (not MANUAL.is_dir() and "postgresql-doc-15 from Debian"):
        workshop.Missing.note("markdown", missing)
        return []
    contest = Contest(rounds, quiet)
    convert([path.read_bytes() for path in sorted(MANUAL.glob("*.html"))], contest)
    figures = [speed("manual", contest)]
    if "ARTICLES" in os.environ:
        figures += articles(Path(os.environ["ARTICLES"]), Contest(rounds, quiet))
    if "MIXED" in os.environ:
        figures += mixed(Path(os.environ["MIXED"]), os.environ.get("SPLIT", "test"), Contest(1, quiet))
    return figures


def speed(name: str, contest: Contest) -> Figure:
    rate: Figure = contest.figure(f"markdown-{name}-speed", "rate", "MB per CPU s", [Goal("trafilatura", 8)], True)
    return rate


def convert(pages: list[bytes], contest: Contest) -> Texts:
    """Our time is that of the whole command, with HTTP. Trafilatura's is that of its function alone."""
    megabytes = sum(map(len, pages)) / 1e6
    texts: Texts = {}

    def ours() -> Measures:
        with tempfile.TemporaryDirectory() as directory:
            Path(directory, "urls.txt").write_text("".join(f"{nginx.url('/' + path.name)}\n" for path in nginx.paths))
            command = [workshop.product("ignareo"), "run", "urls.txt", "--markdown", "-o", "out.ndjson"]
            measures = timed(command, directory)
            rows = sorted(
                map(json.loads, Path(directory, "out.ndjson").read_bytes().splitlines()), key=lambda row: row["index"]
            )
        texts["ignareo"] = [row["value"]["markdown"] for row in rows]
        return {"rate": megabytes / measures["cpu"] * 1e3}

    def theirs() -> Measures:
        result = json.loads(peer("main_text.py", "\n".join(map(str, nginx.paths))))
        texts["trafilatura"] = result["texts"]
        return {"rate": megabytes / result["seconds"]}

    with Pages(pages) as nginx:
        contest.run(workshop.available({"ignareo": (None, ours), "trafilatura": (needs_module("trafilatura"), theirs)}))
    texts["ignareo"] = json.loads(peer("rendered_text.py", json.dumps(texts["ignareo"])))
    return texts


def peer(script: str, text: str) -> str:
    printed, _ = workshop.output([workshop.PYTHON, f"{workshop.PEERS}/{script}"], limit=900, text=text)
    return str(printed)


def articles(root: Path, contest: Contest) -> list[Figure]:
    """The set's own measure: runs of four words, and the F1 of the mean precision and recall."""
    truth = json.loads((root / "ground-truth.json").read_bytes())
    texts = convert([gzip.decompress((root / "html" / f"{name}.html.gz").read_bytes()) for name in truth], contest)
    values = {}
    for name, found in texts.items():
        scores = [score(text, page["articleBody"], 4) for text, page in zip(found, truth.values(), strict=True)]
        values[name] = f1(
            *(statistics.mean(part for part in parts if part is not None) for parts in zip(*scores, strict=True))
        )
    return [speed("articles", contest), figure("articles-f1", "F1", values, 0.90, higher_is_better=True)]


def mixed(root: Path, split: str, contest: Contest) -> list[Figure]:
    """The set's own measure: words in lower case, and the mean of each page's F1."""
    pages = {
        path.name.removesuffix(".html.gz"): gzip.decompress(path.read_bytes())
        for path in sorted(root.glob(f"{split}/html/*.gz"))
    }
    if split != "test":
        held_out = {gzip.decompress(path.read_bytes()) for path in root.glob("test/html/*.gz")}
        pages = {name: page for name, page in pages.items() if page not in held_out}
    records = [json.loads((root / split / "ground-truth" / f"{name}.json").read_bytes()) for name in pages]
    truth = [record["ground_truth"].get("main_content") or "" for record in records]
    means, lost = {}, {}
    for name, found in convert(list(pages.values()), contest).items():
        scores = [score(text.lower(), true.lower(), 1) for text, true in zip(found, truth, strict=True)]
        means[name] = statistics.mean(f1(precision or 0, recall or 0) for precision, recall in scores)
        lost[name] = 100 * statistics.mean((recall or 0) < 0.5 for _, recall in scores)
    return [
        figure(f"mixed-{split}-f1", "F1", means, 0.86, higher_is_better=True),
        figure(f"mixed-{split}-lost", "% of pages with recall below 0.5", lost, 3, higher_is_better=False),
    ]


def score(found: str, true: str, length: int) -> Score:
    def runs(text: str) -> Counter[tuple[str, ...]]:
        words = re.findall(r"\w+", text)
        return Counter(
            tuple(words[start : start + length]) for start in range(max(bool(words), len(words) - length + 1))
        )

    ours, theirs = runs(found), runs(true)
    common = (ours & theirs).total()
    return (common / ours.total() if ours else None, common / theirs.total() if theirs else None)


def f1(precision: float, recall: float) -> float:
    return 2 * precision * recall / (precision + recall) if precision + recall else 0


def figure(name: str, unit: str, values: dict[str, float], goal: float, higher_is_better: bool) -> Figure:
    peers = {peer: value for peer, value in values.items() if peer != "ignareo"}
    return Figure(f"markdown-{name}", unit, values["ignareo"], peers, higher_is_better, [Goal(limit=goal)])
