"""Lets concurrent appends, or concurrent puts and deletes, share requests, which costs the nodes far less.

The batcher never waits for a batch to fill. A batch has the writes of one turn of the event loop, and those that
arrive while another request has the permit. There is one permit, since a request costs the nodes as much as about ten
of its items.
"""

import asyncio
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from typing import Any, Protocol

from ._errors import DunlinError, expired
from ._model import Level
from ._writer import Chunk, Item, LastError, Pending

# How long a request keeps the permit. A node that hangs or is far away would otherwise hold up all calls.
PERMIT_SECONDS = 0.02


class Send[T: Item](Protocol):
    """Gives each write of a batch its result."""

    def __call__(
        self, writes: list[Pending[T]], w: Level | None, /, *, may_retry: Callable[[DunlinError], bool]
    ) -> Coroutine[Any, Any, None]: ...


@dataclass
class _Batch[T: Item]:
    chunk: Chunk[T]
    writes: list[Pending[T]] = field(default_factory=list)
    last: LastError = field(default_factory=LastError)
    task: asyncio.Task[None] | None = None

    async def limit(self, write: Pending[T], deadline: float) -> None:
        """Fails one write at its deadline. No later attempt has that write, and the others go on."""
        if deadline > 0:
            await asyncio.wait([write.result], timeout=deadline)
        if not write.result.done():
            write.fail(expired(deadline, write.error or self.last.error))
            self.leave(write)

    def leave(self, write: Pending[T]) -> None:
        """Ends the requests that nobody waits for."""
        if write.task:
            write.task.cancel()
        if self.task and all(other.result.done() for other in reversed(self.writes)):
            self.task.cancel()


class Batcher[T: Item]:
    """The writes of one kind and one consistency level."""

    def __init__(self, new_chunk: Callable[[], Chunk[T]], send: Send[T], w: Level | None) -> None:
        self._new_chunk = new_chunk
        self._send_writes = send
        self._w = w
        self._open: _Batch[T] | None = None
        self._holder: asyncio.Task[None] | None = None  # of the permit
        self.tasks: set[asyncio.Task[None]] = set()

    async def write(self, write: Pending[T], deadline: float | None) -> None:
        if self._open and not self._open.chunk.add(write.line):
            self._send(self._open)  # a full batch needs no permit, so only one batch ever waits
        if self._open is None:
            self._open = _Batch(self._new_chunk())
            self._open.chunk.add(write.line)
            asyncio.get_running_loop().call_soon(self._dispatch)
        batch = self._open
        batch.writes.append(write)
        try:
            if deadline is not None:
                await batch.limit(write, deadline)
            error = await write.result
        except asyncio.CancelledError:
            write.result.cancel()
            batch.leave(write)
            raise
        if error:
            raise error

    def _dispatch(self) -> None:
        if self._open and self._holder is None:
            task = self._holder = self._send(self._open)
            expiry = asyncio.get_running_loop().call_later(PERMIT_SECONDS, self._release, task)
            task.add_done_callback(lambda _: expiry.cancel())
            task.add_done_callback(self._release)

    def _release(self, task: asyncio.Task[None]) -> None:
        if task is self._holder:
            self._holder = None
            # The batch's callers run first, so that their next writes join the next batch.
            asyncio.get_running_loop().call_soon(self._dispatch)

    def _send(self, batch: _Batch[T]) -> asyncio.Task[None]:
        # The batch takes its timestamp after all its calls have begun. So the timestamp is above that
        # of each write that returned before any of them, as if each call had taken its own.
        self._open = None
        batch.task = asyncio.create_task(self._send_writes(batch.writes, self._w, may_retry=batch.last))
        self.tasks.add(batch.task)
        batch.task.add_done_callback(lambda task: self._finish(task, batch))
        return batch.task

    def _finish(self, task: asyncio.Task[None], batch: _Batch[T]) -> None:
        """Leaves no caller waiting, however the task has ended."""
        self.tasks.discard(task)
        if task.cancelled() or task.exception():
            error = DunlinError("the write was interrupted")
            error.__cause__ = None if task.cancelled() else task.exception()
            for write in batch.writes:
                write.in_doubt = True
                write.fail(error)
