"""A journal in PostgreSQL: `dispatch` compared with files, and a warm standby's takeover of a large batch.

The server runs on the same cores and disk, with its default settings. STANDBY=1 in the environment chooses another
size for the takeover, in millions of tasks, and STANDBY=0 leaves it out.
"""

import contextlib
import glob
import json
import os
import shutil
import subprocess
import tempfile
import time
import urllib.error
from collections.abc import Iterator
from pathlib import Path

from . import dispatch, workshop
from .cluster import Cluster, Member, wait, write_tasks
from .contest import Contest
from .figure import Figure, Goal


def measure(rounds: int, quiet: bool) -> list[Figure]:
    installed = sorted(glob.glob("/usr/lib/postgresql/*/bin/pg_ctl"))
    if not installed:
        workshop.Missing.note("standby", "postgresql from Debian")
        return []
    programs = Path(installed[-1]).parent
    with tempfile.TemporaryDirectory() as directory:
        tasks = os.path.join(directory, "tasks.ndjson")
        write_tasks(tasks, dispatch.TASKS)

        def on_postgres() -> object:
            with database(programs) as url:
                return dispatch.ignareo(tasks, journal=url)

        contest = Contest(rounds, quiet).run({"ignareo": on_postgres, "files": lambda: dispatch.ignareo(tasks)})
        figures = [contest.figure("standby-dispatch", "rate", "tasks/s", [Goal("files", 0.5)], higher_is_better=True)]
        if count := int(float(os.environ.get("STANDBY", "10")) * 1_000_000):
            write_tasks(tasks, count, 50)
            with database(programs) as url:
                figures += takeovers(url, tasks, count)
    return figures


@contextlib.contextmanager
def database(programs: Path) -> Iterator[str]:
    """Yields the URL of a new server."""
    # Unlike the project's directory, /var/tmp is open to the user postgres; unlike /tmp, it is never in memory.
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        user = "postgres" if os.geteuid() == 0 else None
        if user:
            shutil.chown(directory, user)

        def run(program: str, *arguments: str) -> None:
            command = [str(programs / program), "-D", "data", *arguments]
            subprocess.run(command, check=True, cwd=directory, user=user, stdout=subprocess.DEVNULL, timeout=120)

        port = workshop.free_port()
        run("initdb", "--auth=trust", "--username=postgres")
        run("pg_ctl", "start", "--wait", "--log=log", "-o", f"-p {port} -k {directory}")
        try:
            yield f"postgres://postgres@127.0.0.1:{port}/postgres"
        finally:
            run("pg_ctl", "stop", "--wait", "--mode=immediate")


def takeovers(url: str, tasks: str, count: int) -> list[Figure]:
    """Ends the active coordinator by SIGTERM after a third of the batch, and by SIGKILL near its end."""
    figures = []
    with Cluster(journal=url) as cluster, tempfile.TemporaryDirectory(dir=workshop.PLACE) as other:
        directories = [cluster.data, other]
        batch = "/batches/" + json.loads(cluster.submit_file(tasks)[0])["id"]
        for turn, (name, share, goal) in enumerate([("sigterm", 0.3, 2), ("crash", 0.9, 15)], start=1):
            flags = ["--data", directories[turn % 2], "--journal", url, "--join", cluster.nodes[0].gossip]
            with cluster.coordinator as active:
                cluster.coordinator = Member("coordinator", f"standby-{turn}", *flags)
                wait_for_results(active, batch, int(count * share))
                start = time.monotonic()
                (active.process.terminate if name == "sigterm" else active.process.kill)()
                wait(lambda: is_ready(cluster.coordinator), 120)
                seconds = time.monotonic() - start
            figures.append(Figure(f"standby-{name}", "s", seconds, {}, goals=[Goal(limit=goal)]))
        wait_for_results(cluster.coordinator, batch, count)
    return figures


def wait_for_results(coordinator: Member, batch: str, count: int) -> None:
    wait(lambda: coordinator.get(batch)["ok"] >= count, 1800)


def is_ready(coordinator: Member) -> bool:
    try:
        coordinator.get("/readyz")
    except (urllib.error.URLError, ConnectionError):
        return False
    return True
