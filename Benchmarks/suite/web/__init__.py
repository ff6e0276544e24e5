"""The main job end to end: `ignareo up` and `ignareo submit` on a model of the web, compared with a plain Go program.

WEB=names,pages in the environment chooses scenarios (see scenarios.py), and WEB=all takes those without goals too.
SCALE=0.1 shortens the lists. PAGES=DIRECTORY names the HTML to serve (default: the system's documentation).
"""

import dataclasses
import functools
import json
import os
import subprocess
import sys

from .. import curve, workshop
from ..contest import Contest
from ..figure import Figure, Goal
from .scenarios import SCENARIOS, Scenario

UNITS = {"wall": "s", "cpu": "CPU s", "memory": "MiB", "coordinator-memory": "MiB"}


def measure(rounds: int, quiet: bool) -> list[Figure]:
    if not workshop.program("web_model") or not workshop.program("go_web"):
        raise SystemExit("web needs its model and the Go peer: run Benchmarks/setup")
    wanted = os.environ.get("WEB") or ",".join(name for name, scenario in SCENARIOS.items() if scenario.goals)
    names = list(SCENARIOS) if wanted == "all" else wanted.split(",")
    if unknown := [name for name in names if name not in SCENARIOS]:
        raise SystemExit(f"WEB has no scenario {unknown[0]}; there are {', '.join(SCENARIOS)}")
    found = []
    for name in names:
        contenders = {side: functools.partial(isolated_run, name, side) for side in SCENARIOS[name].sides}
        found += figures(f"web-{name}", SCENARIOS[name], Contest(rounds, quiet).run(contenders))
    return found


def isolated_run(name: str, side: str) -> dict[str, float]:
    """Its network has only loopback and no connections in TIME_WAIT, and all its processes end with it."""
    command = ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
    if os.geteuid() != 0:
        command.append("--map-root-user")
    command += [sys.executable, "-B", "-m", "suite.web.trial", name, side]
    environment = {**os.environ, **curve.environment(), "PYTHONPATH": os.path.join(workshop.ROOT, "Benchmarks")}
    done = subprocess.run(command, check=False, stdout=subprocess.PIPE, env=environment, timeout=900)
    if done.returncode != 0:
        raise SystemExit(f"web: {name} failed for {side}, see above (it needs root or unprivileged user namespaces)")
    return dict(json.loads(done.stdout))


def figures(bench: str, scenario: Scenario, contest: Contest) -> list[Figure]:
    found = [
        contest.figure(f"{bench}-{name}", name, unit, [scenario.goals[name]] if name in scenario.goals else [])
        for name, unit in UNITS.items()
        if name != "coordinator-memory" or name in scenario.goals
    ]
    # A median would hide a round with failures.
    failures = contest.figure(f"{bench}-failures", "failures", "URLs", [Goal(limit=0)])
    return [*found, dataclasses.replace(failures, value=failures.spread["ignareo"][1], peers={})]
