"""Appends without waiting for the nodes."""

import asyncio
import contextlib
import copy
import math
import threading
from collections import deque
from collections.abc import Callable, Container
from dataclasses import dataclass
from typing import Any, Self
from uuid import UUID

from . import _background, _codec, _exits, _times
from ._codec import Line
from ._errors import BufferFull, DunlinError, EventsFailed, Failure, InvalidRequest, Unavailable, events_failed
from ._model import Level
from ._names import Name
from ._session import Session, log
from ._waiting import Signal, cancel_and_wait
from ._writer import Pending, new_chunk, write

BUFFER_BYTES = 16 << 20
CLOSE_SECONDS = 30.0
_LINGER_SECONDS = 0.005  # before the first request after a quiet time, so that a burst shares that request


@dataclass(frozen=True)
class ProducerOptions:
    w: Level | None
    buffer_bytes: int
    max_wait: float
    report: Callable[[str], None] = log.warning
    raises: bool = True  # false: `report` alone tells of failed events


def producer_options(w: Level | None, buffer_bytes: int, max_wait: _times.Duration) -> ProducerOptions:
    if buffer_bytes < 1:
        raise InvalidRequest(f"buffer_bytes is {buffer_bytes}: give at least 1")
    return ProducerOptions(w, buffer_bytes, _times.seconds(max_wait, "max_wait", zero=True))


class Outbox:
    """A producer's buffer, and the task that sends it in order. Any thread may call `offer`."""

    def __init__(self, session: Session, loop: asyncio.AbstractEventLoop, options: ProducerOptions) -> None:
        self._session = session
        self.loop = loop
        self._options = options
        self.encoder = session.config.encoder

        # The lock is reentrant, because a signal handler or a finalizer may log in the middle of `offer`.
        self._lock = threading.RLock()
        self._queue: deque[Line] = deque()
        self._bytes = 0  # of the queue and of the events in flight
        self.accepted = 0
        self.handed_over = 0  # of the accepted events: the first so many no longer depend on this outbox
        self._sending = False
        self.closed = False
        # The next two fields know a line by its identity, since a program may send an equal one on purpose.
        self._inherited: dict[int, int] = {}  # the timestamps with which a predecessor may have stored lines
        self._stored_by_successor: dict[int, Line] = {}
        self._predecessor: Outbox | None = None

        # Only the event loop changes the fields below.
        self._task: asyncio.Task[None] | None = None
        self._changed = Signal()
        self._in_flight: list[Pending] = []
        self.settled = 0  # events that are stored or have failed
        self._outage: BaseException | None = None  # why the events in flight are being retried
        self._retries = 0
        self._gives_up = False  # `close` has waited for its whole time
        self._unreported = _Tally()
        self._last_raised: EventsFailed | None = None
        _exits.track(self)

    def is_interrupted(self) -> bool:
        """Tells a signal handler that its own thread holds the lock, without which no event is sent."""
        return _exits.is_owned(self._lock)

    def offer(self, line: Line, *, force: bool = False) -> bool:
        """Accepts an event if the buffer has room. An empty buffer has room for an event of any size."""
        with self._lock:
            if self.closed or self._session.closed:
                raise DunlinError("the producer is closed")
            if not force and self._bytes and self._bytes + len(line.text) > self._options.buffer_bytes:
                return False
            self._accept(line)
        _exits.note_event()
        return True

    def _accept(self, line: Line) -> None:
        with self._lock:
            self._bytes += len(line.text)
            self.accepted += 1
            self._queue.append(line)
            if not self._sending:
                self.loop.call_soon_threadsafe(self._start)
                self._sending = True

    def hand_over(self) -> None:
        """Lets the background thread send the events of a task that is cancelled, or whose loop does not run.

        The events stay here too, since the loop may run again. An event that may be stored keeps its timestamp there,
        and one that is stored there is not sent again here. A higher timestamp could undo a delete.
        """
        with self._lock:
            accepted = self.accepted
            unsettled = [None if event.result.done() else event.line for event in self._in_flight] + list(self._queue)
            doubtful = [event for event in self._in_flight if event.in_doubt or event.sending]
        earlier = max(len(unsettled) - (accepted - self.handed_over), 0)
        lines = [line for line in unsettled[earlier:] if line]
        if not lines:
            return
        try:
            loop = _background.current().loop
        except RuntimeError:  # no thread can start, so the events are reported as lost
            return
        successor = Outbox(Session(self._session.config), loop, self._options)
        successor._predecessor = self
        successor._inherited = {id(event.line): event.timestamp for event in doubtful if not event.result.done()}
        for line in lines:
            successor._accept(line)
        asyncio.run_coroutine_threadsafe(successor._close_with_session(), loop)
        self.handed_over = accepted

    def _note_stored_by_successor(self, lines: list[Line]) -> None:
        self._stored_by_successor |= {id(line): line for line in lines}
        self._apply_handovers()

    def _apply_handovers(self) -> None:
        """Tells the events in flight what a predecessor or a successor has done with them."""
        if not self._inherited and not self._stored_by_successor:
            return
        for event in self._in_flight:
            if id(event.line) in self._inherited:
                event.timestamp = self._inherited.pop(id(event.line))
                event.in_doubt = True
            if self._stored_by_successor.pop(id(event.line), None) and not event.result.done():
                event.result.set_result(None)

    async def _close_with_session(self) -> None:
        try:
            with contextlib.suppress(EventsFailed):  # they have been reported
                await self.close(CLOSE_SECONDS)
        finally:
            await self._session.close()

    async def put(self, line: Line) -> None:
        if not await self._changed.until(lambda: self.offer(line), self._options.max_wait):
            raise BufferFull(f"the producer's buffer of {self._options.buffer_bytes} bytes is full: {self.why_slow()}")

    async def flush(self, timeout: float) -> None:
        target = self.accepted
        raised_before = self._last_raised
        if not await self._changed.until(lambda: self.settled >= target, timeout):
            raise Unavailable(
                f"{target - self.settled} events are not acknowledged after {timeout:g} s, "
                f"and stay in the buffer: {self.why_slow()}",
                may_be_applied=True,
            )
        self._raise_failures(raised_before)

    async def close(self, timeout: float) -> None:
        raised_before = self._last_raised
        with self._lock:
            self.closed = True
        self._changed.notify()
        try:
            await self._changed.until(lambda: self.settled >= self.accepted, timeout)
            self._gives_up = True
        finally:
            if self._task:
                await cancel_and_wait(self._task)
            self._abandon()
        self._raise_failures(raised_before)

    def why_slow(self) -> str:
        return str(self._outage or "the nodes are slower than the events arrive")

    def _start(self) -> None:
        if self._task is None or self._task.done():
            self._task = self.loop.create_task(self._drain())
            self._task.add_done_callback(self._drain_ended)

    async def _drain(self) -> None:
        await asyncio.sleep(_LINGER_SECONDS)
        while self._take_chunk():
            await self._write(self._in_flight)
            self._outage = None
            self._settle(keep_all=False)

    async def _write(self, events: list[Pending]) -> None:
        w = self._options.w
        try:
            await write(self._session, events, w, attempts=math.inf, outlasts_gateways=True, may_retry=self._retry)
        except Exception as cause:  # noqa: BLE001 - these events fail, and the later events must still be sent
            error = DunlinError(f"an unexpected error has ended the request: {cause!r}")
            error.__cause__ = cause
            for event in events:
                event.fail(error)

    def _report(self, message: str) -> None:
        try:
            self._options.report(message)
        except Exception:  # noqa: BLE001 - a broken log handler must not end the producer
            _exits.say(message)

    def _drain_ended(self, task: asyncio.Task[None]) -> None:
        """Sees to the events that the task has left. An ending loop can cancel a task before its first line."""
        if task.cancelled():
            self._abandon()
        elif error := task.exception():
            self._outage = error
            self._gives_up = True
            self._abandon()

    def _take_chunk(self) -> bool:
        chunk = new_chunk()
        with self._lock:
            while self._queue and chunk.add(self._queue[0]):
                self._queue.popleft()
            self._in_flight = [Pending(line) for line in chunk.lines]
            self._sending = bool(chunk.lines)
            self._apply_handovers()
        return bool(chunk.lines)

    def _retry(self, error: DunlinError) -> bool:
        self._outage = error
        self._retries += 1
        if self._retries == self._session.config.attempts:
            self._report(f"a producer cannot send its events, and keeps trying: {error}")
        return True

    def _abandon(self) -> None:
        with self._lock:
            self.closed = True
        if not self._gives_up:
            self.hand_over()
        goes_on = self.handed_over == self.accepted
        why = "the background thread goes on sending it" if goes_on else self.why_slow()
        error = Unavailable(f"the producer has ended before the event was acknowledged: {why}")
        with self._lock:
            self._in_flight += [Pending(line) for line in self._queue]
            self._queue.clear()
        undecided = [event for event in self._in_flight if not event.result.done()]
        for event in undecided:
            event.in_doubt = event.in_doubt or goes_on
            event.fail(error)
        self._settle(keep_all=True, handed_over={event.line.id for event in undecided} if goes_on else ())

    def _settle(self, *, keep_all: bool, handed_over: Container[str] = ()) -> None:
        """Accounts for the events in flight, which all have their results. A successor reports those handed over."""
        events, self._in_flight = self._in_flight, []
        tally = self._unreported
        self._retries = 0
        errors = []
        for index, event in enumerate(events, self.settled):
            error = event.result.result()
            if error is None:
                tally.stored += 1
                continue
            if event.line.id not in handed_over:
                errors.append(error)
            tally.failed += 1
            if keep_all or tally.bytes < self._options.buffer_bytes:
                tally.failures.append(Failure(index, _codec.to_new_event(event.line), error))
                tally.bytes += len(event.line.text) + len(str(error))
        if predecessor := self._predecessor:
            stored = [event.line for event in events if event.result.result() is None]
            with contextlib.suppress(RuntimeError):  # its loop is closed, and sends nothing more
                predecessor.loop.call_soon_threadsafe(predecessor._note_stored_by_successor, stored)
        if errors:  # first, because an exit goes on as soon as the events are settled
            self._report(f"{len(errors)} events of a producer were not acknowledged: {errors[0]}")
        self.settled += len(events)
        with self._lock:
            self._bytes -= sum(len(event.line.text) for event in events)
        self._changed.notify()

    def _raise_failures(self, raised_before: EventsFailed | None) -> None:
        """Raises new failures, and also those that a concurrent flush has raised while this one waited."""
        tally, self._unreported = self._unreported, _Tally()
        if tally.failed and self._options.raises:
            self._last_raised = events_failed(tally.stored, tally.failed, tally.failures)
        if self._last_raised and self._last_raised is not raised_before:
            raise copy.copy(self._last_raised)


class _Tally:
    """What has happened since the last flush."""

    def __init__(self) -> None:
        self.stored = 0
        self.failed = 0
        self.failures: list[Failure] = []
        self.bytes = 0  # of the failures


class AsyncProducer:
    """Appends events in the background, in order. `AsyncClient.producer` makes one."""

    def __init__(self, outbox: Outbox) -> None:
        self._outbox = outbox

    async def send(
        self,
        stream: Name,
        data: Any,
        *,
        type: Name | None = None,
        id: str | UUID | None = None,
        time: _times.Time | None = None,
        key: Name | None = None,
        seq: int | None = None,
    ) -> str:
        """Puts an event into the buffer, and returns its id. The arguments are those of `append`.

        Raises:
            BufferFull: The buffer had no room within `max_wait`. The event was not accepted.
        """
        line = _codec.encode(stream, data, type, id, time, key, seq, self._outbox.encoder)
        if not self._outbox.offer(line):
            await self._outbox.put(line)
        return line.id

    async def flush(self, timeout: _times.Duration = CLOSE_SECONDS) -> None:
        """Waits until the events that were sent so far are stored.

        Raises:
            EventsFailed: Nodes have refused events since the last flush.
            Unavailable: The time is over. The producer keeps the events, and goes on trying.
        """
        await self._outbox.flush(_times.seconds(timeout, "timeout", zero=True))

    async def close(self, timeout: _times.Duration = CLOSE_SECONDS) -> None:
        """Flushes the buffer and ends the producer.

        If the call is cancelled or interrupted, the background thread sends the rest, for up to 30 s.

        Raises:
            EventsFailed: Nodes have refused events, or the time is over. The error has those events.
        """
        await self._outbox.close(_times.seconds(timeout, "timeout", zero=True))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
