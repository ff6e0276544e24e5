"""Python functions as tasks of an Ignareo cluster, in the style of concurrent.futures.

    from ignareo import Cluster, task

    @task
    def square(x):
        return x * x

    if __name__ == "__main__":
        with Cluster() as cluster:
            print(list(cluster.map(square, range(10))))

`python3 -m ignareo up FILE.py` starts a cluster on this machine that knows the file's tasks.
"""

from ignareo.adding import AddedResult, add
from ignareo.cluster import Cluster
from ignareo.errors import ClusterError, TaskError, UnknownOutcome, Unreachable
from ignareo.tasks import task

__all__ = ["AddedResult", "Cluster", "ClusterError", "TaskError", "UnknownOutcome", "Unreachable", "add", "task"]
__version__ = "0.1.0"
