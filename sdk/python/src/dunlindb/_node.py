"""The connections to one node."""

from __future__ import annotations

import asyncio
import math
import ssl
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing, asynccontextmanager

import httpx

from ._config import HTTP_PORT
from ._errors import Unavailable
from ._waiting import now

_CONNECT_TIMEOUT = 2.0
_CONNECTIONS = 64  # for ordinary requests; further ones wait
_IDLE_SECONDS = 60.0
_AVOID_SECONDS = 1.0  # after a failure
_SILENCE_SECONDS = 1.0


def new_connection(tls: ssl.SSLContext) -> httpx.AsyncBaseTransport:
    """Returns a transport that holds one connection.

    An httpx.AsyncClient would log each request, follow proxy variables, and scan its whole pool for each request,
    at a cost that grows with the square of the connections.
    """
    return httpx.AsyncHTTPTransport(verify=tls, limits=httpx.Limits(max_connections=1, keepalive_expiry=_IDLE_SECONDS))


class Node:
    def __init__(self, url: str, tls: ssl.SSLContext, *, has_ca: bool) -> None:
        self.url = url
        self._tls = tls
        self._has_ca = has_ca
        self._has_responded = False
        self._idle: deque[httpx.AsyncBaseTransport] = deque()
        self._permits = asyncio.Semaphore(_CONNECTIONS)
        self._avoid_until = 0.0
        self._silent_at = math.inf  # when the node counts as silent, unless it responds to some request
        self._closed = False

    def is_silent(self) -> bool:
        """Returns whether the node may hang. This needs no timeout, for which a caller may never wait."""
        return now() >= self._silent_at

    def drawbacks(self) -> tuple[bool, bool, bool]:
        """Returns the reasons to choose another node, the gravest first."""
        return self.is_silent(), now() < self._avoid_until, self._permits.locked()

    @asynccontextmanager
    async def exchange(
        self, request: httpx.Request, timeout: float, *, limited: bool
    ) -> AsyncIterator[tuple[httpx.Response, AsyncIterator[bytes]]]:
        """Sends a request, and gives the response with its body. Every failure of the network is `Unavailable`."""
        request.extensions["timeout"] = {"connect": min(timeout, _CONNECT_TIMEOUT), "read": timeout, "write": timeout}
        if limited:
            await self._acquire(timeout)
        connection = self._idle.pop() if self._idle else new_connection(self._tls)
        reusable = False
        self._silent_at = min(self._silent_at, now() + _SILENCE_SECONDS)
        try:
            try:
                response = await connection.handle_async_request(request)
            except (httpx.TransportError, OSError) as error:
                raise self._failure(error) from error
            self._silent_at = math.inf
            self._has_responded = True
            try:
                async with aclosing(self._body(response)) as body:
                    yield response, body
            finally:
                reusable = response.is_closed  # the body was read to its end
                await response.aclose()
        finally:
            if limited:
                self._permits.release()
            if reusable and not self._closed and len(self._idle) < _CONNECTIONS:
                self._idle.append(connection)
            else:
                await connection.aclose()

    async def _acquire(self, timeout: float) -> None:
        if not self._permits.locked():
            await self._permits.acquire()
            return
        # The wait needs no timer, since the requests ahead have timeouts. After one of them has timed out,
        # the waiting requests go to other nodes.
        await self._permits.acquire()
        if self.is_silent() and now() < self._avoid_until:
            self._permits.release()
            raise Unavailable(f"{self.url} has not responded for {timeout:g} s")

    async def _body(self, response: httpx.Response) -> AsyncGenerator[bytes]:
        assert isinstance(response.stream, httpx.AsyncByteStream)
        try:
            async for chunk in response.stream:
                yield chunk
        except (httpx.TransportError, OSError) as error:
            raise self._failure(error) from error
        await response.aclose()

    def _failure(self, error: Exception) -> Unavailable:
        timed_out = isinstance(error, httpx.TimeoutException)
        self._avoid_until = now() + _AVOID_SECONDS
        self._silent_at = now() if timed_out else math.inf
        reason = "timed out" if timed_out else str(error) or "the connection was closed"
        if _is_untrusted(error) and not self._has_ca:
            reason += ': set DUNLIN_CA to a file with the output of "dunlin ca"'
        if not self._has_responded and not self.url.endswith(f":{HTTP_PORT}"):
            reason += f" (the HTTP API's default port is {HTTP_PORT})"
        if isinstance(error, httpx.ConnectError | httpx.ConnectTimeout):
            return Unavailable(f"cannot connect to {self.url}: {reason}")
        return Unavailable(f"no complete response from {self.url}: {reason}", may_be_applied=True)

    async def close(self) -> None:
        self._closed = True
        while self._idle:
            await self._idle.pop().aclose()


def _is_untrusted(error: BaseException | None) -> bool:
    """Reports whether a certificate has failed verification. httpx and httpcore each wrap that error."""
    while error is not None:
        if isinstance(error, ssl.SSLCertVerificationError):
            return True
        error = error.__cause__ or error.__context__
    return False
