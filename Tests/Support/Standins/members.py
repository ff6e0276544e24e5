"""Stands in for the programs that the manual's pages call, under their names.

`ignareo` is the real program. Members that a page starts go on in the background, and `ID` in a command becomes the id
of a batch that suits it. What would install or build is only looked up.
"""

import json
import os
import pathlib
import select
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable

START_S = 30
END_S = 20
# Their arguments are held against the tree: a product, a folder, a package's name.
LOOKED_UP = ["sudo", "apt-get", "apt", "swift", "pip", "docker", "kubectl", "systemctl", "yes"]
MEMBERS = {"up", "node", "coordinator"}
# Batches for commands that change one while it runs; all others see one that has ended.
RUNNING = {"pause", "resume", "change", "cancel", "why"}


def main() -> int:
    name, *arguments = sys.argv[1:]
    if name == "yes":
        # A page may ask for some thousand requests; a few show as well that it works.
        print("\n".join(arguments * 50))
        return 0
    if name == "python3":
        return python(arguments)
    if name == "scp":
        return copy(arguments)
    if name == "kill":
        return kill(arguments)
    if name != "ignareo":
        return look_up(name, arguments)
    return ignareo(arguments)


def ignareo(arguments: list[str]) -> int:
    program = os.environ["STANDINS_PROGRAM"]
    if "--python" in arguments:
        # The `python3` in PATH is a stand-in, which does not work in the minimal environment of shipped code.
        os.environ["IGNAREO_PYTHON_INTERPRETER"] = sys.executable
    if arguments and arguments[0] in MEMBERS:
        return start([program, *arguments])
    arguments = [real(argument, arguments) for argument in arguments]
    ended = subprocess.run([program, *arguments], stderr=subprocess.PIPE, text=True, check=False)
    sys.stderr.write(ended.stderr)
    # That tasks have failed is an answer and no fault; a fault has a line that begins with the command's name.
    return 0 if ended.returncode == 1 and f"ignareo {arguments[0]}: " not in ended.stderr else ended.returncode


def python(arguments: list[str]) -> int:
    if arguments[:2] == ["-m", "venv"]:
        folder = pathlib.Path(arguments[2], "bin")
        folder.mkdir(parents=True)
        (folder / "activate").touch()
        return 0
    if arguments[:2] == ["-m", "http.server"]:
        return start([sys.executable, "-u", *arguments])
    os.environ["IGNAREO"] = os.environ["STANDINS_PROGRAM"]
    if arguments[:3] == ["-m", "ignareo", "up"]:
        return start([sys.executable, *arguments])
    return subprocess.run([sys.executable, *arguments], check=False).returncode


def copy(arguments: list[str]) -> int:
    """A host is a folder here."""
    *sources, target = [argument for argument in arguments if not argument.startswith("-")]
    host, _, folder = target.partition(":")
    pathlib.Path(host).mkdir(exist_ok=True)
    return subprocess.run(["cp", "-rT", *sources, f"{host}/{folder}"], check=False).returncode


def kill(arguments: list[str]) -> int:
    """`PID` is that of node-2 in this page's `ignareo up`."""
    if arguments != ["-9", "PID"]:
        return fault("only `kill -9 PID` has a stand-in")
    for file in pathlib.Path(os.environ["STANDINS_MEMBERS"]).iterdir():
        member = json.loads(file.read_text())
        if member["page"] == os.environ["STANDINS_PAGE"] and '"role":"up"' in member.get("ready", ""):
            children = {child["name"]: child["pid"] for child in json.loads(member["ready"])["children"]}
            os.kill(children["node-2"], signal.SIGKILL)
            return 0
    return fault("this page has not run `ignareo up`")


def look_up(name: str, arguments: list[str]) -> int:
    """Whether the tree has what a command that is not run names."""
    root = pathlib.Path(os.environ["STANDINS_ROOT"])
    manifest = (root / "Package.swift").read_text()
    for flag, value in zip(arguments, arguments[1:]):
        if name == "swift" and flag == "--product" and f'name: "{value}"' not in manifest:
            return fault(f"Package.swift has no product {value}")
    for argument in arguments:
        path = argument.partition("#subdirectory=")[2] or argument
        if path.lstrip("./").startswith(("Cluster/", "Sources/", "Tests/")) and not (root / path).exists():
            return fault(f"there is no {path}")
    return 0


def fault(text: str) -> int:
    print(text, file=sys.stderr)
    return 1


def real(argument: str, arguments: list[str]) -> str:
    """What a reader would put there."""
    if argument == "ID":
        return sample(arguments[0])
    if argument == "FINGERPRINT":
        return old_fingerprint()
    if argument == "DIR":
        return newest_data()
    return argument


def old_fingerprint() -> str:
    """Of the key that no member encrypts with."""
    keys = json.loads(subprocess.check_output([os.environ["STANDINS_PROGRAM"], "keys", "list", "--json"]))
    return next(key["fingerprint"] for key in keys["keys"] if key["primary_on"] == 0)


def sample(command: str) -> str:
    """A new batch with two failures, or one that runs."""
    url = os.environ.get("IGNAREO_COORDINATOR", "http://127.0.0.1:55555")
    tasks = [{"task": "echo", "args": 1}, {"task": "fail", "args": {"code": "timeout"}}, {"task": "fail"}]
    if command in RUNNING:
        tasks = [{"task": "sleep", "args": {"seconds": 1}, "key": "shop.example"}]
    request = urllib.request.Request(
        f"{url}/batches", json.dumps({"tasks": tasks}).encode(), {"Content-Type": "application/json"}
    )
    with urllib.request.urlopen(request, timeout=10) as answer:
        batch = json.load(answer)
    deadline = time.monotonic() + 10
    while command not in RUNNING and batch["state"] == "running" and time.monotonic() < deadline:
        time.sleep(0.02)
        with urllib.request.urlopen(f"{url}/batches/{batch['id']}", timeout=10) as answer:
            batch = json.load(answer)
    return batch["id"]


def drop_pools() -> None:
    """Each page begins without pools: their names are the same everywhere."""
    url = "http://127.0.0.1:55555/pools"
    try:
        with urllib.request.urlopen(url, timeout=10) as answer:
            names = [pool["name"] for pool in json.load(answer)["pools"]]
        for name in names:
            urllib.request.urlopen(urllib.request.Request(f"{url}/{name}", method="DELETE"), timeout=10).close()
    except urllib.error.HTTPError as error:
        raise SystemExit(f"a pool is not deleted: {error.read().decode()}") from None
    except urllib.error.URLError:
        pass  # No cluster runs.


def newest_data() -> str:
    """The folder of the coordinator that the last batch went to."""
    folders = pathlib.Path(os.environ["STANDINS_MEMBERS"]).parent.glob("**/ignareo-data")
    return str(max(folders, key=lambda folder: (folder / "batches").stat().st_mtime))


def start(command: list[str]) -> int:
    """Starts a member, or a whole cluster, and comes back when it is ready.

    On a named host it takes the place of another page's member there.
    """
    place = pathlib.Path(os.environ["STANDINS_MEMBERS"])
    host = os.environ.get("STANDINS_HOST", "")
    if host:
        end_all(place, lambda member: member["host"] == host)
        if command[1] == "node":
            # All hosts share one network here, so a node would find its seed on its own machine.
            os.environ.update(IGNAREO_HTTP=f"{host}:55568", IGNAREO_GOSSIP=f"{host}:7947")
        command = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', host, *command]
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, start_new_session=True)
    member = {"host": host, "page": os.environ["STANDINS_PAGE"]}
    (place / str(process.pid)).write_text(json.dumps(member))
    if select.select([process.stdout], [], [], START_S)[0] and (ready := process.stdout.readline()):
        (place / str(process.pid)).write_text(json.dumps({**member, "ready": ready.decode()}))
        return 0
    return fault(f"not ready after {START_S} s: {' '.join(command)}")


def end_all(place: pathlib.Path, chosen: Callable[[dict[str, str]], bool] = lambda _: True) -> None:
    """Ends the members that are chosen by their page or host."""
    ending = []
    for file in place.iterdir():
        if chosen(json.loads(file.read_text())):
            ending.append(int(file.name))
            file.unlink()
    for sign in (signal.SIGTERM, signal.SIGKILL):
        for process in ending:
            if lives(process):
                os.kill(process, sign)
        deadline = time.monotonic() + END_S
        while any(map(lives, ending)) and time.monotonic() < deadline:
            time.sleep(0.02)


def lives(process: int) -> bool:
    """Whether it runs; one that has ended and that nobody has asked for its status does not."""
    try:
        return pathlib.Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


if __name__ == "__main__":
    sys.exit(main())
