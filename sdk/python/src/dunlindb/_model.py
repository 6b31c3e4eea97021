"""The values that callers pass and receive."""

from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime
from typing import Any, Literal, NamedTuple
from uuid import UUID

from ._errors import DunlinError
from ._names import Name
from ._pushed import Pushed, decode_pushed
from ._times import Duration, Time

Level = str | int
"""A consistency level: "one", "two", "three", "quorum", "all", "local_one", "local_quorum", "each_quorum", or a
number of replicas. `get` and `read` also take "serial" and "local_serial"."""


@dataclass(frozen=True, slots=True)
class NewEvent:
    """An event for `append_many` or `append_many_if`. The fields are the arguments of `append`."""

    stream: Name
    data: Any
    _: KW_ONLY
    type: Name | None = None
    id: str | UUID | None = None
    time: Time | None = None
    key: Name | None = None
    seq: int | None = None


@dataclass(frozen=True, slots=True)
class Appended:
    """The id and the time of a stored event."""

    id: str
    time: datetime


@dataclass(frozen=True, slots=True)
class Event:
    """A stored event."""

    stream: str
    id: str
    time: datetime
    """In UTC, cut to microseconds."""
    type: str
    """Empty if the event has no type."""
    data: Any
    raw: bytes = field(default=b"", repr=False, compare=False)
    """The whole event in JSON, as the node has sent it. `json.loads(raw, parse_float=Decimal)` keeps every digit."""

    @property
    def pushed(self) -> Pushed | None:
        """The labels, line and metadata of an event that was pushed to Loki's API; None for any other event."""
        return decode_pushed(self.stream, self.data, self.raw)


@dataclass(frozen=True, slots=True)
class Match(Event):
    """An event that a log query has found."""

    line: str | None = None
    """The result of the query's `line_format` stage, if it has one."""
    error: str | None = None
    """Why a stage could not process the event, such as "LabelFilterErr". The event has passed that stage unjudged,
    unless the query ends with `| __error__=""`."""


@dataclass(frozen=True, slots=True)
class Watermark:
    """How far a tail has come."""

    after: str
    """The cursor. Store it once the earlier events are handled, and pass it to `tail` to resume."""
    complete: datetime | None = None
    """The tail has sent all events that were acknowledged up to this time."""
    waiting: dict[str, Any] | None = None
    """The unreachable "nodes", and the number of token "ranges" whose events they delay."""
    uncovered: dict[str, Any] | None = None
    """With several datacenters: the "levels" and "datacenters" of the quorum writes that this tail can miss."""


@dataclass(frozen=True, slots=True)
class Value:
    """The value of a key."""

    data: bytes
    content_type: str
    version: str
    """For `if_match`."""
    _expires: datetime | Literal["unknown"] | None = field(default=None, repr=False, compare=False)

    @property
    def expires(self) -> datetime | None:
        """When the value expires, in UTC. None is never. To keep the expiry, pass this to `put`.

        Raises:
            DunlinError: A node of release 0.8 has served the read. To assume None would make the value permanent.
        """
        if self._expires == "unknown":
            raise DunlinError(
                "the value's expiry is unknown, since a node of release 0.8 has served the read: "
                "upgrade all nodes, or give put a ttl"
            )
        return self._expires


@dataclass(frozen=True, slots=True)
class Put:
    """A value for `put_many`. The fields are the arguments of `put`."""

    bucket: Name
    key: Name
    data: bytes | str
    _: KW_ONLY
    content_type: str | None = None
    ttl: Duration | None = None
    expires: Time | None = None


@dataclass(frozen=True, slots=True)
class Delete:
    """A key that `put_many` deletes."""

    bucket: Name
    key: Name


@dataclass(frozen=True, slots=True)
class Key:
    """A key in a list."""

    bucket: str
    name: str


class Point(NamedTuple):
    """The value of a series at a time."""

    time: datetime
    value: float


@dataclass(frozen=True, slots=True)
class Series:
    """One result of a metric query. A point without events is absent."""

    labels: dict[str, str]
    points: list[Point]
