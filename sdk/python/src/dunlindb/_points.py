"""Reads of single events and values, many of which can share a request.

A shared request decides only the items that it finds, or finds missing. Each other item then gets a request of its
own. So errors and retries are those of a single read, and nodes that lack the route still work.
"""

import asyncio
import base64
import json
from collections.abc import Callable, Coroutine, Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal
from uuid import UUID

from . import _codec, _conditional, _ids
from ._batcher import PERMIT_SECONDS
from ._errors import DunlinError, InvalidRequest, NotFound, Unavailable, expired, from_problem, is_foreign, malformed
from ._model import Event, Level, Value
from ._names import Name, check_name
from ._receipt import Receipt
from ._session import NDJSON, Request, Session
from ._waiting import Signal, cancel_and_wait, now, within
from ._writer import LastError

_MERGED = 64  # concurrent reads in one request; more would save the nodes little, and use only one node at a time
_PER_REQUEST = 256
_REQUEST_BYTES = 512 << 10
_LEFTOVERS_AT_ONCE = 8
_UNMERGED_SECONDS = 60.0  # after the route was refused


@dataclass
class PointRead:
    names: dict[str, str]
    receipts: list[Receipt] | None = None  # a shared request has none, so the read goes alone
    decided: bool = False
    event: Event | None = None
    value: Value | None = None

    def take(self, line: bytes) -> None:
        """Takes a result of POST /v1/read."""
        result = _codec.loads(line)
        if "event" in result and "id" in self.names:
            raw = line[line.index(b"{", 1) : line.rindex(b"}")]  # the event is the result's only object, and its end
            self.event = _codec.to_event(result["event"], raw, self.names["stream"])
            self.decided = self.event.id == self.names["id"]
        elif "value" in result and "key" in self.names:
            self.value = _to_value(result["value"])
            self.decided = True
        elif result.get("status") == 404:
            self.decided = not is_foreign(from_problem(404, result["error"]))


def _to_value(fields: dict[str, Any]) -> Value:
    data = base64.b64decode(fields["data"], validate=True)
    return Value(data, fields["content_type"], fields["version"], _expiry(fields.get("expires", "")))


def _expiry(text: str | None) -> datetime | Literal["unknown"] | None:
    """A node of release 0.8 says nothing, which is not the same as never."""
    if text is None or text == "never":
        return None
    try:
        return datetime.fromisoformat(text)
    except ValueError:
        return "unknown"


def of_value(bucket: Name, key: Name, receipts: list[Receipt] | None = None) -> PointRead:
    return PointRead({"bucket": check_name(bucket, "bucket"), "key": check_name(key, "key")}, receipts)


def of_values(bucket: Name, keys: Iterable[Name]) -> list[PointRead]:
    if isinstance(keys, str | bytes):
        raise InvalidRequest(f"keys is {keys!r}: give a list of keys, or call get")
    return [of_value(bucket, key) for key in keys]


def of_event(pair: tuple[Name, str | UUID]) -> PointRead:
    if not isinstance(pair, tuple | list) or len(pair) != 2:
        raise InvalidRequest(f"events has {pair!r}: give a pair of a stream and an id for each event")
    return PointRead({"stream": check_name(pair[0], "stream"), "id": _ids.parse(pair[1], "id")})


@dataclass
class _Batch:
    reads: list[PointRead] = field(default_factory=list)
    done: bool = False
    changed: Signal = field(default_factory=Signal)


@dataclass
class _Lane:
    """The reads of one consistency level."""

    r: Level | None
    permit: asyncio.TimerHandle | None = None  # ends the turn of the request that has the permit
    open: _Batch | None = None  # waits for the permit


async def _by_deadline(
    deadline: float | None, work: Coroutine[Any, Any, None], last: LastError, spent: float = 0.0
) -> None:
    """Gives several requests one deadline, of which some seconds may be spent."""
    try:
        await within(None if deadline is None else deadline - spent, work)
    except TimeoutError:
        if deadline is None:
            raise
        raise expired(deadline, last.error) from last.error


class PointReader:
    def __init__(self, session: Session) -> None:
        self._session = session
        self._lanes: dict[Level | None, _Lane] = {}
        self._unmerged_until = 0.0
        self._tasks: set[asyncio.Task[None]] = set()

    async def read(self, read: PointRead, r: Level | None, deadline: float | None) -> None:
        """Shares a request while the permit of its level is taken.

        That request is sent after all its calls have begun, so each sees at least what its own would have seen.
        """
        self._session.check_usable()
        lane = self._lanes.setdefault(r, _Lane(r))
        if read.receipts is not None or now() < self._unmerged_until or (deadline is not None and deadline <= 0):
            await self._read_alone(read, r, deadline)
        elif lane.permit is None:
            permit = self._take_permit(lane)
            try:
                await self._read_alone(read, r, deadline)
            finally:
                self._pass_on(lane, permit, callers=1)
        else:
            await self._read_merged(lane, read, deadline)

    async def _read_merged(self, lane: _Lane, read: PointRead, deadline: float | None) -> None:
        began = now()
        shared = PointRead(read.names)  # the batch may outlast this call's interest in it
        batch = self._join(lane, shared)
        # The response waits for its slowest item, which must not cost this call its whole deadline.
        await batch.changed.until(lambda: batch.done, None if deadline is None else deadline / 2)
        if shared.decided:
            read.event, read.value = shared.event, shared.value
        else:
            last = LastError()
            await _by_deadline(deadline, self._read_alone(read, lane.r, last=last), last, now() - began)

    async def read_many(self, reads: Sequence[PointRead], r: Level | None, deadline: float | None) -> None:
        self._session.check_usable()
        last = LastError()
        await _by_deadline(deadline, self._read_all(reads, r, last), last)

    async def _read_all(self, reads: Sequence[PointRead], r: Level | None, last: LastError) -> None:
        for some in _requests(reads):
            if now() >= self._unmerged_until:
                await self._read_together(some, r, last)
            left = [read for read in some if not read.decided]
            for start in range(0, len(left), _LEFTOVERS_AT_ONCE):
                alone = [self._read_alone(read, r, last=last) for read in left[start : start + _LEFTOVERS_AT_ONCE]]
                for failure in await asyncio.gather(*alone, return_exceptions=True):
                    if failure:
                        raise failure

    async def close(self) -> None:
        for lane in self._lanes.values():
            if lane.permit:
                self._release(lane, lane.permit)  # no batch may wait for a loop that is about to end
        while self._tasks:
            await cancel_and_wait(self._tasks.pop())

    def _join(self, lane: _Lane, read: PointRead) -> _Batch:
        batch = lane.open = lane.open or _Batch()
        batch.reads.append(read)
        if len(batch.reads) == _MERGED:
            self._send(lane, batch)  # a full batch needs no permit, so only one batch ever waits
        return batch

    def _take_permit(self, lane: _Lane) -> asyncio.TimerHandle:
        permit: asyncio.TimerHandle = asyncio.get_running_loop().call_later(
            PERMIT_SECONDS, lambda: self._release(lane, permit)
        )
        lane.permit = permit
        return permit

    def _pass_on(self, lane: _Lane, permit: asyncio.TimerHandle, callers: int) -> None:
        """Lets a request's callers run first, so that their next reads join the next batch. A lone one needs none."""
        if callers > 1 or lane.open:
            asyncio.get_running_loop().call_soon(self._release, lane, permit)
        else:
            self._release(lane, permit)

    def _release(self, lane: _Lane, permit: asyncio.TimerHandle) -> None:
        if permit is not lane.permit:
            return
        permit.cancel()
        lane.permit = None
        if lane.open:
            self._send(lane, lane.open, self._take_permit(lane))

    def _send(self, lane: _Lane, batch: _Batch, permit: asyncio.TimerHandle | None = None) -> None:
        def finish(task: asyncio.Task[None]) -> None:
            self._tasks.discard(task)
            if not task.cancelled():
                task.exception()  # each caller makes its own attempts, and raises its own error
            batch.done = True
            batch.changed.notify()
            if permit:
                self._pass_on(lane, permit, len(batch.reads))

        lane.open = None
        task = asyncio.create_task(self._read_together(batch.reads, lane.r, lambda _: False))
        self._tasks.add(task)
        task.add_done_callback(finish)

    async def _read_together(
        self, reads: Sequence[PointRead], r: Level | None, may_retry: Callable[[DunlinError], bool]
    ) -> None:
        body = json.dumps({"reads": [read.names for read in reads]}).encode()
        headers = {"Content-Type": "application/json", "Accept": NDJSON}
        request = Request("POST", "/v1/read", {"r": r}, headers, body, may_retry=may_retry)
        try:
            response = await self._session.call(request)
        except Unavailable:
            raise
        except DunlinError as error:
            if is_foreign(error):  # a proxy may let only GET pass
                self._unmerged_until = now() + _UNMERGED_SECONDS
            return
        lines = [line for line in response.body.split(b"\n") if line]
        if len(lines) != len(reads):
            return
        try:
            for read, line in zip(reads, lines, strict=True):
                read.take(line)
        except (AttributeError, KeyError, TypeError, ValueError) as error:
            raise malformed(repr(error)) from error

    async def _read_alone(
        self, read: PointRead, r: Level | None, deadline: float | None = None, last: LastError | None = None
    ) -> None:
        params: dict[str, object] = {**read.names, "r": r}
        id = params.pop("id", None)
        path = f"/v1/stream/events/{id}" if id else "/v1/kv"
        request = Request("GET", path, params, deadline=deadline, may_retry=last or LastError(), receipts=read.receipts)
        read.event = read.value = None
        try:
            response = await self._session.call(request)
        except NotFound as error:
            if is_foreign(error):  # a proxy's 404 says nothing about the item
                raise
            return
        if id:
            read.event = _codec.to_event(_codec.loads(response.body), response.body, read.names["stream"])
        else:
            content_type = response.headers.get("Content-Type", "")
            expires = _expiry(response.headers.get("Dunlin-Expires", ""))
            read.value = Value(response.body, content_type, _conditional.version_of(response), expires)


def _requests(reads: Sequence[PointRead]) -> list[list[PointRead]]:
    requests: list[list[PointRead]] = []
    size = 0
    for read in reads:
        if not requests or len(requests[-1]) == _PER_REQUEST or size >= _REQUEST_BYTES:
            requests.append([])
            size = 0
        requests[-1].append(read)
        size += len(json.dumps(read.names))
    return requests
