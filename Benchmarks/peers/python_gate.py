"""GET requests with `requests.Session` or `ignareo.Session`, from a script or from tasks.

python_gate.py requests|ignareo script|threads|gevent|thread-tasks|gevent-tasks SESSIONS REQUESTS URL
"""

import sys

if __name__ == "__main__" and "gevent" in sys.argv[2]:
    from gevent import monkey

    monkey.patch_all()

import importlib
from concurrent.futures import Executor, ThreadPoolExecutor
from functools import partial


def visit(library: str, count: int, url: str) -> int:
    with importlib.import_module(library).Session() as session:
        return sum(len(session.get(url, timeout=120).content) for _ in range(count))


def main(library: str, place: str, sessions: int, count: int, url: str) -> None:
    if place == "script":
        return print(visit(library, sessions * count, url))
    # Under gevent, the pool's threads are greenlets.
    pool: Executor = (
        importlib.import_module("ignareo").Cluster.local(sessions, processes=1)
        if place.endswith("tasks")
        else ThreadPoolExecutor(sessions)
    )
    with pool:
        return print(sum(pool.map(partial(visit, library, count), [url] * sessions)))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4]), sys.argv[5])
