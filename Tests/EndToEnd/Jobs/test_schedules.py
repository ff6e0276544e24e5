"""The commands for schedules, and who may use them. No test waits for a tick; `Failover/test_schedule_soak.py` does."""

import contextlib
import gzip
import json
import os
import pathlib
import signal

import pytest
from harness import Site, ignareo, until, write
from test_teams import SecuredCluster, audit_log

TICK = "{{$tick}}"
# Nothing requests it, because no schedule here has a tick.
URL = "http://127.0.0.1:9"
# Once in four years.
RARELY = "--cron", "0 3 29 2 *"
NIGHTLY = "--schedule", "nightly", *RARELY
SECRET = {"KEY": "hunter2-hunter2"}
WITH_SECRET = "--url", URL, "-H", "X-Key: {{$secret.KEY}}", "--secret", "KEY"
BODY = {"cron": RARELY[1], "batch": {"tasks": [{"task": "echo"}]}}


def ok(*words, env=None):
    done = ignareo(*words, env=env)
    assert done.returncode == 0, done.stderr
    return done


class Recorder(Site):
    """A coordinator that accepts every schedule. A real one answers the questions that a command asks before."""

    def __init__(self, cluster):
        super().__init__(lambda request: cluster.call(request.path) if request.method == "GET" else (201, {}))

    def changes(self):
        return [request for request in self.requests if request.method != "GET"]

    def stored(self, *words, env=None):
        """The body of the one request with which the command changes anything."""
        ok(*words, "--coordinator", self.url, env=env)
        (request,) = self.changes()
        assert (request.method, request.path) == ("PUT", "/schedules/nightly")
        assert "content-encoding" not in request.headers
        return request.json

    def batch(self, *words, env=None):
        return self.stored(*words, *NIGHTLY, env=env)["batch"]

    def refusal(self, *words):
        done = ignareo(*words, "--coordinator", self.url)
        assert (done.returncode, self.changes()) == (2, []), done.stderr
        return done.stderr


@pytest.fixture
def recorder(shared_cluster):
    return Recorder(shared_cluster)


def arguments(batch):
    """Those of each task, over the batch's defaults."""
    return [batch.get("defaults", {}).get("args", {}) | task["args"] for task in batch["tasks"]]


def show(cluster):
    status, text = cluster.call("/schedules/nightly")
    assert status == 200, text
    return json.loads(text)


@pytest.mark.parametrize(
    ("flags", "timing"),
    [
        (["--every", "10min"], {"every_s": 600}),
        (["--cron", "0 3 * * mon"], {"cron": "0 3 * * mon"}),
        (
            ["--cron", "0 3 * * *", "--time-zone", "Europe/Berlin", "--catch-up", "2h", "--overlap"],
            {"cron": "0 3 * * *", "time_zone": "Europe/Berlin", "catch_up_s": 7200, "overlap": "allow"},
        ),
    ],
)
def test_flags_become_the_timing(recorder, flags, timing):
    body = recorder.stored("submit", URL, "--schedule", "nightly", *flags)
    assert arguments(body.pop("batch")) == [{"url": URL}]
    assert body == timing


@pytest.mark.parametrize(
    ("flags", "name", "value"),
    [
        ([], "url", f"{URL}/{TICK}?at={TICK}"),
        (["-H", f"X-Tick: {TICK}"], "headers", {"X-Tick": TICK}),
        (["-d", f"at={TICK}", "-d", "n=1"], "body", f"at={TICK}&n=1"),
        (["-d", json.dumps({"at": TICK})], "json", {"at": TICK}),
        (["--save", f"pages/{TICK}/a.html", "--store", "s"], "save", {"store": "s", "path": f"pages/{TICK}/a.html"}),
    ],
)
def test_the_tick_passes_through_request_flags(recorder, flags, name, value):
    (sent,) = arguments(recorder.batch("submit", "--url", f"{URL}/{TICK}?at={TICK}", *flags))
    assert sent[name] == value


def test_a_template_fills_in_its_columns_and_leaves_the_tick(recorder):
    template = json.dumps({"task": "http", "args": {"url": URL + "/{{id}}/" + TICK}})
    batch = recorder.batch("submit", write("rows.csv", ["id,name", "1,a", "2,b"]), "--template", template)
    assert arguments(batch) == [{"url": f"{URL}/{row}/{TICK}"} for row in (1, 2)]


def test_a_flow_keeps_the_tick_and_its_own_placeholders(recorder):
    flow = {"steps": [{"get": f"{URL}/{TICK}", "as": "page"}], "return": "{{page.status}} at " + TICK}
    batch = recorder.batch("submit", write("flow.ndjson", [json.dumps({"task": "flow", "args": flow})]))
    assert arguments(batch) == [flow]


@pytest.mark.parametrize("encode", [bytes, gzip.compress], ids=["plain", "gzip"])
@pytest.mark.parametrize("is_document", [False, True], ids=["lines", "document"])
def test_a_file_of_tasks_is_sent_as_it_is(recorder, encode, is_document):
    tasks = [{"task": "http", "id": f"{n}-{TICK}", "args": {"url": f"{URL}/{n}/{TICK}"}} for n in range(3)]
    text = json.dumps({"tasks": tasks}) if is_document else "".join(f"{json.dumps(task)}\n\n" for task in tasks)
    pathlib.Path("tasks").write_bytes(encode(text.encode()))
    assert recorder.batch("submit", "tasks")["tasks"] == tasks


def test_a_document_keeps_its_defaults_beside_a_limit(recorder):
    defaults = {"task": "http", "attempts": 4, "args": {"headers": {"X-Tick": TICK}}}
    document = {"name": f"of {TICK}", "defaults": defaults, "tasks": [{"args": {"url": URL}}]}
    batch = recorder.batch("submit", write("batch.json", [json.dumps(document)]), "--limit", "5/s")
    assert batch == document | {"defaults": defaults | {"key": "@host", "limit": {"rate_per_s": 5}}}


def test_a_crawl_starts_at_the_url_of_its_tick(recorder):
    batch = recorder.batch("crawl", f"{URL}/{TICK}/")
    assert [each["url"] for each in arguments(batch)] == [f"{URL}/{TICK}/"]
    # The command validates its input with this time in place of the tick.
    assert "0987-" not in json.dumps(batch)


@pytest.mark.parametrize("command", [["submit", "--url"], ["crawl"]], ids=["submit", "crawl"])
def test_a_secret_is_only_among_the_secrets(recorder, command):
    body = recorder.stored(*command, *WITH_SECRET[1:], *NIGHTLY, env=SECRET)
    assert body["batch"].pop("secrets") == SECRET
    assert arguments(body["batch"])[0]["headers"] == {"X-Key": "{{$secret.KEY}}"}
    assert SECRET["KEY"] not in json.dumps(body) + str([request.headers for request in recorder.requests])


def test_without_a_schedule_the_tick_is_a_column(recorder):
    words = "--url", f"{URL}/{TICK}", "--dry-run", "--coordinator", recorder.url
    done = ok("submit", write("with.csv", ["$tick,name", "cell,a"]), *words)
    assert json.loads(done.stdout)["args"]["url"] == f"{URL}/cell"
    done = ignareo("submit", write("without.csv", ["id,name", "1,a"]), *words)
    assert (done.returncode, "$tick" in done.stderr) == (2, True), done.stderr


FOR_BOTH = ["--output out.csv", "--columns id", "--csv", "--fail-if error>1", "--summary-by status", "--at 12:00:00"]
FOR_BOTH += ["--idempotency-key k", "--semicolons"]
FOR_SUBMIT = ["--open", "--results-to pool"]
FOR_CRAWL = ["--events", "--resume state", "--stop-after-failures 3", "--check-links", "--report links.csv"]
FOR_CRAWL += ["--skipped skipped.csv", "--login flow.json", "--cache cache", "--offline", "--only-new"]
FOR_CRAWL += ["--retry-failed", "--resend failed", "--idempotency-header Key"]


@pytest.mark.parametrize(
    ("command", "flag"),
    [("submit", flag) for flag in FOR_BOTH + FOR_SUBMIT] + [("crawl", flag) for flag in FOR_BOTH + FOR_CRAWL],
)
def test_a_flag_that_runs_cannot_have_is_refused(recorder, command, flag):
    message = recorder.refusal(command, URL, *NIGHTLY, *flag.split())
    assert flag.split()[0] in message and "from cron instead of --schedule" in message, message
    assert os.listdir() == []


@pytest.mark.parametrize(
    ("flags", "cause"),
    [
        (["--schedule", "nightly"], "needs either --cron"),
        ([*NIGHTLY, "--every", "1h"], "needs either --cron"),
        (["--schedule", "nightly", "--every", "59"], "from 1min to 366d"),
        (["--schedule", "nightly", "--every", "1h", "--time-zone", "UTC"], "needs --cron"),
        ([*NIGHTLY, "--catch-up", "25h"], "from 1min to 24h"),
        (["--schedule", "nightly", "--cron", "0 3 * *"], "--cron"),
        (["--schedule", "nightly", "--cron", "0 3 30 2 *"], "never"),
        (["--schedule", "a/b", *RARELY], "--schedule"),
        *((flags, "needs --schedule") for flags in (RARELY, ["--every", "1h"], ["--catch-up", "1h"], ["--overlap"])),
        (["--time-zone", "UTC"], "needs --schedule"),
    ],
)
def test_a_wrong_timing_is_refused(recorder, flags, cause):
    assert cause in recorder.refusal("submit", URL, *flags)


def test_the_flags_ignore_the_environment(recorder):
    values = {"SCHEDULE": "other", "CRON": "* * * * *", "TIME_ZONE": "Asia/Tokyo", "EVERY": "1h", "CATCH_UP": "2h"}
    env = {f"IGNAREO_{name}": value for name, value in (values | {"OVERLAP": "true"}).items()}
    assert "/schedules" not in ok("submit", URL, "--dry-run", "--coordinator", recorder.url, env=env).stderr
    body = recorder.stored("submit", URL, *NIGHTLY, env=env)
    assert (set(body), body["cron"]) == ({"cron", "batch"}, RARELY[1])


@pytest.mark.parametrize("command", [["submit", "--url"], ["crawl"]], ids=["submit", "crawl"])
def test_a_dry_run_shows_the_tick_and_sends_nothing(recorder, command):
    done = ok(*command, f"{URL}/{TICK}/", *NIGHTLY, "--dry-run", "--coordinator", recorder.url)
    assert (json.loads(done.stdout)["args"]["url"], recorder.changes()) == (f"{URL}/{TICK}/", [])


@pytest.mark.parametrize("megabytes", [1.5, 4], ids=["by the coordinator", "by the command"])
def test_too_large_an_input_is_refused(cluster, megabytes):
    cluster = cluster(nodes=0)
    write("tasks.ndjson", [json.dumps({"task": "echo", "args": "x" * 100_000})] * int(megabytes * 10))
    done = ignareo("submit", "tasks.ndjson", *NIGHTLY, "--coordinator", cluster.url)
    assert done.returncode != 0 and "1 MiB" in done.stderr and "from cron" in done.stderr, done.stderr
    assert json.loads(cluster.call("/schedules")[1]) == {"schedules": []}


def test_a_misspelled_task_type_and_an_invalid_line_are_reported_before_the_first_tick(cluster, tmp_path):
    cluster = cluster()
    until(lambda: "echo" in cluster.call("/task-types")[1])
    env = {"IGNAREO_COORDINATOR": cluster.url}
    assert "did you mean echo?" in ok("submit", "--task", "ecoh", *NIGHTLY, env=env).stderr
    tasks = tmp_path / "tasks.ndjson"
    tasks.write_text('{"task":"echo"}\n\n{"task":"echo","bogus":1}\n')
    done = ignareo("submit", str(tasks), *NIGHTLY, env=env)
    assert done.returncode == 1 and "line 3: /bogus" in done.stderr
    tasks.write_text('\ufeff {"task":"echo"}\r\n\r\n{"task":"echo"}\r\n', encoding="utf-8")
    ok("submit", str(tasks), *NIGHTLY, env=env)


@pytest.mark.parametrize("command", ["submit", "crawl"])
def test_a_command_creates_repeats_and_changes_a_schedule(cluster, command):
    cluster = cluster(nodes=0)
    env = {"IGNAREO_COORDINATOR": cluster.url}
    assert "schedule nightly is created" in ok(command, URL, *NIGHTLY, env=env).stderr
    created = show(cluster)
    assert created["next_at"].endswith("-02-29T03:00:00.000Z")

    assert "schedule nightly existed" in ok(command, URL, *NIGHTLY, env=env).stderr
    assert show(cluster) == created

    ok(command, f"{URL}/other", *NIGHTLY, env=env)
    assert show(cluster)["defined_at"] > created["defined_at"]
    changed = json.loads(ok(command, URL, *NIGHTLY, "--time-zone", "Asia/Tokyo", "--json", env=env).stdout)
    assert changed == show(cluster) and changed["next_at"].endswith("-02-28T18:00:00.000Z")
    assert json.loads(cluster.call("/batches")[1])["batches"] == []


def test_a_schedule_is_listed_paused_resumed_and_dropped(cluster):
    cluster = cluster(nodes=0)
    env = {"IGNAREO_COORDINATOR": cluster.url}

    def rows(*words):
        return [" ".join(line.split()) for line in ok(*words, env=env).stdout.splitlines()]

    assert rows("schedules") == ["no schedules"]
    ok("submit", *WITH_SECRET, *NIGHTLY, env=env | SECRET)
    next_at = show(cluster)["next_at"]
    assert rows("schedules") == ["NAME STATE TIMING NEXT LATEST", f"nightly active 0 3 29 2 * (UTC) {next_at} -"]
    assert {"state active", f"next run {next_at}", "catch-up 1h", "secrets KEY"} <= set(rows("schedule", "nightly"))
    assert SECRET["KEY"] not in ok("schedules", "--json", env=env).stdout

    assert "state paused" in rows("schedule", "nightly", "pause")
    ok("submit", *WITH_SECRET, *NIGHTLY, "--overlap", env=env | SECRET)
    assert rows("schedules")[1] == "nightly paused 0 3 29 2 * (UTC) - -"
    assert {"state active", "overlap allow"} <= set(rows("schedule", "nightly", "resume"))

    assert ignareo("schedule", "nightly", "delete", env=env).returncode == 2
    ok("schedule", "nightly", "drop", env=env)
    assert rows("schedules") == ["no schedules"]
    done = ignareo("schedule", "nightly", env=env)
    assert (done.returncode, "No such schedule" in done.stderr) == (1, True), done.stderr


def test_a_schedule_that_was_paused_for_its_secrets_warns_until_it_is_resumed(cluster):
    main = cluster(nodes=0)
    ok("submit", *WITH_SECRET, *NIGHTLY, "--coordinator", main.url, env=SECRET)

    def blocked_by():
        return json.loads(main.call("/schedules/nightly")[1])["blocked_by"]

    os.rename("data/secrets", "hidden")
    main.restart_coordinator()
    assert blocked_by() == "secrets"
    ok("submit", *WITH_SECRET, *NIGHTLY, "--coordinator", main.url, env=SECRET)
    assert blocked_by() == "secrets"
    main.restart_coordinator()
    assert blocked_by() == "secrets"
    ok("schedule", "nightly", "resume", "--coordinator", main.url)
    assert blocked_by() is None


def test_a_restored_schedule_is_in_doubt_and_resumes_only_with_its_secrets(cluster):
    cluster = cluster(nodes=0)
    env = {"IGNAREO_COORDINATOR": cluster.url}
    # The change leaves a closed definition beside the open one.
    for change in [], ["--overlap"]:
        ok("submit", *WITH_SECRET, *NIGHTLY, *change, env=env | SECRET)
    assert cluster.call("/batches", BODY["batch"])[0] == 202
    assert json.loads(ok("backup", "backup.tar", "--json", env=env).stdout)["batches"] == 1
    assert SECRET["KEY"].encode() not in pathlib.Path("backup.tar").read_bytes()
    done = ok("restore", "backup.tar", "--data", "restored")
    assert "1 batch " in done.stdout + done.stderr

    cluster.url = "http://" + cluster.member("coordinator", "--data", "restored")[1]["http"]
    env = {"IGNAREO_COORDINATOR": cluster.url}
    restored = show(cluster)
    assert (restored["paused"], restored["blocked_by"], restored["overlap"]) == (True, "in_doubt", "allow")
    assert "ignareo schedule nightly resume --secret KEY" in ok("schedule", "nightly", env=env).stdout

    done = ignareo("schedule", "nightly", "resume", env=env)
    assert (done.returncode != 0, "KEY" in done.stderr, show(cluster)) == (True, True, restored), done.stderr
    ok("schedule", "nightly", "resume", "--secret", "KEY", env=env | SECRET)
    resumed = show(cluster)
    assert (resumed["paused"], resumed["blocked_by"], "in_doubt" in resumed) == (False, None, False)


def test_a_schedule_keeps_a_time_zone_that_the_coordinator_lacks(cluster):
    cluster, body = cluster(nodes=0), BODY | {"time_zone": "Asia/Tokyo"}
    assert cluster.call("/schedules/nightly", body, "PUT")[0] == 201
    before = show(cluster)
    cluster.coordinator.kill()
    cluster.coordinator.wait()
    os.mkdir("zones")
    cluster.url = "http://" + cluster.member(*cluster.command, env={"TZDIR": os.path.abspath("zones")})[1]["http"]

    assert show(cluster) == before
    assert (cluster.call("/schedules/nightly", body, "PUT")[0], show(cluster)) == (200, before)
    assert cluster.call("/schedules/nightly", body | {"cron": "0 4 29 2 *"}, "PUT")[0] == 200
    assert show(cluster)["next_at"].endswith("-02-28T19:00:00.000Z")
    status, text = cluster.call("/schedules/other", body, "PUT")
    assert (status, "tzdata" in text) == (400, True)


@pytest.fixture
def teams():
    with contextlib.closing(SecuredCluster()) as cluster:
        cluster.start_coordinator()
        yield cluster


def test_only_its_owner_and_operators_change_a_schedule_and_each_change_is_audited(teams):
    def statuses(user):
        changes = [("PUT", BODY | {"overlap": "allow"}), ("PATCH", {"paused": True}), ("PATCH", {"paused": False})]
        requests = [("GET", None), *changes, ("DELETE", None)]
        return [teams.request(user, method, "/schedules/nightly", body)[0] for method, body in requests]

    assert teams.request("reader", "PUT", "/schedules/nightly", BODY)[0] == 403
    for user in "a", "admin":
        assert [teams.request("a", "PUT", "/schedules/nightly", BODY)[0] for _ in range(2)] == [201, 200]
        assert [each["owner"] for each in teams.request("reader", "GET", "/schedules")[1]["schedules"]] == ["a"]
        assert statuses("reader") == statuses("b") == [200, 403, 403, 403, 403]
        assert statuses(user) == [200, 200, 200, 200, 204]

    actions = [f"{action}_schedule" for action in ("change", "pause", "resume", "drop")]
    assert audit_log(8) == [(action, "nightly", user, "token", None) for user in ("a", "admin") for action in actions]


def test_a_schedule_is_blocked_while_no_token_of_its_owner_may_submit(teams):
    def blocked_by():
        return teams.request("reader", "GET", "/schedules/nightly")[1]["blocked_by"]

    def warnings():
        problems = teams.request("reader", "GET", "/problems")[1]["problems"]
        return [(each["severity"], each["blocked_by"]) for each in problems if "schedule nightly" in each["message"]]

    assert teams.request("a", "PUT", "/schedules/nightly", BODY)[0] == 201
    # An operator's change does not make it the operator's schedule.
    assert teams.request("admin", "PUT", "/schedules/nightly", BODY | {"overlap": "allow"})[1]["owner"] == "a"
    assert (blocked_by(), warnings()) == (None, [])

    ok("token", "remove", "a")
    teams.coordinator.send_signal(signal.SIGHUP)
    until(lambda: blocked_by() == "token")
    until(lambda: warnings() == [("warning", "token")])

    ok("token", "new", "--role", "submit", "--name", "a")
    teams.coordinator.send_signal(signal.SIGHUP)
    until(lambda: blocked_by() is None)
