"""Finds the program `ignareo`."""

from __future__ import annotations

import os
import shutil
import sysconfig

from ignareo.errors import ClusterError


def find_program() -> str:
    """The one that the environment names, that pip has installed with this package, or that is in PATH."""
    given = os.environ.get("IGNAREO")
    installed = [sysconfig.get_path("scripts"), sysconfig.get_path("scripts", "posix_user")]
    program = shutil.which(given) if given else shutil.which("ignareo", path=os.pathsep.join(installed))
    program = program or (None if given else shutil.which("ignareo"))
    if program is None:
        where = f"IGNAREO={given} not found" if given else "it is not in PATH; install the wheel, which has it"
        raise ClusterError(f"the program `ignareo` is needed: {where}, or set IGNAREO=/path/to/ignareo")
    return program


def program_environment() -> dict[str, str]:
    """This process's, without a worker's own variables, which the program would read as flags."""
    return {name: value for name, value in os.environ.items() if not name.startswith("IGNAREO_WORKER")}
