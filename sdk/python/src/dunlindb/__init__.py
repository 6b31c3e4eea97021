"""The client of Dunlin: event streams, queries, consumer groups, keys and values.

`connect` returns a `Client`, and `connect_async` an `AsyncClient` with the same methods.
"""

from ._async_client import AsyncClient, connect_async
from ._client import Client, Producer, connect
from ._consume.options import Batch
from ._consume.plan import DeadLetter
from ._consume.replay import Replayed
from ._consume.verdicts import Park, RetryLater
from ._errors import (
    AccessDenied,
    BufferFull,
    ConditionFailed,
    DunlinError,
    EventsFailed,
    Failure,
    InvalidRequest,
    NotFound,
    OutcomeUnknown,
    ReplayFailed,
    Superseded,
    Unavailable,
)
from ._groups import Group, GroupPosition
from ._logging import LogHandler
from ._model import Appended, Event, Match, NewEvent, Point, Series, Value, Watermark
from ._producer import AsyncProducer
from ._pushed import Pushed
from ._reads import Results
from ._streams import Erasure, Stream

__all__ = [
    "AccessDenied",
    "Appended",
    "AsyncClient",
    "AsyncProducer",
    "Batch",
    "BufferFull",
    "Client",
    "ConditionFailed",
    "DeadLetter",
    "DunlinError",
    "Erasure",
    "Event",
    "EventsFailed",
    "Failure",
    "Group",
    "GroupPosition",
    "InvalidRequest",
    "LogHandler",
    "Match",
    "NewEvent",
    "NotFound",
    "OutcomeUnknown",
    "Park",
    "Point",
    "Producer",
    "Pushed",
    "ReplayFailed",
    "Replayed",
    "Results",
    "RetryLater",
    "Series",
    "Stream",
    "Superseded",
    "Unavailable",
    "Value",
    "Watermark",
    "connect",
    "connect_async",
]
