"""Concurrent sessions of `requests`, in plain gevent or as Ignareo's tasks.

python_sessions.py gevent|ignareo SESSIONS REQUESTS URL
"""

from gevent import monkey

monkey.patch_all()

import sys

import gevent
import requests


def visit(url: str, count: int) -> int:
    with requests.Session() as session:
        return sum(len(session.get(url, timeout=120).content) for _ in range(count))


def main(runner: str, sessions: int, count: int, url: str) -> None:
    if runner == "gevent":
        jobs = gevent.joinall([gevent.spawn(visit, url, count) for _ in range(sessions)], raise_error=True)
    else:
        import ignareo  # noqa: PLC0415 (plain gevent must not pay for it)

        with ignareo.Cluster.local(processes=2) as cluster:
            jobs = ignareo.joinall([cluster.spawn(visit, url, count) for _ in range(sessions)], raise_error=True)
    print(sum(job.value for job in jobs))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.argv[4])
