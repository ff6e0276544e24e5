"""A `requests.Session` with rate limits and shared responses."""

from __future__ import annotations

import functools
import re
from collections.abc import Mapping
from typing import Any
from urllib.parse import urlsplit

try:
    import requests
except ModuleNotFoundError as error:
    if error.name != "requests":
        raise
    raise ModuleNotFoundError("ignareo.Session needs requests: pip install requests", name="requests") from None

from ignareo import limits
from ignareo.gate import environment, sharing
from ignareo.gate.adapter import LATENCY, GatedAdapter
from ignareo.gate.client import source
from ignareo.gate.credentials import CREDENTIAL_HEADER, CREDENTIAL_PARAMETER
from ignareo.gate.mailbox import current_task
from ignareo.gate.ownership import Ownership
from ignareo.gate.permit import limit_field

PLAIN_TYPES = frozenset({type(None), bool, str, tuple, dict})
SHAREABLE = frozenset({"params", "headers", "timeout", "allow_redirects", "proxies", "verify", "hooks"})
OPTIONS = (
    *("params", "data", "headers", "cookies", "files", "auth", "timeout"),
    *("allow_redirects", "proxies", "hooks", "stream", "verify", "cert", "json"),
)
"""The parameters of `requests.Session.request` after the URL."""


class Session(requests.Session):
    """A `requests.Session` whose requests, redirects and retries wait for their host's limit and `Retry-After`.

        with ignareo.Session(limit="5/s") as session:
            session.get(url)

    In a task, a limit holds across the cluster. Elsewhere, it holds across the sessions of this process.

    Args:
        limit: the limit for each host, such as "5/s", or a number of concurrent requests. By default it adapts.
    """

    # Slots are not pickled with the attributes that a subclass adds.
    __slots__ = ("_limit", "_limit_field", "_ownership")
    __attrs__ = [*requests.Session.__attrs__, "limit"]  # noqa: RUF012 (requests declares it)

    def __init__(self, limit: limits.Limit = "auto") -> None:
        super().__init__()
        self.limit = limit
        self._ownership = Ownership(current_task.get())

    def __setstate__(self, state: dict[str, Any]) -> None:
        super().__setstate__(state)
        self._ownership = Ownership(current_task.get())

    @property
    def limit(self) -> limits.Limit:
        return self._limit

    @limit.setter
    def limit(self, limit: limits.Limit) -> None:
        self._limit, self._limit_field = limit, limit_field(limit)

    def close(self) -> None:
        self._ownership.close()
        super().close()

    def get_adapter(self, url: str) -> Any:
        return GatedAdapter(super().get_adapter(url), self._limit_field, self._ownership.task())

    def merge_environment_settings(self, url: Any, proxies: Any, stream: Any, verify: Any, cert: Any) -> Any:
        merge = functools.partial(super().merge_environment_settings, url, proxies, stream, verify, cert)
        given = (proxies, stream, verify, cert, self.proxies, self.stream, self.verify, self.cert)
        # The `repr` of other objects, such as an SSL context, does not identify them.
        if not self.trust_env or not all(type(value) in PLAIN_TYPES for value in given):
            return merge()
        return environment.settings.get(repr((urlsplit(url)[:2], given)), merge)

    def send(self, request: requests.PreparedRequest, **options: Any) -> requests.Response:
        response = super().send(request, **options)
        for hop in (*response.history, response):
            hop.elapsed = vars(hop).pop(LATENCY, hop.elapsed)
        return response

    def get(self, url: Any, params: Any = None, *, share_s: float | None = None, **options: Any) -> requests.Response:
        """With `share_s`, equal GETs of one batch in this process share a response for that many seconds.

        Such a request is sent without the session's cookies and credentials, and sets no cookies.
        """
        if share_s is not None:
            options["share_s"] = share_s
        return super().get(url, params=params, **options)

    def request(
        self, method: str, url: Any, *args: Any, share_s: float | None = None, **options: Any
    ) -> requests.Response:
        if share_s is None:
            return super().request(method, url, *args, **options)
        options = {name: value for name, value in (*zip(OPTIONS, args), *options.items()) if value is not None}
        _check_shareable(method, share_s, options)
        hooks = requests.sessions.merge_hooks(options.pop("hooks", None), self.hooks)
        response: requests.Response = requests.hooks.dispatch_hook(
            "response", hooks, self._get_shared(url, share_s, options)
        )
        return response

    def _get_shared(self, url: Any, share_s: float, options: dict[str, Any]) -> requests.Response:
        merge = requests.sessions.merge_setting
        public = _without(CREDENTIAL_HEADER, self.headers)
        headers = merge(options.pop("headers", {}), public, requests.structures.CaseInsensitiveDict)
        if params := merge(options.pop("params", None), _without(CREDENTIAL_PARAMETER, self.params)):
            prepared = requests.PreparedRequest()
            prepared.prepare_url(url, params)
            url = prepared.url
        task = self._ownership.task()
        batch = source.get(task).batch_of(task) if task else None
        # With equal timeouts and limits, no caller waits for longer than it would for its own request.
        settings = repr((sorted(options.items()), self._limit_field, self.verify, self.proxies, self.trust_env))
        # Any other adapter may add credentials.
        own = tuple(item for item in self.adapters.items() if type(item[1]) is not requests.adapters.HTTPAdapter)
        key = (batch, url, frozenset(headers.lower_items()), settings, own)
        return sharing.responses.get(
            key, share_s, functools.partial(self._get_anonymously, url, headers, options), task
        )

    def _get_anonymously(self, url: Any, headers: Any, options: dict[str, Any]) -> requests.Response:
        found = self.merge_environment_settings(
            url, dict(options.get("proxies", {})), None, options.get("verify"), None
        )
        # It is not closed, because it uses this session's connections.
        anonymous = Session(self.limit)
        anonymous.adapters, anonymous.headers, anonymous.max_redirects = self.adapters, headers, self.max_redirects
        # The environment would add the credentials of `.netrc`.
        anonymous.trust_env, anonymous._ownership = False, Ownership(self._ownership.task())
        return anonymous.get(url, **{**options, "proxies": found["proxies"], "verify": found["verify"]})


def _check_shareable(method: str, share_s: float, options: Mapping[str, Any]) -> None:
    if isinstance(share_s, bool) or not isinstance(share_s, (int, float)) or not share_s >= 0:
        raise ValueError(f"share_s must be a number of seconds from 0, not {share_s!r}")
    if method.upper() != "GET":
        raise ValueError(f"only a GET can be shared; send the {method.upper()} without share_s")
    if unknown := options.keys() - OPTIONS:
        raise TypeError(f"request() got an unexpected keyword argument {min(unknown)!r}")
    if private := [name for name, value in options.items() if value and name not in SHAREABLE]:
        raise ValueError(f"a shared request cannot have {private[0]}; send this one without share_s")


def _without(credential: re.Pattern[str], fields: Any) -> Any:
    if isinstance(fields, Mapping):
        return {name: value for name, value in fields.items() if not credential.search(str(name))}
    if isinstance(fields, (list, tuple)):
        return [(name, value) for name, value in fields if not credential.search(str(name))]
    return fields
