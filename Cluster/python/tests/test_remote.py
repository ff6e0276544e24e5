"""Shipped code on a secured cluster whose nodes run with `--python`."""

import base64
import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import calls
import pytest
from conftest import HERE, WAIT_S, environment, python, until, write_files
from members import Members

from ignareo import Cluster, ClusterError

NODES = ("node-a", "node-b")


@pytest.fixture(scope="module")
def members(program, tmp_path_factory):
    with Members(tmp_path_factory.mktemp("remote")) as members:
        members.start_coordinator("boss-1")
        for name in NODES:
            members.start_node(name, "--worker-env", "SHOP_KEY", NODE_SECRET="s3cret", SHOP_KEY=f"key of {name}")
        yield members


@pytest.fixture
def remote(members):
    with Cluster(members.address, secure=str(members.credentials), ship=True) as cluster:
        yield cluster.options(where={"host": "node-a"})


def test_code_arrives_once_at_each_node(members, tmp_path):
    job = """
    from ignareo import Cluster

    def work(n):
        return n + 1

    if __name__ == "__main__":
        with Cluster(ship=True) as cluster:
            maps = [cluster.options(where={"host": node}).map(work, range(100)) for node in ("node-a", "node-b")]
            print(*map(sum, maps))
    """
    write_files(tmp_path, {"job.py": job})
    before = [len(members.events(node, "code_received")) for node in NODES]
    for argument in ("monday", "tuesday"):
        assert python(tmp_path, "job.py", argument, **members.variables).stdout == "5050 5050\n"
        os.utime(tmp_path / "job.py", (0, 0))
    until(lambda: all(len(members.events(node, "code_received")) > count for node, count in zip(NODES, before)))
    assert [len(members.events(node, "code_received")) - count for node, count in zip(NODES, before)] == [1, 1]


def test_two_versions_run_side_by_side(members, tmp_path):
    job = """
    import pathlib, sys, time
    from ignareo import Cluster
    from version import VERSION

    def meet(directory):
        (directory / f"{VERSION}.here").touch()
        while len(list(directory.glob("*.here"))) < 2:
            time.sleep(0.005)
        return VERSION

    if __name__ == "__main__":
        with Cluster(ship=True, where={"host": "node-a"}, timeout_s=60) as cluster:
            print(*set(cluster.map(meet, [pathlib.Path(sys.argv[1])] * 10)))
    """

    def run(version):
        write_files(tmp_path / version, {"job.py": job, "version.py": f"VERSION = {version!r}"})
        return python(tmp_path / version, "job.py", tmp_path, **members.variables).stdout

    with ThreadPoolExecutor() as threads:
        assert list(threads.map(run, ["old", "new"])) == ["old\n", "new\n"]


def test_a_missing_package_is_reported_with_the_nodes_name(members, tmp_path):
    job = """
    import only_here
    from ignareo import Cluster

    def work(n):
        return only_here.__name__, n

    if __name__ == "__main__":
        with Cluster(ship=True, where={"host": "node-b"}) as cluster:
            for future in [cluster.submit(work, n) for n in range(2)]:
                try:
                    future.result()
                except ModuleNotFoundError as error:
                    print(error.name, error)
    """
    write_files(tmp_path, {"job.py": job, "site-packages/only_here.py": ""})
    places = os.pathsep.join([str(HERE.parent), str(tmp_path / "site-packages")])
    done = python(tmp_path, "job.py", PYTHONPATH=places, **members.variables)
    assert done.stdout == "only_here No module named 'only_here' (on node node-b; install the package there)\n" * 2


def test_code_gets_a_minimal_environment(remote):
    names = ["PATH", "NODE_SECRET", "PYTHONPATH", "IGNAREO_JOURNAL"]
    assert list(remote.map(os.getenv, names, timeout=WAIT_S)) == [os.environ["PATH"], None, None, None]


def test_a_retry_has_the_code(members, remote, tmp_path):
    assert isinstance(remote.submit(calls.touch, tmp_path / "new" / "file").exception(WAIT_S), FileNotFoundError)
    remote.shutdown()
    (tmp_path / "new").mkdir()
    members.command("retry", members.newest_batch(), "--yes")
    assert (tmp_path / "new" / "file").exists()


def test_why_and_the_log_show_the_traceback_and_output_of_each_task(members, remote):
    futures = [remote.submit(calls.complain, item) for item in ("tea", "cake")]
    remote.shutdown()
    assert all(isinstance(future.exception(), calls.SoldOut) for future in futures)
    batch = members.newest_batch()
    for index, (item, other) in enumerate([("tea", "cake"), ("cake", "tea")]):
        shown = members.command("why", batch, str(index))
        for part in ("Traceback (most recent call last)", 'File "calls.py"', f"Last output:\nlooking for {item}\n"):
            assert part in shown
        assert other not in shown
        expected = {"batch": batch, "task": str(index), "line": f"looking for {item}"}.items()
        until(lambda expected=expected: any(expected <= one.items() for one in members.events("node-a", "worker_says")))


def test_a_positional_password_is_masked(members, remote):
    assert remote.submit(calls.login, "ann", "s3cret").result(WAIT_S) == 9
    shown = json.dumps(members.get(f"/batches/{members.newest_batch()}/tasks/0"))
    assert ('"ann"' in shown, "s3cret" in shown) == (True, False)


def test_shipped_values_are_not_shown_and_a_node_keeps_its_variables(members, tmp_path):
    job = """
    import json, os
    from ignareo import Cluster

    KEY = json.api_key = os.environ["SHOP_KEY"]

    def fail():
        raise ValueError(len(phrase))

    if __name__ == "__main__":
        phrase = "open" + "sesame"
        with Cluster(ship=True, where={"host": "node-b"}, initializer=len, initargs=[phrase]) as cluster:
            print(cluster.submit(lambda: json.api_key).result(), cluster.submit(lambda: KEY).result())
            print(cluster.submit(fail).exception())
    """
    write_files(tmp_path, {"job.py": job})
    done = python(tmp_path, "job.py", SHOP_KEY="the client's", **members.variables)
    assert done.stdout == "key of node-b key of node-b\n10\n"
    batch = members.newest_batch()
    task = members.get(f"/batches/{batch}/tasks/2")
    shown = [json.dumps(task), members.command("why", batch, "2"), members.command("results", batch)]
    shown += [log.read_text() for log in members.directory.glob("*.log")]
    forms = ["opensesame", *(base64.b64encode(b"opensesame"[start : start + 6]).decode() for start in range(3))]
    assert [form for form in forms if form in "".join(shown)] == []
    with pytest.raises(ClusterError):
        members.get(f"/batches/{batch}/code/{task['task']['args']['code']}")


def test_the_last_words_of_a_crash_are_kept(members, remote):
    assert remote.submit(calls.crash, "out of tea").exception(WAIT_S)
    assert "Last output:\nout of tea\n" in members.command("why", members.newest_batch(), "0")


def test_code_waits_for_a_node_with_python_and_outlasts_the_coordinator(program, tmp_path):
    job = """
    import os
    from ignareo import Cluster

    def work():
        return "kept"

    if __name__ == "__main__":
        cluster = Cluster(ship=True)
        cluster.submit(work)
        cluster.submit("echo", 1).result()
        os._exit(0)
    """
    write_files(tmp_path / "client", {"job.py": job})
    with Members(tmp_path) as members:
        members.start_coordinator("boss-1")
        members.start_node("node-plain", runs_python=False)
        python(tmp_path / "client", "job.py", **members.variables)
        batch = members.newest_batch()
        until(lambda: members.get(f"/batches/{batch}").get("missing_task_types") == ["python.call"])
        members.kill("boss-1")
        members.start_coordinator("boss-2")
        members.start_node("node-python")
        result = until(lambda: members.get(f"/batches/{batch}/tasks/0").get("result"))
        assert (result["value"], result["node"]) == ("kept", "node-python"), json.dumps(result)
        assert members.events("node-plain", "code_received") == []


def test_a_node_without_credentials_refuses_the_flag(program):
    command = [program, "node", "--python", "--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"]
    done = subprocess.run(command, env=environment(), capture_output=True, text=True, timeout=WAIT_S, check=False)
    assert (done.returncode, "add --secure DIR" in done.stderr) == (2, True)


def test_an_unauthenticated_coordinator_takes_no_code(url):
    with pytest.raises(ClusterError, match="Start it with --secure"), Cluster(url, ship=True) as cluster:
        cluster.submit(calls.multiply, 2).result(WAIT_S)
