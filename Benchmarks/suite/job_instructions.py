"""Instructions of whole jobs, counted by callgrind in the process that holds the client, coordinator and node."""

import json
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from . import workshop
from .crawl import MANUAL, Sites

REQUESTS = 5_000
# An adaptive limit follows the response times, and the default number of loops follows the machine.
REPEATABLE = ["--limit", "none", "--loops", "1", "--connections-per-host", "16", "--timeout", "600"]


def per_request() -> float:
    """An `http` task of `ignareo run`, with a response of 100 bytes."""
    with workshop.Nginx() as nginx, tempfile.NamedTemporaryFile("w", suffix=".txt") as urls:
        urls.writelines(nginx.url(f"/small?{number}\n") for number in range(REQUESTS))
        urls.flush()
        total, values = count("run", urls.name)
    if [value["status"] for value in values] != [200] * REQUESTS:
        raise RuntimeError(f"not all of {REQUESTS} requests got the status 200")
    return total / REQUESTS


def per_page() -> float:
    """A page of the PostgreSQL manual in `ignareo crawl --extract`."""
    with Sites([]) as nginx:
        total, values = count("crawl", nginx.url("/index.html"), "--extract", "title=title::text")
    titles, pages = sum(bool(value.get("title")) for value in values), len(list(MANUAL.glob("*.html")))
    if not 0 < pages <= titles:
        raise RuntimeError(f"the crawl extracted {titles} titles, and {MANUAL} has {pages} pages")
    return total / pages


def slow_clock(directory: str) -> Path:
    library = Path(directory, "slow_clock.so")
    source = Path(__file__).with_name("slow_clock.c")
    subprocess.run(["gcc", "-O2", "-shared", "-fPIC", "-o", library, source], check=True)
    return library


def count(*arguments: str) -> tuple[int, list[dict[str, Any]]]:
    """The job's instructions, including its startup, and the values of its successful results."""
    with tempfile.TemporaryDirectory() as directory:
        output = Path(directory, "results.ndjson")
        command = [*workshop.counted(workshop.product("ignareo"), directory), *arguments, *REPEATABLE]
        command = ["env", f"LD_PRELOAD={slow_clock(directory)}", *command, "-o", str(output)]
        done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=1800)
        collected = re.search(r"Collected : (\d+)", done.stderr)
        # A failed task gives the status 1. The callers check the results that they need.
        if done.returncode not in (0, 1) or not collected or not output.exists():
            raise RuntimeError(f"ignareo {arguments[0]} exited with {done.returncode}: {done.stderr[-2000:]}")
        results = [json.loads(line) for line in output.read_bytes().splitlines()]
    return int(collected[1]), [result["value"] for result in results if result.get("value")]
