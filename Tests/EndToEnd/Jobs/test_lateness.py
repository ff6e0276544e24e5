"""`late` measures how far a run fell behind its rate. A delay is the subject here, so these tests sleep."""

import asyncio
import signal
import time

import pytest
from harness import Site, finish, ignareo, start, write

DELAY_S = 3
FLAGS = "--limit", "4/s", "--fail-if", f"late>{DELAY_S - 1}s", "-o", "out.csv"


def interrupted(site, *flags, by=signal.SIGINT):
    """Returns the command that resumes it."""
    words = "run", write("urls.txt", (f"{site.url}/{number}" for number in range(12))), *FLAGS, *flags
    process = start(*words)
    site.wait_for(3)
    process.send_signal(by)
    finish(process)
    return words


@pytest.mark.parametrize(("nodes", "by"), [(0, signal.SIGINT), (0, signal.SIGKILL), (1, signal.SIGINT)])
def test_the_time_between_runs_is_not_late(cluster, nodes, by):
    words = interrupted(Site(), *(("--coordinator", cluster().url) if nodes else ()), by=by)
    time.sleep(DELAY_S)
    done = ignareo(*words)
    assert (done.returncode, "resuming" in done.stderr) == (0, True), done.stdout + done.stderr


def test_a_server_that_stalls_in_a_resumed_run_is_noticed():
    async def respond(request):
        if request.path == "/9":
            await asyncio.sleep(2 * DELAY_S)
        return 200

    done = ignareo(*interrupted(Site(respond), "--connections-per-host", 1))
    assert (done.returncode, "the rate was missed" in done.stderr) == (1, True), done.stdout + done.stderr
