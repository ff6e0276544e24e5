"""A coordinator tells its data directory from a copy of it, without the help of a node."""

import json
import pathlib
import signal
import subprocess

import pytest
from harness import PROGRAM, TIMEOUT_S, Site, until
from test_dead_letters import command
from test_full_store import post, status

USE_UP_INODES = "for n in $(seq 40); do touch disk/ballast$n || break; done"


def submit_orders(main, site):
    tasks = [{"task": "http", "args": {"url": f"{site.url}/{number}", "method": "POST"}} for number in range(5)]
    return post(main, "/batches", {"tasks": tasks})[1]["id"]


def finish_on_a_new_node(main, batch):
    node, _ = main.member("node", "--join", main.gossip)
    until(lambda: status(main, f"/batches/{batch}")["state"] == "done")
    node.kill()
    return status(main, f"/batches/{batch}")


def restart(main, meanwhile):
    main.coordinator.kill()
    main.coordinator.wait()
    subprocess.run(meanwhile, shell=True, check=True)
    main.restart_coordinator()


def on_a_small_disk(main, host, processes):
    """Stops the coordinator, and returns a function that starts one on a disk with few inodes."""
    main.coordinator.kill()
    host.shell("mkdir disk; mount -t tmpfs -o size=1g,nr_inodes=40 tmpfs disk")
    addresses = "--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"

    def start():
        words = [*host.enter, PROGRAM, "coordinator", "--data", "disk/data", "--drain-timeout", "0.01", *addresses]
        process, line = processes.start(words, stderr=subprocess.DEVNULL)
        main.url, main.gossip = f"http://{json.loads(line)['http']}", json.loads(line)["gossip"]
        return process

    return start


def wait_for_doubt(main, batch):
    until(lambda: status(main, f"/batches/{batch}").get("in_doubt") == "restored")


@pytest.mark.parametrize("put_back", ["rm -r data; cp -a copy data", "rm -r data; mv copy data", "cp -a copy/. data"])
def test_a_copy_that_is_put_back_repeats_no_order(cluster, put_back):
    main, site = cluster(nodes=0), Site()
    batch = submit_orders(main, site)
    restart(main, "cp -a data copy")
    assert finish_on_a_new_node(main, batch)["ok"] == 5
    restart(main, f"rm data/batches/*/ended; {put_back}")
    wait_for_doubt(main, batch)
    main.restart_coordinator()
    wait_for_doubt(main, batch)
    command(main, "resume", batch)
    assert (finish_on_a_new_node(main, batch)["unknown"], len(site.requests)) == (5, 5)


@pytest.mark.parametrize("tool", ["cp -a", "rsync -a --delete", "rsync -a --inplace"])
def test_a_copy_of_a_running_coordinator_repeats_no_order_after_a_crash(cluster, tool):
    main, site = cluster(nodes=0), Site()
    batch = submit_orders(main, site)
    subprocess.run(f"{tool} data/. copy", shell=True, check=True)
    assert finish_on_a_new_node(main, batch)["ok"] == 5
    restart(main, f"rm data/batches/*/ended; {tool} copy/. data")
    wait_for_doubt(main, batch)
    command(main, "resume", batch)
    assert (finish_on_a_new_node(main, batch)["unknown"], len(site.requests)) == (5, 5)


def test_a_slow_copy_that_reaches_the_stamps_after_the_last_commit_is_recognized(cluster):
    main, site, live = cluster(nodes=0), Site(), pathlib.Path("data/live/stamp")
    batch = submit_orders(main, site)
    subprocess.run("mkdir copy; cp -a data/batches copy", shell=True, check=True)
    assert finish_on_a_new_node(main, batch)["ok"] == 5
    before = live.stat().st_mtime_ns
    subprocess.run("cp -a data/stamp data/live copy", shell=True, check=True)
    until(lambda: live.stat().st_mtime_ns != before)
    restart(main, "rm data/batches/*/ended; cp -a copy/. data")
    wait_for_doubt(main, batch)


@pytest.mark.parametrize("tool", ["cp -a", "cp -r", "rsync -a --delete", "rsync -a --inplace"])
@pytest.mark.parametrize("ending", ["still runs", "was purged"])
def test_a_slow_copy_that_reaches_the_stamps_after_a_crash_repeats_no_order(cluster, tool, ending):
    main, site = cluster(nodes=0), Site()
    batch = submit_orders(main, site)
    subprocess.run("mkdir copy; cp -a data/batches copy", shell=True, check=True)
    assert finish_on_a_new_node(main, batch)["ok"] == 5
    if ending == "was purged":
        command(main, "purge", batch)
    restart(main, f"rm -f data/batches/*/ended; rsync -a --exclude batches data/ copy; {tool} copy/. data")
    wait_for_doubt(main, batch)
    command(main, "resume", batch)
    assert (finish_on_a_new_node(main, batch)["unknown"], len(site.requests)) == (5, 5)


def test_data_that_lacks_a_retry_is_in_doubt_but_other_batches_may_be_deleted(cluster):
    main, site = cluster(nodes=0), Site(lambda request: (422, {}))
    failed = submit_orders(main, site)
    finish_on_a_new_node(main, failed)
    batch, retry = submit_orders(main, site), f"/batches/{failed}/retry?new=false"
    purged = post(main, retry, {})[1]["id"]
    command(main, "cancel", purged)
    until(lambda: pathlib.Path("data/batches", purged, "ended").exists())
    command(main, "purge", purged)
    restart(main, f"rm -r data/batches/{submit_orders(main, site)}")
    assert "in_doubt" not in status(main, f"/batches/{batch}")
    restart(main, f"rm -r data/batches/{post(main, retry, {})[1]['id']}")
    wait_for_doubt(main, batch)


def test_nothing_is_sent_while_a_stamp_that_was_copied_cannot_be_replaced(cluster, processes):
    main, site, host = cluster(nodes=0), Site(), processes.machine()
    on_a_small_disk(main, host, processes)()
    batch = submit_orders(main, site)
    host.shell(f"{USE_UP_INODES}; cat disk/data/live/stamp")
    main.member("node", "--join", main.gossip)
    until(lambda: main.call("/readyz")[0] == 503 and "full" in main.call("/readyz")[1])
    assert not site.requests
    host.shell("rm disk/ballast*")
    until(lambda: status(main, f"/batches/{batch}")["state"] == "done")
    assert (status(main, f"/batches/{batch}")["ok"], len(site.requests)) == (5, 5)


def test_the_stamp_is_renewed_during_a_run_and_at_its_end(cluster):
    stamp = pathlib.Path("data/stamp")
    cluster(nodes=0, coordinator_flags=("--keep", "1s"))
    first = stamp.read_text()
    until(lambda: stamp.read_text() != first)

    main, stamp = cluster(nodes=0, coordinator_flags=("--journal", "files", "--data", "b")), pathlib.Path("b/stamp")
    first = stamp.read_text()
    main.coordinator.terminate()
    main.coordinator.wait(TIMEOUT_S)
    assert stamp.read_text() not in (first, "")


def test_data_that_was_moved_to_another_disk_continues_as_its_message_says(cluster):
    main, site = cluster(nodes=0), Site()
    batch = submit_orders(main, site)
    restart(main, "mv data old; mkdir data; tar -C old -c . | tar -C data -x")
    wait_for_doubt(main, batch)
    assert f"`ignareo resume {batch} --resend` repeats nothing" in status(main, f"/batches/{batch}")["stop_reason"]
    command(main, "resume", batch, "--resend")
    assert (finish_on_a_new_node(main, batch)["ok"], len(site.requests)) == (5, 5)


@pytest.mark.parametrize("move", ["mv data old; mv old data", "rm data/stamp; mv data old; cp -a old data"])
def test_data_that_was_renamed_or_has_no_stamp_is_not_in_doubt(cluster, move):
    main, site = cluster(nodes=0), Site()
    batch = submit_orders(main, site)
    restart(main, f"chown -R $(id -u) data; {move}")
    assert finish_on_a_new_node(main, batch)["ok"] == 5


def test_twenty_restarts_leave_nothing_in_doubt(cluster, processes):
    main, site, host = cluster(nodes=0), Site(), processes.machine()
    start = on_a_small_disk(main, host, processes)
    coordinator, stamps = start(), set()
    batch = submit_orders(main, site)
    for number in range(20):
        coordinator.send_signal(signal.SIGKILL if number % 2 else signal.SIGTERM)
        coordinator.wait(TIMEOUT_S)
        host.shell(USE_UP_INODES if number == 9 else "rm -f disk/ball*")
        coordinator = start()
        stamps.add(host.shell("cat disk/data/stamp"))
        assert "in_doubt" not in status(main, f"/batches/{batch}")
    assert (len(stamps), finish_on_a_new_node(main, batch)["ok"], len(site.requests)) == (19, 5, 5)
