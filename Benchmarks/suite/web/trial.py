"""One side's run of one scenario, as the first process of new namespaces: trial SCENARIO SIDE.

Prints its measurements as JSON, and the details to standard error.
"""

import collections
import contextlib
import json
import os
import random
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from subprocess import PIPE
from typing import Any

from peers.processor import processor_seconds

from .. import workshop
from .scenarios import POLITE, SCENARIOS, Scenario

PROXY = "http://127.0.0.1:3128"
FAILS_BY_DESIGN = re.compile("//mute|//gone|hang=|/refused")
URLS, RESULTS, LOG = Path("urls.txt"), Path("results.ndjson"), Path("log")


@dataclass
class Usage:
    """CPU seconds and peak resident MiB are by role."""

    wall: float
    cpu: dict[str, float] = field(default_factory=lambda: collections.defaultdict(float))
    memory: dict[str, float] = field(default_factory=lambda: collections.defaultdict(float))


@contextlib.contextmanager
def started(*command: str, **options: Any) -> Iterator[subprocess.Popen[str]]:
    with subprocess.Popen(command, text=True, **options) as process:
        try:
            yield process
        finally:
            process.terminate()


def first_line(process: subprocess.Popen[str]) -> str:
    if process.stdout and (line := process.stdout.readline()):
        return str(line)
    sys.exit(f"{process.args!r} did not start\n{LOG.read_text() if LOG.exists() else ''}")


def watch(main: int, roles: dict[int, str], cutoff: int) -> Usage:
    """Until the process `main` ends. It is not reaped, so that its CPU time can still be read."""
    start, peaks = time.monotonic(), {}
    while time.monotonic() - start < cutoff and not os.waitid(os.P_PID, main, os.WEXITED | os.WNOHANG | os.WNOWAIT):
        for pid in roles:
            if peak := re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text()):
                peaks[pid] = int(peak[1]) / 1024
        time.sleep(0.1)
    usage = Usage(time.monotonic() - start)
    for pid, role in roles.items():
        usage.cpu[role] += processor_seconds([pid])
        usage.memory[role] += peaks.get(pid, 0)
    return usage


def ignareo(scenario: Scenario) -> Usage:
    program = workshop.product("ignareo")
    options = ({"http_version": "2"} if scenario.http2 else {}) | ({"proxy": PROXY} if scenario.proxy else {})
    flags = ["--output", str(RESULTS)] + (["--limit", scenario.limit] if scenario.limit else [])
    if options or scenario.timeout != Scenario.timeout:
        task = {"task": "http", "id": "{{url}}", "args": {"url": "{{url}}"} | options, "timeout_s": scenario.timeout}
        flags += ["--template", json.dumps(task)]
    command = ["prlimit", f"--nofile={scenario.descriptors}", program, "up"]
    with LOG.open("w") as log, started(*command, stdout=PIPE, stderr=log) as up:
        roles = {child["pid"]: child["role"] for child in json.loads(first_line(up))["children"]}
        with started(program, "submit", str(URLS), *flags, stdout=log, stderr=log) as submit:
            return watch(submit.pid, roles | {up.pid: "up", submit.pid: "submit"}, scenario.cutoff)


def go(scenario: Scenario) -> Usage:
    command = ["prlimit", f"--nofile={scenario.descriptors}", workshop.program("go_web")]
    command += [f"-workers={scenario.go_concurrency}", f"-timeout={scenario.timeout}s"]
    command += [f"-polite={scenario.limit == POLITE}", f"-h2={scenario.http2}"]
    environment = os.environ | ({"HTTP_PROXY": PROXY, "HTTPS_PROXY": PROXY} if scenario.proxy else {})
    with (
        URLS.open() as urls,
        RESULTS.open("w") as results,
        started(*command, stdin=urls, stdout=results, env=environment) as peer,
    ):
        return watch(peer.pid, {peer.pid: "go"}, scenario.cutoff)


def failures(expected: int) -> collections.Counter[str]:
    """Those that the model did not cause, by message."""
    found = collections.Counter({"no result": expected})
    with contextlib.suppress(FileNotFoundError), RESULTS.open("rb") as lines:
        for result in (json.loads(line) for line in lines if line.endswith(b"\n")):
            found["no result"] -= 1
            if result["status"] != "ok" and not FAILS_BY_DESIGN.search(result["id"]):
                message = result.get("error", {}).get("message", result["status"])
                found[re.sub(r"\S*(web\.test|127\.\d+\.)\S*", "HOST", message)] += 1
    return +found


def html_files() -> list[str]:
    directory = Path(os.environ.get("PAGES", "/usr/share/doc")).resolve()
    files = sorted(
        file for file in directory.rglob("*.html") if file.is_file() and 50e3 <= file.stat().st_size <= 200e3
    )
    if not files:
        sys.exit(f"no HTML files of 50 to 200 KB in {directory}: set PAGES to a directory that has some")
    return [str(file) for file in files[:100]]


def prepare() -> None:
    """Points name resolution and certificate verification at the model."""
    subprocess.run([workshop.program("ip"), "link", "set", "lo", "up"], check=True)
    Path("/proc/sys/net/core/somaxconn").write_text("65535")
    for name, text in {"resolv.conf": "nameserver 127.0.0.53\n", "nsswitch.conf": "hosts: files dns\n"}.items():
        Path(name).write_text(text)
        subprocess.run(["mount", "--bind", name, f"/etc/{name}"], check=True)
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem"
    workshop.output([*command.split(), "-subj", "/CN=web", "-addext", "subjectAltName=DNS:*.web.test"])
    os.environ["SSL_CERT_FILE"] = os.path.abspath("cert.pem")
    for name in [name for name in os.environ if name.lower().endswith("_proxy") or name == "IGNAREO_COORDINATOR"]:
        del os.environ[name]


def main(name: str, side: str) -> None:
    if os.getpid() != 1:
        sys.exit("this mounts over /etc/resolv.conf and needs its own namespaces: use Benchmarks/run web")
    scenario = SCENARIOS[name]
    random.seed(1)
    urls = scenario.urls()
    model = [workshop.program("web_model"), *scenario.server_flags, *(html_files() if scenario.serves_pages else [])]
    with contextlib.ExitStack() as stack:
        os.chdir(stack.enter_context(tempfile.TemporaryDirectory(prefix="ignareo-web-")))
        prepare()
        URLS.write_text("\n".join(urls) + "\n")
        servers = [stack.enter_context(started(*model, stdin=PIPE, stdout=PIPE)) for _ in range(scenario.servers)]
        for server in servers:
            first_line(server)
        usage = {"ignareo": ignareo, "go": go}[side](scenario)
        traffic: collections.Counter[str] = collections.Counter()
        for server in servers:
            traffic.update(json.loads(server.communicate(timeout=60)[0]))
        failed = failures(len(urls))
    details = [f"{role} {seconds:.1f} CPU s {usage.memory[role]:.0f} MiB" for role, seconds in usage.cpu.items()]
    details += [f"{count} {what}" for what, count in traffic.items()]
    details += [f"{count} failed ({message})" for message, count in failed.most_common(3)]
    print(f"  {name}, {side}: {usage.wall:.1f} s, {', '.join(details)}", file=sys.stderr)
    totals = {"wall": usage.wall, "cpu": sum(usage.cpu.values()), "memory": sum(usage.memory.values())}
    print(json.dumps(totals | {"coordinator-memory": usage.memory["coordinator"], "failures": failed.total()}))


if __name__ == "__main__":
    main(*sys.argv[1:])
