"""GETs from nginx on one core by a client on the other, each body read: the public session API beside other clients.

FETCH=plain,tls,new,web,instructions in the environment chooses some of it:

plain         100 bytes, over 64 and 1,000 connections
tls           the same over TLS. All but `wrk` check the certificate.
new           a connection for each request, 64 at once: after it the server closes. With a full handshake and an RSA-2048 or
              P-256 certificate, or with the tickets of earlier connections, for those who use them.
web           TLS, and a page as the web has them: 2 KB of HTML, compressed, from a server that wants its cookie back
instructions  what our own program takes for a request, as callgrind counts: the figure that repeats on any day
"""

import os

from . import workshop
from .clients import Clients
from .contest import Contest
from .figure import Figure, Goal
from .secure_nginx import PAGE_BYTES, SecureNginx

SMALL_BYTES = 100


def measure(rounds, quiet):
    if not workshop.program("nginx"):
        raise SystemExit("fetch needs nginx: run Benchmarks/setup")
    parts = {"plain": plain, "tls": tls, "new": new, "web": web, "instructions": counted}
    chosen = os.environ.get("FETCH", ",".join(parts)).split(",")
    unknown = [name for name in chosen if name not in parts]
    if unknown:
        raise SystemExit(f"FETCH has no part {unknown[0]}; there are {', '.join(parts)}")
    with SecureNginx() as nginx:
        return [figure for name in chosen for figure in parts[name](nginx, lambda: Contest(rounds, quiet))]


def plain(nginx, contest):
    return [figure for connections in (64, 1000) for figure in plain_at(connections, nginx, contest())]


def plain_at(connections, nginx, contest):
    clients = Clients(nginx.url("/small"), connections, SMALL_BYTES)
    found = {
        "ignareo": clients.ignareo(),
        "ignareo-libcurl": clients.ignareo("--libcurl"),
        "wrk": clients.wrk(),
        "epoll in C": clients.epoll(nginx.port, "/small"),
        "libcurl in C": clients.libcurl(),
        "go": clients.go(),
        "aiohttp": clients.aiohttp(),
    }
    if connections == 64:
        found["libcurl in C, usual way"] = clients.libcurl("usual")
        found["gevent-requests"] = clients.python(["gevent", "requests"], "fetch.py", "gevent-requests")
        found["scrapy"] = clients.python(["scrapy"], "fetch_scrapy.py")
    contest.run(workshop.available(found))
    name = f"fetch-{connections}"
    if connections == 64:
        goals, cpu, libcurl_cpu = [Goal("wrk", 0.85), Goal("go", 2)], [Goal(limit=9)], [Goal(limit=18)]
    else:
        goals, cpu, libcurl_cpu = [Goal("wrk", 0.75), Goal("go", 2.5)], [], []
    other = {"ours": "ignareo-libcurl", "without": ("ignareo",)}
    return [
        *rate_and_cpu(contest, name, goals, cpu),
        contest.figure(f"{name}-libcurl", "rate", "req/s", higher_is_better=True, **other),
        contest.figure(f"{name}-libcurl-cpu", "cpu", "CPU ms/1000", libcurl_cpu, **other),
    ]


def tls(nginx, contest):
    figures = []
    # With P-384, a thousand handshakes alone can take six seconds.
    for connections, seconds in ((64, 2), (1000, 15)):
        url, authorities = nginx.secure_url("kept"), nginx.authority.environment
        clients = Clients(url, connections, SMALL_BYTES, authorities, seconds=seconds)
        found = {
            "ignareo": clients.ignareo(),
            "wrk": clients.wrk(),
            "libcurl in C": clients.libcurl(),
            "go": clients.go(),
            "aiohttp": clients.aiohttp(),
        }
        goals = [Goal("wrk", 0.85), Goal("go", 1.5)]
        figures += rate_and_cpu(contest().run(workshop.available(found)), f"fetch-tls-{connections}", goals)
    return figures


def new(nginx, contest):
    figures = []
    for kind in ("rsa", "p256", "resumed"):
        clients = Clients(nginx.secure_url(kind), 64, SMALL_BYTES, nginx.authority.environment)
        found = {
            "ignareo": clients.ignareo(),
            "wrk": clients.wrk(),
            "libcurl in C": clients.libcurl(),
            "go": clients.go(),
        }
        goals = [Goal("wrk", 0.5), Goal("go", 1.5)]
        found = workshop.available(found)
        if kind == "resumed":
            found = {name: noting_resumption(nginx, client) for name, client in found.items()}
        done = contest().run(found)
        figures += rate_and_cpu(done, f"fetch-new-{kind}", goals)
    return [*figures, done.figure("fetch-new-resumed-share", "resumed", "% resumed", higher_is_better=True)]


def noting_resumption(nginx, client):
    return lambda: {**client(), "resumed": nginx.resumed_share() * 100}


def web(nginx, contest):
    url, authorities = nginx.secure_url("kept", "/page"), nginx.authority.environment
    clients = Clients(url, 64, PAGE_BYTES, authorities, ["web"])
    found = {
        "ignareo": clients.ignareo(),
        "libcurl in C": clients.libcurl(),
        "go": clients.go(),
        "aiohttp": clients.aiohttp(),
    }
    return rate_and_cpu(contest().run(workshop.available(found)), "fetch-web", [Goal("aiohttp", 3)])


def counted(nginx, _contest):
    if not workshop.program("valgrind"):
        workshop.Missing.note("instructions", "valgrind from Debian")
        return []
    authorities = nginx.authority.environment
    clients = {
        "fetch-instructions": Clients(nginx.url("/small"), 64, SMALL_BYTES),
        "fetch-tls-instructions": Clients(nginx.secure_url("kept"), 64, SMALL_BYTES, authorities),
        "fetch-web-instructions": Clients(nginx.secure_url("kept", "/page"), 64, PAGE_BYTES, authorities),
    }
    return [Figure(name, "a request", client.ignareo_instructions(), {}) for name, client in clients.items()]


def rate_and_cpu(contest, name, goals, cpu_goals=()):
    return [
        contest.figure(name, "rate", "req/s", goals, higher_is_better=True),
        contest.figure(f"{name}-cpu", "cpu", "CPU ms/1000", cpu_goals),
    ]
