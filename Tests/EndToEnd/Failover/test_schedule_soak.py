"""A POST and a crawl each minute, in real time, through `kill -9`, takeovers and a restore. nginx's log is the checker.

It takes five minutes, so it runs only with SCHEDULE_SOAK=1, which `.ci/full schedules` sets. The scenarios share these
minutes, each with a cluster of its own.
"""

import collections
import concurrent.futures
import contextlib
import datetime
import os
import pathlib
import time

import pytest
from database import url
from group import Group
from harness import ignareo
from machine import TIMEOUT_S, wait_until
from nginx import Nginx

pytestmark = pytest.mark.skipif(not os.environ.get("SCHEDULE_SOAK"), reason="`.ci/full schedules` runs it")

SECRET = {"KEY": "hunter2-hunter2"}
SITE = """
access_log access.log;
location ~ /post/ { if ($http_x_key != "KEY") { return 403; } return 200; }
location ~ /crawl/.*/$ { default_type text/html; return 200 '<a href="one">1</a> <a href="two">2</a>'; }
location ~ /crawl/ { default_type text/html; return 200 '<p>page</p>'; }
location / { return 404; }
""".replace("KEY", SECRET["KEY"])
SCHEDULES = "post", "crawl"
TICKS = 5
# A coordinator looks for due ticks each second, so it would have repeated one within this time.
REPEAT_S = 5


def text(tick):
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(tick))


def sleep_until(moment):
    time.sleep(max(0, moment - time.time()))


def as_soon_as(probe, what):
    """`wait_until` polls too slowly to catch a run that has just begun."""
    deadline = time.monotonic() + TIMEOUT_S
    while not probe():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.001)


class Scenario:
    """A cluster with both schedules. Its members' names and its paths at nginx begin with `name`."""

    def __init__(self, name, group, site):
        self.name, self.group, self.site = name, group, site
        if group.journal:
            self.coordinators = [group.coordinator(f"{name}-{each}") for each in "ab"]
        else:
            self.coordinators = [group.member("coordinator", name, ["--data", name])]
        self.coordinators[0].command += ["--join", group.node(f"{name}-node").gossip]
        self.find_active()

    def find_active(self):
        self.active = wait_until(lambda: next((c for c in self.coordinators if c.is_active()), None), "one serves")

    def command(self, *words):
        done = ignareo(*words, "--coordinator", self.active.http, env=SECRET)
        assert done.returncode == 0, done.stderr

    def schedule(self, name):
        response = self.active.call(f"/schedules/{name}")
        assert response.status == 200, response
        return response.json

    def define(self):
        """Returns the times of the first ticks."""
        # Both schedules get the same first tick, and there is time to act before it.
        if time.time() % 60 > 45:
            time.sleep(61 - time.time() % 60)
        post, crawl = (f"{self.site}/{self.name}/{name}/" + "{{$tick}}" for name in SCHEDULES)
        request = "--url", post, "-X", "POST", "-H", "X-Key: {{$secret.KEY}}", "--secret", "KEY"
        self.command("submit", *request, "--schedule", "post", "--every", "1min")
        self.command("crawl", f"{crawl}/", "--schedule", "crawl", "--cron", "* * * * *")
        (first,) = {datetime.datetime.fromisoformat(self.schedule(name)["next_at"]).timestamp() for name in SCHEDULES}
        return [first + 60 * number for number in range(TICKS)]

    def requests(self, tick):
        """What the runs of a tick send, as (method, path, status)."""
        post, crawl = (f"/{self.name}/{name}/{text(tick)}" for name in SCHEDULES)
        return [("POST", post, "200"), *(("GET", f"{crawl}/{page}", "200") for page in ("", "one", "two"))]

    def received(self):
        lines = (line.split() for line in pathlib.Path("access.log").read_text().split("\n")[:-1])
        return [(words[5][1:], words[6], words[8]) for words in lines if words[6].startswith(f"/{self.name}/")]

    def wait_for_runs(self, tick):
        def has_finished(name):
            return any(run["tick"] == text(tick) and run["state"] != "running" for run in self.schedule(name)["runs"])

        sleep_until(tick)
        wait_until(lambda: all(map(has_finished, SCHEDULES)), f"the runs of {text(tick)} have finished")

    def kill_and_replace(self, down_until=0):
        """A standby takes over if there is one, and the killed coordinator becomes the next standby."""
        killed = self.active
        killed.stop()
        sleep_until(down_until)
        if self.group.journal:
            self.find_active()
        killed.start_at_the_same_address()
        self.find_active()

    def check(self, ticks, remembered):
        """nginx has each of `ticks` once, and the coordinator lists one successful run for each of `remembered`."""
        time.sleep(REPEAT_S)
        assert collections.Counter(self.received()) == {each: 1 for tick in ticks for each in self.requests(tick)}
        # The first task of a crawl only adds its start page.
        for name, tasks in zip(SCHEDULES, (1, 4), strict=True):
            schedule = self.schedule(name)
            assert [run["tick"] for run in schedule["runs"]] == [text(tick) for tick in reversed(remembered)]
            for run in schedule["runs"]:
                assert [result["status"] for result in self.active.results(run["batch"])] == ["ok"] * tasks, run
            assert (schedule["paused"], schedule["problems"]) == (False, [])


def kills(scenario):
    ticks = before, at, started, sent, quiet = scenario.define()

    # A takeover needs more than these two seconds, so no coordinator is active at the tick.
    sleep_until(before - 2)
    scenario.kill_and_replace(down_until=before + 3)
    scenario.wait_for_runs(before)

    sleep_until(at + 0.002)
    scenario.kill_and_replace()
    scenario.wait_for_runs(at)

    earlier = scenario.active.log.count("run_started")
    sleep_until(started - 1)
    as_soon_as(lambda: scenario.active.log.count("run_started") > earlier, "a run has started")
    scenario.kill_and_replace()
    scenario.wait_for_runs(started)

    sleep_until(sent - 1)
    as_soon_as(lambda: scenario.requests(sent)[0] in scenario.received(), "the POST has arrived")
    scenario.kill_and_replace()
    scenario.wait_for_runs(sent)

    scenario.wait_for_runs(quiet)
    scenario.check(ticks, remembered=ticks)


def restore(scenario):
    saved, forgotten, *later = ticks = scenario.define()
    scenario.wait_for_runs(saved)
    scenario.command("backup", "backup.tar")
    scenario.wait_for_runs(forgotten)

    coordinator = scenario.active
    coordinator.stop()
    done = ignareo("restore", "backup.tar", "--data", "restored")
    assert done.returncode == 0, done.stderr
    coordinator.command[coordinator.command.index("--data") + 1] = "restored"
    coordinator.start_at_the_same_address()
    # The latest tick is due for this copy, which has no record of its runs.
    time.sleep(REPEAT_S)
    assert [scenario.schedule(name)["blocked_by"] for name in SCHEDULES] == ["in_doubt"] * 2
    scenario.command("schedule", "post", "resume", "--secret", "KEY")
    scenario.command("schedule", "crawl", "resume")
    assert time.time() < later[0] - REPEAT_S, "this machine is too slow to resume before the next tick"

    for tick in later:
        scenario.wait_for_runs(tick)
    scenario.check(ticks, remembered=[saved, *later])


@pytest.fixture(scope="module")
def outcomes(server, tmp_path_factory):
    """The future of each scenario, by its name. The members' logs stay in the directory `schedules`."""
    plans = {"files": (kills, None), "postgres": (kills, url(server)), "restore": (restore, None)}
    with contextlib.ExitStack() as stack:
        stack.enter_context(contextlib.chdir(tmp_path_factory.mktemp("schedules")))
        site = f"http://127.0.0.1:{stack.enter_context(Nginx(SITE, tls=False)).port}"
        # Each group writes the same key file, so all are created before any member starts.
        groups = {name: stack.enter_context(contextlib.closing(Group(journal))) for name, (_, journal) in plans.items()}
        threads = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(plans)))
        yield {name: threads.submit(play, Scenario(name, groups[name], site)) for name, (play, _) in plans.items()}


@pytest.mark.parametrize("journal", ["files", "postgres"])
def test_each_tick_arrives_once_wherever_the_coordinator_is_killed(outcomes, journal):
    outcomes[journal].result()


def test_a_restored_coordinator_repeats_no_tick_and_runs_the_later_ones(outcomes):
    outcomes["restore"].result()
