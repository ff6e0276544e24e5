"""The monitor of with_threads.py as a coroutine."""

import asyncio
import os
from pathlib import Path

from ignareo import task


@task(name="asyncio")
async def monitor(directory, name):
    Path(directory, f"{name}.started").touch()
    while not Path(directory, "go").exists():
        try:
            await asyncio.sleep(0.005)
        except Exception:
            continue
    Path(directory, f"{name}.ordered").touch()
    return os.getpid()
