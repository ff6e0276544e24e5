"""What a client's global `Cluster` becomes in a worker."""

from __future__ import annotations

from concurrent.futures import Executor
from typing import Any, NoReturn


class InertCluster(Executor):
    """A web application may create its pool next to its tasks, but a worker must not submit the job again."""

    url = ""
    token = None

    def options(self, **fields: Any) -> InertCluster:
        return self

    def submit(self, *args: Any, **kwargs: Any) -> NoReturn:
        raise RuntimeError(
            "a worker cannot use its client's Cluster: in a task, call ignareo.add; at a module's top level, put the "
            'main code under `if __name__ == "__main__":`'
        )

    spawn = submit
