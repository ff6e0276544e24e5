"""Globals that travel by value, where a process pool is no model."""

import pytest

from ignareo import Cluster
from ignareo.capture.attachments import Attachments
from ignareo.capture.catalog import Budget


@pytest.mark.parametrize("head", ["", "from gevent import monkey; monkey.patch_all()"])
def test_concurrent_tasks_each_see_the_values_at_their_submission(run_job, head):
    job = f"""
    {head}
    import threading, ignareo, settings

    OPTIONS, ALL_RUNNING, local = dict(nested=[0]), threading.Barrier(20), threading.local()

    class Config:
        page = None

    def read():
        local.own = id
        ALL_RUNNING.wait(60)
        return [id, local.own, OPTIONS["nested"][0], Config.page, settings.PAGE, settings.page()]

    with ignareo.Cluster(ship=True) as cluster:
        futures = []
        for id in range(20):
            OPTIONS["nested"][0] = Config.page = settings.PAGE = id
            futures.append(cluster.submit(read))
    for future in futures:
        print(*set(future.result()))
    """
    assert run_job(job, settings="def page(): return PAGE") == ([str(n) for n in range(20)], "")


def test_a_change_of_one_global_keeps_the_others_and_what_the_initializer_did(run_job):
    job = """
    import socket, ignareo

    JAR, VISITED, connection = {}, [], socket.socket()

    def login(user):
        global connection
        JAR["user"], connection = user, "the worker's"

    def visit():
        VISITED.append(page)
        return JAR, connection, VISITED

    with ignareo.Cluster(ship=True, initializer=login, initargs=["ann"]) as cluster:
        for page in range(3):
            JAR["client"] = page
            last = cluster.submit(visit).result()
    print(*last)
    """
    assert run_job(job) == (["{'client': 0, 'user': 'ann'} the worker's [0, 1, 2]"], "")


def test_no_task_runs_after_a_failed_initializer(local, tmp_path):
    with Cluster(local.url, token=local.token, ship=True, initializer=int, initargs=["ten"]) as cluster:
        futures = [cluster.submit((tmp_path / "ran").touch) for _ in range(2)]
    assert all(isinstance(future.exception(), ValueError) for future in futures)
    assert list(tmp_path.iterdir()) == []
    with pytest.raises(ValueError, match="initializer needs ship=True"):
        Cluster(local.url, token=local.token, initializer=print)


def test_runs_share_no_state_of_a_library(run_job):
    job = """
    import ignareo

    def count():
        import json
        json.runs = getattr(json, "runs", 0) + 1
        return json.runs

    with ignareo.Cluster(ship=True) as cluster:
        print(cluster.submit(lambda: 0).result(), cluster.submit(count).result(), cluster.submit(count).result())
    """
    assert run_job(job) == run_job(job) == (["0 1 2"], "")


def test_a_reloaded_module_takes_effect_through_another(run_job):
    job = """
    import importlib, pathlib, ignareo, prices, shop

    with ignareo.Cluster(ship=True) as cluster:
        for _ in range(2):
            print(cluster.submit(shop.fetch).result())
            pathlib.Path("prices.py").write_text("def parse(): return 'fixed'")
            importlib.reload(prices)
    """
    modules = {"prices": "def parse(): return 'old'", "shop": "import prices\ndef fetch(): return prices.parse()"}
    assert run_job(job, **modules) == (["old", "fixed"], "")


def test_unflushed_rows_are_whole_and_in_the_file_when_their_task_ends(run_job):
    job = """
    import threading, ignareo

    OUT, BOTH = open("out", "a"), threading.Barrier(2)

    def save(name):
        OUT.write(name)
        BOTH.wait(60)
        print(name, file=OUT)
        assert name == "a"

    OUT.write("header\\n")
    with ignareo.Cluster(ship=True) as cluster:
        print([future.exception() is None for future in [cluster.submit(save, name) for name in "ab"]])
        header, *rows = open("out").read().split()
        print(header, sorted(rows))
    """
    assert run_job(job) == (["[True, False]", "header ['aa', 'bb']"], "")


def test_a_task_fails_if_its_rows_cannot_be_written(run_job):
    job = """
    import resource, ignareo

    OUT = open("out", "a")

    def save():
        resource.setrlimit(resource.RLIMIT_FSIZE, (1, 1))
        OUT.write("row")

    with ignareo.Cluster(ship=True) as cluster:
        print(cluster.submit(save).exception().strerror)
    """
    assert run_job(job) == (["File too large"], "")


def test_added_tasks_and_the_classes_of_arguments_get_their_globals(run_job):
    job = """
    import ignareo

    TABLE, RATE = bytes(100_000), 3

    class Item:
        def price(self):
            return RATE

    def child(item):
        return len(TABLE) * item.price()

    def parent(item):
        for _ in range(500):
            ignareo.add(child, item)

    added = []
    with ignareo.Cluster(ship=True, on_added=added.append) as cluster:
        cluster.submit(abs, 1)
        cluster.submit(parent, Item()).result()
    print(len(added), *{future.result() for future in added})
    """
    assert run_job(job) == (["500 300000"], "")


def test_a_large_global_is_not_sent_again_when_a_small_one_changes():
    attachments, uploads, inline_bytes = Attachments({}), set(), 0
    for page in range(10_000):
        attachment, inline = attachments.pack({b"table": bytes(100_000), b"%d" % page: b"page"}, 1)
        assert b"table" in inline or len(attachment.data) > 100_000
        uploads.add(attachment)
        inline_bytes += sum(map(len, inline.values()))
    assert len(uploads - {None}) == 1
    assert inline_bytes < 300_000


def test_comparing_large_globals_takes_a_bounded_share_of_the_time():
    now, spent = 0, 0
    budget = Budget(lambda: now)
    while now < 100:
        now += 0.001
        if not budget.is_spent:
            with budget.spending():
                now, spent = now + 0.05, spent + 0.05
    assert 9 < spent < 11
