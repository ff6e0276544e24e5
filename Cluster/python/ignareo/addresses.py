"""The coordinators that a client may use, and the order in which a call tries them."""

from __future__ import annotations

import base64
import http.client
import os
import ssl
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import unquote_to_bytes, urlsplit

DEFAULT_URL = "http://127.0.0.1:55555"
MOST_UNLISTED = 4
"""Bounds a chain of redirects."""


@dataclass(frozen=True)
class Address:
    url: str = field(compare=False)
    """Without credentials, because messages show it."""
    is_https: bool
    host: str
    port: int
    path: str
    basic_auth: str | None = field(default=None, compare=False, repr=False)
    """The `Authorization` value for a proxy's basic auth."""

    @classmethod
    def parse(cls, url: str) -> Address | None:
        try:
            parts = urlsplit(url)
            port = parts.port
        except ValueError:
            return None
        if parts.scheme not in ("http", "https") or not parts.hostname or parts.query or parts.fragment:
            return None
        if "@" in parts.path:  # The rest of a password with a slash.
            return None
        is_https = parts.scheme == "https"
        port = (443 if is_https else 80) if port is None else port
        basic_auth = None
        if parts.username is not None:
            pair = unquote_to_bytes(f"{parts.username}:{parts.password or ''}")
            basic_auth = f"Basic {base64.b64encode(pair).decode()}"
            url = f"{parts.scheme}://{url.rpartition('@')[2]}"
        return cls(url, is_https, parts.hostname, port, parts.path, basic_auth)

    @classmethod
    def of_redirect(cls, location: str, path: str) -> Address | None:
        """The coordinator that a redirect of `path` names; None if it leads elsewhere, such as to a login page."""
        target, path = location.partition("?")[0], path.partition("?")[0]
        return cls.parse(target.removesuffix(path)) if target.endswith(path) and "@" not in target else None


class Coordinator:
    """Where the coordinator and its standbys are, and how one speaks to them.

    Guarded by: nothing. All threads share it; only `preferred` and `journals` change, and a stale value costs one
    attempt.
    """

    def __init__(
        self,
        url: str | Sequence[str] | None = None,
        token: str | None = None,
        ca: str | None = None,
        secure: str | None = None,
    ) -> None:
        folder = secure or os.environ.get("IGNAREO_SECURE")
        self.ca = ca or os.environ.get("IGNAREO_CA") or (str(Path(folder, "authorities.pem")) if folder else None)
        token = token or os.environ.get("IGNAREO_TOKEN") or (folder and token_in(folder))
        self._token = token.strip() if token else None
        given = url or os.environ.get("IGNAREO_COORDINATOR") or DEFAULT_URL.removeprefix("http://")
        texts = [text for text in given.split(",") if text] if isinstance(given, str) else given
        has_password = any("@" in text for text in texts)
        self._urls = [self._with_scheme(text.strip().rstrip("/")) for text in texts or [""]]
        self.listed = list(dict.fromkeys(self._address(url, has_password) for url in self._urls))
        self.url = ",".join(address.url for address in self.listed)
        self.preferred = self.listed[0]
        self.journals: dict[Address, str] = {}
        """The `journal_id` of each coordinator that has reported one."""
        self.is_private = False
        """Whether it is this program's local cluster. Set before the first task."""
        has_tls = any(address.is_https for address in self.listed)
        self._context = self._create_context() if has_tls else None

    def _create_context(self) -> ssl.SSLContext:
        try:
            return ssl.create_default_context(cafile=self.ca)
        except FileNotFoundError as error:
            # OpenSSL does not name the file.
            reason = "the CA bundle is missing; check secure= or ca="
            raise FileNotFoundError(error.errno, reason, self.ca) from None

    def environment(self) -> dict[str, str]:
        """The variables with which a command reaches the same cluster."""
        return {
            "IGNAREO_COORDINATOR": ",".join(self._urls),
            "IGNAREO_TOKEN": self._token or "",
            "IGNAREO_CA": os.fspath(self.ca or ""),
        }

    def _with_scheme(self, url: str) -> str:
        if "://" not in url:
            is_local = url.rpartition("@")[2].startswith(("127.", "localhost", "[::1]"))
            # As the commands take it: a token or password must not go over a network in the clear.
            has_secret = self._token or "@" in url
            url = f"{'https' if self.ca or (has_secret and not is_local) else 'http'}://{url}"
        return url

    @staticmethod
    def _address(url: str, has_password: bool) -> Address:
        address = Address.parse(url)
        if address is None and has_password:
            raise ValueError(
                "the coordinator URL is not valid; example: https://USER:PASSWORD@HOST/PATH, with special characters "
                "in the password percent-encoded"
            )
        if address is None:
            raise ValueError(f"{url!r} is not a valid coordinator URL; example: {DEFAULT_URL}")
        return address

    def headers(self, address: Address) -> dict[str, str]:
        if address.basic_auth:
            # A request has only one `Authorization` header, so the token goes where a browser sends it.
            return {"Authorization": address.basic_auth} | ({"Cookie": f"ignareo={self._token}"} if self._token else {})
        return {"Authorization": f"Bearer {self._token}"} if self._token else {}

    def connect(self, address: Address, timeout: float) -> http.client.HTTPConnection:
        if not address.is_https:
            return http.client.HTTPConnection(address.host, address.port, timeout=timeout)
        context = self._context or self._create_context()
        return http.client.HTTPSConnection(address.host, address.port, timeout=timeout, context=context)

    def may_redirect(self, source: Address, target: Address) -> bool:
        if target in self.listed:
            return True
        if not target.is_https:
            return not source.is_https and not self._token
        is_upgrade = not source.is_https and source.host == target.host
        # The system's CAs sign for any host, so only the cluster's own CA shows that the target may see the token.
        return not self._token or bool(self.ca) or is_upgrade

    def record_interruption(self, address: Address) -> None:
        """Its response broke off, so the next call begins with another one."""
        if address == self.preferred:
            index = self.listed.index(address) + 1 if address in self.listed else 0
            self.preferred = self.listed[index % len(self.listed)]


class Round:
    """The order in which one call tries the coordinators, each once."""

    def __init__(self, coordinator: Coordinator) -> None:
        self._listed = coordinator.listed
        self._queue = list(dict.fromkeys([coordinator.preferred, *self._listed]))
        self._unlisted = set(self._queue) - set(self._listed)

    def __iter__(self) -> Iterator[Address]:
        while self._queue:
            yield self._queue.pop(0)

    def redirect(self, target: Address) -> None:
        """A listed target is next. Another one is last, because behind NAT its address may be unreachable while a
        listed URL leads to the same coordinator."""
        if target in self._listed:
            self._queue.sort(key=lambda address: address != target)
        elif target not in self._unlisted and len(self._unlisted) < MOST_UNLISTED:
            self._unlisted.add(target)
            self._queue.append(target)


def token_in(folder: str) -> str | None:
    """The strongest token that a locked cluster's folder holds."""
    for role in ("operate", "submit", "read"):
        path = Path(folder, f"{role}.token")
        if path.exists():
            return path.read_text()
    return None
