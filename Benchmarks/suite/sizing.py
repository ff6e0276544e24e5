"""What a task costs a coordinator on files: CPU time, stored bytes, memory and restart time, for three kinds of task.

Each kind runs once at each size. SIZING=0.1,2 in the environment chooses other sizes, in millions.
"""

import os
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from . import workshop
from .cluster import Cluster, write_tasks
from .crawl import LINKS_PER_SECTION, Sites
from .figure import Figure
from .large import peak_bytes, restart

# A restart reads an unfinished batch's whole log, so it is slowest near the end.
RESTART_AT = 0.9
DEADLINE_S = 3_600

Status = dict[str, Any]


def echo(_: Sites, count: int, file: Path) -> list[str]:
    write_tasks(file, count, 10)
    return ["submit", str(file), "--format", "tasks"]


def listed(nginx: Sites, count: int, file: Path) -> list[str]:
    with file.open("w") as urls:
        urls.writelines(nginx.url(f"/section-a/item-{number}.html\n") for number in range(count))
    return ["submit", str(file), "--limit", "none"]


def crawled(nginx: Sites, count: int, _: Path) -> list[str]:
    start = nginx.url(f"/{count // LINKS_PER_SECTION}/index.html")
    return ["crawl", start, "--extract", "title=title", "--limit", "none", "--max-pages", str(2 * count)]


KINDS: dict[str, Callable[[Sites, int, Path], list[str]]] = {"echo": echo, "url": listed, "page": crawled}


def measure(_rounds: int, _quiet: bool) -> list[Figure]:
    counts = [int(float(millions) * 1e6) for millions in os.environ.get("SIZING", "1,10").split(",")]
    figures = []
    with Sites([count // LINKS_PER_SECTION for count in counts]) as nginx, tempfile.NamedTemporaryFile() as file:
        for kind, arguments in KINDS.items():
            for count in counts:
                figures += run(f"sizing-{kind}-{count / 1e6:g}", arguments(nginx, count, Path(file.name)), count)
    return figures


def run(name: str, arguments: list[str], count: int) -> list[Figure]:
    with Cluster() as cluster:
        command = [workshop.product("ignareo"), *arguments, "--coordinator", cluster.coordinator.http, "--detach"]
        batch = "/batches/" + subprocess.check_output(command, text=True, stderr=subprocess.DEVNULL).strip()

        def wait_until(condition: Callable[[Status], bool]) -> Status:
            deadline = time.monotonic() + DEADLINE_S
            while not condition(status := cluster.coordinator.get(batch)):
                if status["state"] != "running" or time.monotonic() > deadline:
                    raise SystemExit(f"{' '.join(command)} did not get its {count} results: {status}")
                time.sleep(0.1)
            return dict(status)

        wait_until(lambda status: status["ok"] >= RESTART_AT * count)
        seconds, peak = cluster.coordinator.processor_seconds, peak_bytes(cluster.coordinator)
        ready = restart(cluster)
        seconds -= cluster.coordinator.processor_seconds
        tasks = wait_until(lambda status: status["state"] == "done" and status["ok"] == status["total"])["total"]
        seconds += cluster.coordinator.processor_seconds
        peak = max(peak, peak_bytes(cluster.coordinator))
        stored = sum(file.stat().st_size for file in Path(cluster.data).rglob("*.log"))
    return [
        Figure(f"{name}-cpu", "CPU µs a task", seconds / tasks * 1e6, {}),
        Figure(f"{name}-disk", "B a task", stored / tasks, {}),
        Figure(f"{name}-memory", "MiB", peak / 2**20, {}),
        Figure(f"{name}-ready", "s", ready, {}),
    ]
