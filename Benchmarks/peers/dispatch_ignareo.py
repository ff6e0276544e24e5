"""The job of dispatch_dask.py on `Cluster.local()` with two Python processes.

dispatch_ignareo.py TASKS; prints the seconds and the CPU seconds of all processes.
"""

import os
import subprocess
import sys
import time

from ignareo import Cluster
from processor import processor_seconds  # type: ignore[import-not-found]


def echo(value: str) -> str:
    return value


def descendants(pid: int) -> list[int]:
    listed = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, check=False).stdout
    children = [int(child) for child in listed.split()]
    return [*children, *(descendant for child in children for descendant in descendants(child))]


def main() -> None:
    count, text = int(sys.argv[1]), "x" * 98
    with Cluster.local(processes=2) as cluster:
        workers: set[int] = set()
        for _ in range(100):
            workers.update(future.result() for future in [cluster.submit(os.getpid) for _ in range(100)])
            if len(workers) == 2:
                break
        pids = [os.getpid(), *descendants(os.getpid())]
        if len(workers & set(pids)) != 2:
            raise SystemExit("the CPU time would not include both workers")
        before, start = processor_seconds(pids), time.monotonic()
        values = list(cluster.map(echo, [text] * count))
        seconds, used = time.monotonic() - start, processor_seconds(pids) - before
    if values != [text] * count:
        raise SystemExit("not all tasks have their result")
    print(seconds, used)


if __name__ == "__main__":
    main()
