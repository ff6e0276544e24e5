"""The monitor of with_threads.py in a module that gevent patches."""

from gevent import monkey

monkey.patch_all()

import os
import time
from pathlib import Path

from ignareo import task


@task(name="gevent")
def monitor(directory, name):
    assert monkey.get_original("_thread", "get_native_id")() == os.getpid(), "tasks must be greenlets, not threads"
    Path(directory, f"{name}.started").touch()
    while not Path(directory, "go").exists():
        try:
            time.sleep(0.005)
        except Exception:
            continue
    Path(directory, f"{name}.ordered").touch()
    return os.getpid()
