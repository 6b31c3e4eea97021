"""The client for asyncio. The synchronous client runs the same methods, and shares their docstrings."""

import asyncio
import functools
import inspect
import weakref
from collections.abc import AsyncIterable, Callable, Iterable, Mapping, Sequence
from time import time_ns
from typing import Any, Literal, Self
from uuid import UUID

from . import _changes, _codec, _conditional, _exits, _ids, _keys, _points, _reads, _tail, _times, _values, _writer
from ._batcher import Batcher
from ._config import Config, configure
from ._consume import handlers
from ._consume.options import BATCH_SIZE_MAX, Batch, Stop, options
from ._consume.plan import Selection
from ._consume.replay import Replay, Replayed
from ._consume.worker import Worker
from ._errors import InvalidRequest
from ._groups import GroupCalls
from ._model import Appended, Delete, Event, Key, Level, Match, NewEvent, Put, Series, Value, Watermark
from ._names import Name, check_name, optional_name
from ._producer import BUFFER_BYTES, CLOSE_SECONDS, AsyncProducer, Outbox, ProducerOptions, producer_options
from ._reads import Results, check_receipts
from ._receipt import Receipt
from ._session import History, Request, Session, acknowledges_write, log
from ._streams import StreamCalls
from ._times import Bound, Duration, Time
from ._writer import Load, Pending


class AsyncClient(GroupCalls, StreamCalls):
    """A client of a cluster, for the tasks of one event loop. `connect_async` makes one.

    `r` and `w` are consistency levels, such as "one", "quorum" (the default), "all" or a number of replicas.
    A cancelled write may have been applied.
    `deadline` and `receipts` are as `Client` describes.
    """

    def __init__(self, config: Config) -> None:
        self._session = Session(config)
        self._append_batchers: dict[Level | None, Batcher[_codec.Line]] = {}
        self._value_batchers: dict[Level | None, Batcher[_changes.Change]] = {}
        self._values = _values.ValueWriter(self._session)
        self._points = _points.PointReader(self._session)
        self._outboxes: weakref.WeakSet[Outbox] = weakref.WeakSet()  # an outbox with events is held by its task

    async def append(
        self,
        stream: Name,
        data: Any,
        *,
        type: Name | None = None,
        id: str | UUID | None = None,
        time: Time | None = None,
        key: Name | None = None,
        seq: int | None = None,
        w: Level | None = None,
        deadline: Duration | None = None,
        receipts: list[Receipt] | None = None,
    ) -> Appended:
        """Stores an event. Concurrent appends share requests, and no retry stores an event twice.

        Args:
            stream: Any Unicode text, such as "orders/17".
            data: What `json.dumps` accepts, apart from NaN and the infinities. A datetime, date, Decimal or UUID
                becomes a string, an Enum its value, and a dataclass or a pydantic model an object.
            type: Such as "placed". Tails, groups and queries can select by type.
            id: A time UUID. Appending with the same id again replaces the event. Default: a new id.
            time: An aware datetime, RFC 3339 text, or Unix time in seconds. Default: now.
            key: A business key, in place of `id`. It needs `time`, since the id is derived from both: a later append
                with the same stream, key, time and `seq` replaces the event. So use the event's own time, never the
                present. Tails and groups may receive the event again, with the same id.
            seq: Orders the events with keys that have the same time, as a Kafka offset does. Its low 32 bits count.
                It leaves fewer bits of the id to the key, so omit it if untrusted users choose the keys.
        """
        self._session.check_usable()
        line = _codec.encode(stream, data, type, id, time, key, seq, self._session.config.encoder)
        if w not in self._append_batchers:
            self._append_batchers[w] = Batcher(_writer.new_chunk, functools.partial(_writer.write, self._session), w)
        await self._append_batchers[w].write(Pending(line, check_receipts(receipts)), _times.deadline(deadline))
        return _codec.appended(line)

    async def append_many(
        self,
        events: Iterable[NewEvent | Mapping[str, Any]] | AsyncIterable[NewEvent | Mapping[str, Any]],
        *,
        w: Level | None = None,
        deadline: Duration | None = None,
    ) -> int:
        """Stores events of any streams, and returns their number. The call is not atomic.

        `events` has NewEvents, or dicts with their fields. It may be of any length, since it is read and sent up to
        1 MiB at a time. If the iterable raises, its last events may not have been sent. For a source that
        pauses, use a producer. `deadline` covers all requests, but not the time that the iterable takes.

        Raises:
            EventsFailed: The call has taken `stored + failed` events from the iterable, and all of those are stored,
                apart from the error's `failures`. It stops at any failure other than `Superseded`, and lists at least
                the first 8,192 of those.
        """
        load = Load(self._session, w, _times.deadline(deadline))
        if isinstance(events, AsyncIterable):
            async for event in events:
                if load.add(event):
                    await load.flush()
        else:
            for event in events:
                if load.add(event):
                    await load.flush()
        return await load.finish()

    async def append_if(
        self,
        stream: Name,
        data: Any,
        *,
        last: str | UUID | None,
        type: Name | None = None,
        id: str | UUID | None = None,
        w: Level | None = None,
        deadline: Duration | None = None,
    ) -> Appended:
        """Appends an event only if `last` is the id of the stream's last event, or None and the stream is empty.

        The event gets an id after `last`, by which nodes recognise a retry. So a lost response does not leave the
        outcome open, as long as a majority of the replicas can be reached.

        Raises:
            ConditionFailed: The stream has another last event, whose id is the error's `version`.
            OutcomeUnknown: All attempts have failed, and one may have been applied. Repeat the call with the same
                arguments and `id=error.id`: it succeeds if the event is or can be stored.
        """
        events = [NewEvent(stream, data, type=type)]
        return await self.append_many_if(stream, events, last=last, id=id, w=w, deadline=deadline)

    async def append_many_if(
        self,
        stream: Name,
        events: Sequence[NewEvent | Mapping[str, Any]],
        *,
        last: str | UUID | None,
        id: str | UUID | None = None,
        w: Level | None = None,
        deadline: Duration | None = None,
    ) -> Appended:
        """Appends all events or none, with the condition and the errors of `append_if`.

        Returns the id and time of the final event. That id is the next call's `last`.

        Args:
            events: Up to 1,000 events and 2 MiB, as dicts with "data" and an optional "type", or as NewEvents.
            id: The final event's id, from which the other ids follow. Pass `error.id` to repeat a call.
        """
        stream = check_name(stream, "stream")
        return await _conditional.append_if(self._session, stream, events, last, id, w, _times.deadline(deadline))

    def read(
        self,
        stream: Name,
        *,
        since: Bound | None = None,
        until: Bound | None = None,
        after: str | UUID | None = None,
        desc: bool = False,
        limit: int | None = None,
        r: Level | None = None,
        deadline: Duration | None = None,
        receipts: list[Receipt] | None = None,
    ) -> Results[Event]:
        """Iterates over a stream's events by time, and requests pages as they are consumed.

        Args:
            since: The earliest event time: an aware datetime, a date, RFC 3339 text, Unix time in seconds, or how
                long ago, as a timedelta or as text such as "1h".
            until: The end of the time range, exclusive.
            after: Only events after this id. To wait for new events, use `tail`: polling can miss late ones.
            desc: The newest event comes first.
            limit: The most events in all.
        """
        _reads.check_limit(limit)
        params = _reads.time_range(since, until) | {"order": "desc" if desc else None, "r": r}
        if after is not None:
            params["after"] = _ids.parse(after, "after")
        stream = check_name(stream, "stream")
        return _reads.read(self._session, stream, params, limit, _times.deadline(deadline), check_receipts(receipts))

    async def delete_stream(
        self,
        stream: Name,
        *,
        before: Bound | None = None,
        w: Level | None = None,
        deadline: Duration | None = None,
        receipts: list[Receipt] | None = None,
    ) -> None:
        """Deletes the events of one stream, which need not exist. Events that are written later are kept.

        Args:
            before: Only the events with an earlier time, which is given as `until` in `read`.
        """
        stream = check_name(stream, "stream")
        if stream.endswith("*"):
            log.warning("delete_stream: the star is an ordinary character, so only the stream %r is deleted", stream)
        params = {"stream": stream, "w": w}
        if before is not None:
            params["before"] = _times.to_text(min(_times.bound(before, "before", time_ns()), _times.END - _ids.TICK))
        request = Request("DELETE", "/v1/stream", params, writes=True, stamped=True, targets=[("stream", stream)])
        request.deadline = _times.deadline(deadline)
        request.is_genuine = acknowledges_write
        request.receipts = check_receipts(receipts)
        await self._session.write(request, None, History())  # a later delete need not replace all of this one

    async def get(
        self,
        bucket: Name,
        key: Name,
        *,
        r: Level | None = None,
        deadline: Duration | None = None,
        receipts: list[Receipt] | None = None,
    ) -> Value | None:
        """Returns a key's value, or None. Concurrent calls share requests.

        With r="serial", the read is linearizable with conditional writes.
        """
        read = _points.of_value(bucket, key, check_receipts(receipts))
        await self._points.read(read, r, _times.deadline(deadline))
        return read.value

    async def get_many(
        self, bucket: Name, keys: Iterable[Name], *, r: Level | None = None, deadline: Duration | None = None
    ) -> list[Value | None]:
        """Returns the value of each key, or None, with few requests. The keys are not read at one moment."""
        reads = _points.of_values(bucket, keys)
        await self._points.read_many(reads, r, _times.deadline(deadline))
        return [read.value for read in reads]

    async def read_events(
        self, events: Iterable[tuple[Name, str | UUID]], *, r: Level | None = None, deadline: Duration | None = None
    ) -> list[Event | None]:
        """Returns the event of each pair of a stream and an id, or None, as `get_many` returns values."""
        reads = [_points.of_event(pair) for pair in events]
        await self._points.read_many(reads, r, _times.deadline(deadline))
        return [read.event for read in reads]

    async def put(
        self,
        bucket: Name,
        key: Name,
        data: bytes | str,
        *,
        content_type: str | None = None,
        if_match: str | None = None,
        if_absent: bool = False,
        ttl: Duration | None = None,
        expires: Time | None = None,
        w: Level | None = None,
        deadline: Duration | None = None,
        receipts: list[Receipt] | None = None,
    ) -> str | None:
        """Stores a value. Returns its new version if there is a condition, and otherwise None.

        Concurrent puts and deletes without a condition share requests. Without `ttl` or `expires`, the value is
        permanent, even if it replaces one that expires.

        Args:
            data: Bytes, or text, which is stored as UTF-8.
            if_match: Stores only if the value has this version. "*" is any version.
            if_absent: Stores only if the key does not exist.
            ttl: The value expires after this timedelta, number of seconds, or text such as "24h".
            expires: Or at this time, which must not be past. `Value.expires` keeps the expiry that was read.

        Raises:
            ConditionFailed: The condition does not hold.
            OutcomeUnknown: A conditional write may have been applied.
        """
        write = Put(bucket, key, data, content_type=content_type, ttl=ttl, expires=expires)
        return await self._write(write, _conditional.condition(if_match, if_absent), w, deadline, receipts)

    async def delete(
        self,
        bucket: Name,
        key: Name,
        *,
        if_match: str | None = None,
        w: Level | None = None,
        deadline: Duration | None = None,
        receipts: list[Receipt] | None = None,
    ) -> None:
        """Deletes a key, which need not exist. `if_match` and the errors are those of `put`."""
        await self._write(Delete(bucket, key), _conditional.condition(if_match, False), w, deadline, receipts)

    async def _write(
        self,
        write: Put | Delete,
        condition: dict[str, str],
        w: Level | None,
        deadline: Duration | None,
        receipts: list[Receipt] | None,
    ) -> str | None:
        self._session.check_usable()
        change = _changes.encode(write)
        check_receipts(receipts)
        if condition:
            request = change.request(w)
            request.deadline = _times.deadline(deadline)
            request.receipts = receipts
            response = await _conditional.write_if(self._session, request, condition, repeatable=False)
            return _conditional.version_of(response)
        if w not in self._value_batchers:
            self._value_batchers[w] = Batcher(_values.new_chunk, self._values.write, w)
        await self._value_batchers[w].write(Pending(change, receipts), _times.deadline(deadline))
        return None

    async def put_many(
        self, writes: Iterable[Put | Delete], *, w: Level | None = None, deadline: Duration | None = None
    ) -> int:
        """Puts and deletes values of any buckets with few requests, and returns their number. It is not atomic.

        A write that fails does not stop the others, unless all writes of a request fail in an outage, at the login,
        or for an invalid `w`.

        Raises:
            InvalidRequest: The client refuses an item, or two items have one key. Nothing was sent.
            WritesFailed: Its `results` have the error of each write, or None for one that is stored.
        """
        return await self._values.write_many(_changes.encode_all(writes), w, _times.deadline(deadline))

    def list_keys(
        self,
        bucket: Name | None = None,
        *,
        prefix: Name = "",
        limit: int | None = None,
        r: Level | None = None,
        deadline: Duration | None = None,
    ) -> Results[Key]:
        """Iterates over the keys of a bucket, or of all buckets, in no useful order.

        Every listing scans all buckets, so it suits maintenance, and not the path of a request.

        Args:
            prefix: Only the keys whose names begin so. A star is no wildcard.
        """
        _reads.check_limit(limit)
        params = {
            "bucket": None if bucket is None else check_name(bucket, "bucket"),
            "prefix": optional_name(prefix, "prefix"),
            "r": r,
        }
        return Results(_keys.pages(self._session, params, limit, _times.deadline(deadline)))

    def query(
        self,
        logql: str,
        *,
        since: Bound | None = None,
        until: Bound | None = None,
        desc: bool = False,
        limit: int | None = None,
        tenant: Name | None = None,
        timeout: Duration = 30,
        r: Level | None = None,
        deadline: Duration | None = None,
    ) -> Results[Match]:
        """Iterates over the matches of a LogQL log query, such as '{stream="orders"} |= "timeout"'.

        The query covers all time unless `since` or `until` is given; these and `desc` and `limit` are as in `read`.
        Put users' text into a query with `json.dumps(text, ensure_ascii=False)`. The node's warnings, such as a
        label that no event has, go to the logger "dunlindb".

        Args:
            tenant: The X-Scope-OrgID with which lines were pushed to Loki's API. `Match.pushed` decodes such lines.
            timeout: How long a node may work on one page.
        """
        _reads.check_limit(limit)
        now = time_ns()
        params = {
            "query": logql,
            "start": _times.to_text(0 if since is None else _times.bound(since, "since", now)),
            "end": _times.to_text(_times.END if until is None else _times.bound(until, "until", now)),
            "direction": "backward" if desc else "forward",
            "r": r,
        }
        return _reads.Query(self._session, params, tenant, timeout, deadline).matches(limit)

    async def query_metric(
        self,
        logql: str,
        *,
        since: Bound | None = None,
        until: Bound | None = None,
        step: Duration | None = None,
        tenant: Name | None = None,
        timeout: Duration = 30,
        r: Level | None = None,
        deadline: Duration | None = None,
    ) -> list[Series]:
        """Runs a LogQL metric query, such as 'sum by (type) (count_over_time({stream="orders"}[1h]))'.

        With `since` and `step`, each series has a point at `since`, `since + step` and so on, up to `until`. Without
        them, the only point is at `until`, which is now by default. The other arguments are as in `query`.
        """
        if (since is None) != (step is None):
            raise InvalidRequest("give both since and step for a series of points, or neither for one point")
        now = time_ns()
        end = _times.to_text(now if until is None else _times.bound(until, "until", now))
        params: dict[str, object] = {"query": logql, "r": r}
        if since is None or step is None:
            route = "query"
            params["time"] = end
        else:
            route = "query_range"
            params["start"] = _times.to_text(_times.bound(since, "since", now))
            params["end"] = end
            params["step"] = _times.milliseconds(_times.seconds(step, "step"))
            params["align"] = 0  # or a query on labels has its points at multiples of the step
        return await _reads.Query(self._session, params, tenant, timeout, deadline).series(route)

    def tail(
        self,
        stream: Name | None = None,
        *,
        prefix: Name | None = None,
        query: str | None = None,
        type: Name | None = None,
        after: Watermark | Bound = "now",
        order: Literal["ingest", "time"] | None = None,
        tenant: Name | None = None,
        r: Level | None = None,
    ) -> Results[Event | Watermark]:
        """Iterates without end over events, in the order in which they were written, and over watermarks.

        If the connection breaks, the tail resumes on any node from the last watermark, and the events after that
        watermark come again. A tail that has begun waits for an unreachable cluster without limit.

        Args:
            stream: One stream.
            prefix: Or the streams whose names begin so; "" is all streams.
            query: Or the matches of a LogQL log query, for `tenant`.
            type: Only events of this type.
            after: A watermark or its `after`; "start"; "now", which is when the iteration begins; or a time of
                writing, as `since` in `read`. If the first node fails, "now" can be a second earlier.
            order: "time" delivers a backlog in the order of ids, and "ingest" one stream after another.
                Default: the order of the watermark in `after`, or "ingest".
        """
        if [stream, prefix, query].count(None) != 2:
            raise InvalidRequest('give one of stream, prefix and query; prefix="" follows all streams')
        after = after.after if isinstance(after, Watermark) else _times.position(after, "after", time_ns())
        params = {"prefix": prefix or None, "query": query, "type": type, "after": after, "order": order, "r": r}
        path = "/v1/events"
        if stream is not None:
            path = "/v1/stream/tail"
            params["stream"] = check_name(stream, "stream")
        return Results(_tail.follow(self._session, path, params, _reads.tenant_header(tenant)))

    async def consume(
        self,
        group: Name,
        handler: Callable[[Batch], object],
        *,
        batch_size: int = BATCH_SIZE_MAX,
        attempts: int | None = None,
        dead_letter: Name | None = None,
        dead_letter_limit: int = 10,
        dead_letter_period: Duration = "1h",
        parallel: int = 1,
        batch_timeout: Duration | None = None,
        stop: Stop | None = None,
        stop_timeout: Duration = 20,
        worker: Name | None = None,
    ) -> None:
        """Runs a worker of a consumer group, as `Client.consume` describes. These things differ:

        - An `async def` handler runs on the event loop. It must not block, or the lease cannot be renewed. It is
          cancelled when the worker loses the part, and at `batch_timeout`. Any other handler runs on a thread.
        - Cancelling the call stops the worker cleanly, as `stop` does. No signal handler is installed.
        """
        handlers.check(handler)
        chosen = options(
            group,
            batch_size,
            attempts,
            dead_letter,
            dead_letter_limit,
            dead_letter_period,
            parallel,
            batch_timeout,
            stop_timeout,
            worker,
        )
        should_stop = (lambda: False) if stop is None else stop.is_set
        await Worker(self._session, chosen, handlers.for_asyncio(handler), should_stop).run()

    async def replay(
        self,
        group: Name,
        handler: Callable[[Batch], object],
        dead_letter: Name,
        *,
        since: Bound | None = None,
        until: Bound | None = None,
        error: str | None = None,
        again: bool = False,
        dry_run: bool = False,
    ) -> Replayed:
        """Replays dead letters, as `Client.replay` describes. The handler runs as in `consume`."""
        handlers.check(handler)
        selection = Selection(group, dead_letter, since, until, error, again)
        return await Replay(self._session, selection, handlers.for_asyncio(handler), lambda: False).run(dry_run)

    def producer(
        self, *, w: Level | None = None, buffer_bytes: int = BUFFER_BYTES, max_wait: Duration = 30
    ) -> AsyncProducer:
        """Returns a producer, as `Client.producer` describes. Close it, or the client, to learn of failed events."""
        self._session.check_usable()
        _exits.guard()
        return AsyncProducer(self._outbox(asyncio.get_running_loop(), producer_options(w, buffer_bytes, max_wait)))

    def _outbox(self, loop: asyncio.AbstractEventLoop, chosen: ProducerOptions) -> Outbox:
        outbox = Outbox(self._session, loop, chosen)
        self._outboxes.add(outbox)
        return outbox

    async def close(self) -> None:
        """Closes the client's producers, whose errors it raises, and then its connections."""
        try:
            closing = [outbox.close(CLOSE_SECONDS) for outbox in list(self._outboxes)]
            results = await asyncio.gather(*closing, return_exceptions=True)
        finally:
            await self._session.close()
        await self._points.close()
        # An append returns at its own line of a response, so its request may still be ending.
        batchers: list[Batcher[Any]] = [*self._append_batchers.values(), *self._value_batchers.values()]
        if requests := [task for batcher in batchers for task in batcher.tasks]:
            await asyncio.wait(requests)
        for result in results:
            if result is not None:
                raise result

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def connector[**P, T](name: str, settings: Callable[P, Config], client: Callable[[Config], T]) -> Callable[P, T]:
    """Returns a function with the arguments and the docstring of `settings`, which makes a client."""

    def connect(*args: P.args, **kwargs: P.kwargs) -> T:
        return client(settings(*args, **kwargs))

    connect.__name__ = connect.__qualname__ = name
    connect.__doc__ = settings.__doc__
    connect.__signature__ = inspect.signature(settings).replace(return_annotation=client)  # type: ignore[attr-defined]
    return connect


connect_async = connector("connect_async", configure, AsyncClient)
