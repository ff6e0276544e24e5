"""The Python package. CPU time is that of all processes: client, coordinator, node and workers.

PYTHON_PARTS=fetch,sessions,gate,tasks,local,resume,start in the environment chooses some of the parts:

fetch     `ignareo.fetch` of 5,000 pages of 10 KB and their `h1`, compared with aiohttp and lxml, from start to exit
sessions  10,000 concurrent `requests` sessions of three requests, compared with plain gevent, from start to exit
gate      5,000 requests with `ignareo.Session`, compared with `requests.Session` in the same five programs
tasks     tasks that return their argument, per CPU second of a warm cluster, compared with Dask and Celery
local     four jobs with `processes=0`, compared with `processes=1`, from start to exit
resume    the client's peak memory while `map` yields a million stored results for the rows of a generator
start     from the start of the interpreter to the first result, compared with Dask
"""

import os
import resource
import tempfile
import time
from functools import partial
from pathlib import Path

from . import dispatch, workshop
from .contest import Contest
from .crawl import needs_module
from .figure import Figure, Goal
from .jobs import Measures

PAGES = 5_000
PAGE_BYTES = 10_000
SESSIONS = 10_000
REQUESTS = 3
BODY_BYTES = 1_000
GATE_SESSIONS = 100
GATE_REQUESTS = 50
LOCAL_TASKS = {"map": 50_000, "submit": 50_000, "threads": 1_000, "gevent": 1_000}
RESUMED_ROWS = 1_000_000
ENVIRONMENT = {
    "IGNAREO": workshop.product("ignareo"),
    "PYTHONPATH": os.path.join(workshop.ROOT, "Cluster", "python"),
    # An installed package has its bytecode, as the peers do.
    "PYTHONDONTWRITEBYTECODE": "",
}


def measure(rounds: int, quiet: bool) -> list[Figure]:
    parts = {part.__name__: part for part in (fetch, sessions, gate, tasks, local, resume, start)}
    chosen = os.environ.get("PYTHON_PARTS", ",".join(parts)).split(",")
    if unknown := [name for name in chosen if name not in parts]:
        raise SystemExit(f"PYTHON_PARTS has no part {unknown[0]}; there are {', '.join(parts)}")
    if need := needs_module("gevent") or needs_module("requests"):
        workshop.Missing.note("python", need)
        return []
    workshop.output([workshop.PYTHON, "-c", "from ignareo import Cluster, fetch"], environment=ENVIRONMENT)
    return [figure for name in chosen for figure in parts[name](Contest(rounds, quiet))]


def command(script: str, *arguments: object) -> list[str]:
    return [workshop.PYTHON, os.path.join(workshop.PEERS, script), *map(str, arguments)]


def run(script: str, *arguments: object, limit: float = 600) -> tuple[str, float]:
    """Its output, and the CPU seconds of its process tree, in which each process waits for its children."""
    text, cpu = workshop.output(command(script, *arguments), environment=ENVIRONMENT, limit=limit)
    return text, cpu


class ProductPages(workshop.Nginx):
    """The same page at every path: links, a heading, and a list of products."""

    def servers(self) -> str:
        root = Path(self.folder)
        links = "".join(f'<a href="/category/{n}">Category {n}</a>' for n in range(20))
        page = f"<!doctype html><html><head><title>Shop</title></head><body><nav>{links}</nav><h1>Tea</h1><ul>"
        while len(page) < PAGE_BYTES:
            page += (
                f'<li class="product"><a href="/item/{len(page)}">Green tea</a> <span class="price">4.50</span>'
                "<p>Picked in spring, steamed and rolled. It keeps for a year in a closed tin.</p></li>\n"
            )
        (root / "page.html").write_text(page + "</ul></body></html>")
        return f"""server {{ listen 127.0.0.1:{self.port} backlog=4096; root {root}; charset utf-8;
          location / {{ try_files /page.html =404; }} }}"""


def fetch(contest: Contest) -> list[Figure]:
    def once(runner: str, port: int) -> Measures:
        started = time.monotonic()
        text, cpu = run("python_titles.py", runner, PAGES, f"http://127.0.0.1:{port}")
        if text.strip() != f"{PAGES} Tea":
            raise SystemExit(f"{runner} has not found all titles: {text.strip()}")
        return {"cpu": cpu, "wall": time.monotonic() - started}

    needs = {"ignareo": None, "aiohttp": needs_module("aiohttp") or needs_module("lxml")}
    with ProductPages() as nginx:
        contest.run(workshop.available({name: (need, partial(once, name, nginx.port)) for name, need in needs.items()}))
    return [
        contest.figure("python-fetch-cpu", "cpu", "s", [Goal("aiohttp", 2)]),
        contest.figure("python-fetch", "wall", "s"),
    ]


def sessions(contest: Contest) -> list[Figure]:
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    if limit < SESSIONS + 100:
        raise SystemExit(f"{SESSIONS} sessions need more than {limit} open files; raise `ulimit -Hn`")
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))

    def once(runner: str) -> Measures:
        with workshop.Process(command("python_barrier.py", SESSIONS, BODY_BYTES)) as server:
            url, started = f"http://127.0.0.1:{int(server.first_line)}/", time.monotonic()
            text, cpu = run("python_sessions.py", runner, SESSIONS, REQUESTS, url)
            seconds = time.monotonic() - started
        if int(text) != SESSIONS * REQUESTS * BODY_BYTES:
            raise SystemExit(f"{runner} has not received all responses, but {text.strip()} bytes")
        return {"cpu": cpu, "wall": seconds}

    contest.run({runner: partial(once, runner) for runner in ("ignareo", "gevent")})
    return [
        contest.figure("python-sessions-cpu", "cpu", "s", [Goal("gevent", 1 / 1.25)]),
        contest.figure("python-sessions", "wall", "s"),
    ]


def gate(contest: Contest) -> list[Figure]:
    def once(library: str, place: str, port: int) -> Measures:
        text, cpu = run("python_gate.py", library, place, GATE_SESSIONS, GATE_REQUESTS, f"http://127.0.0.1:{port}/")
        if int(text) < GATE_SESSIONS * GATE_REQUESTS * PAGE_BYTES:
            raise SystemExit(f"{library} has not received all responses, but {text.strip()} bytes")
        return {"cpu": cpu}

    figures = []
    with ProductPages() as nginx:
        for place in ("script", "threads", "gevent", "thread-tasks", "gevent-tasks"):
            own = Contest(contest.rounds, contest.quiet)
            own.run({library: partial(once, library, place, nginx.port) for library in ("ignareo", "requests")})
            figures.append(own.figure(f"python-gate-{place}-cpu", "cpu", "s", [Goal("requests", 1 / 1.25)]))
    return figures


def tasks(contest: Contest) -> list[Figure]:
    def once(name: str, *arguments: str) -> Measures:
        count = dispatch.FEWER.get(name, dispatch.TASKS)
        seconds, cpu = map(float, run(f"dispatch_{name}.py", count, *arguments)[0].split()[-2:])
        return {"cpu": count / cpu, "rate": count / seconds}

    redis = workshop.program("redis-server")
    contenders = {
        "ignareo": (None, partial(once, "ignareo")),
        "dask": (needs_module("distributed"), partial(once, "dask")),
        "celery": (needs_module("celery") if redis else "redis-server", partial(once, "celery", redis)),
    }
    contest.run(workshop.available(contenders))
    return [
        contest.figure("python-tasks-cpu", "cpu", "tasks per CPU second", [Goal("dask", 30)], higher_is_better=True),
        contest.figure("python-tasks", "rate", "tasks/s", higher_is_better=True),
    ]


def local(contest: Contest) -> list[Figure]:
    def once(processes: int, job: str, port: int) -> Measures:
        return {"cpu": run("python_in_process.py", processes, job, LOCAL_TASKS[job], f"http://127.0.0.1:{port}/")[1]}

    figures = []
    with ProductPages() as nginx:
        for job in LOCAL_TASKS:
            own = Contest(contest.rounds, contest.quiet)
            own.run({"ignareo": partial(once, 0, job, nginx.port), "processes=1": partial(once, 1, job, nginx.port)})
            figures.append(own.figure(f"python-local-{job}-cpu", "cpu", "s", [Goal("processes=1", 1)]))
    return figures


def resume(contest: Contest) -> list[Figure]:
    def once(directory: str, calls: int) -> Measures:
        started = time.monotonic()
        memory, made = run("python_resume.py", directory, RESUMED_ROWS, limit=1_800)[0].split()
        if int(made) != calls:
            raise SystemExit(f"map has made {made} calls instead of {calls}")
        return {"memory": float(memory), "wall": time.monotonic() - started}

    with tempfile.TemporaryDirectory() as directory:
        once(directory, RESUMED_ROWS)
        contest.run({"ignareo": partial(once, directory, 0)})
    return [
        contest.figure("python-resume-memory", "memory", "MiB", [Goal(limit=200)]),
        contest.figure("python-resume", "wall", "s"),
    ]


def start(contest: Contest) -> list[Figure]:
    def once(name: str) -> Measures:
        started = time.monotonic()
        return {"wall": float(run("python_start.py", name)[0]) - started}

    needs = {"ignareo": None, "dask": needs_module("distributed")}
    contest.run(workshop.available({name: (need, partial(once, name)) for name, need in needs.items()}))
    return [contest.figure("python-start", "wall", "s", [Goal(limit=1)])]
