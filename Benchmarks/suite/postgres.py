"""A throwaway PostgreSQL server from Debian, with its default settings."""

import contextlib
import glob
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from . import workshop


def programs() -> Path | None:
    """The directory of the newest installed version."""
    installed = sorted(glob.glob("/usr/lib/postgresql/*/bin/pg_ctl"))
    return Path(installed[-1]).parent if installed else None


@contextlib.contextmanager
def database(programs: Path) -> Iterator[str]:
    """Yields the URL of a new server."""
    # Unlike the project's directory, /var/tmp is open to the user postgres; unlike /tmp, it is never in memory.
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        user = "postgres" if os.geteuid() == 0 else None
        if user:
            shutil.chown(directory, user)

        def run(program: str, *arguments: str) -> None:
            command = [str(programs / program), "-D", "data", *arguments]
            subprocess.run(command, check=True, cwd=directory, user=user, stdout=subprocess.DEVNULL, timeout=120)

        port = workshop.free_port()
        run("initdb", "--auth=trust", "--username=postgres")
        run("pg_ctl", "start", "--wait", "--log=log", "-o", f"-p {port} -k {directory}")
        try:
            yield f"postgres://postgres@127.0.0.1:{port}/postgres"
        finally:
            run("pg_ctl", "stop", "--wait", "--mode=immediate")
