"""`ignareo run`: its output, and what repeating it does."""

import asyncio
import collections
import datetime
import json
import os
import pathlib
import re
import signal
import socket
import subprocess

import pytest
from download_checks import mounted
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, Site, finish, ignareo, post, results, start, table, write


def urls(site, count):
    return write("urls.txt", (f"{site.url}/{n}" for n in range(count)))


def rows(site, count):
    write("rows.csv", ["n", *range(count)])
    return "run", "rows.csv", "--template", post(site.url, json={"n": "{{n|number}}"}), "-o", "out.csv"


def held_after(count):
    """A site whose responses wait for its gate from that request on."""

    async def script(_):
        if len(site.requests) > count:
            await site.gate.wait()
        return 200, "ok"

    site = Site(script)
    return site


def test_a_url_needs_no_cluster_and_leaves_nothing(directory):
    site = Site()
    done = ignareo("run", site.url + "/a", "-H", "X-One: 1", env={"IGNAREO_JOIN": "x", "IGNAREO_DATA": "d"})
    assert (done.returncode, [result["value"]["body"] for result in results(done.stdout)]) == (0, ["ok"])
    assert site.requests[0].headers["x-one"] == "1"
    assert os.listdir(directory) == []


def test_a_table_has_input_order_and_no_pages(directory):
    site = Site(lambda request: (200, "x" * (2_000_000 if request.path == "/3" else 10)))
    assert ignareo("run", urls(site, 50), "-o", "out.csv").returncode == 0
    output = table("out.csv")
    assert [row["id"] for row in output] == [f"{site.url}/{n}" for n in range(50)]
    assert (output[3]["value.status"], output[3]["value.bytes"]) == ("200", "2000000")
    assert "value.body" not in output[0]
    assert sorted(os.listdir(directory)) == ["out.csv", "urls.txt"]


def test_columns_decide_what_is_kept():
    site = Site(lambda _: (200, {"price": 7}))
    ignareo("run", site.url, "-o", "out.csv", "--columns", "value.json.price")
    assert table("out.csv") == [{"value.json.price": "7"}]


def test_a_json_file_is_one_array():
    ignareo("run", urls(Site(), 3), "-o", "out.json")
    assert [result["index"] for result in json.loads(pathlib.Path("out.json").read_text())] == [0, 1, 2]


@pytest.mark.parametrize("command", ["run", "submit"])
def test_input_columns_come_first_and_unchanged(command, shared_cluster):
    site = Site()
    write("rows.csv", ["status,a.b,url", *(f"=1+{n},+49 {n},{site.url}/{n}" for n in range(40))])
    flags = ["--coordinator", shared_cluster.url] if command == "submit" else []
    assert ignareo(command, "rows.csv", "--keep-columns", "-o", "out.csv", *flags).returncode == 0
    output = table("out.csv")
    assert list(output[0])[:3] == ["status", "a.b", "url"]
    expected = [(f"=1+{n}", f"+49 {n}", "ok") for n in range(40)]
    assert [(row["status"], row["a.b"], row["result.status"]) for row in output] == expected


def test_no_other_process_reaches_the_embedded_members():
    site = held_after(0)
    job = start("run", site.url)
    site.wait_for(1)
    sockets = {os.readlink(link)[8:-1] for link in pathlib.Path(f"/proc/{job.pid}/fd").iterdir()}

    def own(kind, column):
        lines = pathlib.Path(f"/proc/net/{kind}").read_text().splitlines()[1:]
        return [fields for fields in map(str.split, lines) if fields[column] in sockets]

    assert [fields for fields in own("tcp", 9) if fields[3] == "0A"] + own("udp", 9) == []
    names = {fields[7] for fields in own("unix", 6) if len(fields) > 7}
    assert len(names) == 2
    for name in names:
        with socket.socket(socket.AF_UNIX) as client:
            client.settimeout(30)
            client.connect(name.replace("@", "\0").ljust(108, "\0"))
            assert client.recv(1) == b""
    site.open_gate()
    assert finish(job).returncode == 0


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
@pytest.mark.parametrize("is_remote", [False, True])
def test_an_interrupted_run_resumes(number, is_remote, cluster):
    site = held_after(150)
    command = ["run", urls(site, 200), "-o", "out.csv", "--limit", "400/s,2"]
    command += ["--coordinator", cluster().url] if is_remote else []
    job = start(*command)
    site.wait_for(151)
    job.send_signal(number)
    assert finish(job).returncode == (130 if number == signal.SIGINT else -number)
    if number == signal.SIGINT:
        assert 50 < len(table("out.csv")) <= 150
    site.open_gate()
    done = ignareo(*command)
    assert (done.returncode, "resuming" in done.stderr) == (0, True)
    assert [row["index"] for row in table("out.csv")] == [str(n) for n in range(200)]
    assert len(site.requests) < 300
    assert not os.path.exists("out.csv.ignareo")


def test_an_added_row_and_a_changed_limit_apply():
    site = Site()
    job = start("run", urls(site, 30), "-o", "out.csv", "--limit", "30/min")
    site.wait_for(1)
    job.send_signal(signal.SIGINT)
    finish(job)
    assert ignareo("run", urls(site, 31), "-o", "out.csv", "--limit", "none").returncode == 0
    assert site.requests[-1].at - site.requests[0].at < 30
    assert len(table("out.csv")) == 31


def test_ctrl_c_lets_posts_finish_and_sends_none_twice():
    site = held_after(20)
    command = (*rows(site, 200), "--limit", "4")
    job = start(*command)
    site.wait_for(24)
    job.send_signal(signal.SIGINT)
    assert "in flight" in job.stderr.readline() + job.stderr.readline()
    site.open_gate()
    assert finish(job).returncode == 130
    assert ignareo(*command).returncode == 0
    assert sorted(request.json["n"] for request in site.requests) == list(range(200))


def test_kill_sends_no_post_twice_and_says_which_are_unknown():
    site = held_after(100)
    command = (*rows(site, 400), "--limit", "4")
    job = start(*command)
    site.wait_for(104)
    job.kill()
    finish(job)
    site.open_gate()
    assert ignareo(*command).returncode == 1
    sent = collections.Counter(request.json["n"] for request in site.requests)
    statuses = [row["status"] for row in table("out.csv")]
    assert (max(sent.values()), len(statuses), set(statuses)) == (1, 400, {"ok", "unknown"})
    assert all(sent[n] == 1 for n, status in enumerate(statuses) if status == "ok")
    before = len(site.requests)
    assert "may have taken effect" in ignareo(*command, "--retry-failed").stderr
    assert len(site.requests) == before


def test_a_finished_job_starts_over_only_if_it_is_repeatable():
    site = Site()
    for _ in range(2):
        ignareo("run", urls(site, 3), "-o", "pages.csv")
    assert len(site.requests) == 6
    site = Site()
    ignareo(*rows(site, 3))
    again = ignareo(*rows(site, 3), "--columns", "id", "--timeout", "5", "--keep-columns", env={"IGNAREO_FRESH": "1"})
    assert (again.returncode, len(site.requests), len(table("out.csv"))) == (0, 3, 3)
    assert "--fresh" in again.stderr
    assert "--retry-failed" in again.stderr
    ignareo(*rows(site, 3), "--fresh")
    assert (ignareo(*rows(site, 4)).returncode, len(site.requests)) == (0, 7)
    ignareo(*rows(site, 4), "--fresh")
    assert len(site.requests) == 11


def test_retry_failed_resends_what_is_safe_and_merges():
    statuses = {1: 429, 2: 500, 4: 429, 5: 403}
    site = Site(lambda request: statuses.get(request.json["n"], 200))
    command = (*rows(site, 7), "--attempts", "1", "--keep-columns", "--limit", "none")
    assert "--retry-failed" in ignareo(*command).stderr
    statuses = {4: 429}
    assert "1 may have taken effect" in ignareo(*command, "--retry-failed").stderr
    statuses = {}
    assert ignareo(*command, "--retry-failed").returncode == 1
    assert [(row["n"], row["index"], row["status"]) for row in table("out.csv")] == [
        (str(n), str(n), "error" if n == 2 else "ok") for n in range(7)
    ]
    assert sorted(request.json["n"] for request in site.requests[7:]) == [1, 4, 4, 5]


def test_errors_keep_the_response_and_are_counted_by_status():
    site = Site(lambda request: (404 if request.path == "/0" else 410, "why" + "x" * 3_000_000))
    done = ignareo("run", urls(site, 4), "-o", "out.ndjson")
    errors = [result["error"] for result in results(pathlib.Path("out.ndjson").read_text())]
    assert {(error["code"], error["not_retried"], len(error["http"]["body"])) for error in errors} == {
        ("http_status", "not_retryable", 4096)
    }
    assert re.search(r"http_status 410 +3", done.stdout)
    assert re.search(r"http_status 404 +1", done.stdout)
    assert "retry" not in done.stderr


def test_a_refused_job_leaves_no_state(directory):
    write("tasks.ndjson", ['{"task":"echo"}', '{"task":"echo","priority":"high"}'])
    assert ignareo("run", "tasks.ndjson", "-o", "out.csv").returncode != 0
    assert os.listdir(directory) == ["tasks.ndjson"]


def test_tasks_without_a_url_run_too():
    write("tasks.json", [json.dumps({"defaults": {"task": "echo"}, "tasks": [{"args": 1}, {"args": 2, "meta": [3]}]})])
    output = results(ignareo("run", "tasks.json").stdout)
    assert [(result["value"], result.get("meta")) for result in output] == [(1, None), (2, [3])]


def test_retry_failed_never_starts_a_job():
    site = Site()
    done = ignareo("run", write("t.ndjson", [post(site.url)]), "-o", "mistyped.csv", "--retry-failed")
    assert (done.returncode, site.requests) == (2, [])


def test_a_refusal_while_resuming_keeps_the_state():
    site = Site(lambda request: 200 if request.path == "/a" else 429)
    command = [
        "run",
        write("t.ndjson", [post(site.url + "/a"), post(site.url + "/b")]),
        "--attempts",
        "1",
        "-o",
        "o.csv",
    ]
    assert ignareo(*command, "--limit", "none").returncode == 1
    # The state of a second round that was killed before its batch was accepted.
    coordinator, path = Site(lambda _: 401), pathlib.Path("o.csv.ignareo/job.json")
    unaccepted = {"round": {"key": "k", "limit": "null"}, "finished": False, "coordinator": coordinator.url}
    path.write_text(json.dumps({**json.loads(path.read_text()), **unaccepted}))
    assert ignareo(*command, "--coordinator", coordinator.url).returncode != 0
    assert coordinator.requests
    ignareo(*command)
    assert site.paths().count("/a") == 1


def test_the_same_data_in_another_encoding_is_refused():
    site = Site()
    for encoding in ("json", "form"):
        done = ignareo("run", write("t.ndjson", [post(site.url, **{encoding: {"a": "b"}})]), "-o", "o.csv")
    assert ([request.body for request in site.requests], "--only-new" in done.stderr) == ([b'{"a": "b"}'], True)


def test_each_account_gets_its_own_file_from_one_url(directory):
    site = Site(lambda request: (200, request.headers["x-user"]))
    rows = write("rows.csv", ["url,user", f"{site.url}/bill.pdf,ann", f"{site.url}/bill.pdf,bob"])
    for _ in range(2):
        assert ignareo("run", rows, "-H", "X-User: {{user}}", "--save", "bills/").returncode == 0
        assert sorted(path.read_text() for path in (directory / "bills").iterdir()) == ["ann", "bob"]


def test_a_full_disk_pauses_the_job_until_there_is_space(directory):
    site = Site(lambda _: (200, bytes(100_000)))
    script = """
    "$@"; echo $? $(tail -n +2 out.csv | grep -vc ',ok,')
    mount -o remount,size=8m files; "$@"; echo $? $(ls files | wc -l)"""
    job = [PROGRAM, "run", urls(site, 30), "--save", "files/", "--attempts", "1", "-o", "out.csv"]
    command = [*mounted(directory / "files", "tmpfs", "size=1m"), "sh", "-c", script, "sh", *job]
    done = subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert [line for line in done.stdout.splitlines() if re.fullmatch(r"\d+ \d+", line)] == ["1 0", "0 30"], done
    assert "stopped: " in done.stderr


def test_corrected_rows_are_retried_alone():
    site = Site(lambda request: 400 if request.json == "bad" else (200, {"answer": request.json}))
    command = ["run", "rows.csv", "--template", post(site.url, json="{{q}}"), "--keep-columns", "-o", "o.csv"]
    for cells, flags, status in [
        ("a bad c", [], 1),
        ("x b c", ["--retry-failed"], 2),
        ("a b x", [], 2),
        ("a b c", ["--retry-failed"], 0),
        ("a b c", [], 0),
    ]:
        write("rows.csv", ["q,n", *(f"{cell},1" for cell in cells.split())])
        assert ignareo(*command, *flags).returncode == status, (cells, flags)
    assert sorted(request.json for request in site.requests) == ["a", "b", "bad", "c"]
    assert [(row["q"], row["status"]) for row in table("o.csv")] == [("a", "ok"), ("b", "ok"), ("c", "ok")]


def test_a_mistyped_column_costs_no_response():
    site = Site(lambda _: (200, {"answer": 42}))
    for column in ("value.json.anwser", "value.json.answer"):
        ignareo("run", write("t.ndjson", [post(site.url)]), "--columns", column, "-o", "o.csv")
    assert (table("o.csv"), len(site.requests)) == ([{"value.json.answer": "42"}], 1)


@pytest.mark.parametrize("output", [[], ["-o", "o.ndjson"]])
def test_ctrl_c_writes_the_results_that_it_waited_for(output):
    site = Site(lambda _: asyncio.sleep(0.2, 200))
    job = start("run", write("t.ndjson", [post(site.url)] * 500), "--limit", "20", *output)
    site.wait_for(50)
    job.send_signal(signal.SIGINT)
    printed = finish(job).stdout
    assert len(results(pathlib.Path("o.ndjson").read_text() if output else printed)) == len(site.requests)


@pytest.mark.parametrize("is_remote", [False, True])
def test_ctrl_c_stops_timed_flows(is_remote, cluster):
    site, members = Site(), cluster() if is_remote else None
    at = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=50)).isoformat()
    steps = [{"post": site.url + "/login"}, {"wait_until": at}, {"post": site.url + "/order"}]
    tasks = write("t.ndjson", [json.dumps({"task": "flow", "args": {"steps": steps}})] * 5)
    job = start("run", tasks, "-o", "o.csv", *(["--coordinator", members.url] if members else []))
    site.wait_for(5)
    job.send_signal(signal.SIGINT)
    assert (finish(job).returncode, site.paths()) == (130, ["/login"] * 5)
    if members:
        batch = json.loads(members.call("/batches")[1])["batches"][0]["id"]
        ended = results(members.call(f"/batches/{batch}/results?follow=true")[1])
        assert [result["status"] for result in ended] == ["cancelled"] * 5


def test_guesses_are_announced_or_refused():
    site = Site()
    assert "added http:// to 1 line" in ignareo("run", write("u.txt", [site.url.removeprefix("http://")])).stderr
    assert "pics/" in ignareo("run", urls(site, 2), "--save", "pics").stderr
    assert len(site.requests) == 1
