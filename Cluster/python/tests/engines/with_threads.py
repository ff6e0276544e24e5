"""A monitor that polls until the file `go` exists, and then orders."""

import os
import time
from pathlib import Path

from ignareo import task


@task(name="threads")
def monitor(directory, name, pause=0.005):
    Path(directory, f"{name}.started").touch()
    while not Path(directory, "go").exists():
        try:
            time.sleep(pause)
        except Exception:  # As careless polling loops do.
            continue
    Path(directory, f"{name}.ordered").touch()
    return os.getpid()
