"""10,000 HTTPS hosts, each fetched once: addresses of this machine, nginx on one core, the client on the other.

Both clients use the same curve, certificates checked. Hosts are addresses, since names would need a name server; 25 of them
share a certificate. HOSTS=1000 in the environment takes fewer.
"""

import json
import os

from . import curve, workshop
from .authority import Authority
from .contest import Contest

HOSTS = int(os.environ.get("HOSTS", "10000"))
HOSTS_A_CERTIFICATE = 25
AT_ONCE = 500


def measure(rounds, quiet):
    if not workshop.program("nginx"):
        raise SystemExit("hosts needs nginx: run Benchmarks/setup")
    go = workshop.program("go_hosts")
    with ManyHosts() as nginx:

        def client(*command):
            def once():
                text, _ = workshop.output(command, workshop.CLIENT_CORE, nginx.environment, text=nginx.urls)
                figures = json.loads(text)
                if figures["n"] != HOSTS:
                    raise RuntimeError(f"{command[0]} fetched {figures['n']} of {HOSTS} hosts")
                return {"seconds": figures["secs"], "cpu": figures["cpu"], "memory": figures["maxrss_kb"] / 1024}

            return once

        contenders = {
            "ignareo": (None, client(workshop.product("Benchmark"), "hosts", str(AT_ONCE))),
            "go": (workshop.needs((go, "go_hosts, built with golang-go")), client(go, str(AT_ONCE))),
        }
        contest = Contest(rounds, quiet).run(workshop.available(contenders))
    return [
        contest.figure("hosts", "seconds", "s"),
        contest.figure("hosts-cpu", "cpu", "CPU s"),
        contest.figure("hosts-memory", "memory", "MiB at most"),
    ]


class ManyHosts(workshop.Nginx):
    """Listens once, on all addresses, and tells its hosts apart by the one that was dialled."""

    def servers(self):
        authority = Authority(self.folder)
        self.environment = {"GOMAXPROCS": "1", **curve.environment(), **authority.environment}
        addresses = [f"127.1.{number // 250}.{number % 250 + 1}" for number in range(HOSTS)]
        self.urls = "".join(f"https://{address}:{self.port}/small\n" for address in addresses)
        blocks = [f"ssl_protocols TLSv1.3; server {{ listen {self.port} backlog=4096; {workshop.SMALL} }}"]
        for first in range(0, HOSTS, HOSTS_A_CERTIFICATE):
            some = addresses[first : first + HOSTS_A_CERTIFICATE]
            certificate = authority.certify("p256", [f"IP:{address}" for address in some], some[0])
            listens = " ".join(f"listen {address}:{self.port} ssl;" for address in some)
            blocks.append(f"server {{ {listens} {certificate} {workshop.SMALL} }}")
        return "\n".join(blocks)
