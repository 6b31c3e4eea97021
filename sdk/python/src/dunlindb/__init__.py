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
    WritesFailed,
)
from ._groups import Group, GroupPosition
from ._logging import LogHandler
from ._model import Appended, Delete, Event, Key, Match, NewEvent, Point, Put, Series, Value, Watermark
from ._producer import AsyncProducer
from ._pushed import Pushed
from ._reads import Results
from ._receipt import Receipt, Replica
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
    "Delete",
    "DunlinError",
    "Erasure",
    "Event",
    "EventsFailed",
    "Failure",
    "Group",
    "GroupPosition",
    "InvalidRequest",
    "Key",
    "LogHandler",
    "Match",
    "NewEvent",
    "NotFound",
    "OutcomeUnknown",
    "Park",
    "Point",
    "Producer",
    "Pushed",
    "Put",
    "Receipt",
    "ReplayFailed",
    "Replayed",
    "Replica",
    "Results",
    "RetryLater",
    "Series",
    "Stream",
    "Superseded",
    "Unavailable",
    "Value",
    "Watermark",
    "WritesFailed",
    "connect",
    "connect_async",
]
