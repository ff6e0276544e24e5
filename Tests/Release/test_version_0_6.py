"""A coordinator of 0.6.0 knows no schedules, and leaves those in its data directory whole."""

import contextlib
import json
import pathlib
import re

from harness import Cluster, ignareo, results
from releases import release
from test_crawl_revision import directory  # noqa: F401 (a fixture)

released = release("8da6f79b")
SCHEDULE = {
    "cron": "0 3 29 2 *",
    "time_zone": "Europe/Berlin",
    "batch": {"tasks": [{"task": "echo", "args": "{{$tick}} {{$secret.KEY}}"}], "secrets": {"KEY": "hunter2-hunter2"}},
}


def test_a_schedule_survives_a_downgrade():
    with contextlib.closing(Cluster()) as cluster:
        # The change leaves a closed definition beside the open one.
        assert cluster.call("/schedules/nightly", SCHEDULE | {"overlap": "allow"}, "PUT")[0] == 201
        stored = cluster.call("/schedules/nightly", SCHEDULE, "PUT")

        with released():
            cluster.restart_coordinator()
        done = ignareo("schedules", "--coordinator", cluster.url)
        assert (done.returncode, "upgrade it to use schedules" in done.stderr) == (1, True), done.stderr
        done = ignareo("submit", "--task", "echo", "-o", "-", "--coordinator", cluster.url)
        assert [result["status"] for result in results(done.stdout)] == ["ok"], done.stderr
        assert not re.findall(r"^\S+ error .*", pathlib.Path("log").read_text(), re.MULTILINE)

        cluster.restart_coordinator()
        assert cluster.call("/schedules/nightly") == stored
        # No route returns the submission, but only an equal one keeps `defined_at`.
        assert cluster.call("/schedules/nightly", SCHEDULE, "PUT") == stored
        assert len(json.loads(cluster.call("/batches")[1])["batches"]) == 1
