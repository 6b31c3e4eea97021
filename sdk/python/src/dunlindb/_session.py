"""Requests with failover, retries and the cluster's clock."""

import asyncio
import logging
import secrets
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Coroutine, Mapping, Sequence
from contextlib import asynccontextmanager, closing, suppress
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import quote, urlencode

from ._clock import Clock
from ._config import Config
from ._connection import Headers, Message
from ._errors import (
    DunlinError,
    InvalidRequest,
    Unavailable,
    expired,
    from_response,
    is_foreign,
    json_object,
    malformed,
    recall_replicas,
    superseded_error,
)
from ._host import Host
from ._names import plain
from ._node import Exchange, Node
from ._receipt import Receipt, collect
from ._retry import Retries, jitter
from ._rewrite import REFUSALS_MAX, RecentWrites, Rewrite, Target, plan_rewrite, supersedes
from ._waiting import cancel_and_wait, now, within

log = logging.getLogger("dunlindb")

NDJSON = "application/x-ndjson"
TIMESTAMP = "Dunlin-Timestamp"

_RESPONSE_BYTES = 128 << 20
_RATE_REPORT_SECONDS = 60.0
_CLOCK_TIMEOUT = 5.0
# A slower response to a request for the time may have waited for this process, and be old.
_CLOCK_QUICK = 0.25
_CLOCK_TRIES = 3
_ROUNDS_REMEMBERED = 16  # a producer's attempts have no end


@dataclass
class Request:
    method: str
    path: str
    # Names go here and not into the path, where proxies would resolve "..". None omits a parameter.
    params: Mapping[str, object] = field(default_factory=dict)
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""
    writes: bool = False
    stamped: bool = False  # all attempts carry one timestamp
    targets: Sequence[Target] = ()  # of a stamped write
    number: int = 0  # orders the stamped writes of a session; a rewrite keeps it
    rewrite: Rewrite | None = None  # None in the first write of a call
    may_be_stored: bool = False  # a failed attempt may have been applied, so the timestamp is final
    refusals: int = 0  # of a timestamp that the request needs
    timeout: float | None = None  # replaces Config.timeout
    attempts: float | None = None  # replaces Config.attempts
    deadline: float | None = None  # seconds for all attempts
    outlasts_gateways: bool = False  # an error response that is not Dunlin's is retried
    limited: bool = True  # false: the request does not wait for a connection behind others
    may_retry: Callable[[DunlinError], bool] = lambda _: True
    is_genuine: Callable[[Response], bool] = lambda _: True  # false: a gateway may have sent this success
    receipts: list[Receipt] | None = None  # asks for the receipt of each success, and gets it

    @property
    def rewritten_by_node(self) -> bool:
        """The node's timestamp may then lie far ahead, so it must not enter the session."""
        return self.rewrite is not None and self.rewrite.by_node

    @property
    def needs_its_timestamp(self) -> bool:
        """With a fresh timestamp, a rewrite would lose, and a write that may be stored would take effect twice."""
        return self.stamped and TIMESTAMP in self.headers and (self.rewrite is not None or self.may_be_stored)

    def superseded_by(self, response: Response) -> int:
        """Returns the newer timestamp that a response names, or 0."""
        named = _micros(response.headers, "Dunlin-Superseded")
        return named if supersedes(named, int(self.headers[TIMESTAMP]), may_be_stored=self.may_be_stored) else 0


@dataclass
class Response:
    headers: Headers
    body: bytes
    sent: float  # when the successful attempt began


@dataclass(slots=True, kw_only=True)
class History:
    """What a request's attempts have done so far."""

    in_doubt: bool = False  # a failed attempt may have been applied
    sending: bool = False  # an attempt has no result yet
    error: DunlinError | None = None  # of the last attempt
    receipt: Receipt | None = None  # of the last attempt that had too few replicas


def acknowledges_write(response: Response) -> bool:
    return "Dunlin-Clock" in response.headers or "acks" in json_object(response.body)


def form(params: Mapping[str, object]) -> str:
    try:
        return urlencode({name: plain(value) for name, value in params.items() if value is not None})
    except UnicodeEncodeError as error:
        raise InvalidRequest(f"{error.object!r} has a lone surrogate: give valid Unicode") from None


class Session:
    def __init__(self, config: Config) -> None:
        self.config = config
        self.clock = Clock()
        self.recent_writes = RecentWrites()
        self.append_only = False  # the user may append, but may not choose timestamps
        self.closed = False
        self.hosts = {url: Host(url, config.trust, config.timeout) for url in config.urls}
        self._turn = secrets.randbelow(len(self.hosts))
        self._probes: dict[Node, asyncio.Task[None]] = {}
        self._next_rate_report = 0.0
        self._loop: asyncio.AbstractEventLoop | None = None

    def check_usable(self) -> None:
        if self.closed:
            raise DunlinError("the client is closed: connect again")
        loop = asyncio.get_running_loop()
        self._loop = self._loop or loop
        if loop is not self._loop:
            raise DunlinError("the client was first used in another event loop: call connect_async in each loop")

    async def pick(self, tried: Sequence[Node] = ()) -> Node:
        """Returns a node of the next host that this round has not tried, if possible one that was reachable lately."""
        self.check_usable()
        urls = list(self.hosts)
        this_round = {node.url for node in tried[len(tried) - len(tried) % len(urls) :]}
        first = (self._turn + 1) % len(urls)
        untried = [url for url in urls[first:] + urls[:first] if url not in this_round]
        url = min(untried, key=lambda url: self.hosts[url].drawbacks())
        self._turn = urls.index(url)
        node = await self.hosts[url].pick(tried)
        self.check_usable()
        for other in (other for host in self.hosts.values() for other in host.nodes):
            if other is not node and other.needs_probe() and other not in self._probes:
                self._probes[other] = asyncio.create_task(self._probe(other))
        return node

    async def _probe(self, node: Node) -> None:
        """Lets a silent node show that it responds again. A caller's request would risk a whole timeout for that."""
        try:
            self.hosts[node.url].refresh()  # no request does that while all the host's nodes are silent
            with suppress(DunlinError):
                await self.read_whole(node, replace(self._time_request(), limited=False))
        finally:
            del self._probes[node]

    async def call(self, request: Request) -> Response:
        return await self.retry(request, self.read_whole)

    async def retry[T](self, request: Request, attempt: Callable[[Node, Request], Awaitable[T]]) -> T:
        """Makes attempts until a node has served the request or has refused it for good."""
        history = History()
        return await self._within_deadline(request, history, self._attempts(request, attempt, history))

    async def write(self, request: Request, replaced_by: Target | None, history: History) -> None:
        """Makes a stamped write, and one more if a newer timestamp has superseded it, and if that undoes nothing.

        The second response needs no check, since the first has named every write from before the call.
        """

        async def both() -> None:
            response = await self._attempts(request, self.read_whole, history)
            if superseded := request.superseded_by(response):
                await self.rewrite(request, superseded, replaced_by, history)

        await self._within_deadline(request, history, both())

    async def rewrite(self, request: Request, superseded: int, replaced_by: Target | None, history: History) -> None:
        """Goes on with a stamped write that is stored, but that a newer timestamp hides."""
        own_later = self.recent_writes.after(request.number).get(replaced_by, []) if replaced_by else []
        request.rewrite = plan_rewrite(superseded, own_later)
        if request.rewrite is None:
            return
        if request.may_be_stored:
            raise superseded_error()
        history.in_doubt = True  # the first write is stored, and may have had a part of its effect
        del request.headers[TIMESTAMP]
        await self._attempts(request, self.read_whole, history)

    async def _within_deadline[T](self, request: Request, history: History, work: Coroutine[Any, Any, T]) -> T:
        try:
            return await within(request.deadline, work)
        except TimeoutError:
            if request.deadline is None:
                raise
        error = expired(request.deadline, history.error)
        error.may_be_applied = history.in_doubt or (request.writes and history.sending)
        raise error

    async def _attempts[T](
        self, request: Request, attempt: Callable[[Node, Request], Awaitable[T]], history: History
    ) -> T:
        retries = Retries(len(self.hosts), request.attempts or self.config.attempts)
        tried: list[Node] = []
        while True:
            try:
                node = await self.pick(tried)
                if request.stamped and TIMESTAMP not in request.headers and not request.rewritten_by_node:
                    # Clocks differ, so a write goes first to the node by whose clock it is stamped.
                    await self._stamp(node, request)
                history.sending = True
                return await attempt(node, request)
            except DunlinError as error:
                may_arrive = request.writes and history.sending and error.may_be_applied
                history.in_doubt = history.in_doubt or may_arrive
                request.may_be_stored = request.may_be_stored or may_arrive
                history.sending = False
                history.error = error
                recall_replicas(error, history.receipt)
                history.receipt = error.receipt or history.receipt
                error.may_be_applied = history.in_doubt
                if request.may_be_stored and request.rewritten_by_node:
                    raise  # each attempt would get a higher timestamp
                if error.problem.get("field") == TIMESTAMP and request.needs_its_timestamp:
                    if not self._note_refusal(request):
                        raise
                    tried.append(node)
                    continue
                pause = retries.pause_after(error)
                # A gateway's limit on the size is the same at each attempt.
                waits = request.outlasts_gateways and is_foreign(error) and error.status != 413
                if not (waits or self.is_transient(error)) or pause is None or not request.may_retry(error):
                    raise
                if error.problem.get("field") == TIMESTAMP:
                    request.headers.pop(TIMESTAMP, None)
                self._report_rate_limit(error)
            tried.append(node)
            if len(tried) >= len(self.hosts) * _ROUNDS_REMEMBERED:
                tried.clear()
            await asyncio.sleep(jitter(pause))

    def _note_refusal(self, request: Request) -> bool:
        """Counts a refusal of a timestamp that a request needs, and returns whether it has another attempt."""
        if request.rewrite is None:  # a rewrite's timestamp is no fault of the clock
            self.clock.forget(TIMESTAMP)
        request.refusals += 1
        if request.refusals < REFUSALS_MAX:
            return True
        if request.may_be_stored or request.rewrite is None:
            return False
        request.rewrite.by_node = True
        del request.headers[TIMESTAMP]
        return True

    def _report_rate_limit(self, error: DunlinError) -> None:
        if error.problem.get("rate_limited") and now() >= self._next_rate_report:
            self._next_rate_report = now() + _RATE_REPORT_SECONDS
            log.warning("writes are waiting for the user's rate limit: %s", error)

    def is_transient(self, error: DunlinError) -> bool:
        """Returns whether another attempt can succeed. It also drops a clock value that the error has refused."""
        return isinstance(error, Unavailable) or self.clock.forget(error.problem.get("field"))

    @asynccontextmanager
    async def open(self, node: Node, request: Request) -> AsyncIterator[tuple[Headers, AsyncIterator[bytes]]]:
        """Makes one attempt, and gives the headers and the body of a successful response."""
        self.check_usable()
        try:
            with closing(await self._exchange(node, request)) as response:
                if not request.rewritten_by_node:
                    self.clock.observe(_micros(response.headers, "Dunlin-Clock"))
                if request.receipts is not None and response.status in (200, 404):  # a read that finds nothing has one
                    collect(request.receipts, json_object(response.headers.get("Dunlin-Receipt", "").encode()))
                if response.status < 300:
                    yield response.headers, response
                    return
                refusal = await _join(response)
            raise from_response(request.method, response.status, response.headers, refusal)
        except DunlinError as error:
            if isinstance(error, Unavailable) or is_foreign(error):
                self.hosts[node.url].note_failure()
            raise

    async def _exchange(self, first: Node, request: Request) -> Exchange:
        """Goes on to the host's other addresses while nothing was sent. So a refusing ::1 costs no attempt."""
        host = self.hosts[first.url]
        timeout = request.timeout or self.config.timeout
        others = sorted((node for node in host.nodes if node is not first), key=Node.drawbacks)
        errors = []
        for node in (first, *others):
            await node.find_port()
            try:
                return await node.exchange(self._build(request), timeout, limited=request.limited)
            except Unavailable as error:
                if error.may_be_applied or not others:
                    raise
                host.note_failure()
                errors.append(error)
        raise Unavailable("; ".join(map(str, errors))) from errors[-1].__cause__

    def _build(self, request: Request) -> Message:
        headers = {"User-Agent": "dunlindb-python", **request.headers}
        if self.config.authorization:
            headers["Authorization"] = self.config.authorization
        if self.clock.seen and request.method != "HEAD":
            headers["Dunlin-Clock"] = str(self.clock.seen)
        query = form(request.params if request.receipts is None else {**request.params, "receipt": 1})
        target = quote(request.path, safe="/%") + ("?" + query if query else "")
        return Message(request.method, target, headers, request.body)

    async def read_whole(self, node: Node, request: Request) -> Response:
        sent = now()
        async with self.open(node, request) as (headers, body):
            response = Response(headers, await _join(body), sent)
            if not request.is_genuine(response):
                raise malformed("it lacks the fields of a success")
            if request.receipts is not None and request.writes:
                collect(request.receipts, json_object(response.body).get("receipt"))
            return response

    async def _stamp(self, node: Node, request: Request) -> None:
        timestamp = await self._timestamp(node)
        if request.rewrite:
            timestamp = request.rewrite.timestamp(timestamp)
        request.number = request.number or self.recent_writes.next_number()
        self.recent_writes.note(request.number, request.targets, timestamp)
        request.headers[TIMESTAMP] = str(timestamp)

    async def _timestamp(self, node: Node) -> int:
        while (stamp := self.clock.stamp((node.url, node.address), now(), time.time())) is None:
            self.clock.set_reading((node.url, node.address), await self.ask_time(node), now(), time.time())
        return stamp

    def _time_request(self) -> Request:
        return Request("HEAD", "/v1/openapi.yaml", timeout=min(self.config.timeout, _CLOCK_TIMEOUT))

    async def ask_time(self, node: Node) -> int:
        """Returns the cluster's clock, in microseconds."""
        for _ in range(_CLOCK_TRIES):
            response = await self.read_whole(node, self._time_request())
            if now() - response.sent < _CLOCK_QUICK:
                break
        value = _micros(response.headers, "Dunlin-Clock")
        if not value:
            raise Unavailable(
                f"{node} cannot timestamp writes: it has not joined a cluster, its clock is skewed, or it is no node"
            )
        return value

    async def close(self) -> None:
        self.closed = True
        for probe in list(self._probes.values()):
            await cancel_and_wait(probe)
        for host in self.hosts.values():
            await host.close()


def _micros(headers: Headers, name: str) -> int:
    text = headers.get(name, "")
    return int(text) if text.isdecimal() else 0


async def _join(body: AsyncIterator[bytes]) -> bytes:
    whole = bytearray()
    async for chunk in body:
        whole += chunk
        if len(whole) > _RESPONSE_BYTES:
            raise malformed(f"it has over {_RESPONSE_BYTES} bytes")
    return bytes(whole)


async def split_lines(body: AsyncIterator[bytes]) -> AsyncGenerator[list[bytes]]:
    """Yields the complete lines that have arrived. Only a line feed ends a line: data may contain U+2028."""
    partial = bytearray()
    async for chunk in body:
        partial += chunk
        if b"\n" in chunk:
            *lines, rest = bytes(partial).split(b"\n")
            partial = bytearray(rest)
            yield [line for line in lines if line]
        elif len(partial) > _RESPONSE_BYTES:
            raise malformed(f"a line has over {_RESPONSE_BYTES} bytes")
    if partial:
        raise malformed("it ends within a line")
