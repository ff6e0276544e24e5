"""scenario.py ENGINE shipped|preinstalled DIRECTORY: one monitor times out and one is killed, while three keep running.

It is a program of its own because gevent patches the whole process.
"""

import importlib
import itertools
import json
import sys
import time
from pathlib import Path

import ignareo


def main(engine, mode, directory):
    monitor = importlib.import_module(f"with_{engine}").monitor

    def started(cluster, name):
        handle = cluster.spawn(monitor, directory, name)
        while not Path(directory, f"{name}.started").exists() and not handle.ready():
            time.sleep(0.005)
        return handle

    with ignareo.Cluster(ship=mode == "shipped") as cluster:
        others = [started(cluster, f"other{n}") for n in range(3)]
        killed = started(cluster, "killed")
        killed.kill()
        # On a busy machine, a short timeout may expire before the function starts.
        for doublings in itertools.count():
            late = started(cluster.options(timeout_s=0.1 * 2**doublings), "late")
            late.join()
            if Path(directory, "late.started").exists():
                break
        ended_early = ignareo.joinall(others, timeout=0)
        Path(directory, "go").touch()
        ignareo.joinall(others, raise_error=True)
        after = cluster.spawn(monitor, directory, "after").get()
    report = {
        "killed": type(killed.exception).__name__,
        "late": late.exception.code,
        "shows_where": "in monitor" in str(late.exception.__cause__),
        "ended_early": len(ended_early),
        # A slow thread may get its process retired.
        "kept_process": engine == "threads" or {handle.value for handle in others} == {after},
    }
    print(json.dumps(report))


if __name__ == "__main__":
    main(*sys.argv[1:])
