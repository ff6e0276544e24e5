"""What repeating a job sends after its input, flags or luck have changed. Everything is counted at the server."""

import asyncio
import collections
import json
import os
import pathlib
import random
import signal
import uuid

import pytest
from harness import Site, finish, ignareo, post, results, start, table, until, write


class Shop(Site):
    """Requests beyond `allowed` wait until it is raised."""

    def __init__(self, respond=lambda request: (200, {"echo": request.body.decode()}), allowed=10**9):
        self.respond, self.allowed = respond, allowed
        super().__init__(self.hold)

    async def hold(self, request):
        if len(self.requests) > self.allowed:
            await self.gate.wait()
        return self.respond(request)

    def release(self):
        self.allowed = 10**9
        self.loop.call_soon_threadsafe(lambda: (self.gate.set(), self.gate.clear()))

    def counts(self):
        return collections.Counter(request.body.decode() for request in self.requests)

    def job(self, rows, *flags, body="{{n}}"):
        write("in.csv", ["n,note", *(row if "," in str(row) else f"{row}," for row in rows)])
        return "run", "in.csv", "--template", post(self.url, body=body), "--keep-columns", "-o", "out.csv", *flags

    def cut(self, command, requests, number=signal.SIGKILL):
        process = start(*command)
        self.wait_for(requests)
        process.send_signal(number)
        finish(process)
        self.release()


def once(rows):
    return dict.fromkeys(map(str, rows), 1)


def column(name, file="out.csv"):
    return [row[name] for row in table(file)]


def ok(*command):
    done = ignareo(*command)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stderr


def refused(*command):
    done = ignareo(*command)
    assert done.returncode == 2, done.stderr
    return done.stderr


@pytest.fixture(params=["embedded", "cluster"])
def where(request, cluster):
    return ["--coordinator", cluster().url] if request.param == "cluster" else []


def test_a_trial_then_all_rows_then_more_in_another_order(where):
    shop = Shop()
    assert "other 7 rows" in ok(*shop.job(range(10), "--first", 3, *where))
    assert "would run 7 tasks, the first 3 of them above, skip 3" in ok(*shop.job(range(10), "--dry-run", *where))
    assert shop.counts() == once(range(3))
    ok(*shop.job(range(10), *where))
    ok(*shop.job(range(11, -1, -1), "--columns", "index,value.json.echo", *where))
    assert shop.counts() == once(range(12))
    assert column("n") == column("value.json.echo") == column("index")[::-1]


def test_a_dry_run_checks_the_last_row_too(directory):
    tasks = write("t.ndjson", [post("http://127.0.0.1/")] * 9 + [post("http://127.0.0.1/", hedaers={})])
    done = ignareo("run", tasks, "-o", "out.csv", "--dry-run")
    assert (done.returncode, "row 10" in done.stderr, os.listdir(directory)) == (1, True, [tasks])


def test_a_changed_request_is_refused_with_its_difference():
    shop = Shop()
    ok(*shop.job("ab", "-H", "Authorization: hunter22"))
    said = refused(*shop.job("abc", body="{{n}}!"))
    assert ('was: "a"' in said, 'now: "a!"' in said) == (True, True)
    assert "may be an edit" in refused(*shop.job("ax"))
    assert "another job" in refused("run", shop.url, "-o", "out.csv", "--only-new")
    ok(*shop.job("abc", "--only-new", body="{{n}}!"))
    assert shop.counts() == once(["a", "b", "c!"])
    assert not any(b"hunter22" in path.read_bytes() for path in pathlib.Path("out.csv.ignareo").iterdir())


def test_an_id_column_tells_edits_from_new_rows():
    shop = Shop()
    ok(*shop.job(["a,old", "b,old"], "--id-column", "n"))
    ok(*shop.job(["c,new", "a,new"], "--id-column", "n"))
    assert (column("id"), column("note")) == (["c", "a"], ["new", "new"])
    ok(*shop.job(["b,old"]))
    assert "rows 1 and 2" in refused(*shop.job(["d,1", "d,2"], "--id-column", "n"))
    assert shop.counts() == once("abc")


def test_tasks_that_differ_only_in_their_accounts_are_different_rows():
    shop = Shop()
    for accounts in "ab", "cab":
        ok("run", write("t.ndjson", [post(shop.url, auth={"bearer": name}) for name in accounts]), "-o", "out.csv")
    assert sorted(request.headers["authorization"][-1] for request in shop.requests) == list("abc")


@pytest.mark.parametrize("stop_after", [3, 0])
def test_a_new_token_applies_to_the_rest(stop_after, where):
    created = []

    def respond(request):
        if len(created) >= 5 and request.headers["authorization"] == "old":
            return 401
        created.append(int(request.body))
        return 201

    command = Shop(respond).job(range(20), "--stop-after", stop_after, "--limit", 1, *where)
    assert ignareo(*command, "-H", "Authorization: old").returncode == 1
    said = ok(*command, "-H", "Authorization: new")
    assert ("credentials" in said, "results of 5" in said, sorted(created)) == (True, True, list(range(20)))


def test_a_new_token_reaches_the_pages_that_results_added(where):
    def respond(request):
        page = int(request.path[2:])
        if page > 2 and request.headers["authorization"] == "old":
            return 401
        return 200, {"data": [{"id": request.path}], "next": f"{request.path[:2]}{page + 1}" if page < 4 else None}

    shop = Shop(respond)
    flags = "--next", "/next", "--rows", "/data", "--stop-after", 1, "-o", "out.csv", *where
    assert ignareo("run", shop.url + "/a1", *flags, "-H", "Authorization: old").returncode == 1
    ok("run", shop.url + "/a1", shop.url + "/b1", *flags, "-H", "Authorization: new")
    assert column("id") == [f"/{name}{page}" for name in "ab" for page in range(1, 5)]
    assert shop.paths().count("/a2") == 1


def test_new_filters_apply_to_the_rest_of_a_crawl():
    def respond(request):
        links = [f'<a href="{request.path}{name}">x</a>' for name in "abc" if len(request.path) < 4]
        return 200, "".join(links), {"Content-Type": "text/html"}

    shop = Shop(respond, allowed=3)
    command = "crawl", shop.url + "/", "--limit", 1, "-o", "out.csv"
    shop.cut(command, 4, signal.SIGINT)
    assert "filters" in ok(*command, "--exclude", "c$")
    assert not any("c" in path for path in shop.paths())
    assert len(column("id")) == len(set(column("id"))) == 15


@pytest.mark.parametrize("limit", ["8", "none"])
def test_after_a_kill_only_rows_in_flight_are_unknown_and_can_be_resent(limit):
    shop = Shop(allowed=100)
    command = shop.job(range(400), "--id-column", "n", "--limit", limit, "--connections-per-host", 8, "--loops", 1)
    shop.cut(command, 108)
    assert "would run 292 tasks" in ok(*command, "--dry-run")
    assert ignareo(*command).returncode == 1
    unknown = [row["n"] for row in table("out.csv") if row["status"] == "unknown"]
    assert (shop.counts(), 8 <= len(unknown) <= 10) == (once(range(400)), True), unknown
    assert "no row has the id" in refused(*command, "--resend", "@" + write("ids", ["typo"]))
    ignareo(*command, "--resend", "@" + write("ids", unknown[:1]))
    assert len(shop.requests) == 401
    ok(*command, "--resend", "unknown", "--columns", "value.json.echo")
    assert shop.counts() == {**once(range(400)), **dict.fromkeys(unknown, 2)}
    assert column("value.json.echo") == column("n")


def test_after_a_power_cut_the_attempt_log_proves_nothing():
    shop = Shop(allowed=20)
    command = shop.job(range(100), "--limit", 4)
    shop.cut(command, 24)
    state, boot = pathlib.Path("out.csv.ignareo"), pathlib.Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    (state / "attempts-1").write_text("")
    (state / "job.json").write_text((state / "job.json").read_text().replace(boot, "earlier"))
    assert (ignareo(*command).returncode, max(shop.counts().values()), len(column("n"))) == (1, 1, 100)


def test_only_resend_repeats_a_failure_that_may_have_taken_effect():
    shop = Shop(lambda _: 500 if len(shop.requests) == 1 else 200)
    assert [ignareo(*shop.job("a", *flags)).returncode for flags in ([], ["--retry-failed"], ["--only-new"])] == [1] * 3
    ok(*shop.job("a", "--resend", "failed"))
    assert shop.counts() == {"a": 2}


def test_idempotency_keys_outlast_a_crash_until_fresh():
    shop = Shop(lambda request: 500 if request is shop.requests[0] else 200, allowed=10)
    command = shop.job([*range(30), 0], "--idempotency-header", "Idempotency-Key", "--limit", 4)

    def keys():
        return {(uuid.UUID(request.headers["idempotency-key"]), request.body) for request in shop.requests}

    shop.cut(command, 14)
    ok(*command)
    sent = len(shop.requests)
    ok(*command)
    assert (len(keys()), len(dict(keys())), sent >= 36, len(shop.requests)) == (31, 31, True, sent)
    ok(*command, "--fresh")
    assert len(dict(keys())) == 62


def test_only_new_skips_downloads_whose_files_exist():
    shop = Shop()
    for names in "ab", "abc":
        ok("run", *(f"{shop.url}/{name}" for name in names), "--save", "files/", "--only-new", "-o", "out.csv")
        os.remove("files/a")
    assert sorted(shop.paths()) == ["/a", "/a", "/b", "/c"]


def test_any_columns_can_be_written_later():
    shop = Shop(lambda _: (200, "x" * 2_000_000, {"X-Cost": "7"}))
    assert ignareo(*shop.job("a", "--columns", "value.json.text")).returncode == 1
    ok(*shop.job("a", "--columns", "value.headers.x-cost,value.bytes"))
    assert (column("value.headers.x-cost"), column("value.bytes"), len(shop.requests)) == (["7"], ["2000000"], 1)


def test_an_incomplete_export_keeps_the_last_complete_one():
    shop = Shop(lambda _: 200 if len(shop.requests) == 1 else 404)
    os.symlink("real.csv", "out.csv")
    ok("run", shop.url, "-o", "out.csv")
    os.chmod("real.csv", 0o600)
    with open("out.csv") as reader:
        for _ in range(2):
            assert ignareo("run", shop.url, "-o", "out.csv").returncode == 1
        assert ",ok," in reader.read()
    assert (column("status"), column("status", "real.previous.csv")) == (["error"], ["ok"])
    assert (os.path.islink("out.csv"), os.stat("out.csv").st_mode & 0o777) == (True, 0o600)


def test_a_closed_terminal_drains():
    shop = Shop(allowed=5)
    command = shop.job(range(30), "--limit", 4)
    inherited = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    process = start(*command)
    signal.signal(signal.SIGHUP, inherited)
    shop.wait_for(9)
    process.send_signal(signal.SIGHUP)
    assert any("in flight" in line for line in process.stderr)
    process.send_signal(signal.SIGHUP)
    shop.release()
    assert finish(process).returncode == 130
    ok(*command)
    assert shop.counts() == once(range(30))


def test_a_batch_whose_id_was_never_stored_is_found(cluster):
    shop, flags = Shop(), ["--coordinator", cluster().url]
    shop.allowed = 0
    shop.cut(shop.job("ab", *flags), 2)
    path = pathlib.Path("out.csv.ignareo/job.json")
    record = json.loads(path.read_text())
    record["round"].pop("batch", None)
    path.write_text(json.dumps(record))
    ok(*shop.job("cab", *flags))
    assert shop.counts() == once("abc")


@pytest.mark.parametrize("seed", range(int(os.environ.get("RERUN_SEEDS", "6"))))
def test_edits_kills_and_repeats_lose_no_row_and_send_none_twice(seed, cluster):
    """With odd seeds, each row is a flow that adds a second POST."""
    chance, grows = random.Random(seed), seed % 2
    site = Site(lambda _: asyncio.sleep(0.002, 200))
    child = {"add": {**json.loads(post(site.url + "/{{n}}+")), "id": "{{n}}+"}}
    flow = {"task": "flow", "args": {"steps": [{"post": site.url + "/{{n}}"}, child]}}
    task = {**(flow if grows else json.loads(post(site.url + "/{{n}}"))), "id": "{{n}}"}
    command = ["run", "in.csv", "--template", json.dumps(task), "--limit", 4, "-o", "out.ndjson"]
    command += ["--coordinator", cluster().url] if seed % 3 == 2 else []
    known = []
    for _ in range(6):
        known += [f"r{len(known) + n}" for n in range(chance.randrange(10, 30))]
        write("in.csv", ["n,x", *(f"{n},1" for n in chance.sample(known, len(known) - chance.randrange(4)))])
        options = [["--id-column", "n"], ["--only-new"], ["--first", 25], ["--timeout", chance.randrange(30, 60)]]
        flags = [word for option in options if chance.random() < 0.6 for word in option]
        target = len(site.requests) + chance.randrange(25)
        process = start(*command, *flags, "-H", f"Authorization: {chance.random()}")
        number = chance.choice([signal.SIGKILL, signal.SIGKILL, signal.SIGTERM])

        def respond(_, process=process, target=target, number=number):
            if len(site.requests) == target:
                process.send_signal(number)
            return asyncio.sleep(0.002, 200)

        site.script = respond
        finish(process)
    write("in.csv", ["n,x", *(f"{n},1" for n in known)])
    said = ignareo(*command, "--only-new", "-H", "Authorization: last").stderr
    output = results(pathlib.Path("out.ndjson").read_text())
    status, sent = {row["id"]: row["status"] for row in output}, collections.Counter(p[1:] for p in site.paths())
    assert [row["id"] for row in output[: len(known)]] == known, said
    assert sorted(row["id"] for row in output[len(known) :]) == sorted(
        f"{n}+" for n in known if grows and status[n] == "ok"
    )
    assert max(sent.values()) == 1, sent
    assert all(sent[n] == 1 if state == "ok" else state == "unknown" for n, state in status.items()), said


@pytest.mark.parametrize("seed", range(int(os.environ.get("RERUN_SEEDS", "3"))))
def test_with_edited_cells_and_failures_only_a_resend_repeats_an_effect(seed):
    chance, effects, kill = random.Random(seed), [], []

    def respond(request):
        status = random.Random(f"{seed} {len(shop.requests)}").choice([200] * 6 + [400, 401, 500])
        if status in (200, 500):
            effects.append(request.body.decode())
        if kill and len(shop.requests) >= kill[0]:
            kill.pop().kill()
            kill.clear()
        return status

    shop, cells = Shop(respond), {}
    for _ in range(10):
        cells |= {f"r{len(cells) + n}": 0 for n in range(3)}
        if chance.random() < 0.4:
            cells[chance.choice(list(cells))] += 1
        chosen = chance.sample(list(cells), 2)
        resend = ["--resend", "@" + write("ids", chosen)]
        flags = chance.choice([[], ["--only-new"], ["--retry-failed"], [*resend, "--only-new"], resend])
        rows, before = [f"{n},{version}" for n, version in cells.items()], len(effects)
        process = start(*shop.job(rows, "--id-column", "n", "--limit", 1, *flags, body="{{n}},{{note}}"))
        kill[:] = [len(shop.requests) + 2, process] if chance.random() < 0.3 else []
        done = finish(process)
        kill.clear()
        earlier = {effect.split(",")[0] for effect in effects[:before]}
        new = [effect.split(",")[0] for effect in effects[before:]]
        assert len(set(new)) == len(new)
        assert earlier & set(new) <= set(chosen if "--resend" in flags else []), done.stderr
        if done.returncode == 2:
            assert not new
        elif done.returncode >= 0:
            assert column("n") == list(cells)
            succeeded = [f"{row['n']},{row['note']}" for row in table("out.csv") if row["status"] == "ok"]
            assert "--only-new" in flags or set(succeeded) <= set(effects), done.stderr
            assert done.returncode == 1 or len(succeeded) == len(cells)


def test_an_edit_that_leaves_the_request_alone_repeats_nothing():
    shop = Shop(lambda request: 400 if request.body == b"x" else 200)
    ignareo(*shop.job("ax"))
    ok(*shop.job(["a,done", "b"], "--retry-failed"))
    assert "already sent" in ok(*shop.job(["c", "a,paid", "b,done"], "--only-new"))
    assert shop.counts() == once("axbc")


def test_a_keyed_row_may_be_corrected_only_if_it_had_no_effect():
    shop = Shop(lambda request: {b"a": (303, "", {"Location": "/gone"}), b"x": 400, b"": 404}.get(request.body, 200))
    for rows in "ax", "ab":
        assert ignareo(*shop.job(rows, "--idempotency-header", "K")).returncode == 1
    refused(*shop.job("cb", "--idempotency-header", "K"))
    assert shop.counts() == once(["", *"axb"])


def test_a_resend_without_effect_keeps_the_paid_response():
    shop = Shop(lambda _: (200, "paid") if len(shop.requests) == 1 else 401)
    command = shop.job("a", "--id-column", "n")
    ok(*command)
    assert ignareo(*command, "--resend", "@" + write("ids", "a")).returncode == 1
    ok(*command, "-H", "Authorization: new")
    assert (column("value.body"), len(shop.requests)) == (["paid"], 2)


def test_a_changed_resend_without_effect_does_not_count_as_done():
    shop = Shop(lambda _: 400 if len(shop.requests) == 2 else 200)
    ok(*shop.job("a", "--id-column", "n"))
    changed, resend = shop.job("a", "--id-column", "n", body="{{n}}!"), ["--resend", "@" + write("ids", "a")]
    assert ignareo(*changed, *resend).returncode == 1
    assert "has changed" in refused(*changed)
    ok(*changed, *resend)
    ok(*changed)
    assert shop.counts() == {"a": 1, "a!": 2}


def test_advice_after_a_resend_does_not_repeat_it():
    shop = Shop(lambda request: 401 if request.body == b"b" else 200)
    command = shop.job("ab", "--id-column", "n")
    ignareo(*command)
    assert "--retry-failed (and without --resend)" in ignareo(*command, "--resend", "@" + write("ids", "ab")).stderr


def test_a_new_row_with_an_old_request_is_a_warning():
    shop = Shop()
    ok(*shop.job(["a,Monday"]))
    assert ignareo(*shop.job(["a,Tuesday", "b,Tuesday"], "--only-new", "--fail-if", "warnings>0")).returncode == 1


def test_a_header_from_a_cell_is_part_of_the_request():
    shop, flags = Shop(), ["--id-column", "n", "-H", "X-Object-Key: {{note}}"]
    ok(*shop.job(["a,1"], *flags))
    assert "x-object-key" in refused(*shop.job(["a,2"], *flags))


def test_a_listing_does_not_lose_its_first_page():
    site = Site(lambda request: (200, {"data": [{}], "next": None if "+" in request.path else request.path + "+"}))
    flags = "--next", "/next", "--rows", "/data", "--only-new", "-o", "out.csv"
    ok("run", site.url + "/monday", *flags)
    assert "later pages" in refused("run", site.url + "/tuesday", *flags)


@pytest.mark.parametrize("method", ["GET", "POST"])
def test_rows_can_be_chosen_later(method):
    site = Site(lambda _: (200, {"data": [{"id": 1}, {"id": 2}]}))
    command = "run", site.url, "-X", method, "--only-new", "-o", "out.csv"
    ok(*command)
    ok(*command, "--rows", "/data")
    assert (column("id"), len(site.requests)) == (["1", "2"], 2 if method == "GET" else 1)


def test_rows_keeps_a_paid_response_that_is_not_json():
    shop = Shop(lambda _: (200, "paid"))
    command = "run", shop.url, "-X", "POST", "-o", "out.csv"
    assert ignareo(*command, "--rows", "/data").returncode == 1
    ok(*command, "--columns", "value.body")
    assert (column("value.body"), len(shop.requests)) == (["paid"], 1)


def test_an_old_submission_that_the_cluster_lacks_may_have_run(cluster):
    shop, flags = Shop(allowed=0), ["--coordinator", cluster().url]
    shop.cut(shop.job("ab", *flags), 2)
    path = pathlib.Path("out.csv.ignareo/job.json")
    record = json.loads(path.read_text())
    record["round"].pop("batch", None)
    record["round"]["key"] = "run-01900000-0000-7000-8000-000000000000"
    path.write_text(json.dumps(record))
    assert ignareo(*shop.job("ab", *flags)).returncode == 1
    assert (column("status"), shop.counts()) == (["unknown"] * 2, once("ab"))


def test_a_rejected_run_does_not_make_an_output_count_as_complete():
    shop = Shop(lambda _: 200 if len(shop.requests) == 1 else 404)
    for source in shop.url, shop.url, write("t.ndjson", [post(shop.url, hedaers={})]), shop.url:
        ignareo("run", source, "-o", "out.csv")
    assert column("status", "out.previous.csv") == ["ok"]


def test_an_invalid_row_does_not_block_a_later_round():
    shop = Shop()
    tasks = write("t.ndjson", [post(shop.url, body="a"), post(shop.url, hedaers={}), post(shop.url, body="c")])
    ok("run", tasks, "--first", 1, "-o", "out.csv")
    assert (ignareo("run", tasks, "-o", "out.csv").returncode, shop.counts()) == (1, once("ac"))


def test_a_proxys_error_does_not_prove_that_a_submission_failed():
    proxy = Site(lambda request: (200, {"batches": []}) if request.method == "GET" else 524)
    command = Shop().job("a", "--coordinator", proxy.url)
    assert ignareo(*command).returncode != 0
    # The rerun looks for that submission, and a list that ignores the key proves nothing either.
    rerun = ignareo(*command)
    assert (rerun.returncode, "has ignored ?idempotency_key=" in rerun.stderr) == (1, True), rerun.stderr
    [key] = [request.headers["idempotency-key"] for request in proxy.requests if request.method == "POST"]
    assert proxy.paths()[-1].endswith(f"idempotency_key={key}")


def test_a_deleted_batch_costs_only_its_own_results(cluster):
    shop, members = Shop(), cluster()
    ok(*shop.job("a", "--coordinator", members.url))
    shop.allowed = 1
    process = start(*shop.job("ab", "--coordinator", members.url))
    shop.wait_for(2)
    state = pathlib.Path("out.csv.ignareo/job.json")
    until(lambda: "batch" in json.loads(state.read_text())["round"])
    process.kill()
    finish(process)
    shop.release()
    batch = json.loads(state.read_text())["round"]["batch"]
    until(lambda: members.call(f"/batches/{batch}?purge=true", method="DELETE")[0] == 204)
    ignareo(*shop.job("abc", "--coordinator", members.url))
    assert (column("status"), shop.counts()) == (["ok", "unknown", "ok"], once("abc"))


@pytest.mark.parametrize(("target", "status"), [("/login/?next=%2F", 1), ("/users/sign_in", 0), ("/thanks", 0)])
def test_a_post_that_ends_on_a_login_page_is_no_silent_success(target, status):
    shop = Shop(lambda request: (302, "", {"Location": target}) if request.method == "POST" else 200)
    done = ignareo(*shop.job("a"))
    assert (done.returncode, "login page" in done.stdout + done.stderr) == (status, target != "/thanks")


def test_a_json_post_that_ends_on_a_login_page_can_be_resent():
    shop = Shop(lambda request: (302, "", {"Location": "/login/"}) if request.method == "POST" else 200)
    command = shop.job("a", "-H", "Content-Type: application/json")
    assert ignareo(*command).returncode == 1
    shop.respond = lambda _: 200
    ok(*command, "--resend", "failed")
    assert shop.counts()["a"] == 2


def test_a_refusal_with_status_200_is_a_warning_in_every_run():
    command = Shop(lambda _: (200, {"ok": False, "error": "invalid_auth"})).job("a")
    for _ in range(2):
        done = ignareo(*command)
        assert (done.returncode, '"ok":false' in done.stdout + done.stderr) == (0, True)


def test_advice_after_fresh_does_not_start_over_again():
    shop = Shop(lambda _: 401)
    assert "repeat the command without --fresh" in ignareo(*shop.job(range(40), "--fresh", "--stop-after", 2)).stderr
    assert "without it (and without --fresh)" in ok(*Shop().job("ab", "--fresh", "--first", 1))


def test_advice_after_a_failed_export_does_not_start_over():
    os.mkdir(".out.csv.part")
    shop = Shop()
    done = ignareo(*shop.job("ab", "--fresh"))
    assert (done.returncode != 0, "without --fresh" in done.stderr) == (True, True), done.stderr
    os.rmdir(".out.csv.part")
    ok(*shop.job("ab"))
    assert (column("status"), shop.counts()) == (["ok"] * 2, once("ab"))


def test_two_files_are_not_put_under_one_name():
    shop = Shop()
    for name in "ab":
        os.mkdir(name)
        write(f"{name}/r.pdf", name)
    rows = write("in.csv", ["url,name", f"{shop.url}/u/,a/r.pdf", f"{shop.url}/u/,b/r.pdf"])
    assert "would replace" in refused("run", rows, "--task", "http", "--arg", f"url={shop.url}/u/", "-T", "{{name}}")
    assert shop.requests == []
