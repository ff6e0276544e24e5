"""What `ignareo run` says while it runs: progress, causes, advice and warnings."""

import contextlib
import json
import os
import pathlib
import pty
import re
import select
import socket
import subprocess
import time

import pytest
from download_checks import mounted
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, Site, ignareo, table, write

CLUSTER_TERMS = re.compile(r"coordinator|--data|--keep |--grace|\bnodes?\b|ignareo (submit|up|why)")
HTML = {"Content-Type": "text/html"}


class Run:
    """A running command whose standard error is a terminal, or a pipe."""

    def __init__(self, *words, terminal=True, prefix=(), stdout=subprocess.DEVNULL):
        self.reader, writer = pty.openpty() if terminal else os.pipe()
        command = [*prefix, PROGRAM, "run", *words]
        self.process = subprocess.Popen(command, env=ENVIRONMENT, stdout=stdout, stderr=writer)
        self.said = ""
        os.close(writer)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.reader)

    def expect(self, pattern):
        deadline = time.monotonic() + TIMEOUT_S
        while not re.search(pattern, self.said):
            chunk = b""
            with contextlib.suppress(OSError, ValueError):
                if select.select([self.reader], [], [], deadline - time.monotonic())[0]:
                    chunk = os.read(self.reader, 65536)
            assert chunk, self.said[-600:]
            self.said += chunk.decode(errors="replace")
        assert "--coordinator" in self.process.args or not CLUSTER_TERMS.search(self.said), self.said


def urls(site, count):
    return write("urls.txt", (f"{site.url}/{n}" for n in range(count)))


def held_from(first, response=(200, "ok")):
    """A site whose pages from that number on wait for its gate."""

    async def script(request):
        if int(request.path[1:]) >= first:
            await site.gate.wait()
        return response

    site = Site(script)
    return site


def test_bytes_are_shown_during_one_file():
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(TIMEOUT_S)
        url = f"http://127.0.0.1:{server.getsockname()[1]}/a.bin"
        with Run(url, "--save", "files/") as run, server.accept()[0] as peer:
            peer.recv(65536)
            peer.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 4000000\r\n\r\n" + bytes(1_000_000))
            run.expect(r"25%  1\.0 MB of 4\.0 MB")
            peer.sendall(bytes(3_000_000))
            run.expect(r"downloaded +4\.0 MB")


@pytest.mark.parametrize("terminal", [True, False])
def test_the_leading_cause_is_shown(terminal):
    with Run(urls(held_from(3, 400), 4), "-X", "POST", "-o", "o.csv", terminal=terminal) as run:
        run.expect(r"3 failed \(http_status 400\)")


def test_a_silent_host_is_named_among_others(cluster):
    quick, silent = Site(host="127.0.0.2"), held_from(0)
    with Run(quick.url, silent.url + "/0", quick.url + "/b", "--coordinator", cluster().url) as run:
        run.expect(r"waiting for 127\.0\.0\.1 \(no response for \d+ s\)")


@pytest.mark.parametrize(
    ("response", "limit", "reason"),
    [
        (200, "1/min", "rate limit"),
        ((429, "", {"Retry-After": "50"}), "auto", "backoff"),
        ((429, "", {"Retry-After": "50"}), "none", "backoff"),
    ],
)
def test_the_reason_for_a_wait_is_shown(response, limit, reason):
    with Run(urls(Site(lambda _: response), 3), "--limit", limit) as run:
        run.expect(rf"waiting for 127\.0\.0\.1\S* \({reason}")


def test_a_log_names_a_host_that_goes_down():
    site = Site(lambda _: 200 if len(site.requests) < 10 else 503)
    with Run(urls(site, 200), terminal=False) as run:
        run.expect(r"retrying after http_status 503, waiting for 127\.0\.0\.1\S* \(down\)")


@pytest.mark.parametrize("attempts", ["1", "1000"])
def test_timeouts_suggest_the_flag(attempts):
    with Run(urls(held_from(0), 1), "--timeout", "1", "--attempts", attempts, "--limit", "none") as run:
        run.expect("raise --timeout")


@pytest.mark.parametrize("method", ["GET", "POST"])
def test_a_full_disk_ends_a_job_unless_that_loses_responses(directory, method):
    site, prefix = held_from(0, (200, "x" * 50_000)), mounted(directory / "small", "tmpfs", "size=24m")
    with Run(urls(site, 20), "-X", method, "-o", "small/o.ndjson", terminal=False, prefix=prefix) as run:
        site.wait_for(1)
        filler = pathlib.Path(f"/proc/{run.process.pid}/cwd/small/filler")
        with pytest.raises(OSError, match="No space"):
            filler.write_bytes(bytes(24 << 20))
        site.open_gate()
        run.expect("disk .* is full.*\n")
        if method == "GET":
            assert run.process.wait(TIMEOUT_S) == 1
        else:
            filler.unlink()
            assert (run.process.wait(TIMEOUT_S), len(site.requests)) == (0, 20)


def test_a_stream_that_cannot_be_written_stops_the_job():
    with open("/dev/full", "w") as full, Run(urls(Site(), 50), "--limit", "1/min", stdout=full) as run:
        run.expect("No space left")
        assert run.process.wait(TIMEOUT_S) == 1


@pytest.mark.parametrize(
    ("task", "advice"), [({"task": "htp"}, "did you mean http"), ({"task": "echo", "where": {"a": "b"}}, "--tag")]
)
def test_a_task_that_cannot_run_ends_the_job(task, advice):
    with Run(write("tasks.ndjson", [json.dumps(task)])) as run:
        run.expect(advice + ".*\n")
        assert run.process.wait(TIMEOUT_S) != 0


def test_an_unknown_outcome_is_explained_without_a_cluster():
    site = held_from(0)
    words = urls(site, 1), "-X", "POST", "-o", "o.csv"
    with Run(*words):
        site.wait_for(1)
    done = ignareo("run", *words)
    (row,) = table("o.csv")
    assert row["status"] == "unknown"
    assert not CLUSTER_TERMS.search(done.stdout + done.stderr + row["error.message"])


@pytest.mark.parametrize("output", ["o.csv", "-"])
@pytest.mark.parametrize(
    ("flag", "value", "code"),
    [
        ("--columns", "value.stauts", "empty_column"),
        ("--extract", "t[]=h2", "no_match"),
        ("--rows", "/a", "rows_mismatch"),
    ],
)
def test_a_field_that_never_matched_is_a_warning(output, flag, value, code):
    site = Site(lambda _: (200, {"b": [1]}) if flag == "--rows" else (200, "<h1>a</h1>", HTML))
    done = ignareo("run", site.url, flag, value, "-o", output, "--fail-if", "warnings>0")
    assert done.returncode == 1
    assert "✗" in done.stderr
    assert code in done.stdout + done.stderr


def test_a_late_match_is_no_warning():
    site = Site(lambda request: (200, "<h2>a</h2>" if request.path == "/109" else "<p>", HTML))
    assert (
        ignareo("run", urls(site, 110), "--extract", "t=h2", "-o", "o.csv", "--fail-if", "warnings>0").returncode == 0
    )


def test_a_wrong_selector_is_reported_before_the_end():
    with Run(urls(held_from(100, (200, "<p>", HTML)), 101), "--extract", "t=h2", "-o", "o.csv") as run:
        run.expect("--extract t matched nothing on 100 pages")
