"""Stopping a node without losing tasks."""

import json
import signal

import pytest
from harness import TIMEOUT_S, Site, finish, ignareo, post, results, start, until


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_node_with_a_store_drains_on_a_signal(cluster, number):
    main = cluster(nodes=0)
    node, _ = main.member("node", "--join", main.gossip, "--name", "n", "--store", "files=store")
    node.send_signal(number)
    assert node.wait(TIMEOUT_S) == 0
    assert json.loads(main.call("/nodes/n")[1])["state"] == "left"


class Draining:
    """`drain --wait` for the node `n`, whose one request the site holds."""

    def __init__(self, cluster, method, drain_timeout, is_direct=False):
        self.main, self.site = cluster(nodes=0), Site(self.hold)
        self.node, self.ready = self.join("n", "--drain-timeout", drain_timeout)
        task = json.loads(post(self.site.url, method=method))
        if is_direct:
            self.main.call("/tasks", task, base=f"http://{self.ready['http']}")
        else:
            self.batch = json.loads(self.main.call("/batches", {"tasks": [task]})[1])["id"]
        self.site.wait_for(1)
        self.command = start("drain", "n", "--wait", "--json", "--coordinator", self.main.url)
        until(lambda: self.row()["draining"] or self.command.poll() is not None)

    async def hold(self, _):
        await self.site.gate.wait()
        return 200

    def join(self, name, *flags, **addresses):
        return self.main.member("node", "--join", self.main.gossip, "--name", name, *flags, **addresses)

    def restart(self):
        """As a service manager does, once the process has ended."""
        self.node.wait(TIMEOUT_S)
        self.join("n", http=self.ready["http"], gossip=self.ready["gossip"])

    def row(self):
        return json.loads(self.main.call("/nodes/n")[1])

    def end(self):
        done = finish(self.command)
        report = json.loads(done.stdout)
        return done.returncode, report["status"], report.get("lost_tasks", 0) + report.get("lost_direct_tasks", 0)

    def status(self):
        return results(self.main.call(f"/batches/{self.batch}/results?follow=true")[1])[0]["status"]


def test_wait_returns_when_the_node_has_finished_and_left(cluster):
    drain = Draining(cluster, "POST", "600")
    assert drain.command.poll() is None
    drain.site.open_gate()
    assert drain.end() == (0, "left", 0)
    assert (drain.row()["state"], drain.status()) == ("left", "ok")


@pytest.mark.parametrize("is_direct", [False, True])
def test_wait_fails_if_the_drain_timeout_cuts_off_a_post(cluster, is_direct):
    drain = Draining(cluster, "POST", "1", is_direct)
    assert drain.end() == (1, "left", 1)
    assert is_direct or drain.status() == "unknown"


def test_a_task_that_runs_again_elsewhere_is_not_lost(cluster):
    drain = Draining(cluster, "GET", "1")
    assert drain.end() == (0, "left", 0)
    drain.join("other")
    drain.site.open_gate()
    assert drain.status() == "ok"


def test_wait_fails_if_the_node_dies(cluster):
    drain = Draining(cluster, "GET", "600")
    drain.node.kill()
    assert drain.end()[:2] == (1, "died")


def test_a_restart_does_not_hide_a_lost_post(cluster):
    drain = Draining(cluster, "POST", "1")
    drain.restart()
    assert drain.end()[0] == 1
    assert drain.status() == "unknown"


def test_wait_refuses_to_ask_the_node_itself(cluster):
    main = cluster(nodes=0)
    _, ready = main.member("node", "--join", main.gossip, "--name", "n")
    url = f"http://{ready['http']}"
    done = ignareo("drain", "n", "--wait", "--coordinator", url)
    assert done.returncode == 2
    assert "coordinator's address" in done.stderr
    assert json.loads(main.call("/status", base=url)[1])["draining"] is False
