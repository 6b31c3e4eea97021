"""One HTTP/1.1 connection, on an asyncio transport. httptools parses the responses.

It reads a response while the request is still being sent. A node reports on the first lines of a bulk request at once,
and reads no further while its reports are not taken. It never repeats a request: only the session knows when that is
safe.
"""

import asyncio
import re
import ssl
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import cast

import httptools

from ._errors import InvalidRequest
from ._waiting import within

_CONNECT_TIMEOUT = 2.0
_IDLE_SECONDS = 60.0
_FRESH_SECONDS = 0.01  # since the last response; the peer has hardly closed the connection in that time
_SENDING_CHECKS = 8  # in each timeout; a transport tells of no progress
_UNREAD_BYTES = 256 << 10  # of a body; beyond them, the peer has to wait
_HEAD_BYTES = 1 << 20
_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")


class NetworkError(Exception):
    def __init__(self, reason: str, *, connected: bool, timed_out: bool = False) -> None:
        super().__init__(reason)
        self.connected = connected  # the peer may have received the request
        self.timed_out = timed_out


@dataclass(frozen=True, slots=True)
class Peer:
    address: str
    port: int
    name: str  # that the certificate must have
    host_header: str


@dataclass(slots=True)
class Message:
    method: str
    target: str  # the path and the query, quoted
    headers: dict[str, str]
    body: bytes

    def encode(self, host: str) -> bytes:
        lines = [f"{self.method} {self.target} HTTP/1.1", f"Host: {host}"]
        lines += [f"{name}: {value}" for name, value in self.headers.items()]
        if self.body or self.method in ("POST", "PUT", "PATCH"):
            lines.append(f"Content-Length: {len(self.body)}")
        if _CONTROL.search("".join(lines)):
            raise InvalidRequest("a header of the request has a control character: remove it from the argument")
        return "\r\n".join(lines).encode() + b"\r\n\r\n" + self.body


class Headers(Mapping[str, str]):
    """Finds a name in any case."""

    def __init__(self, lowered: dict[str, str]) -> None:
        self._values = lowered

    def __getitem__(self, name: str) -> str:
        return self._values[name.lower()]

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)


class _Incoming:
    """A response as far as it has arrived. The parser calls the methods that begin with "on"."""

    def __init__(self, method: str) -> None:
        self._is_head = method == "HEAD"
        self._parser: httptools.HttpResponseParser | None = httptools.HttpResponseParser(self)
        self._since_body = 0  # bytes
        self.status = 0  # until the head is complete
        self.headers: dict[str, str] = {}
        self.unread = bytearray()
        self.is_complete = False
        self.keeps_alive = False

    def feed(self, data: bytes) -> None:
        """Raises ValueError unless the data continues the response."""
        if self._parser is None:
            raise ValueError("it has sent data without a request")
        self._since_body += len(data)
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            raise ValueError(f"the response is not valid HTTP: {error}") from error
        if self._since_body > _HEAD_BYTES:
            raise ValueError(f"the response has over {_HEAD_BYTES} bytes of headers")
        if self.is_complete:
            self._parser = None  # it refers to this object

    def end(self) -> None:
        """Notes an orderly close, which ends a body that has neither a length nor chunks."""
        if self.status and not self.headers.keys() & {"content-length", "transfer-encoding"}:
            self.is_complete = True

    def on_message_begin(self) -> None:
        if self.is_complete:
            raise ValueError("a second response")

    def on_header(self, name: bytes, value: bytes) -> None:
        if not self.status:  # else it is a trailer
            key, text = name.decode().lower(), value.decode(errors="replace").strip()
            self.headers[key] = f"{self.headers[key]}, {text}" if key in self.headers else text

    def on_headers_complete(self) -> None:
        assert self._parser
        status = self._parser.get_status_code()
        if status < 200:  # the final response follows
            self.headers.clear()
            return
        self.status = status
        self.keeps_alive = self._parser.should_keep_alive()
        self.is_complete = self._is_head  # the parser does not know the method

    def on_body(self, body: bytes) -> None:
        if self.is_complete:
            raise ValueError("a body after HEAD")
        self._since_body = 0
        self.unread += body

    def on_message_complete(self) -> None:
        self.is_complete = bool(self.status)


class Connection(asyncio.Protocol):
    """Serves one request at a time, and connects for the first. Every failure of the network is a NetworkError."""

    def __init__(self, peer: Peer, tls: ssl.SSLContext | None) -> None:
        self.peer = peer
        self.tls = tls
        self._loop = asyncio.get_running_loop()
        self._transports: list[asyncio.Transport] = []  # TCP, and then TLS if that is used
        self._incoming: _Incoming | None = None
        self._failure: NetworkError | None = None
        self._waiter: asyncio.Future[None] | None = None
        self._timer: asyncio.TimerHandle | None = None  # of the waiter
        self._timeout = 0.0
        self._last_data = 0.0

    async def send(self, message: Message, timeout: float) -> tuple[int, Headers]:
        """Returns the response's status and headers. The timeout limits each silence, also in `read`."""
        request = message.encode(self.peer.host_header)
        if not self._transports:
            await self._connect(min(timeout, _CONNECT_TIMEOUT))
        self._timeout = timeout
        incoming = self._incoming = _Incoming(message.method)
        if not self._failure:
            self._transports[-1].write(request)
        while not incoming.status:
            await self._wait()
        return incoming.status, Headers(incoming.headers)

    async def read(self) -> bytes:
        """Returns the next part of the body, and nothing at its end."""
        incoming = self._incoming
        assert incoming
        while not incoming.unread and not incoming.is_complete:
            await self._wait()
        part = bytes(incoming.unread)
        incoming.unread.clear()
        if len(part) > _UNREAD_BYTES and not self._failure:
            self._transports[0].resume_reading()
        return part

    def is_reusable(self) -> bool:
        """Returns whether the request was sent whole, and its response read whole."""
        incoming = self._incoming
        if self._failure or not incoming or incoming.unread or not (incoming.is_complete and incoming.keeps_alive):
            return False
        return not self._unsent()

    async def is_still_open(self) -> bool:
        idle = self._loop.time() - self._last_data
        if idle > _FRESH_SECONDS:
            # The program may have blocked the loop. Its next turn looks at the socket, but runs this task first.
            await asyncio.sleep(0)
            await asyncio.sleep(0)
        return not self._failure and idle < _IDLE_SECONDS

    def close(self) -> None:
        self._fail("the connection was closed")

    def close_from_any_thread(self) -> None:
        with suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self.close)

    async def _connect(self, timeout: float) -> None:
        peer, loop = self.peer, self._loop
        try:
            await within(timeout, loop.create_connection(lambda: self, peer.address, peer.port))
            if self._failure:
                raise ConnectionError(self._failure)
            if self.tls:
                self.tls.set_alpn_protocols(["http/1.1"])  # a caller's context may offer HTTP/2
                handshake = loop.start_tls(self._transports[0], self, self.tls, server_hostname=peer.name)
                self._transports.append(cast(asyncio.Transport, await within(timeout, handshake)))
        except TimeoutError as error:
            raise NetworkError("timed out", connected=False, timed_out=True) from error
        except (OSError, UnicodeError) as error:
            raise NetworkError(str(error) or "the connection was closed", connected=False) from error

    def _unsent(self) -> int:
        return sum(transport.get_write_buffer_size() for transport in self._transports)

    async def _wait(self) -> None:
        """Returns when data has arrived or left. A slow link is no silence: each retry would take as long."""
        if self._failure:
            raise self._failure
        self._waiter = self._loop.create_future()
        self._watch(self._waiter, self._unsent(), self._timeout)
        try:
            await self._waiter
        finally:
            if self._timer:
                self._timer.cancel()

    def _watch(self, waiter: asyncio.Future[None], unsent: int, seconds_left: float) -> None:
        if waiter.done():  # data has arrived in this turn of the loop
            return
        if self._unsent() < unsent:
            self._wake()
        elif seconds_left <= 0:
            self._fail("timed out", timed_out=True)
        else:
            step = min(self._timeout / _SENDING_CHECKS, seconds_left) if unsent else seconds_left
            self._timer = self._loop.call_later(step, self._watch, waiter, unsent, seconds_left - step)

    def _wake(self) -> None:
        if self._waiter and not self._waiter.done():
            self._waiter.set_result(None)

    def _fail(self, reason: str, cause: Exception | None = None, *, timed_out: bool = False) -> None:
        """Ends the connection. What has arrived can still be read."""
        if self._failure:
            return
        self._failure = NetworkError(reason, connected=True, timed_out=timed_out)
        self._failure.__cause__ = cause
        if self._transports:
            self._transports[0].abort()
        self._wake()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transports.append(cast(asyncio.Transport, transport))

    def data_received(self, data: bytes) -> None:
        if self._failure:
            return
        if self._incoming is None:
            self._fail("it has sent data without a request")
            return
        self._last_data = self._loop.time()
        try:
            self._incoming.feed(data)
        except ValueError as error:
            self._fail(str(error), error)
            return
        if len(self._incoming.unread) > _UNREAD_BYTES:
            # Not the TLS layer: when the connection ends, uvloop discards what that layer holds back.
            self._transports[0].pause_reading()
        self._wake()

    def eof_received(self) -> None:
        if self._incoming and not self._failure:
            self._incoming.end()
        self.close()

    def connection_lost(self, error: Exception | None) -> None:
        self._fail(str(error or "") or "the connection was closed", error)
