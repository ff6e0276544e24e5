"""`results ID -o FILE` succeeds only if the file is complete, or if the user has asked for a snapshot."""

import json
import pathlib

from harness import table, until
from test_dead_letters import command
from test_full_store import status
from test_queues import ECHO, LATE, Queue


def started(main, **options):
    """A batch in which 3 of 10 tasks have ended."""
    batch = json.loads(main.call("/batches", {"tasks": [ECHO] * 3 + [LATE] * 7, **options})[1])["id"]
    until(lambda: status(main, f"/batches/{batch}")["ok"] == 3)
    return batch


def test_the_file_of_a_running_batch_is_written_but_is_no_success(cluster):
    main = cluster()
    batch = started(main)
    message = command(main, "results", batch, "-o", "out.csv", code=1).stderr
    assert all(part in message for part in ("3 results", "10 tasks", "--follow"))
    assert len(table("out.csv")) == 3
    command(main, "results", batch, "--status", "error", "-o", "errors.ndjson", code=1)

    for snapshot in ((), ("-o", "-"), ("-o", "/dev/stdout")):
        assert len(command(main, "results", batch, *snapshot).stdout.splitlines()) == 3
    command(main, "results", batch, "--after", "0", "-o", "after.ndjson")
    command(main, "results", started(main, open=True), "-o", "open.ndjson")
    command(main, "results", batch, "--data", "data", "-o", "data.ndjson")
    queue = Queue(main)
    segment = queue.add(*[ECHO] * 3, LATE)
    queue.read(3)
    command(main, "results", segment, "-o", "segment.ndjson")
    for name in ("after", "open", "data", "segment"):
        assert pathlib.Path(f"{name}.ndjson").read_text().count("\n") == 3

    main.call(f"/batches/{batch}", method="DELETE")
    until(lambda: "finished_at" in status(main, f"/batches/{batch}"))
    command(main, "results", batch, "-o", "out.csv")
    assert len(table("out.csv")) == 10
