"""Whole jobs of `ignareo run`, from its start to its exit, beside the tools that users would otherwise take.

JOBS=one,urls,images,large,rerun,quota,at in the environment chooses some of them:

one     one URL
urls    30,000 small URLs, beside `curl --parallel`
images  5,000 files of 50 KB, beside aria2c
large   one file of 3 GB: the peak of resident memory
rerun   a million rows, and then with ten more and `--only-new`
quota   POSTs to an API that announces limits on requests and tokens a minute, with no limit flag (3 minutes)
at      500 logged-in sessions order at the same time
"""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable

from . import workshop
from .contest import Contest
from .figure import Figure, Goal
from .job_servers import QuotaAPI, Shop

Measures = dict[str, float]


class Files(workshop.Nginx):
    def servers(self) -> str:
        root = pathlib.Path(self.folder)
        (root / "image").write_bytes(os.urandom(50_000))
        with (root / "large").open("wb") as file:
            file.truncate(3 * 10**9)
        return f"""server {{ listen 127.0.0.1:{self.port} backlog=4096; root {root}; sendfile on;
          location /small/ {{ return 200 "{"0123456789" * 10}"; }}
          location /image/ {{ try_files /image =404; }} }}"""


def measure(rounds: int, quiet: bool) -> list[Figure]:
    parts = {"one": one, "urls": urls, "images": images, "large": large, "rerun": rerun, "quota": quota, "at": at}
    chosen = os.environ.get("JOBS", ",".join(parts)).split(",")
    if unknown := [name for name in chosen if name not in parts]:
        raise SystemExit(f"JOBS has no part {unknown[0]}; there are {', '.join(parts)}")
    with Files() as nginx:
        return [figure for name in chosen for figure in parts[name](nginx, Contest(rounds, quiet))]


def job(command: list[str], files: dict[str, str]) -> Measures:
    """Runs it in a new directory with these files. It must succeed."""
    with tempfile.TemporaryDirectory() as directory:
        for name, text in files.items():
            pathlib.Path(directory, name).write_text(text)
        return timed(command, directory)


def timed(command: list[str], directory: str) -> Measures:
    """Wall and CPU milliseconds and peak MiB of a command, its children included. It must succeed."""
    start = time.monotonic()
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    wall = time.monotonic() - start
    if status != 0:
        raise SystemExit(f"{' '.join(command)} failed with status {status}")
    return {"wall": wall * 1e3, "cpu": (usage.ru_utime + usage.ru_stime) * 1e3, "memory": usage.ru_maxrss / 1024}


def ours(files: dict[str, str], *words: str) -> Callable[[], Measures]:
    return lambda: job([workshop.product("ignareo"), "run", *words, "-o", "out.csv"], files)


def peer(files: dict[str, str], *command: str) -> tuple[str | None, Callable[[], Measures]]:
    return workshop.needs((shutil.which(command[0]), f"{command[0]} from Debian")), lambda: job(list(command), files)


def one(nginx: Files, contest: Contest) -> list[Figure]:
    url = nginx.url("/small/1")
    contest.run(workshop.available({"ignareo": (None, ours({}, url)), "curl": peer({}, "curl", "-s", url)}))
    return [contest.figure("jobs-one", "wall", "ms", [Goal(limit=100)])]


def urls(nginx: Files, contest: Contest) -> list[Figure]:
    listed = [nginx.url(f"/small/{n}") for n in range(30_000)]
    files = {"urls.txt": "\n".join(listed), "curl.txt": "".join(f"url={url}\noutput=/dev/null\n" for url in listed)}
    curl = peer(files, "curl", "-s", "--parallel", "-K", "curl.txt", "-w", "%{url},%{http_code},%{size_download}\n")
    contest.run(workshop.available({"ignareo": (None, ours(files, "urls.txt")), "curl": curl}))
    return [
        contest.figure("jobs-urls-cpu", "cpu", "CPU ms", [Goal("curl", 1)]),
        contest.figure("jobs-urls", "wall", "ms"),
    ]


def images(nginx: Files, contest: Contest) -> list[Figure]:
    files = {"urls.txt": "\n".join(nginx.url(f"/image/{n}.jpg") for n in range(5_000))}
    aria2 = peer(files, "aria2c", "-q", "-j", "16", "-d", "img", "-i", "urls.txt")
    contest.run(workshop.available({"ignareo": (None, ours(files, "urls.txt", "--save", "img/")), "aria2c": aria2}))
    return [
        contest.figure("jobs-images-cpu", "cpu", "CPU ms", [Goal("aria2c", 1)]),
        contest.figure("jobs-images", "wall", "ms"),
    ]


def large(nginx: Files, _contest: Contest) -> list[Figure]:
    measures = ours({}, nginx.url("/large"), "--save", "files/")()
    return [Figure("jobs-large", "MiB", measures["memory"], {}, goals=[Goal(limit=100)])]


def rerun(nginx: Files, _contest: Contest) -> list[Figure]:
    command = [workshop.product("ignareo"), "run", "rows.csv", "--only-new", "-o", "out.csv"]
    runs = []
    with tempfile.TemporaryDirectory() as directory:
        for count in 1_000_000, 1_000_010:
            with pathlib.Path(directory, "rows.csv").open("w") as rows:
                rows.write("n,url\n")
                rows.writelines(f"{n},{nginx.url(f'/small/{n}')}\n" for n in range(count))
            runs.append(timed(command, directory))
    return [
        Figure(
            "jobs-rerun-cpu", "% of the first run", 100 * runs[1]["cpu"] / runs[0]["cpu"], {}, goals=[Goal(limit=20)]
        ),
        Figure("jobs-rerun-memory", "MiB", runs[1]["memory"], {}, goals=[Goal(limit=300)]),
    ]


def post_rows(count: int, task: dict[str, object], *words: str) -> None:
    files = {"rows.csv": "n\n" + "".join(f"{n}\n" for n in range(count))}
    ours(files, "rows.csv", "--template", json.dumps(task), *words)()


def quota(_nginx: Files, _contest: Contest) -> list[Figure]:
    rows = 2_000
    with QuotaAPI(requests=1_000, tokens=150_000) as api:
        post_rows(rows, {"task": "http", "args": {"url": api.url, "method": "POST", "body": "{{n}}"}})
    wrong = sum(api.paid[n] != 1 for n in range(rows))
    return [
        Figure("jobs-quota-used", "%", 100 * api.used, {}, higher_is_better=True, goals=[Goal(limit=90)]),
        Figure("jobs-quota-429", "%", 100 * api.refused / (rows + api.refused), {}, goals=[Goal(limit=1)]),
        Figure("jobs-quota-wrong", "rows lost or paid twice", wrong, {}, goals=[Goal(limit=0)]),
    ]


def at(_nginx: Files, contest: Contest) -> list[Figure]:
    def once() -> Measures:
        due = int(time.time()) + 5
        with Shop() as shop:
            steps = [
                {"post": shop.url + "/login", "body": "{{n}}"},
                {"wait_until": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(due))},
                {"post": shop.url + "/order"},
            ]
            flags = ["--limit", "none", "--connections-per-host", "500"]
            post_rows(500, {"task": "flow", "args": {"steps": steps}}, *flags)
        if len(shop.orders) != 500 or min(shop.orders) < due:
            raise SystemExit(
                f"{len(shop.orders)} orders arrived, the first {min(shop.orders) - due:.3f} s after its time"
            )
        return {"late": (max(shop.orders) - due) * 1e3}

    return [contest.run({"ignareo": once}).figure("jobs-at", "late", "ms", [Goal(limit=50)])]
