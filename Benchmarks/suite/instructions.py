"""What a task of `dispatch` takes in the coordinator and on a node, as callgrind counts: all threads, without the kernel.

One round is enough, on a machine that does nothing else. Members that have to share their cores count up to twice as
many: the size of their shards and the number of their turns go by the clock.
"""

import json
import pathlib
import re
import tempfile

from . import workshop
from .cluster import Cluster, write_tasks
from .contest import Contest
from .figure import Figure, Goal

FEW, MANY = 5_000, 45_000
MOST = {"coordinator": 36_000, "node": 33_000}


def measure(_rounds: int, quiet: bool) -> list[Figure]:
    if not workshop.program("valgrind"):
        raise SystemExit("instructions needs valgrind: run Benchmarks/setup")
    contenders = {"ignareo": (None, lambda: of_a_task(workshop.product("ignareo")))}
    contest = Contest(1, quiet).run(workshop.available(contenders))
    return [
        contest.figure(f"instructions-{role}", role, "a task", [Goal(limit=most)])
        for role, most in MOST.items()
    ]


def of_a_task(program: str) -> dict[str, float]:
    """By two runs, so that start and end do not matter."""
    few, many = of_a_run(program, FEW), of_a_run(program, MANY)
    return {role: (many[role] - few[role]) / (MANY - FEW) for role in MOST}


def of_a_run(program: str, tasks: int) -> dict[str, int]:
    with tempfile.TemporaryDirectory() as folder:
        write_tasks(f"{folder}/tasks", tasks)
        with Cluster(nodes=1, program=workshop.counted(program, folder)) as cluster:
            answer, _ = cluster.submit_file(f"{folder}/tasks", "?follow=true")
            summary = json.loads(answer.splitlines()[-1])["summary"]
            if summary["ok"] != tasks:
                raise RuntimeError(f"not all tasks have their result: {summary}")
            return {role: end(member, folder) for role, member in zip(MOST, cluster.members)}


def end(member: workshop.Process, folder: str) -> int:
    """Ends a member in good order: one that is killed leaves no count."""
    member.process.terminate()
    member.process.wait(60)
    counts = pathlib.Path(folder, str(member.process.pid)).read_text()
    return int(re.findall(r"^summary: (\d+)", counts, re.MULTILINE)[0])
