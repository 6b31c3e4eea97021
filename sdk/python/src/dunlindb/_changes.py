"""Checks and encodes the puts and deletes of keys. This module does no I/O."""

import base64
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import ClassVar

from . import _codec, _times
from ._errors import InvalidRequest
from ._model import Delete, Level, Put
from ._names import check_name
from ._reads import header_value
from ._rewrite import Target
from ._session import Request, acknowledges_write

# A larger value gets its own request, which costs less than base64 does.
_SHARED_DATA_MAX = 16 << 10
_FIELD_BYTES = 128  # about what the names of the fields and an expiry take


@dataclass(frozen=True, slots=True)
class Change:
    """A put or a delete that is ready to be sent."""

    id: ClassVar[None] = None  # only an event has one

    bucket: str
    key: str
    data: bytes | None = None  # None in a delete
    content_type: str = ""
    expiry: dict[str, str] = field(default_factory=dict)  # "ttl" or "expires"

    @property
    def target(self) -> Target:
        return ("key", self.bucket, self.key)

    @property
    def may_share(self) -> bool:
        return len(self.data or b"") <= _SHARED_DATA_MAX

    @property
    def size(self) -> int:
        """About its bytes in a shared request. A larger value counts too, which limits how many are sent at once."""
        names = f"{self.bucket}{self.key}{self.content_type}".encode()
        return _FIELD_BYTES + len(names) + min(len(self.data or b""), _SHARED_DATA_MAX) * 4 // 3

    def request(self, w: Level | None) -> Request:
        """Returns a request for this change alone."""
        params = {"bucket": self.bucket, "key": self.key, "w": w, **self.expiry}
        if self.data is None:
            return Request("DELETE", "/v1/kv", params, is_genuine=acknowledges_write)
        headers = {"Content-Type": self.content_type}
        return Request("PUT", "/v1/kv", params, headers, self.data, is_genuine=acknowledges_write)

    def item(self) -> dict[str, object]:
        names = {"bucket": self.bucket, "key": self.key}
        if self.data is None:
            return {**names, "delete": True}
        return {**names, "data": base64.b64encode(self.data).decode(), "content_type": self.content_type, **self.expiry}


def shared_body(changes: Iterable[Change]) -> bytes:
    """Returns the body of POST /v1/write."""
    return _codec.dumps({"writes": [change.item() for change in changes]})


def encode(write: Put | Delete) -> Change:
    if not isinstance(write, Put | Delete):
        raise InvalidRequest(f"writes has an item of type {type(write).__name__}: give a Put or a Delete")
    bucket = check_name(write.bucket, "bucket")
    key = check_name(write.key, "key")
    if isinstance(write, Delete):
        return Change(bucket, key)
    data, default_type = _value_bytes(write.data)
    return Change(bucket, key, data, header_value(write.content_type or default_type, "content_type"), _expiry(write))


def encode_all(writes: Iterable[Put | Delete]) -> list[Change]:
    """Refuses two writes of one key, since the writes of a call have no order.

    It copies each write before it takes the next, since a generator may reuse its buffer.
    """
    changes: dict[Target, Change] = {}
    for change in map(encode, writes):
        if change.target in changes:
            raise InvalidRequest(f"writes has the key {change.key!r} of {change.bucket!r} twice: keep one write")
        changes[change.target] = change
    return list(changes.values())


def _expiry(put: Put) -> dict[str, str]:
    if put.ttl is not None and put.expires is not None:
        raise InvalidRequest("ttl and expires exclude each other: give one of them")
    if put.ttl is not None:
        return {"ttl": _times.milliseconds(_times.seconds(put.ttl, "ttl"))}
    if put.expires is not None:
        return {"expires": _times.to_text(_times.check_expiry(_times.instant(put.expires, "expires")))}
    return {}


def _value_bytes(data: bytes | str) -> tuple[bytes, str]:
    if isinstance(data, bytes | bytearray | memoryview):
        return bytes(data), "application/octet-stream"
    if not isinstance(data, str):
        raise InvalidRequest(f"the value is of type {type(data).__name__}: give bytes or a str, such as json.dumps's")
    try:
        return data.encode(), "text/plain; charset=utf-8"
    except UnicodeEncodeError:
        raise InvalidRequest("the value has a lone surrogate, which UTF-8 cannot hold: give bytes") from None
