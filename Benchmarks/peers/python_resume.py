"""A resumable `map` over a generator of rows. It prints its peak RSS in MiB, and the number of calls.

python_resume.py DIRECTORY COUNT
"""

import itertools
import resource
import sys

from ignareo import Cluster

calls = itertools.count()


def order(row: dict[str, str]) -> dict[str, str]:
    next(calls)
    return {"order": row["sku"], "status": "accepted"}


def main(directory: str, count: int) -> None:
    rows = ({"sku": f"sku-{number}", "customer": f"customer-{number % 997}"} for number in range(count))
    with Cluster.local(processes=0) as cluster:
        results = cluster.map(order, rows, resume=directory)
        if sum(result["order"] == f"sku-{number}" for number, result in enumerate(results)) != count:
            raise SystemExit("not all rows have their result")
    print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024, next(calls))


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
