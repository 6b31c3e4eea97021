"""The synchronous client: a facade that runs an AsyncClient on the background loop.

All threads of a process thus use one set of connections, and their concurrent calls share requests.
"""

import contextlib
import functools
from collections.abc import Callable, Coroutine, Generator, Iterable, Mapping
from typing import Any, Concatenate, Self
from uuid import UUID

from . import _background, _changes, _codec, _exits, _times
from ._async_client import AsyncClient, connector
from ._config import Config, configure
from ._consume import handlers
from ._consume.options import BATCH_SIZE_MAX, Batch, Stop, options
from ._consume.plan import Selection
from ._consume.replay import Replay, Replayed
from ._consume.worker import Worker
from ._errors import DunlinError
from ._model import Delete, Level, NewEvent, Put
from ._names import Name
from ._producer import BUFFER_BYTES, CLOSE_SECONDS, AsyncProducer, Outbox, ProducerOptions, producer_options
from ._reads import Results
from ._times import Bound, Duration, Time
from ._writer import Load


class _PerProcess[T]:
    """A value that each process makes for itself, at its first use."""

    def __init__(self, make: Callable[[], T]) -> None:
        self._make = make
        self._made: tuple[_background.Background, T] | None = None

    def existing(self) -> T | None:
        made = self._made
        return made[1] if made and made[0] is _background.current() else None

    def get(self) -> T:
        if (value := self.existing()) is not None:
            return value
        background = _background.current()
        with background.lock:
            if self._made and self._made[0] is not background:
                _background.inherited.append(self._made)
                self._made = None
            self._made = self._made or (background, self._make())
            return self._made[1]


def _documented_as[F: Callable[..., Any]](original: Callable[..., Any]) -> Callable[[F], F]:
    def decorate(function: F) -> F:
        function.__doc__ = original.__doc__
        return function

    return decorate


def _blocking[**P, T](
    method: Callable[Concatenate[AsyncClient, P], Coroutine[Any, Any, T]],
) -> Callable[Concatenate[Client, P], T]:
    @functools.wraps(method)
    def call(self: Client, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return _background.current().run(method(self._core.get(), *args, **kwargs))

    return call


def _iterating[**P, T](
    method: Callable[Concatenate[AsyncClient, P], Results[T]],
) -> Callable[Concatenate[Client, P], Generator[T]]:
    @functools.wraps(method)
    def call(self: Client, /, *args: P.args, **kwargs: P.kwargs) -> Generator[T]:
        return _background.current().iterate(method(self._core.get(), *args, **kwargs))

    return call


class Client:
    """A client of a cluster. `connect` makes one. Share it among threads; after a fork, it connects anew.

    `r` and `w` are consistency levels, such as "one", "quorum" (the default), "all" or a number of replicas.
    A write that KeyboardInterrupt has ended may have been applied.

    `deadline` is the most time for all attempts of a call, or of each page of `read` and `query`: a timedelta,
    seconds, or text such as "500ms". The call then fails as after its last attempt, with `may_be_applied`.

    `receipts` is a list, to which a call adds a `Receipt` for each request that succeeds: which replicas have
    responded, and when. Nodes refuse it with a condition, and with r="serial". A failure has `DunlinError.receipt`.
    """

    def __init__(self, config: Config) -> None:
        self._config = config
        self._core = _PerProcess(lambda: AsyncClient(config))

    append = _blocking(AsyncClient.append)
    append_if = _blocking(AsyncClient.append_if)
    append_many_if = _blocking(AsyncClient.append_many_if)
    read = _iterating(AsyncClient.read)
    get = _blocking(AsyncClient.get)
    get_many = _blocking(AsyncClient.get_many)
    read_events = _blocking(AsyncClient.read_events)
    put = _blocking(AsyncClient.put)
    delete = _blocking(AsyncClient.delete)
    list_keys = _iterating(AsyncClient.list_keys)
    query = _iterating(AsyncClient.query)
    query_metric = _blocking(AsyncClient.query_metric)
    tail = _iterating(AsyncClient.tail)
    delete_stream = _blocking(AsyncClient.delete_stream)
    list_streams = _iterating(AsyncClient.list_streams)
    erase_stream = _blocking(AsyncClient.erase_stream)
    erase_prefix = _blocking(AsyncClient.erase_prefix)
    erasures = _blocking(AsyncClient.erasures)
    create_group = _blocking(AsyncClient.create_group)
    show_group = _blocking(AsyncClient.show_group)
    seek_group = _blocking(AsyncClient.seek_group)
    resume_group = _blocking(AsyncClient.resume_group)
    pause_group = _blocking(AsyncClient.pause_group)
    unpause_group = _blocking(AsyncClient.unpause_group)
    drop_group = _blocking(AsyncClient.drop_group)
    close = _blocking(AsyncClient.close)

    @_documented_as(AsyncClient.append_many)
    def append_many(
        self,
        events: Iterable[NewEvent | Mapping[str, Any]],
        *,
        w: Level | None = None,
        deadline: Duration | None = None,
    ) -> int:
        load = Load(self._core.get()._session, w, _times.deadline(deadline))
        for event in events:
            if load.add(event):
                _background.current().run(load.flush())
        return _background.current().run(load.finish())

    @_documented_as(AsyncClient.put_many)
    def put_many(
        self, writes: Iterable[Put | Delete], *, w: Level | None = None, deadline: Duration | None = None
    ) -> int:
        changes = _changes.encode_all(writes)  # on this thread, since a generator may call the client
        return _background.current().run(self._core.get()._values.write_many(changes, w, _times.deadline(deadline)))

    def consume(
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
        """Runs a worker of a consumer group, which `create_group` has made, until it is stopped.

        The handler gets lists of events, on the calling thread, while a background thread renews the lease. A batch
        is committed after the handler has returned. If the handler raises, the events come again after a pause, and
        their part waits. Events also come again after a crash. Failures go to the logger "dunlindb".
        A handler that knows the cause raises `RetryLater` or `Park`.

        In a clean stop, the worker finishes its batches, commits, and hands its parts over. No handler runs after
        the call has returned.

        Args:
            batch_size: The most events of a batch, up to 1,000.
            attempts: How often a batch may fail before it is split to find its bad event, and how often that event
                may then fail alone. Default: 5 with `dead_letter`; otherwise a batch is never split.
            dead_letter: The stream to which a bad event is appended, so that its part can go on.
            dead_letter_limit: How many events of a part may be dead-lettered within the period, or in a row. After
                that, the handler itself is suspect. The part keeps trying its next bad event, and writes no dead
                letter until that event succeeds, or until `resume_group`.
            dead_letter_period: From a second to 30 days.
            parallel: The most handlers that run at once, each for another part and on another thread.
            batch_timeout: Sets `Batch.interrupted`. If the handler then raises, the part's batches are halved.
            stop: An Event that starts a clean stop. Without it, on the main thread, SIGINT and SIGTERM do so,
                unless the application has its own handlers for them.
            stop_timeout: How long a clean stop waits before it interrupts the handlers.
            worker: A name for `dunlin group show`. Default: the host's name.

        Raises:
            DunlinError: The first request has failed, the group was dropped, the user has lost access, or the stop
                was not clean. The worker waits out all other failures.
        """
        handlers.check_blocking(handler)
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
        threads = handlers.Threads(handler)

        def should_stop() -> bool:
            return threads.stopping or (stop is not None and stop.is_set())

        work = Worker(self._core.get()._session, chosen, threads.handle, should_stop)
        with threads.stop_on_signals() if stop is None else contextlib.nullcontext():
            threads.run(work.run(), parallel)

    def replay(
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
        """Gives a handler the events of a group's dead letters, each as a batch of one whose token is 0.

        An event that fails again gets a new letter. The replay records each finished letter in the dead-letter stream,
        and later replays leave that letter out. So the user needs to read that stream, and to append to it.

        Args:
            dead_letter: The stream that has the letters.
            since: The earliest time of a failure. This and `until` are as in `read`.
            error: Only the letters whose error contains this text.
            again: Also the letters that have been replayed.
            dry_run: Only returns the letters, and changes nothing.

        Raises:
            ReplayFailed: Some letters have failed. The others were replayed, unless the handler has raised
                `RetryLater`, which ends the replay at once.
        """
        handlers.check_blocking(handler)
        selection = Selection(group, dead_letter, since, until, error, again)
        threads = handlers.Threads(handler)
        work = Replay(self._core.get()._session, selection, threads.handle, lambda: threads.stopping)
        return threads.run(work.run(dry_run), parallel=1)

    def producer(
        self, *, w: Level | None = None, buffer_bytes: int = BUFFER_BYTES, max_wait: Duration = 30
    ) -> Producer:
        """Returns a producer, whose `send` does not wait for the nodes.

        The producer retries for as long as the cluster is unavailable. An event that a node refuses is reported to
        the logger "dunlindb" at once, and by the next `flush` or `close`. When the interpreter exits, an open
        producer is flushed for up to 10 s, and for 5 s at a SIGTERM that the application does not handle. Events that
        are left then are reported on stderr.

        Args:
            buffer_bytes: The most bytes of JSON that are not yet acknowledged.
            max_wait: How long `send` waits for room in a full buffer; 0 is never.
        """
        return Producer(self, producer_options(w, buffer_bytes, max_wait))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def outbox_of(client: Client, chosen: ProducerOptions) -> _PerProcess[Outbox]:
    _exits.guard()  # now, since the first event may come from another thread
    return _PerProcess(lambda: client._core.get()._outbox(_background.current().loop, chosen))


class Producer:
    """Appends events in the background, in order. `Client.producer` makes one. Threads may share it.

    After a fork, the child has an empty buffer of its own.
    """

    def __init__(self, client: Client, chosen: ProducerOptions) -> None:
        self._outbox = outbox_of(client, chosen)
        self._encoder = client._config.encoder
        self._closed = False

    @_documented_as(AsyncProducer.send)
    def send(
        self,
        stream: Name,
        data: Any,
        *,
        type: Name | None = None,
        id: str | UUID | None = None,
        time: Time | None = None,
        key: Name | None = None,
        seq: int | None = None,
    ) -> str:
        line = _codec.encode(stream, data, type, id, time, key, seq, self._encoder)
        if self._closed:
            raise DunlinError("the producer is closed")
        outbox = self._outbox.get()
        if not outbox.offer(line):
            _background.current().run(outbox.put(line))
        return line.id

    @_documented_as(AsyncProducer.flush)
    def flush(self, timeout: Duration = CLOSE_SECONDS) -> None:
        if outbox := self._outbox.existing():
            _background.current().run(outbox.flush(_times.seconds(timeout, "timeout", zero=True)))

    @_documented_as(AsyncProducer.close)
    def close(self, timeout: Duration = CLOSE_SECONDS) -> None:
        self._closed = True
        if outbox := self._outbox.existing():
            _background.current().run(outbox.close(_times.seconds(timeout, "timeout", zero=True)))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


connect = connector("connect", configure, Client)
