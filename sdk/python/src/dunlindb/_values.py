"""Writes values. Puts and deletes without a condition, and `put_many`, all end here.

Several writes share POST /v1/write, and each has its own result. A write that the shared request leaves undecided goes
on alone, with that request's timestamp and with its own doubt. So nodes that lack the route still work, and no retry
undoes a later write.
"""

import asyncio
import copy
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from . import _changes
from ._changes import Change
from ._errors import (
    DunlinError,
    Unavailable,
    expired,
    from_problem,
    is_foreign,
    json_object,
    malformed,
    writes_failed,
)
from ._model import Level
from ._node import Node
from ._receipt import collect
from ._rewrite import supersedes
from ._session import TIMESTAMP, Request, Response, Session
from ._waiting import now, within
from ._writer import Chunk, LastError, Pending

PER_REQUEST = 256
# A node of release 0.8 reads up to 256 KiB of a request that it refuses. With more, it closes the connection, which
# can lose the refusal.
_REQUEST_BYTES = 240 << 10
_UNMERGED_SECONDS = 60.0  # after the route was refused

type _Write = Pending[Change]
type _MayRetry = Callable[[DunlinError], bool]


def new_chunk() -> Chunk[Change]:
    return Chunk(PER_REQUEST, _REQUEST_BYTES)


class ValueWriter:
    def __init__(self, session: Session) -> None:
        self._session = session
        self._unmerged_until = 0.0

    async def write_many(self, changes: Sequence[Change], w: Level | None, deadline: float | None) -> int:
        self._session.check_usable()
        writes = [Pending(change) for change in changes]
        last = LastError()
        try:
            await within(deadline, self._write_chunks(writes, w, last))
        except TimeoutError:
            if deadline is None:
                raise
            for write in writes:
                write.fail(expired(deadline, write.error or last.error))
        results = [write.result.result() for write in writes]
        if any(results):
            raise writes_failed(results)
        return len(results)

    async def _write_chunks(self, writes: list[_Write], w: Level | None, may_retry: _MayRetry) -> None:
        for some in _chunks(writes):
            await self.write(some, w, may_retry=may_retry)
            if all(_concerns_all(write.result.result()) for write in some):
                break
        unsent = DunlinError("the write was not sent, because the earlier ones have failed")
        for write in writes:
            write.fail(unsent)

    async def write(self, writes: list[_Write], w: Level | None, *, may_retry: _MayRetry) -> None:
        """Gives each write its result. The writes fit into one chunk."""
        shared = [write for write in _undecided(writes) if write.line.may_share]
        if len(shared) < 2 or now() < self._unmerged_until:
            shared = []
        async with asyncio.TaskGroup() as tasks:

            def send_alone(write: _Write, number: int) -> None:
                if not write.result.done():
                    write.task = tasks.create_task(self._write_alone(write, w, number, may_retry))

            async def send_together() -> None:
                number = await self._write_together(shared, w, may_retry)
                for write in shared:
                    send_alone(write, number)

            # Each request gets a task, so that those of successive batches take their timestamps in that order.
            for write in writes:
                if not (shared and write.line.may_share):
                    send_alone(write, 0)
            if shared:
                tasks.create_task(send_together())

    async def _write_together(self, writes: list[_Write], w: Level | None, may_retry: _MayRetry) -> int:
        """Returns the request's number. It leaves undecided the superseded writes, and those of a refused request."""
        params = {"w": w, "receipt": 1 if any(write.receipts is not None for write in writes) else None}
        request = Request("POST", "/v1/write", params, {"Content-Type": "application/json"}, stamped=True)
        request.targets = [write.line.target for write in writes]
        request.may_retry = may_retry
        try:
            await self._session.retry(request, lambda node, _: self._attempt(node, request, _undecided(writes)))
        except DunlinError as error:
            if _concerns_all(error) or error.status == 500:
                for write in _undecided(writes):
                    write.fail(write.error or error)
            elif error.status == 404 or is_foreign(error):  # a node of release 0.8, or a strict proxy
                self._unmerged_until = now() + _UNMERGED_SECONDS
        return request.number

    async def _attempt(self, node: Node, request: Request, sent: list[_Write]) -> None:
        if not sent:
            return
        request.body = _changes.shared_body(write.line for write in sent)
        for write in sent:
            write.sending = True
            write.timestamp = int(request.headers[TIMESTAMP])
        try:
            results = _results(await self._session.read_whole(node, request), len(sent))
        except DunlinError as error:
            for write in sent:
                write.end_attempt(error)
        else:
            for write, result in zip(sent, results, strict=True):
                self._take(write, result)
        left = _undecided(sent)
        request.may_be_stored = request.may_be_stored or any(write.in_doubt for write in left)
        if left and (reason := left[-1].error):
            raise copy.copy(reason) from reason.__cause__

    def _take(self, write: _Write, result: dict[str, Any]) -> None:
        if result["status"] != 200:
            error = from_problem(result["status"], result["error"])
            write.end_attempt(error)
            if not isinstance(error, Unavailable) and error.problem.get("field") != TIMESTAMP:
                write.fail(error)
            return
        self._session.clock.observe(result["timestamp"])
        if write.receipts is not None:
            collect(write.receipts, result.get("receipt"))
        named = result.get("superseded") or 0
        if supersedes(named, write.timestamp, may_be_stored=write.in_doubt):
            write.superseded = named
            write.sending = False
        else:
            write.succeed()

    async def _write_alone(self, write: _Write, w: Level | None, number: int, may_retry: _MayRetry) -> None:
        target = write.line.target
        request = write.line.request(w)
        request.writes = request.stamped = True
        request.targets = [target]
        request.number = number
        request.may_be_stored = write.in_doubt
        request.may_retry = may_retry
        request.receipts = write.receipts
        if write.timestamp:
            request.headers[TIMESTAMP] = str(write.timestamp)
        try:
            if write.superseded:
                await self._session.rewrite(request, write.superseded, target, write)
            else:
                await self._session.write(request, target, write)
        except DunlinError as error:
            write.fail(error)
        else:
            write.succeed()


def _undecided(writes: list[_Write]) -> list[_Write]:
    """Leaves out the writes that wait for a second write."""
    return [write for write in writes if not write.result.done() and not write.superseded]


def _concerns_all(error: DunlinError | None) -> bool:
    """An outage, a wrong password or an invalid level would fail each further request too."""
    if error is None:
        return False
    refuses_level = error.status == 400 and error.problem.get("field") == "w"
    return isinstance(error, Unavailable) or error.status == 401 or refuses_level


def _chunks(writes: list[_Write]) -> Iterator[list[_Write]]:
    start = 0
    while start < len(writes):
        chunk = new_chunk()
        end = start
        while end < len(writes) and chunk.add(writes[end].line):
            end += 1
        yield writes[start:end]
        start = end


def _results(response: Response, count: int) -> list[dict[str, Any]]:
    results = json_object(response.body).get("results")
    if not isinstance(results, list) or len(results) != count or not all(map(_is_result, results)):
        raise malformed("it lacks a result for each write")
    return results


def _is_result(result: object) -> bool:
    match result:
        case {"status": 200, "timestamp": int()}:
            return True
        case {"status": int(status), "error": dict()}:
            return status != 200
    return False
