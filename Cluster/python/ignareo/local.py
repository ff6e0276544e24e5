"""A private cluster on this machine, which ends with the program that has started it."""

from __future__ import annotations

import codecs
import contextlib
import json
import math
import os
import select
import subprocess
import sys
import threading
from collections.abc import Callable
from typing import TextIO

from ignareo import resources
from ignareo.errors import ClusterError
from ignareo.executable import find_program, program_environment

START_S = 30.0
STOP_S = 15.0
TASKS_PER_PROCESS = 10_000

running: set[LocalCluster] = set()
"""Guarded by: the GIL."""


class Relay:
    """Copies what workers write into a pipe to one of this program's streams, which a notebook may have replaced."""

    def __init__(self, stream: Callable[[], TextIO]) -> None:
        self._reading, self._writing = os.pipe()
        self.path = f"/proc/{os.getpid()}/fd/{self._writing}"
        self._thread = threading.Thread(target=self._copy, args=(stream,), name="ignareo-output", daemon=True)
        self._thread.start()

    def _copy(self, stream: Callable[[], TextIO]) -> None:
        decoder = codecs.getincrementaldecoder("utf-8")("replace")
        poll = select.poll()
        poll.register(self._reading, select.POLLIN)
        # gevent patches the poll, but not the read.
        while poll.poll() and (data := os.read(self._reading, 1 << 16)):
            with contextlib.suppress(OSError, ValueError):  # The stream is closed; workers must not block for that.
                stream().write(decoder.decode(data))
        os.close(self._reading)

    def close(self) -> None:
        os.close(self._writing)

    def wait(self) -> None:
        self._thread.join(1)


class LocalCluster:
    """The process `ignareo local`. It ends when its standard input does, so also when this program is killed.

    Guarded by: the thread that removes it from `running` stops it.
    """

    def __init__(self, processes: int | None, max_workers: int | None) -> None:
        self.on_end: Callable[[], object] = lambda: None
        """Called when the process has ended."""
        if processes == 0:
            # The stubs that stand for this process.
            processes = math.ceil((max_workers or 1) / TASKS_PER_PROCESS)
        command = [find_program(), "local", f"--python-interpreter={sys.executable}"]
        if processes is not None:
            command.append(f"--python-processes={processes}")
        if max_workers is not None:
            command.append(f"--python-tasks={min(max_workers, TASKS_PER_PROCESS)}")
            # Otherwise the node's default applies, which fits its memory.
            if max_workers > TASKS_PER_PROCESS:
                command.append(f"--capacity={max_workers}")
        self._relays = [Relay(lambda: sys.stdout), Relay(lambda: sys.stderr)]
        environment = program_environment()
        environment["IGNAREO_PYTHON_OUTPUT"] = os.pathsep.join(relay.path for relay in self._relays)
        # In its own session, so that Ctrl-C reaches only this program, which then cancels its tasks.
        pipe = subprocess.PIPE
        try:
            self._process = subprocess.Popen(
                command, stdin=pipe, stdout=pipe, bufsize=0, env=environment, start_new_session=True
            )
        except BaseException:
            self._close_relays()
            raise
        running.add(self)
        try:
            ready = self._read_ready_line(command[0])
        except BaseException:
            self.stop()
            raise
        self.url, self.token = ready["coordinator"], ready["token"]

    def _read_ready_line(self, program: str) -> dict[str, str]:
        assert self._process.stdout is not None
        with self._process.stdout as output:
            poll = select.poll()
            poll.register(output, select.POLLIN)
            line = os.read(output.fileno(), 4096) if poll.poll(START_S * 1000) else b""
        if not line:
            raise ClusterError(f"`{program} local` did not start; see its message above, and check its version")
        ready: dict[str, str] = json.loads(line)
        return ready

    def stop(self) -> None:
        if self._close_input():
            self._wait()
            if not running:
                resources.restore_files()

    def release(self) -> None:
        """`stop` without waiting."""
        if self._close_input():
            with contextlib.suppress(RuntimeError):  # The interpreter is exiting.
                threading.Thread(target=self._wait, name="ignareo-local", daemon=True).start()

    def disown(self) -> None:
        """A forked child must not keep the cluster alive after its parent."""
        if self._close_input():
            self._close_relays()

    def _close_input(self) -> bool:
        """Lets the process end. False if that has been done."""
        try:
            running.remove(self)
        except KeyError:
            return False
        assert self._process.stdin is not None
        self._process.stdin.close()
        return True

    def _wait(self) -> None:
        try:
            self._process.wait(STOP_S)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        # Only now, because a worker that starts opens them by their numbers.
        self._close_relays()
        for relay in self._relays:
            relay.wait()
        self.on_end()

    def _close_relays(self) -> None:
        for relay in self._relays:
            relay.close()


def _disown_all() -> None:
    for cluster in list(running):
        cluster.disown()


os.register_at_fork(after_in_child=_disown_all)
