"""The transports of httpx or httpx2 behind one of this package."""

from __future__ import annotations

import contextlib
import importlib
import inspect
import sys
import threading
import urllib.request
from collections.abc import Mapping
from types import ModuleType
from typing import Any

LIBRARIES = ("httpx", "httpx2")
IDLE_CONNECTIONS = 100


def imported_libraries() -> list[ModuleType]:
    """Without one whose import is still under way."""
    return [library for library in map(sys.modules.get, LIBRARIES) if library and hasattr(library, "HTTPTransport")]


def installed_libraries() -> list[ModuleType]:
    """A program that has imported only httpx2 may yet call `alias_httpx`, which fails once httpx is imported."""
    for name in () if sys.modules.get("httpx2") else LIBRARIES:
        with contextlib.suppress(Exception):  # A broken library does not concern the clients of the other one.
            importlib.import_module(name)
    return imported_libraries()


def library_of(request: object) -> ModuleType:
    """Each library accepts only its own responses and streams."""
    for kind in type(request).__mro__:
        if (name := kind.__module__.partition(".")[0]) in LIBRARIES:
            return sys.modules[name]
    raise TypeError(f"this transport is for the clients of httpx and httpx2, and cannot send a {type(request)}")


class Pools:
    """One for each proxy, and one without. They are created on demand, since only a request shows its library.

    Guarded by: the GIL; `_creating`, so that a hundred threads do not each read the CA bundle.
    """

    def __init__(self, class_name: str, options: Mapping[str, Any]) -> None:
        """`options` are the keywords of the library's class with that name."""
        self._class_name = class_name
        self._options = options
        self._creating = threading.Lock()
        self._pools: dict[tuple[ModuleType, str | None], Any] = {}
        self._routes: dict[ModuleType, list[tuple[Any, str | None]]] = {}
        # A misspelled keyword raises here, and not in the first request.
        signatures = [inspect.signature(getattr(library, class_name)) for library in imported_libraries()]
        if signatures and not any(options.keys() <= signature.parameters.keys() for signature in signatures):
            signatures[0].bind(**options)

    def get(self, library: ModuleType, url: Any) -> Any:
        key = (library, self._proxy(library, url))
        if pool := self._pools.get(key):
            return pool
        with self._creating:
            if key not in self._pools:
                self._pools[key] = self._create(*key)
            return self._pools[key]

    def _create(self, library: ModuleType, proxy: str | None) -> Any:
        # Requests that queued for a connection would hold their permits, and then reach the host together.
        limits = library.Limits(max_connections=None, max_keepalive_connections=IDLE_CONNECTIONS)
        options = {"limits": limits, **self._options, **({"proxy": proxy} if proxy else {})}
        return getattr(library, self._class_name)(**options)

    def remove_all(self) -> list[Any]:
        pools, self._pools = self._pools, {}
        return list(pools.values())

    def _proxy(self, library: ModuleType, url: Any) -> str | None:
        if library not in self._routes:
            self._routes[library] = self._read_environment(library)
        return next((proxy for pattern, proxy in self._routes[library] if pattern.matches(url)), None)

    def _read_environment(self, library: ModuleType) -> list[tuple[Any, str | None]]:
        """A client with a transport ignores the proxy variables. Only its private code has its rules for them."""
        options = self._options
        is_explicit = options.get("proxy") or options.get("uds") or not options.get("trust_env", True)
        if is_explicit or not urllib.request.getproxies():
            return []
        rules = importlib.import_module(f"{library.__name__}._utils")
        routes = [(rules.URLPattern(pattern), proxy) for pattern, proxy in rules.get_environment_proxies().items()]
        return sorted(routes, key=lambda route: route[0])
