"""A cluster in memory, with scripted faults, and an event loop in which time passes only when all tasks wait."""

import asyncio
import base64
import contextlib
import json
import selectors
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from dataclasses import dataclass
from typing import Any

import httpx

from dunlindb._connection import Headers, Message, NetworkError, Peer

NODES = "a,b,c"
NDJSON = {"Content-Type": "application/x-ndjson"}
Json = dict[str, Any]


class _InstantSelector(selectors.SelectSelector):
    time = 1000.0

    def select(self, timeout: float | None = None) -> list[Any]:
        assert timeout is not None, "all tasks wait for ever"
        self.time += timeout
        assert self.time < 100_000, "the test does not end"
        return []


class VirtualLoop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        self._instant = _InstantSelector()
        super().__init__(self._instant)

    def time(self) -> float:
        return self._instant.time


def now() -> float:
    return asyncio.get_running_loop().time()


async def until(condition: Callable[[], object]) -> None:
    deadline = now() + 1000
    while not condition():
        assert now() < deadline, "the condition never holds"
        await asyncio.sleep(0.05)


@dataclass
class Seen:
    """A request as a node has received it."""

    node: str
    method: str
    path: str
    params: dict[str, str]
    headers: httpx.Headers
    body: bytes
    time: float

    @property
    def lines(self) -> list[Json]:
        return [json.loads(line) for line in self.body.split(b"\n") if line]

    @property
    def user(self) -> str:
        return base64.b64decode(self.headers.get("Authorization", "Basic ")[6:]).decode().partition(":")[0]


Serve = Callable[[Seen], Awaitable[httpx.Response]]
Fault = Callable[[Seen, Serve], Awaitable[httpx.Response]]


class Body(httpx.AsyncByteStream):
    def __init__(self, chunks: bytes | AsyncIterator[bytes]) -> None:
        self._chunks = chunks

    async def __aiter__(self) -> AsyncIterator[bytes]:
        if isinstance(self._chunks, bytes):
            yield self._chunks[:7]  # lines arrive in pieces
            yield self._chunks[7:]
        else:
            async for chunk in self._chunks:
                yield chunk

    async def aclose(self) -> None:
        if not isinstance(self._chunks, bytes):
            await self._chunks.aclose()


def response(body: Any, status: int = 200, headers: dict[str, str] | None = None) -> httpx.Response:
    chunks = json.dumps(body).encode() if isinstance(body, dict) else body
    return httpx.Response(status, headers=headers, stream=Body(chunks))


def ndjson(*lines: Json) -> bytes:
    return b"".join(json.dumps(line, separators=(",", ":"), ensure_ascii=False).encode() + b"\n" for line in lines)


def problem(status: int, **fields: Any) -> Json:
    return {"type": "urn:dunlin:problem:any", "status": status, "detail": "refused", **fields}


def refusal(status: int, **fields: Any) -> httpx.Response:
    headers = {"Content-Type": "application/problem+json"}
    if "retry_after" in fields:
        headers["Retry-After"] = str(fields.pop("retry_after"))
    return response(problem(status, **fields), status, headers)


def reply(body: Any, status: int = 200, headers: dict[str, str] | None = None) -> Fault:
    async def fault(_request: Seen, _serve: Serve) -> httpx.Response:
        return response(body, status, headers)

    return fault


def refuse(status: int, **fields: Any) -> Fault:
    async def fault(_request: Seen, _serve: Serve) -> httpx.Response:
        return refusal(status, **fields)

    return fault


async def healthy(request: Seen, serve: Serve) -> httpx.Response:
    return await serve(request)


async def unreachable(_request: Seen, _serve: Serve) -> httpx.Response:
    raise httpx.ConnectError("connection refused")


async def lose_response(request: Seen, serve: Serve) -> httpx.Response:
    await serve(request)
    raise httpx.ReadError("connection reset")


async def hang(_request: Seen, _serve: Serve) -> httpx.Response:
    return await asyncio.get_running_loop().create_future()


async def _time_out(request: httpx.Request) -> None:
    await asyncio.sleep(request.extensions["timeout"]["read"])
    raise httpx.ReadTimeout("")


@contextlib.contextmanager
def _network_errors() -> Iterator[None]:
    try:
        yield
    except httpx.TransportError as error:
        timed_out = isinstance(error, httpx.TimeoutException)
        connected = not isinstance(error, httpx.ConnectError | httpx.ConnectTimeout)
        reason = "timed out" if timed_out else str(error)
        raise NetworkError(reason, connected=connected, timed_out=timed_out) from error


class Connection:
    """Leads one request to a Cluster, whose faults are written with the types of httpx."""

    def __init__(self, cluster: Cluster, peer: Peer) -> None:
        self._cluster = cluster
        self._peer = peer
        self._stream: httpx.AsyncByteStream | None = None
        self._parts: AsyncIterator[bytes] | None = None

    async def send(self, message: Message, timeout: float) -> tuple[int, Headers]:
        url = httpx.URL(scheme="http", host=self._peer.address, port=self._peer.port, raw_path=message.target.encode())
        _, *lines = message.encode(self._peer.host_header).partition(b"\r\n\r\n")[0].split(b"\r\n")
        headers = [line.split(b": ", 1) for line in lines]
        request = httpx.Request(message.method, url, headers=headers, content=message.body)
        request.extensions["timeout"] = {"read": timeout}
        with _network_errors():
            response = await self._cluster.handle_async_request(request)
        self._stream = response.stream
        self._parts = aiter(response.stream)
        return response.status_code, Headers(dict(response.headers))

    async def read(self) -> bytes:
        with _network_errors():
            async for part in self._parts:
                if part:
                    return part
        return b""

    def is_reusable(self) -> bool:
        return False

    def close(self) -> None:
        if self._stream:
            with contextlib.suppress(StopIteration):
                self._stream.aclose().send(None)  # no body waits while it ends


class Cluster:
    """Every request but those for the time takes the next of `faults`, and then `always`."""

    def __init__(self) -> None:
        self.faults: deque[Fault] = deque()
        self.always: Fault = healthy
        self.hung: set[str] = set()  # nodes that respond to nothing
        self.down: set[str] = set()  # nodes that refuse connections
        self.addresses: dict[str, list[str]] = {}
        self.lookup_seconds = 0.0
        self.lookups = 0
        self.clock_faults: deque[httpx.Response] = deque()
        self.requests: list[Seen] = []
        self.events: dict[tuple[str, str], Json] = {}  # in the order of writing
        self.refuse_line: Callable[[Seen, Json], Json | None] = lambda _request, _line: None
        self.routes: dict[str, Serve] = {
            "POST /v1/events": self._append,
            "POST /v1/stream/events": self._append_if,
            "GET /v1/events": self._tail,
        }
        self.clock = 5_000_000_000  # far from the machine's clock
        self.latency = 0.0
        self.open_tails = 0

    def connect(self, peer: Peer, _tls: object) -> Connection:
        return Connection(self, peer)

    async def lookup(self, name: str) -> list[str]:
        """An unlisted name is its own address."""
        self.lookups += 1
        found = self.addresses.get(name, [name])
        if self.lookup_seconds:
            await asyncio.sleep(self.lookup_seconds)
        if not found:
            raise OSError("no such name")
        return found

    def data(self, stream: str) -> list[Any]:
        return [event["data"] for event in self.events.values() if event["stream"] == stream]

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        if request.url.host in self.hung:
            await _time_out(request)
        if request.url.host in self.down:
            raise httpx.ConnectError("connection refused")
        if request.method == "HEAD" and self.clock_faults:
            return self.clock_faults.popleft()
        if request.method == "HEAD":
            return response(b"", headers={"Dunlin-Clock": str(self.clock)})
        url = request.url
        seen = Seen(url.host, request.method, url.path, dict(url.params), request.headers, request.content, now())
        self.requests.append(seen)
        fault = self.faults.popleft() if self.faults else self.always
        await asyncio.sleep(self.latency)
        if fault is hang:
            await _time_out(request)
        return await fault(seen, self._serve)

    async def _serve(self, request: Seen) -> httpx.Response:
        return await self.routes[f"{request.method} {request.path}"](request)

    async def _append(self, request: Seen) -> httpx.Response:
        reports = []
        for number, line in enumerate(request.lines, 1):
            error = self.refuse_line(request, line)
            if error and error["status"] == 403:  # a node reads no further, and names no line
                reports.append({"status": "error", "error": error})
                break
            if error:
                reports.append({"line": number, "error": error})
                continue
            self.events[line["stream"], line["id"]] = line
            timestamp = int(request.headers.get("Dunlin-Timestamp", self.clock))
            reports.append({"line": number, "id": line["id"], "status": "ok", "timestamp": timestamp})
        return response(ndjson(*reports), headers=NDJSON)

    async def _append_if(self, request: Seen) -> httpx.Response:
        if not request.body:
            return response({"accepted": 0})
        events = {(line["stream"], line["id"]): line for line in request.lines}
        final = request.lines[-1]
        if events.keys() <= self.events.keys():
            return response({"id": final["id"]})
        last = next((id for stream, id in reversed(self.events) if stream == final["stream"]), "")
        if request.headers.get("If-Match", "").strip('"') != last:
            return refusal(412, version=last)
        self.events |= events
        return response({"id": final["id"]}, 201)

    async def _tail(self, request: Seen) -> httpx.Response:
        """A cursor is a position among all events. A stream that ends in N belongs to part N."""
        part, _, parts = request.params.get("part", "1/1").partition("/")
        step = int(request.params.get("batch", 1000))

        def matches(stream: str) -> bool:
            return stream.startswith(request.params.get("prefix", "")) and (parts == "1" or stream.endswith(part))

        async def lines() -> AsyncIterator[bytes]:
            position = int(request.params["after"].replace("start", "0"))
            self.open_tails += 1
            try:
                while True:
                    page = []
                    for event in list(self.events.values())[position:]:
                        if len(page) == step:
                            break
                        position += 1
                        page += [event] if matches(event["stream"]) else []
                    yield ndjson(*page, {"after": str(position)})
                    await asyncio.sleep(0 if page else 0.25)
            finally:
                self.open_tails -= 1

        return response(lines(), headers=NDJSON)


class Group:
    """The consumer group "g" of the streams "in/*". The test decides what is granted."""

    def __init__(self, cluster: Cluster, parts: int = 1) -> None:
        self.parts = {n: {"part": n, "token": "1", "after": "0"} for n in range(1, parts + 1)}
        self.granted = set(self.parts)
        self.is_old = False  # the nodes run release 0.6
        self.lease = 30
        self.decide: Callable[[Json], None] = lambda _part: None  # changes a part after its commit
        self.syncs: list[Json] = []
        self.fault: Callable[[Json], httpx.Response | None] = lambda _: None
        cluster.routes["POST /v1/groups/g/sync"] = self._sync

    async def _sync(self, request: Seen) -> httpx.Response:
        body = json.loads(request.body)
        if failure := self.fault(body):
            return failure
        self.syncs.append(body)
        for commit in body["parts"]:
            part = self.parts[commit["part"]]
            if commit["token"] != part["token"]:
                continue
            if commit["after"] != part["after"]:
                part.pop("stall", None)
            part.update({name: commit[name] for name in ("after", "stall", "dead_letters") if name in commit})
            self.decide(part)
            if commit["release"] or body["leave"]:
                part["token"] = str(int(part["token"]) + 1)
                if part.pop("give_up", False):
                    self.granted.remove(part["part"])
        grants = [self.parts[n] for n in sorted(self.granted)]
        lease = {"valid_seconds": self.lease, "sync_seconds": 2, "counts_dead_letters": not self.is_old}
        return response({"prefix": "in/", "type": "", "r": "quorum", "of": len(self.parts), "parts": grants} | lease)
