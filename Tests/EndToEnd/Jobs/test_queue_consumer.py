"""A queue's cursor passes only the results that have reached a file, or that the command of --exec has processed."""

import contextlib
import json
import os
import pathlib
import pty
import signal
import socket
import subprocess

import pytest
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, Site, finish, ignareo, start, until
from test_full_store import status
from test_queue_cursors import unread
from test_queues import FLAGS, LARGE, Queue

CURSOR = pathlib.Path("cursor")
# Prints its process ID, and succeeds once it is released.
WAITS = "echo $$; cat > page; read line < release"


def words(main, *more):
    return ("queue", "q", "results", "--cursor", "cursor", "--coordinator", main.url, *more)


def filled(main, values):
    queue = Queue(main)
    queue.add(*({"task": "echo", "args": value} for value in values))
    until(lambda: status(main, queue.path)["ok"] == len(values))
    return queue


def values(text):
    return sorted(json.loads(line)["value"] for line in text.splitlines())


def has_ended(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].startswith("Z")
    return True


def test_a_page_is_repeated_until_its_command_succeeds(cluster):
    main = cluster()
    queue = filled(main, range(100))
    failures = {"head -n 10; exit 3": "status 3", "kill -9 $$": "signal 9", "no-such-program": "status 127"}
    for line, cause in failures.items():
        done = ignareo(*words(main, "--exec", line))
        assert (done.returncode, cause in done.stderr, CURSOR.exists()) == (1, True, False), done.stderr
        assert list(unread(queue).values()) == [100]
    done = ignareo(*words(main, "--exec", "cat; echo $MARK >&2"), env={"MARK": "ran"})
    assert (done.returncode, values(done.stdout), done.stderr) == (0, list(range(100)), "ran\n")
    assert list(unread(queue).values()) == [0]
    assert ignareo(*words(main, "--exec", "false")).returncode == 0


def test_a_command_gets_whole_pages_and_need_not_read_them(cluster):
    main = cluster()
    texts = [f"{number:04}{'é' * 1_000}" for number in range(1_000)]
    filled(main, texts)
    done = ignareo(*words(main, "--exec", "test -f /dev/stdin && echo run"))
    assert (done.returncode, done.stdout.count("run") > 2) == (0, True), done.stderr
    CURSOR.unlink()
    done = ignareo(*words(main, "--exec", "cat > page; test -e first || { touch first; cat page; exit; }; exit 1"))
    assert (done.returncode, 0 < len(values(done.stdout)) < len(texts)) == (1, True)
    assert values(done.stdout + ignareo(*words(main, "--exec", "cat")).stdout) == texts


def test_an_empty_page_frees_a_segment_without_the_command(cluster):
    main = cluster(coordinator_flags=FLAGS)
    queue = Queue(main, hold=True)
    queue.add(LARGE)
    until(lambda: status(main, queue.path)["ok"] == 1)
    assert len(ignareo(*words(main, "--exec", "cat")).stdout.splitlines()) == 1
    queue.add({"task": "never"})
    queue.settle()
    assert status(main, queue.path)["unacknowledged_bytes"] > len(LARGE["args"])
    assert ignareo(*words(main, "--exec", "false")).returncode == 0
    assert status(main, queue.path)["unacknowledged_bytes"] < len(LARGE["args"])


@pytest.fixture
def running(cluster):
    """A follower whose command has begun a page, its queue, and the command's process ID."""
    queue = filled(cluster(), [1, 2])
    os.mkfifo("release")
    consumer = start(*words(queue.main, "--follow", "--exec", WAITS))
    yield consumer, queue, int(consumer.stdout.readline())
    consumer.kill()


@pytest.mark.parametrize(
    ("number", "release", "code"), [("SIGTERM", "\n", 0), ("SIGINT", "\n", 130), ("SIGTERM", "", 1)]
)
def test_a_signal_lets_the_command_finish(running, number, release, code):
    consumer, queue, _ = running
    consumer.send_signal(signal.Signals[number])
    assert "waiting for the command" in consumer.stderr.readline()
    consumer.terminate()
    pathlib.Path("release").write_text(release)
    assert finish(consumer).returncode == code
    assert (CURSOR.exists(), list(unread(queue).values())) == ((True, [0]) if release else (False, [2]))


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_the_command_does_not_outlive_the_consumer(running, number):
    consumer, _, pid = running
    consumer.terminate()
    consumer.stderr.readline()
    consumer.send_signal(number)
    assert (finish(consumer).returncode != 0, CURSOR.exists()) == (True, False)
    until(lambda: has_ended(pid))


def test_a_frozen_coordinator_does_not_delay_the_end(running):
    consumer, queue, _ = running
    queue.main.coordinator.send_signal(signal.SIGSTOP)
    consumer.terminate()
    consumer.stderr.readline()
    pathlib.Path("release").write_text("\n")
    # A request's own timeout is a minute.
    assert (consumer.wait(40), CURSOR.exists()) == (0, True)


@pytest.mark.parametrize("code", [0, 1])
def test_what_a_command_leaves_running_is_stopped_only_after_a_failure(cluster, code):
    main = cluster()
    filled(main, [1])
    os.mkfifo("release")
    consumer = start(*words(main, "--exec", f"(read line < release; echo finished) & echo $!; exit {code}"))
    pid = int(consumer.stdout.readline())
    assert consumer.wait(TIMEOUT_S) == code
    if code == 0:
        assert not has_ended(pid)
        pathlib.Path("release").write_text("\n")
    assert finish(consumer).stdout == ("" if code else "finished\n")


def test_an_idle_follower_ends_on_sigterm(running):
    consumer, queue, _ = running
    pathlib.Path("release").write_text("\n")
    until(lambda: list(unread(queue).values()) == [0])
    consumer.terminate()
    done = finish(consumer)
    assert (done.returncode, done.stderr) == (0, "")


def test_a_command_cannot_wait_for_the_terminal(cluster):
    main = cluster()
    filled(main, [1])
    ours, theirs = pty.openpty()
    with open(ours), open(theirs) as terminal:
        command = ["setsid", "--ctty", "--wait", PROGRAM, *words(main, "--exec", "read password < /dev/tty")]
        streams = {"stdin": terminal, "stdout": terminal, "stderr": subprocess.PIPE}
        done = subprocess.run(command, env=ENVIRONMENT, text=True, timeout=TIMEOUT_S, check=False, **streams)
    assert (done.returncode, "/dev/tty" in done.stderr) == (1, True)


def test_refusals_come_before_any_request():
    site = Site()
    for flags in (("--exec", "cat"), ("--exec", "", "--cursor", "cursor"), ("--exec", " ", "--cursor", "cursor")):
        done = ignareo("queue", "q", "results", "--coordinator", site.url, *flags)
        assert (done.returncode, "--exec" in done.stderr) == (2, True)
    piped = ignareo(*words(site), env={"IGNAREO_EXEC": "cat"})
    assert piped.returncode == 2
    assert all(way in piped.stderr for way in ("--exec PROGRAM", ">> FILE", "--exec cat"))
    ours, theirs = socket.socketpair()
    with ours, theirs:
        assert subprocess.call([PROGRAM, *words(site)], stdout=theirs, env=ENVIRONMENT, timeout=TIMEOUT_S) == 2
    assert (site.requests, os.listdir()) == ([], [])


def test_a_character_device_takes_results(cluster):
    queue = filled(cluster(), [1])
    command = [PROGRAM, *words(queue.main)]
    subprocess.run(command, stdout=subprocess.DEVNULL, env=ENVIRONMENT, timeout=TIMEOUT_S, check=True)
    assert list(unread(queue).values()) == [0]
