"""The lists of URLs and their goals. Each name and URL tells model.go how to behave."""

import collections
import os
import random
import resource
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from ..figure import Goal

SCALE = float(os.environ.get("SCALE", "1"))
DESCRIPTORS = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
# The Go peer has this limit built in.
POLITE = "2/s,2"


@dataclass(frozen=True)
class Scenario:
    urls: Callable[[], list[str]]
    goals: dict[str, Goal] = field(default_factory=dict)
    sides: tuple[str, ...] = ("ignareo", "go")
    # Seconds after which a run is stopped. URLs without a result count as failures.
    cutoff: int = 200
    timeout: int = 60
    limit: str = ""
    http2: bool = False
    proxy: bool = False
    go_concurrency: int = 4000
    descriptors: int = DESCRIPTORS
    # Processes of the model: one may have too few descriptors.
    servers: int = 3
    server_flags: tuple[str, ...] = ()
    serves_pages: bool = False


def scaled(count: int) -> range:
    return range(max(1, int(count * SCALE)))


def address(host: int) -> str:
    return f"127.{1 + (host >> 16)}.{host >> 8 & 255}.{host & 255}"


def names(silent_percent: int = 0) -> list[str]:
    """20,000 hosts, of which 5% do not exist."""
    kinds = random.choices(["mute", "gone", "h"], [silent_percent, 5, 95 - silent_percent], k=len(scaled(20_000)))
    return [f"http://{kind}{n}.web.test/{n}?ms=100" for n, kind in enumerate(kinds)]


def zipf(scheme: str = "http", count: int = 30_000, hosts: int = 3000, most: int = 0) -> list[str]:
    """Each host has a latency of 50 ms to 2 s, and every 33rd hangs. `most` bounds the URLs of one host."""
    weights = [1 / (host + 1) for host in scaled(hosts)]
    sizes = collections.Counter(random.choices(scaled(hosts), weights, k=len(scaled(count))))
    urls = []
    for host in scaled(hosts):
        hangs = host % 33 == 32
        query = "hang=1" if hangs else f"ms={int(50 * 40 ** random.random())}"
        size = min(sizes[host], 4 if hangs else most) if most else sizes[host]
        urls += [f"{scheme}://h{host}.web.test/{n}?{query}" for n in range(size)]
    random.shuffle(urls)
    return urls


def https() -> list[str]:
    return zipf("https", count=10_000, hosts=300)


def pages(hosts: int = 100) -> list[str]:
    return [f"https://h{n % hosts}.web.test/{n}?page={n}&ms=50" for n in scaled(10_000)]


def redirects() -> list[str]:
    return [f"http://h{n + 1}.web.test/{n}?to=http://h0.web.test/{n}%3Fms=2000" for n in scaled(6000)]


def one_host() -> list[str]:
    return [f"http://h0.web.test/{n}" for n in scaled(2000)]


def million_hosts() -> list[str]:
    """Nothing listens on that port, so the per-host state costs more than the connections."""
    return [f"http://{address(n)}:81/refused" for n in scaled(1_000_000)]


def one_address() -> list[str]:
    return [f"http://one{n}.web.test/{n}?ms=50" for n in scaled(35_000)]


def ramp() -> list[str]:
    return [f"http://{address(n % 5000)}/{n}?ms=5000" for n in scaled(100_000)]


CPU = {"cpu": Goal("go", 1)}
CPU_AND_WALL = CPU | {"wall": Goal("go", 1 / 1.1)}
ALONE = ("ignareo",)

SCENARIOS = {
    "names": Scenario(partial(names, silent_percent=2), CPU_AND_WALL, server_flags=("-slow-names",)),
    "pages": Scenario(
        pages, CPU_AND_WALL | {"memory": Goal(limit=400)}, go_concurrency=1000, servers=1, serves_pages=True
    ),
    "tail": Scenario(zipf, CPU_AND_WALL, timeout=10),
    "proxy": Scenario(zipf, CPU_AND_WALL, timeout=10, proxy=True),
    "tls": Scenario(https, CPU_AND_WALL, timeout=10),
    # --connections-per-host bounds its wall time.
    "redirects": Scenario(redirects, CPU, timeout=10),
    "polite": Scenario(partial(zipf, most=20), CPU_AND_WALL, timeout=10, limit=POLITE),
    "paced": Scenario(one_host, {"cpu": Goal(limit=1)}, ALONE, limit="200/s"),
    "million-hosts": Scenario(million_hosts, {"coordinator-memory": Goal(limit=300)}, ALONE, cutoff=400, limit=POLITE),
    "names-answered": Scenario(names, server_flags=("-slow-names",)),
    "names-small-server": Scenario(names, servers=1, server_flags=("-slow-names", "-questions=150")),
    "names-few-files": Scenario(names, descriptors=1024, go_concurrency=300),
    "one-address": Scenario(one_address, go_concurrency=1000),
    "tail-sorted": Scenario(lambda: sorted(zipf()), timeout=10),
    "polite-sorted": Scenario(lambda: sorted(zipf(most=20)), timeout=10, limit=POLITE),
    "pages-one-host": Scenario(partial(pages, hosts=1), go_concurrency=1000, servers=1, serves_pages=True),
    "ramp": Scenario(ramp, go_concurrency=min(100_000, DESCRIPTORS * 3 // 4), servers=6),
    "h2": Scenario(https, timeout=10, http2=True),
    "proxy-tls": Scenario(https, timeout=10, proxy=True),
}
