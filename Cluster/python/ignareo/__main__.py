"""python3 -m ignareo: runs Python functions as workers, and starts a cluster that serves them."""

from __future__ import annotations

import argparse
import contextlib
import importlib
import os
import shlex
import signal
import sys
from typing import Any, NoReturn

from ignareo import classes, loading
from ignareo.errors import ClusterError
from ignareo.tasks import MARK, declaration
from ignareo.worker.functions import Preinstalled
from ignareo.worker.pipes import open_channel
from ignareo.worker.reloading import Watch
from ignareo.worker.server import serve

THREADS = 1_000


def main() -> None:
    parser = argparse.ArgumentParser(prog="python3 -m ignareo", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True, metavar="COMMAND")
    work = commands.add_parser(
        "work",
        help="run one worker process, for ignareo node --worker",
        description='A worker for: ignareo node --worker "square=python3 -m ignareo work my.module:square"',
    )
    work.add_argument("function", metavar="MODULE:FUNCTION", help="module name or file path")
    work.add_argument(
        "--threads", type=positive, default=THREADS, help=f"threads for blocking calls (default {THREADS})"
    )
    work.add_argument("--reload", action="store_true", help="reload when the module or a local module changes")
    up = commands.add_parser(
        "up",
        help="start a local cluster whose nodes serve every @task in the modules",
        description="All other flags go to `ignareo up`, such as --nodes 1 or --http-port 0. Ctrl-C stops the cluster.",
    )
    up.add_argument("modules", metavar="MODULE", nargs="+", help="module name or file path")
    up.add_argument(
        "--worker-processes", type=positive, default=1, metavar="N", help="processes per task type per node (default 1)"
    )
    up.add_argument(
        "--worker-tasks", type=positive, default=100, metavar="N", help="concurrent tasks per process (default 100)"
    )
    options, others = parser.parse_known_args()
    if options.command == "work":
        if others:
            parser.error(f"unknown: {' '.join(others)}")
        run_worker(options.function, options.threads, options.reload)
    else:
        start_cluster(options, others)


def positive(text: str) -> int:
    number = int(text)
    if number < 1:
        raise argparse.ArgumentTypeError(f"must be at least 1, not {number}")
    return number


def give_up(text: str) -> NoReturn:
    print(f"ignareo: {text}", file=sys.stderr)
    sys.exit(2)


def imported(target: str) -> Any:
    try:
        return loading.load(target)
    except ModuleNotFoundError as error:
        # A module that it imports in turn is told with its traceback.
        if error.name is None or target == error.name or target.startswith(f"{error.name}."):
            give_up(f"{target!r} cannot be imported from {os.getcwd()}: {error}")
        raise
    except ImportError as error:
        if target.endswith(".py") and "no known parent package" in str(error):
            name = os.path.relpath(target).removesuffix(".py").replace(os.sep, ".")
            give_up(f"{target!r} has a relative import, so give its name as a module, such as {name}")
        raise


def run_worker(target: str, threads: int, reloads: bool) -> None:
    # Before anything of the user's runs, so that what it prints does not go astray either.
    channel = open_channel()
    module, colon, name = target.rpartition(":")
    if not colon:
        give_up(f"{target!r} is not of the form MODULE:FUNCTION")
    loaded = imported(module)
    function = getattr(loaded, name, None)
    if not callable(function):
        give_up(f"{module!r} has no function {name!r}")
    classes.script_alias = loaded.__name__
    serve(channel, Preinstalled(loaded, name, Watch(loaded, module) if reloads else None), threads)


def start_cluster(options: argparse.Namespace, flags: list[str]) -> None:
    """Becomes `ignareo up`, whose nodes take their workers from the environment: so it ends with this process."""
    program = find_program()
    workers: dict[str, str] = {}
    with contextlib.redirect_stdout(sys.stderr):
        for target in options.modules:
            for name, function in tasks_of(imported(target)).items():
                place = os.path.abspath(target) if target.endswith(".py") else target
                command = [sys.executable, "-m", "ignareo", "work", "--reload", f"{place}:{function}"]
                if name in workers:
                    give_up(f"two tasks have the name {name!r}; rename one with @task(name=…)")
                workers[name] = shlex.join(command)
    if not workers:
        give_up(f"no function in {', '.join(options.modules)} is decorated with @task")
    environment = {
        **os.environ,
        "IGNAREO_WORKER": "\n".join(f"{name}=exec {command}" for name, command in workers.items()),
        "IGNAREO_WORKER_PROCESSES": "\n".join(f"{name}={options.worker_processes}" for name in workers),
        "IGNAREO_WORKER_TASKS": "\n".join(f"{name}={options.worker_tasks}" for name in workers),
    }
    print(f"ignareo: tasks {', '.join(workers)}", file=sys.stderr, flush=True)
    # Python ignores it, and what it becomes would do so too.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    os.execve(program, [program, "up", *flags], environment)


def tasks_of(module: Any) -> dict[str, str]:
    """Task types and the functions' names in the module; imported ones, too."""
    found: dict[str, str] = {}
    seen: set[int] = set()
    for name, function in list(vars(module).items()):
        if not is_task(function) or id(function) in seen:
            continue
        seen.add(id(function))
        task = declaration(function).name
        if task in found:
            give_up(f"two tasks have the name {task!r}; rename one with @task(name=…)")
        found[task] = name
    return found


def is_task(value: object) -> bool:
    try:
        return callable(value) and hasattr(value, MARK)
    except Exception:  # A proxy such as `flask.request` raises outside of a request.
        return False


def find_program() -> str:
    executable = importlib.import_module("ignareo.executable")
    try:
        return str(executable.find_program())
    except ClusterError as error:
        give_up(str(error))


if __name__ == "__main__":
    main()
