"""What the caller of `consume` chooses, and what the handler gets."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from typing import Protocol

from .. import _codec, _times
from .._errors import InvalidRequest
from .._model import Event

BATCH_SIZE_MAX = 1000
_ATTEMPTS_WITH_DEAD_LETTER = 5
# A group's name goes into a path, where a proxy would resolve "a/../..".
_GROUP_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")


class Batch(list[Event]):
    """A list of events of one part of a consumer group, in the tail's order.

    Attributes:
        part: The part's number, from 1.
        token: A fencing token: a later owner of the part has a higher one.
        interrupted: The worker has lost the part, or a timeout has passed. A thread cannot be cancelled, so a slow
            handler should look at this between events, and raise if it is true. Returning means success.
    """

    def __init__(self, events: Iterable[Event] = (), part: int = 1, token: int = 0) -> None:
        super().__init__(events)
        self.part = part
        self.token = token
        self.interrupted = False


Handler = Callable[[Batch], Awaitable[object]]


class Stop(Protocol):
    """An Event of threading, asyncio or multiprocessing."""

    def is_set(self) -> bool: ...


@dataclass(frozen=True)
class Options:
    group: str
    batch_size: int
    attempts: int  # 0: a batch is never split
    dead_letter: str | None
    dead_letter_limit: int
    parallel: int
    batch_timeout: float | None
    stop_timeout: float
    worker: str | None


def options(
    group: str,
    batch_size: int,
    attempts: int | None,
    dead_letter: str | None,
    dead_letter_limit: int,
    parallel: int,
    batch_timeout: _times.Duration | None,
    stop_timeout: _times.Duration,
    worker: str | None,
) -> Options:
    if not isinstance(group, str) or not _GROUP_NAME.fullmatch(group):
        raise InvalidRequest(f'group is {group!r}: give the name of a consumer group, as in "dunlin group create"')
    if not 1 <= batch_size <= BATCH_SIZE_MAX:
        raise InvalidRequest(f"batch_size is {batch_size}: give 1 to {BATCH_SIZE_MAX}")
    for name, count in (("attempts", attempts), ("dead_letter_limit", dead_letter_limit), ("parallel", parallel)):
        if count is not None and count < 1:
            raise InvalidRequest(f"{name} is {count}: give at least 1")
    if dead_letter is not None and _codec.check_name(dead_letter, "dead_letter").endswith("*"):
        raise InvalidRequest(f"dead_letter is {dead_letter!r}: name one stream, not a prefix")
    return Options(
        group=group,
        batch_size=batch_size,
        attempts=attempts or (_ATTEMPTS_WITH_DEAD_LETTER if dead_letter else 0),
        dead_letter=dead_letter,
        dead_letter_limit=dead_letter_limit,
        parallel=parallel,
        batch_timeout=None if batch_timeout is None else _times.seconds(batch_timeout, "batch_timeout"),
        stop_timeout=_times.seconds(stop_timeout, "stop_timeout"),
        worker=worker,
    )
