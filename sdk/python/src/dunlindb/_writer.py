"""Writes events in bulk requests. Single appends, `append_many` and producers all end here."""

import asyncio
import copy
from collections.abc import Callable, Mapping
from contextlib import aclosing
from dataclasses import dataclass, field
from typing import Any, Protocol

from . import _codec
from ._codec import Line
from ._errors import (
    DunlinError,
    Failure,
    InvalidRequest,
    Superseded,
    Unavailable,
    events_failed,
    expired,
    from_problem,
    malformed,
    recall_replicas,
    superseded_error,
)
from ._model import Level, NewEvent
from ._node import Node
from ._receipt import Receipt, collect
from ._rewrite import Rewrite, Target, plan_rewrite, supersedes
from ._session import NDJSON, TIMESTAMP, History, Request, Session, split_lines
from ._waiting import now, within

# An event costs the nodes far less if its request has about a hundred of its stream. A node groups 1 MiB of a body by
# stream, which is also the most that nginx accepts by default. It ends a request after 10,000 invalid lines in a row.
CHUNK_EVENTS = 8192
CHUNK_BYTES = 1 << 20


class Item(Protocol):
    """A write that can share a request: an event, or the change of a value."""

    @property
    def id(self) -> str | None: ...
    @property
    def target(self) -> Target: ...
    @property
    def size(self) -> int: ...


class Chunk[T: Item]:
    """The writes of one request."""

    def __init__(self, lines_max: int, bytes_max: int) -> None:
        self.lines: list[T] = []
        self._lines_max = lines_max
        self._room = bytes_max
        self._targets: set[Target] = set()

    def add(self, line: T) -> bool:
        """Adds a line if it fits. The first line always fits."""
        target, size = line.target, line.size
        # Two versions of one event would have one timestamp in one request. The stored event could then get the
        # type of one version and the data of the other. Nodes refuse a request that names a key twice.
        full = len(self.lines) == self._lines_max or size > self._room
        if self.lines and (full or target in self._targets):
            return False
        self.lines.append(line)
        self._room -= size
        self._targets.add(target)
        return True


def new_chunk() -> Chunk[Line]:
    return Chunk(CHUNK_EVENTS, CHUNK_BYTES)


@dataclass(slots=True)
class Pending[T: Item = Line](History):
    """A write on its way. Its result is None once it is stored. Cancelling the result ends its retries."""

    line: T
    receipts: list[Receipt] | None = None  # as in Request
    result: asyncio.Future[DunlinError | None] = field(
        default_factory=lambda: asyncio.get_running_loop().create_future()
    )
    timestamp: int = 0  # of the last attempt that had one
    superseded: int = 0  # the newer timestamp that hides the first write
    task: asyncio.Task[None] | None = None  # sends this write alone

    def end_attempt(self, error: DunlinError) -> None:
        self.sending = False
        self.in_doubt = self.in_doubt or error.may_be_applied
        self.error = error
        self.receipt = error.receipt or self.receipt

    def succeed(self) -> None:
        if not self.result.done():
            self.result.set_result(None)

    def fail(self, error: DunlinError) -> None:
        if self.result.done():
            return
        own = copy.copy(error)  # many writes share a request's error, and each caller raises its own
        own.__cause__ = error.__cause__
        self.in_doubt = self.in_doubt or self.sending
        own.may_be_applied = self.in_doubt or self.superseded > 0
        own.id = self.line.id
        recall_replicas(own, self.receipt)
        self.result.set_result(own)


class LastError:
    """A `may_retry` that keeps the last attempt's error, so that a deadline can name its cause."""

    error: DunlinError | None = None

    def __call__(self, error: DunlinError) -> bool:
        self.error = error
        return True


async def write(
    session: Session,
    events: list[Pending],
    w: Level | None,
    *,
    attempts: float | None = None,
    outlasts_gateways: bool = False,
    may_retry: Callable[[DunlinError], bool] = lambda _: True,
) -> None:
    """Gives each event its result. A retry has only the events that are still undecided."""
    params = {"ack": "each", "w": w, "receipt": 1 if any(event.receipts is not None for event in events) else None}

    def request(stamped: bool) -> Request:
        made = Request("POST", "/v1/events", params, {"Content-Type": NDJSON}, stamped=stamped)
        made.attempts = attempts
        made.outlasts_gateways = outlasts_gateways
        made.may_retry = may_retry
        return made

    first = request(stamped=True)
    first.targets = _targets(events)
    if inherited := [event.timestamp for event in events if event.timestamp]:  # from another session's attempts
        first.headers[TIMESTAMP] = str(min(inherited))
    await _Write(session, first, request(stamped=False)).run(events)
    for rewrite, group in _plan_rewrites(session, first.number, events):
        second = request(stamped=True)
        second.targets = _targets(group)
        second.number = first.number
        second.rewrite = rewrite
        await _Write(session, second, request(stamped=False)).run(group)


def _targets(events: list[Pending]) -> list[Target]:
    return [event.line.target for event in events if event.line.may_replace]


def _plan_rewrites(session: Session, number: int, events: list[Pending]) -> list[tuple[Rewrite, list[Pending]]]:
    """Groups the superseded events that somebody still waits for. It settles those that get no second write."""
    hidden = [event for event in events if event.superseded and not event.result.done()]
    later = session.recent_writes.after(number) if hidden else {}
    groups: dict[int, tuple[Rewrite, list[Pending]]] = {}
    for event in hidden:
        line = event.line
        own_later = later.get(("stream", line.stream), []) + later.get(line.target, [])
        rewrite = plan_rewrite(event.superseded, own_later)
        if rewrite is None:
            event.result.set_result(None)
            continue
        if event.in_doubt:
            event.fail(superseded_error())
            continue
        shared, group = groups.setdefault(rewrite.above if rewrite.followed else 0, (rewrite, []))
        shared.above = max(shared.above, rewrite.above)
        group.append(event)
    return list(groups.values())


def _may_be_due_to_one_event(error: DunlinError) -> bool:
    """Classifies the refusal of a whole request. A node's 400 with a field is about a parameter or a header."""
    return error.status in (403, 413) or (error.status == 400 and not error.problem.get("field"))


class _Write:
    def __init__(self, session: Session, stamped: Request, unstamped: Request) -> None:
        self._session = session
        self._stamped = stamped  # keeps its timestamp, since an earlier attempt may have stored an event
        self._unstamped = unstamped
        self._undecided: list[Pending] = []

    async def run(self, events: list[Pending]) -> None:
        """Sends the events until each has a result. No event fails for the refusal of another."""
        was_forbidden = False
        while events := [event for event in events if not event.result.done()]:
            request = self._unstamped if self._session.append_only else self._stamped
            refusal = await self._send(events, request)
            if refusal is None:
                return
            events = self._undecided
            if refusal.status == 403:
                await self._settle_forbidden(events, refusal, stamped=request.stamped)
                if not was_forbidden:  # most often, the timestamp or a single stream is the cause
                    was_forbidden = True
                    continue
            elif len(events) == 1:
                events[0].fail(refusal)
            # A node gives a 400 or 413 to one line, but a proxy refuses the request. Halving finds the cause.
            # It also keeps each of many forbidden streams from costing a request with all the other events.
            events = [event for event in events if not event.result.done()]
            await self.run(events[: len(events) // 2])
            events = events[len(events) // 2 :]

    async def _settle_forbidden(self, events: list[Pending], refusal: DunlinError, *, stamped: bool) -> None:
        """Decides the event at which a node has stopped reading. The node has not judged the later events."""
        first = next((event for event in events if event.error and event.error.status == 403), events[0])
        if stamped:
            # The permission to append does not include choosing a timestamp.
            again = await self._send([first], self._unstamped)
            if again is None:
                if not first.result.cancelled() and first.result.result() is None:
                    self._session.append_only = True
                return
            refusal = again
        first.fail(refusal)
        if refusal.status == 403:  # permissions are by stream
            for event in events:
                if event.line.stream == first.line.stream:
                    event.fail(refusal)

    async def _send(self, events: list[Pending], request: Request) -> DunlinError | None:
        """Gives the events their results, or returns a refusal that may concern only one of `_undecided`."""
        self._undecided = events
        for event in events:
            event.error = None
        try:
            await self._session.retry(request, self._attempt)
        except DunlinError as error:
            if _may_be_due_to_one_event(error):
                return error
            for event in self._undecided:
                event.fail(event.error or error)
        return None

    async def _attempt(self, node: Node, request: Request) -> None:
        sent = [event for event in self._undecided if not event.result.done()]
        if not sent:
            return
        request.body = b"".join(event.line.text for event in sent)
        self._undecided = []
        timestamp = int(request.headers.get(TIMESTAMP, 0))
        for event in sent:
            event.sending = True
            event.timestamp = timestamp or event.timestamp
        reported = 0
        try:
            async with self._session.open(node, request) as (_headers, body), aclosing(split_lines(body)) as arrivals:
                async for lines in arrivals:
                    for report, _ in _codec.load_lines(lines):
                        self._take(request, report, reported, sent)
                        reported += 1
            if reported < len(sent):
                raise malformed("it ends before it has reported on all events")
        except DunlinError as error:
            for event in sent[reported:]:
                self._keep(event, error)
        request.may_be_stored = request.may_be_stored or any(event.in_doubt for event in self._undecided)
        errors = [event.error for event in self._undecided if event.error]
        if errors:
            raise copy.copy(errors[-1]) from errors[-1].__cause__

    def _take(self, request: Request, report: dict[str, Any], index: int, sent: list[Pending]) -> None:
        """Applies a line of the response. Only a line with an event's number and id acknowledges that event."""
        problem = report.get("error")
        error = from_problem(problem.get("status", 500), problem) if isinstance(problem, dict) else None
        if error and not report.get("line"):  # why the node has not read the rest of the request
            raise error
        if index >= len(sent) or report.get("line") != index + 1:
            raise malformed("its lines are out of order")
        event = sent[index]
        if error is None:
            if report.get("status") != "ok" or report.get("id") != event.line.id:
                raise malformed("it acknowledges another event")
            # The response's Dunlin-Clock is in a trailer, which a connection does not keep.
            if not request.rewritten_by_node:
                self._session.clock.observe(report.get("timestamp", 0))
            if event.receipts is not None:
                collect(event.receipts, report.get("receipt"))
            named = report.get("superseded") if request.stamped and not request.rewrite else None
            if named and supersedes(named, event.timestamp, may_be_stored=event.in_doubt):
                event.superseded = named
                event.sending = False
            else:
                event.succeed()
        elif isinstance(error, Unavailable) or error.problem.get("field") == TIMESTAMP:
            self._keep(event, error)
        else:
            event.end_attempt(error)
            event.fail(error)

    def _keep(self, event: Pending, error: DunlinError) -> None:
        event.end_attempt(error)
        self._undecided.append(event)


class Load:
    """One call of `append_many`. The caller feeds it, so that the iterable is read on the caller's own thread."""

    def __init__(self, session: Session, w: Level | None, deadline: float | None) -> None:
        self._session = session
        self._deadline = deadline
        self._waited = 0.0
        self._w = w
        self._chunk = new_chunk()
        self._overflow: Line | None = None  # begins the next chunk
        self._invalid: tuple[NewEvent, DunlinError] | None = None
        self._failures: list[Failure] = []  # an endless source must not fill the memory with them
        self._failed = 0
        self.stored = 0

    def add(self, event: NewEvent | Mapping[str, Any]) -> bool:
        """Takes an event, and returns whether `flush` is due."""
        try:
            new = _codec.as_new_event(event)
        except InvalidRequest as error:
            self._invalid = (NewEvent("", event), error)
            return True
        try:
            encoder = self._session.config.encoder
            line = _codec.encode(new.stream, new.data, new.type, new.id, new.time, new.key, new.seq, encoder)
        except InvalidRequest as error:
            self._invalid = (new, error)
            return True
        if not self._chunk.add(line):
            self._overflow = line
        return self._overflow is not None

    async def flush(self) -> None:
        events = [Pending(line) for line in self._chunk.lines]
        await self._write(events)
        results = [(event.line, event.result.result()) for event in events]
        # A superseded event says nothing about the later ones.
        stops = any(error and not isinstance(error, Superseded) for _, error in results)
        if self._overflow and stops:
            results.append((self._overflow, DunlinError("the event was not sent, because an earlier one has failed")))
        failures = [
            Failure(index, _codec.to_new_event(line), error)
            for index, (line, error) in enumerate(results, self.stored + self._failed)
            if error
        ]
        self.stored += len(results) - len(failures)
        if self._invalid:
            failures.append(Failure(self.stored + self._failed + len(failures), *self._invalid))
            stops = True
        self._failed += len(failures)
        if stops or len(self._failures) < CHUNK_EVENTS:
            self._failures += failures
        if stops:
            self._raise_failures()
        self._chunk = new_chunk()
        if self._overflow:
            self._chunk.add(self._overflow)
            self._overflow = None

    async def _write(self, events: list[Pending]) -> None:
        last = LastError()
        writing = write(self._session, events, self._w, may_retry=last)
        if self._deadline is None:
            await writing
            return
        began = now()
        try:
            await within(self._deadline - self._waited, writing)
        except TimeoutError:
            for event in events:
                event.fail(expired(self._deadline, event.error or last.error))
        self._waited += now() - began

    async def finish(self) -> int:
        if self._chunk.lines:
            await self.flush()
        self._raise_failures()
        return self.stored

    def _raise_failures(self) -> None:
        if self._failures:
            raise events_failed(self.stored, self._failed, self._failures) from self._failures[0].error
