"""One job on `Cluster.local()`, in the calling process or in one worker process.

python_in_process.py PROCESSES map|submit|threads|gevent COUNT URL
"""

import sys

if __name__ == "__main__" and sys.argv[2] == "gevent":
    from gevent import monkey

    monkey.patch_all()

import requests
from ignareo import Cluster

SESSIONS = 50
REQUESTS_PER_SESSION = 5


def len_of(text: str) -> int:
    return len(text)


def visit(url: str) -> int:
    with requests.Session() as session:
        return sum(session.get(url, timeout=120).ok for _ in range(REQUESTS_PER_SESSION))


def main(processes: int, job: str, count: int, url: str) -> None:
    """The tasks of `map` and `submit` do nothing, and the others send requests."""
    is_empty = job in ("map", "submit")
    function, expected = (len_of, len(url)) if is_empty else (visit, REQUESTS_PER_SESSION)
    with Cluster.local(None if is_empty else SESSIONS, processes=processes) as cluster:
        if job == "submit":
            values = [future.result() for future in [cluster.submit(function, url) for _ in range(count)]]
        else:
            values = list(cluster.map(function, [url] * count))
    if values != [expected] * count:
        raise SystemExit("not all tasks have their result")


if __name__ == "__main__":
    main(int(sys.argv[1]), sys.argv[2], int(sys.argv[3]), sys.argv[4])
