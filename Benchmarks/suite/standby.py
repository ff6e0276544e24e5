"""A journal in PostgreSQL: `dispatch` compared with files, and a warm standby's takeover of a large batch.

The server runs on the same cores and disk, with its default settings. STANDBY=1 in the environment chooses another
size for the takeover, in millions of tasks, and STANDBY=0 leaves it out.
"""

import json
import os
import tempfile
import time
import urllib.error

from . import dispatch, postgres, workshop
from .cluster import Cluster, Member, wait, write_tasks
from .contest import Contest
from .figure import Figure, Goal


def measure(rounds: int, quiet: bool) -> list[Figure]:
    programs = postgres.programs()
    if not programs:
        workshop.Missing.note("standby", "postgresql from Debian")
        return []
    with tempfile.TemporaryDirectory() as directory:
        tasks = os.path.join(directory, "tasks.ndjson")
        write_tasks(tasks, dispatch.TASKS)

        def on_postgres() -> object:
            with postgres.database(programs) as url:
                return dispatch.ignareo(tasks, journal=url)

        contest = Contest(rounds, quiet).run({"ignareo": on_postgres, "files": lambda: dispatch.ignareo(tasks)})
        figures = [contest.figure("standby-dispatch", "rate", "tasks/s", [Goal("files", 0.5)], higher_is_better=True)]
        if count := int(float(os.environ.get("STANDBY", "10")) * 1_000_000):
            write_tasks(tasks, count, 50)
            with postgres.database(programs) as url:
                figures += takeovers(url, tasks, count)
    return figures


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
