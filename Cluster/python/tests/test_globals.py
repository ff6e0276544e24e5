"""Globals that travel by value, where a process pool is no model."""

import pytest

from ignareo import Cluster
from ignareo.capture.attachments import Attachments
from ignareo.capture.catalog import Budget
from ignareo.state import Closure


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


def test_a_login_outlasts_changes_that_the_client_makes_to_its_session(run_job):
    job = """
    import ignareo

    JAR = {}

    def user():
        return JAR.get("user")

    with ignareo.Cluster(ship=True, initializer=lambda: JAR.update(user="ann")) as cluster:
        for page in range(3):
            JAR["page"] = page
            print(cluster.submit(user).result())
    """
    assert run_job(job) == (["ann"] * 3, "")


def test_an_assignment_by_a_task_does_not_hide_the_next_value(run_job):
    job = """
    import ignareo

    def work():
        global DRY
        DRY = bool(DRY)
        return DRY

    with ignareo.Cluster(ship=True) as cluster:
        for DRY in (False, True, False, True):
            print(cluster.submit(work).result())
    """
    assert run_job(job) == (["False", "True"] * 2, "")


@pytest.mark.parametrize("head", ["", "from gevent import monkey; monkey.patch_all()"])
def test_all_versions_of_an_object_share_its_locks(run_job, head):
    job = f"""
    {head}
    import threading, types, gevent.lock, ignareo

    store = types.SimpleNamespace(locks=[threading.Lock(), threading.BoundedSemaphore(), gevent.lock.Semaphore()])
    store.reentrant = threading.RLock(), gevent.lock.RLock()

    def take():
        return [lock.acquire(False) for lock in store.locks]

    with ignareo.Cluster(ship=True) as cluster, store.locks[1]:
        for store.count in range(2):
            print(*set(cluster.submit(take).result()))
    """
    assert run_job(job) == (["True", "False"], "")


def test_a_log_file_on_a_remote_node_keeps_its_filter(run_job):
    job = """
    import logging, ignareo

    def mask(record):
        record.msg = record.msg.replace("s3cret", "***")
        return True

    logging.basicConfig(filename="log", format="%(message)s")
    logging.root.handlers[0].addFilter(mask)

    def work():
        import io
        logging.root.handlers[0].setStream(output := io.StringIO())
        logging.error("key s3cret")
        return output.getvalue().strip()

    with ignareo.Cluster(ship=True) as cluster:
        print(cluster.submit(work).result())
    """
    assert run_job(job) == (["key ***"], "")


def test_a_setting_whose_condition_has_effects_is_not_repeated(run_job):
    job = """import csv, ignareo
if not print("asked"):
    csv.field_size_limit(10)
with ignareo.Cluster.local() as cluster:
    cluster.submit(abs, 1)
"""
    lines, warning = run_job(job)
    assert (lines, warning.startswith("workers do not repeat line 2 of job.py")) == (["asked"], True)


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


def test_rows_keep_the_order_of_their_writes(run_job):
    job = """
    import threading, ignareo

    OUT = open("out", "a")

    def save():
        print("header", file=OUT)
        thread = threading.Thread(target=OUT.write, args=["row"])
        thread.start()
        thread.join()

    with ignareo.Cluster(ship=True) as cluster:
        cluster.submit(save)
    print(open("out").read())
    """
    assert run_job(job) == (["header", "row"], "")


def test_rows_in_another_file_of_that_name_are_reported(run_job):
    job = """
    import os, ignareo

    OUT = open("out", "a")

    with ignareo.Cluster(ship=True, initializer=os.remove, initargs=[os.path.abspath("out")]) as cluster:
        cluster.submit(lambda: OUT.write("row"))
    """
    assert "append to that node's own out" in run_job(job)[1]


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
        blobs = {b"table": bytes(100_000), b"%d" % page: b"page"}
        attachment, rest = attachments.pack(Closure(b"table", b"%d" % page, blobs), 1)
        inline = rest.inline if rest else {}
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
