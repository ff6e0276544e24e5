"""A script that starts a local cluster for one task.

python_start.py ignareo|dask; prints the monotonic clock at the first result.
"""

import importlib
import sys
import time


def square(x: int) -> int:
    return x * x


if __name__ == "__main__":
    if sys.argv[1] == "ignareo":
        cluster = importlib.import_module("ignareo").Cluster.local()
    else:
        cluster = importlib.import_module("distributed").Client(dashboard_address=None)
    with cluster:
        if cluster.submit(square, 3).result() != 9:
            raise SystemExit("the result is wrong")
        print(time.monotonic())
