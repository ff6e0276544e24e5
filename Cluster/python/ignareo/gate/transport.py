"""Transports that put the clients of httpx and httpx2, and so the SDKs that use them, under a rate limit."""

from __future__ import annotations

import contextlib
import functools
import ssl
from collections.abc import AsyncIterator, Iterable, Iterator
from types import ModuleType
from typing import TYPE_CHECKING, Any, Literal

from ignareo import limits
from ignareo.gate.mailbox import current_task
from ignareo.gate.ownership import Ownership
from ignareo.gate.permit import Permit, limit_field
from ignareo.gate.pools import Pools, imported_libraries, installed_libraries, library_of

if TYPE_CHECKING:
    from typing_extensions import Self

CAUSES = 8
"""How far the causes of an error are searched."""
AnyTransport: Any = object
"""Neither library is required, but a type checker should accept these classes for the transports of both."""


class _GatedTransport(AnyTransport):  # type: ignore[misc]
    """Guarded by: its parts."""

    _pool_class: str

    def __init__(self, limit: limits.Limit = "auto", **options: Any) -> None:
        """
        Args:
            limit: the limit for each host, such as "5/s", or a number of concurrent requests. By default it adapts.
            options: the keywords of `httpx.HTTPTransport`, such as `verify`, `http2` and `proxy`.
        """
        self._arguments = limit, options
        self._limit_field = limit_field(limit)
        fields = limits.parse("auto" if limit is None else limit) or {}
        # The program cannot know an adaptive number of slots, and would deadlock if its open streams took them all.
        self._counts_streams = not fields.get("auto") or fields.get("concurrency") is not None
        self._pools = Pools(self._pool_class, options)
        _derive_from(installed_libraries())
        self._ownership = Ownership(current_task.get())

    def __getstate__(self) -> tuple[limits.Limit, dict[str, Any]]:
        """A worker's copy has its own connections."""
        return self._arguments

    def __setstate__(self, state: tuple[limits.Limit, dict[str, Any]]) -> None:
        _GatedTransport.__init__(self, state[0], **state[1])

    def _permit(self, request: Any) -> Permit | None:
        """None for a URL that the library refuses."""
        url = request.url
        if url.scheme not in ("http", "https") or not url.raw_host:
            return None
        timeout = request.extensions.get("timeout", {}).get("read")
        return Permit(url.raw_host.decode(), url.raw_path, self._limit_field, timeout, self._ownership.task())

    def _with_permit(self, response: Any, permit: Permit, library: ModuleType) -> Any:
        permit.record_response(response.status_code, response.headers.items())
        # An error's `Retry-After` has to hold other requests before the caller has read the body.
        if self._counts_streams and response.status_code < 400:
            response.stream = _body_class(library)(response.stream, permit)
        else:
            permit.release()
        return response


class Transport(_GatedTransport):
    """A transport whose requests, redirects and retries wait for their host's limit and `Retry-After`.

        client = httpx.Client(transport=ignareo.Transport("5/s"))

    In a task, a limit holds across the cluster. Elsewhere, it holds across this process.
    """

    _pool_class = "HTTPTransport"

    def handle_request(self, request: Any) -> Any:
        library = library_of(request)
        pool = self._pools.get(library, request.url)
        if (permit := self._permit(request)) is None:
            return pool.handle_request(request)
        try:
            permit.acquire()
            return self._with_permit(pool.handle_request(request), permit, library)
        except BaseException as error:
            permit.record_failure(_failure(error, library))
            permit.release()
            raise

    def close(self) -> None:
        self._ownership.close()
        for pool in self._pools.remove_all():
            pool.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncTransport(_GatedTransport):
    """`Transport` for an `AsyncClient` under asyncio. A request that waits lets the event loop run."""

    _pool_class = "AsyncHTTPTransport"

    async def handle_async_request(self, request: Any) -> Any:
        library = library_of(request)
        pool = self._pools.get(library, request.url)
        if (permit := self._permit(request)) is None:
            return await pool.handle_async_request(request)
        try:
            await permit.acquire_async()
            return self._with_permit(await pool.handle_async_request(request), permit, library)
        except BaseException as error:
            permit.record_failure(_failure(error, library))
            permit.release()
            raise

    async def aclose(self) -> None:
        self._ownership.close()
        for pool in self._pools.remove_all():
            await pool.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()


def _derive_from(libraries: Iterable[ModuleType]) -> None:
    """Wrappers such as httpx-retries check the base class.

    The class statements cannot name it, because `httpx2.alias_httpx` fails once `httpx` is imported, and a program may
    import this module before it calls that.
    """
    for library in libraries:
        for kind, base in ((Transport, library.BaseTransport), (AsyncTransport, library.AsyncBaseTransport)):
            if not issubclass(kind, base):
                with contextlib.suppress(TypeError):  # A subclass of the program's has them in another order.
                    kind.__bases__ += (base,)


_derive_from(imported_libraries())


def _failure(error: BaseException, library: ModuleType) -> Literal["timeout", "connect"] | None:
    if isinstance(error, library.ReadTimeout):
        return "timeout"
    if not isinstance(error, (library.NetworkError, library.ConnectTimeout, library.RemoteProtocolError)):
        return None
    cause: BaseException | None = error
    for _ in range(CAUSES):
        if isinstance(cause, ssl.SSLError):
            return None
        cause = cause and (cause.__cause__ or cause.__context__)
    return "connect"


class _Body:
    """Holds the request's slot until it is closed, since a streamed response still occupies its host.

    Guarded by: the thread or event loop that reads it.
    """

    def __init__(self, stream: Any, permit: Permit) -> None:
        self._stream = stream
        self._permit = permit

    def __iter__(self) -> Iterator[bytes]:
        yield from self._stream

    async def __aiter__(self) -> AsyncIterator[bytes]:
        async for chunk in self._stream:
            yield chunk

    def close(self) -> None:
        try:
            self._stream.close()
        finally:
            self._permit.release()

    async def aclose(self) -> None:
        try:
            await self._stream.aclose()
        finally:
            self._permit.release()

    def __del__(self) -> None:
        self._permit.release()


@functools.cache
def _body_class(library: ModuleType) -> type[_Body]:
    return type("Body", (_Body, library.SyncByteStream, library.AsyncByteStream), {})
