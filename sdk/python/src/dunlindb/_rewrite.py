"""When a superseded write is sent once more, and with which timestamp. This module does no I/O.

A node never raises a client's timestamp, because the request may be a delayed attempt of a call that has ended. The
node reports the newer timestamp that a replica holds. The client knows that its caller still waits, and sends the
write once more, above that timestamp.

That is safe only if no earlier attempt may have been applied. Otherwise the newer timestamp may belong to somebody who
has seen the write and has acted on it, and a higher timestamp would undo that. So a write whose attempt is in doubt
never gets another timestamp.
"""

import secrets
from collections import deque
from collections.abc import Collection, Iterable
from dataclasses import dataclass

Target = tuple[object, ...]
"""What a write replaces: a key, an event, or the events of a stream."""

# Keeps apart the clients that were told the same timestamp, in microseconds. Two writes with one timestamp could be
# stored as a mix of both.
_SPREAD = 64
REFUSALS_MAX = 2  # of a timestamp that a write needs; the first may come from a node whose clock is behind
_REMEMBERED = 32_768  # the events of four full requests
_TIMESTAMP_MAX = 2**63 - 1


@dataclass
class Rewrite:
    """The second write of a call."""

    above: int  # the timestamp that has superseded the first write
    followed: bool  # this client has begun a later write of the same target, which must stay the later one
    by_node: bool = False  # nodes refuse the timestamp as too far ahead, so the write goes without one

    def timestamp(self, fresh: int) -> int:
        """The clock does not learn the result, which may lie far ahead."""
        chosen = self.above + 1 if self.followed else max(fresh, self.above + 2 + secrets.randbelow(_SPREAD))
        return min(chosen, _TIMESTAMP_MAX)


def supersedes(named: int, own: int, *, may_be_stored: bool) -> bool:
    """Judges a timestamp that a response names. A busy replica of release 0.8 may name a retry's own first attempt."""
    return named > (own if may_be_stored else 0)


def plan_rewrite(superseded: int, own_later: Collection[int]) -> Rewrite | None:
    """Returns None if the newer timestamp is among those of this client's later writes of the same target."""
    return None if superseded in own_later else Rewrite(superseded, followed=bool(own_later))


class RecentWrites:
    """Keeps a write from rising above a later write of this client, such as a producer's event above a delete."""

    def __init__(self) -> None:
        self._count = 0
        self._writes: deque[tuple[int, Target, int]] = deque(maxlen=_REMEMBERED)

    def next_number(self) -> int:
        self._count += 1
        return self._count

    def note(self, number: int, targets: Iterable[Target], timestamp: int) -> None:
        self._writes.extend((number, target, timestamp) for target in targets)

    def after(self, number: int) -> dict[Target, list[int]]:
        """Returns the timestamps of the writes that began after the one with a number."""
        later: dict[Target, list[int]] = {}
        for other, target, timestamp in self._writes:
            if other > number:
                later.setdefault(target, []).append(timestamp)
        return later
