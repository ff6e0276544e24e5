"""Turns the arguments of `fetch` and `crawl` into those of their commands."""

from __future__ import annotations

import os
from collections.abc import AsyncIterable, Iterable, Mapping, Sequence
from typing import Any, Protocol, Union

from ignareo.jobs.inputs import Inputs, http_task, template_row
from ignareo.jobs.process import Command
from ignareo.jobs.results import Results

Request = Union[str, Mapping[str, Any]]

TEMPLATES = ("template", "curl", "task")
"""With one of these keywords, the inputs are rows that fill its placeholders."""
WHOLE_JOB = ("resume", "output", "fail_if", "idempotency_key")
"""These keywords concern all inputs together, which therefore cannot go in chunks."""


class ClusterAccess(Protocol):
    @property
    def token(self) -> str | None: ...

    def command_environment(self) -> dict[str, str]: ...


def fetch(
    requests: Request | Iterable[Request] | AsyncIterable[Request],
    /,
    *,
    limit: str | int | None = None,
    extract: Mapping[str, str] | Sequence[str] | None = None,
    resume: str | os.PathLike[str] | None = None,
    cluster: ClusterAccess | str | Sequence[str] | None = None,
    ordered: bool = False,
    **flags: Any,
) -> Results:
    """Sends requests as `ignareo run` does, and yields their results as they finish, also those that failed.

        for page in ignareo.fetch(urls, limit="5/s"):
            print(page.url, page.error or len(page.text))

    The job starts with the loop, runs ahead of it, and stops when the loop is left.

    Args:
        requests: URLs, or dictionaries of `http` arguments such as `{"url": url, "method": "POST", "json": order}`.
            An iterator may be endless.
        limit: the rate limit for each host, such as "5/s", or a number of concurrent requests. By default it adapts.
        extract: CSS selectors by name. A result then has `fields` instead of `text`.
        resume: a directory that remembers the job. Stored results come first, and are not requested again.
        cluster: a `Cluster`, or its coordinator's address. By default, the job runs on this machine.
        ordered: yield the results in the order of the inputs, as for a DataFrame's column. Early ones wait on disk.
        flags: any flag of `ignareo run --help`: `timeout=10`, `headers={"Accept": "text/html"}`, `skip_invalid=True`.
    """
    flags.update(limit=limit, extract=extract, resume=resume)
    given = {name for name, value in flags.items() if value is not None}
    are_rows = not given.isdisjoint(TEMPLATES)
    if "format" in given:
        raise TypeError("format= describes a file, but fetch takes URLs or dictionaries")
    if "json" in given:
        raise TypeError('json= belongs to each request: {"url": url, "method": "POST", "json": value}')
    if hasattr(requests, "columns") and hasattr(requests, "to_dict"):
        raise TypeError('pass a DataFrame\'s column of URLs, or its rows as to_dict("records")')
    flags["format"] = "rows" if are_rows else "tasks"
    inputs = Inputs(
        [requests] if isinstance(requests, (str, Mapping)) else requests,
        template_row if are_rows else http_task,
        whole_for=next((name for name in WHOLE_JOB if name in given), None),
        first=flags.get("first"),
    )
    return Results(command("run", ["-"], flags, cluster), inputs, is_ordered=ordered)


def crawl(
    url: str | Iterable[str] | os.PathLike[str],
    /,
    *,
    limit: str | int | None = None,
    extract: Mapping[str, str] | Sequence[str] | None = None,
    resume: str | os.PathLike[str] | None = None,
    cluster: ClusterAccess | str | Sequence[str] | None = None,
    **flags: Any,
) -> Results:
    """Follows a site's links as `ignareo crawl` does, and yields one result for each URL.

        for page in ignareo.crawl("https://docs.example/", extract={"title": "h1"}):
            print(page.url, page.fields["title"])

    With `each="li.product"`, it yields one for each matching element instead, and `follow="a.next"` chooses the links.

    Args:
        url: the start URL, or several that share a scope. With the path of a file, each row is a site of its own.
            With `check_links=True`, it may be the directory of a static site.
        flags: any flag of `ignareo crawl --help`: `depth=2`, `within="/docs/"`, `sitemap=True`. The other arguments are
            as for `fetch`.
    """
    flags.update(limit=limit, extract=extract, resume=resume)
    operands = [os.fspath(url)] if isinstance(url, (str, os.PathLike)) else list(url)
    return Results(command("crawl", operands, flags, cluster), None)


def command(
    name: str, operands: list[str], flags: dict[str, Any], cluster: ClusterAccess | str | Sequence[str] | None
) -> Command:
    environment: dict[str, str] = {}
    for keyword in ("secret", "secrets"):
        if isinstance(flags.get(keyword), Mapping):
            if not all(isinstance(value, str) and value for value in flags[keyword].values()):
                raise ValueError(f"{keyword}=: each value must be a string that is not empty")
            environment.update(flags[keyword])
            flags[keyword] = list(flags[keyword])
    # A `Path` drops the final slash that marks a directory.
    if isinstance(flags.get("save"), os.PathLike) and "{{" not in (path := os.fspath(flags["save"])):
        flags["save"] = f"{path}/" if os.path.isdir(path) or not os.path.splitext(path)[1] else path
    if isinstance(cluster, Sequence):
        flags["coordinator"] = cluster if isinstance(cluster, str) else ",".join(cluster)
    elif cluster is not None:
        if not hasattr(cluster, "command_environment"):
            raise TypeError(f"cluster= takes a Cluster or a coordinator's address, not {type(cluster).__name__}")
        # Only a local cluster shows its token. It forgets its batches at its end, so a remembered job runs without it.
        is_bypassed = cluster.token and (flags["resume"] or flags.get("output") or flags.get("cache"))
        environment.update({"IGNAREO_COORDINATOR": ""} if is_bypassed else cluster.command_environment())
    return Command(name, operands, flags, environment, keeps=cluster)
