"""One result of `fetch` or `crawl`."""

from __future__ import annotations

import binascii
import json
from collections.abc import Iterator, Mapping
from typing import Any

from ignareo.errors import TaskError, UnknownOutcome
from ignareo.jobs import messages


class Headers(Mapping[str, str]):
    """Names are case-insensitive, and the values of a repeated header are joined by commas."""

    def __init__(self, values: Mapping[str, str | list[str]]) -> None:
        self._values = values

    def __getitem__(self, name: str) -> str:
        value = self._values[name.lower()]
        return value if isinstance(value, str) else ", ".join(value)

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def __repr__(self) -> str:
        return repr(dict(self))


class Result(dict[str, Any]):
    """A response, or the reason why there is none.

    As a dict, it is a row for `pandas.DataFrame` or `csv.DictWriter`: `input`, `url`, `ok`, `status_code`, `error`,
    and then its `fields`, or else its `text`.
    """

    def __init__(self, input: Any, details: dict[str, Any], fields: dict[str, Any], *, is_cached: bool = False) -> None:
        self.input = input
        """The object that was given to `fetch`; in a crawl, the URL."""
        self.details = details
        """The result as the command writes it, with `attempts`, `duration_ms`, `meta` and `warnings`."""
        self.fields = fields
        """Those of `extract`, `each`, `markdown`, `rows`, `save` or `cache`."""
        self.change: str | None = self._response.get("change") if is_cached else None
        """With `cache`: "new", "changed", "same" or "removed". None for a failure."""
        error = self.error
        self.update(input=input, url=self.url, ok=self.ok, status_code=self.status_code, error=error and str(error))
        has_fields = fields.keys() - {"change"} if is_cached else fields
        for name, value in (fields if has_fields else {**fields, "text": self._response.get("body")}).items():
            self[f"fields.{name}" if name in self else name] = value

    @property
    def ok(self) -> bool:
        return bool(self.details["status"] == "ok")

    @property
    def error(self) -> TaskError | None:
        """None if it is `ok`. An `UnknownOutcome` if the request may have taken effect without a response."""
        if self.ok:
            return None
        status, details = self.details["status"], self.details.get("error") or {}
        error = (UnknownOutcome if status == "unknown" else TaskError)(
            messages.with_keywords(details.get("message", status)),
            code=details.get("code", status),
            retryable=details.get("retryable"),
            http=details.get("http"),
        )
        error.node, error.details = self.details.get("node"), details
        return error

    @property
    def url(self) -> str:
        """The last one, after redirects."""
        given = self.input.get("url") if isinstance(self.input, Mapping) else self.input
        return str(self._response.get("url") or given or self.details.get("id") or "").strip()

    @property
    def status_code(self) -> int | None:
        """None without a response."""
        return self._response.get("status")

    @property
    def headers(self) -> Mapping[str, str]:
        """Empty for a failure."""
        if self.ok and "headers" not in self._response:
            messages.warn("not_kept", "this result has no headers, because of save=, output=, columns= or rows=")
        return Headers(self._response.get("headers", {}))

    @property
    def text(self) -> str:
        """The body, decoded by its charset. A failure has only its start."""
        body: str | None = self._response.get("body")
        return self.content.decode(errors="replace") if body is None else body

    @property
    def markdown(self) -> str | None:
        """The page's main content, with `markdown=True`. None for a failure, a redirect or a file."""
        return self._response.get("markdown")

    @property
    def content(self) -> bytes:
        """A binary body as it was received, and text in UTF-8."""
        response = self._response
        if "body_base64" in response:
            return binascii.a2b_base64(response["body_base64"])
        if "body" in response or "json" in response:
            return str(response["body"] if "body" in response else json.dumps(response["json"])).encode()
        if self.ok:
            advice = 'with extract=, markdown= or output=, add columns="value.body"'
            messages.warn("not_kept", f"this result has no body; {advice}")
        return b""

    def json(self) -> Any:
        """The parsed body. Raises `error` for a failure that has no JSON."""
        try:
            return self._response["json"] if "json" in self._response else json.loads(self.text)
        except ValueError as invalid:
            raise self.error or invalid from None

    @property
    def _response(self) -> dict[str, Any]:
        value = self.details.get("value")
        return value if isinstance(value, dict) else (self.details.get("error") or {}).get("http") or {}

    def __repr__(self) -> str:
        error = self.error
        return f"<Result {self.status_code or (error and error.code)} {self.url}>"
