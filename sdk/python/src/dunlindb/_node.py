"""The connections to one node."""

import asyncio
import math
from collections import deque
from urllib.parse import urlsplit

from . import _ports
from ._connection import Connection, Headers, Message, NetworkError, Peer
from ._errors import Unavailable
from ._ports import HTTP_PORT
from ._trust import Trust, is_untrusted
from ._waiting import now

_CONNECTIONS = 64  # for ordinary requests; further ones wait
_AVOID_SECONDS = 1.0  # after a failure
_SILENCE_SECONDS = 1.0
_SCHEME_PORTS = {"http": 80, "https": 443}


class Exchange:
    """A response, which yields its body as it arrives. The caller closes it."""

    def __init__(self, node: Node, connection: Connection, status: int, headers: Headers, *, limited: bool) -> None:
        self.status = status
        self.headers = headers
        self._node = node
        self._connection = connection
        self._limited = limited

    def __aiter__(self) -> Exchange:
        return self

    async def __anext__(self) -> bytes:
        try:
            part = await self._connection.read()
        except NetworkError as error:
            raise self._node._failure(error) from error
        if not part:
            raise StopAsyncIteration
        return part

    def close(self) -> None:
        self._node._release(self._connection, limited=self._limited)


def _peer(origin: str, address: str | None) -> Peer:
    parts = urlsplit(origin)
    name, port = parts.hostname or "", parts.port or HTTP_PORT
    if not name.isascii():
        name = name.encode("idna").decode()
    host = f"[{name}]" if ":" in name else name
    return Peer(address or name, port, name, host if port == _SCHEME_PORTS[parts.scheme] else f"{host}:{port}")


class Node:
    """`address` is one address of the URL's name. It is None if the URL has an address."""

    def __init__(self, url: str, trust: Trust, address: str | None = None) -> None:
        self.url = url
        self.origin = url  # with the HTTP port, if the given port is that of another listener
        self.address = address
        self._trust = trust
        self._knows_port = False
        self._probing = asyncio.Lock()
        self._probes = 0
        self._has_responded = False
        self._idle: deque[Connection] = deque()
        self._permits = asyncio.Semaphore(_CONNECTIONS)
        self._avoid_until = 0.0
        self._silent_at = math.inf  # when the node counts as silent, unless it responds to some request
        self._closed = False

    def __str__(self) -> str:
        is_in_url = self.address in (None, urlsplit(self.url).hostname)
        return self.origin if is_in_url else f"{self.origin} at {self.address}"

    def is_silent(self) -> bool:
        """Returns whether the node may hang. This needs no timeout, for which a caller may never wait."""
        return now() >= self._silent_at

    def needs_probe(self) -> bool:
        return self.is_silent() and now() >= self._avoid_until

    def drawbacks(self) -> tuple[bool, bool, bool]:
        """Returns the reasons to choose another node, the gravest first."""
        return self.is_silent(), now() < self._avoid_until, self._permits.locked()

    async def find_port(self) -> None:
        if self._knows_port:
            return
        self._expect_response()
        earlier = self._probes
        async with self._probing:
            if self._probes != earlier:  # concurrent requests share a probe
                return
            prefix, _, given = self.url.rpartition(":")
            port = await _ports.http_port(self.address or urlsplit(self.url).hostname or "", int(given))
            self._probes += 1
            if port:
                self._knows_port = True
                self.origin = f"{prefix}:{port}"
                self._close_idle()  # they may lead to the given port

    def _expect_response(self) -> None:
        self._silent_at = min(self._silent_at, now() + _SILENCE_SECONDS)

    async def exchange(self, message: Message, timeout: float, *, limited: bool) -> Exchange:
        """Sends a request. Every failure of the network is `Unavailable`."""
        if limited:
            await self._acquire(timeout)
        connection = None
        try:
            connection = await self._take_idle() or self._new_connection()
            self._expect_response()
            status, headers = await connection.send(message, timeout)
        except BaseException as error:
            self._release(connection, limited=limited)
            if isinstance(error, NetworkError):
                raise self._failure(error) from error
            raise
        self._silent_at = math.inf
        self._has_responded = True
        return Exchange(self, connection, status, headers, limited=limited)

    def _new_connection(self) -> Connection:
        tls = self._trust.context if self.origin.startswith("https:") else None
        return Connection(_peer(self.origin, self.address), tls)

    async def _take_idle(self) -> Connection | None:
        while self._idle:
            connection = self._idle.pop()
            usable = False
            try:
                usable = connection.tls in (None, self._trust.context) and await connection.is_still_open()
            finally:
                if not usable:
                    connection.close()
            if usable:
                return connection
        return None

    def _release(self, connection: Connection | None, *, limited: bool) -> None:
        if limited:
            self._permits.release()
        if connection and connection.is_reusable() and not self._closed and len(self._idle) < _CONNECTIONS:
            self._idle.append(connection)
        elif connection:
            connection.close()

    async def _acquire(self, timeout: float) -> None:
        if not self._permits.locked():
            await self._permits.acquire()
            return
        # The wait needs no timer, since the requests ahead have timeouts. After one of them has timed out,
        # the waiting requests go to other nodes.
        await self._permits.acquire()
        if self.is_silent() and now() < self._avoid_until:
            self._permits.release()
            raise Unavailable(f"{self} has not responded for {timeout:g} s")

    def _failure(self, error: NetworkError) -> Unavailable:
        self._avoid_until = now() + _AVOID_SECONDS
        # Only a response ends a silence. With a pulled cable, timeouts alternate with "no route to host".
        self._silent_at = now() if error.timed_out or self.is_silent() else math.inf
        reason = str(error)
        if is_untrusted(error) and self._trust.has_ca:
            self._trust.reload()
        elif is_untrusted(error):
            reason += ': set DUNLIN_CA to a file with the output of "dunlin ca"'
        if not self._has_responded and not self.origin.endswith(f":{HTTP_PORT}"):
            reason += f" (the HTTP API's default port is {HTTP_PORT})"
        if not error.connected:
            return Unavailable(f"cannot connect to {self}: {reason}")
        return Unavailable(f"no complete response from {self}: {reason}", may_be_applied=True)

    async def close(self) -> None:
        self._closed = True
        self._close_idle()
        await asyncio.sleep(0)  # the loop closes the sockets in its next turn

    def _close_idle(self) -> None:
        while self._idle:
            self._idle.pop().close()

    def __del__(self) -> None:
        for connection in self._idle:  # the loop would keep those of a client that nobody has closed
            connection.close_from_any_thread()
