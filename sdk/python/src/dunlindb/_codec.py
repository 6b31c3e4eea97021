"""Events to and from lines of JSON."""

import dataclasses
import enum
import json
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from datetime import date, time
from decimal import Decimal
from time import time_ns
from typing import Any, NamedTuple
from uuid import UUID

from . import _ids, _times
from ._errors import InvalidRequest, malformed
from ._model import Appended, Event, Match, NewEvent
from ._names import Name, check_name, optional_name

Hook = Callable[[Any], Any]
"""Converts a value for which JSON has no type, or raises TypeError."""


class Line(NamedTuple):
    """An event that is ready to be sent. It has its id, so no retry can store it twice."""

    stream: str
    id: str
    text: bytes
    may_replace: bool = False  # the caller has given the id or a key, so the event may have other versions

    @property
    def target(self) -> tuple[str, str, str]:
        return ("event", self.stream, self.id)

    @property
    def size(self) -> int:
        return len(self.text)


def is_model(value: object) -> bool:
    """Recognises an instance of a model of pydantic 2, which this package does not import."""
    return callable(getattr(type(value), "model_dump", None))


def to_json_type(value: Any) -> Any:
    """Converts pydantic's models, and the standard library's types that have one obvious form in JSON."""
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, Decimal | UUID):
        return str(value)  # most readers would round a Decimal that is written as a number
    if isinstance(value, enum.Enum):
        return value.value
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if is_model(value):
        return value.model_dump(mode="json")
    if isinstance(value, bytes | bytearray | memoryview):
        raise TypeError("JSON has no bytes: decode them, use json.loads if they are JSON, or use base64")
    raise TypeError(
        f"JSON has no {type(value).__name__}: convert it to a dict, list or str, or connect with an encoder"
    )


def json_encoder(hook: Hook | None) -> json.JSONEncoder:
    def convert(value: object) -> Any:
        try:
            if hook:
                return hook(value)
        except TypeError:
            pass  # the hook leaves this value to the client
        except Exception as error:
            raise ValueError(f"the encoder has raised {error!r}") from error
        return to_json_type(value)

    return json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=convert)


_encoder = json_encoder(None)


def dumps(value: Any, encoder: json.JSONEncoder = _encoder) -> bytes:
    try:
        text = encoder.encode(value)
    except (TypeError, ValueError, RecursionError) as error:
        raise InvalidRequest(f"the event's data cannot be written as JSON: {error}") from error
    # UTF-8 has no lone surrogates, which os.fsdecode makes. This turns each into its JSON escape, such as \udc80.
    return text.encode(errors="backslashreplace")


def loads(text: bytes) -> dict[str, Any]:
    """Reads a JSON object that a node has sent."""
    try:
        try:
            fields = json.loads(text)
        except ValueError:
            # One event must not stop a tail for ever, although Python refuses an int of over 4,300 digits.
            fields = json.loads(text.decode(errors="replace"), parse_int=_int_or_decimal)
    except ValueError as error:
        raise malformed(error) from error
    if not isinstance(fields, dict):
        raise malformed("it is not a JSON object")
    return fields


def load_lines(lines: list[bytes]) -> Iterable[tuple[dict[str, Any], bytes]]:
    """Gives the object of each line, with the line. One call of the parser for all lines costs half as much."""
    with suppress(ValueError, RecursionError):
        objects = json.loads(b"[%b]" % b",".join(lines))
        if len(objects) == len(lines) and set(map(type, objects)) == {dict}:
            return zip(objects, lines, strict=True)
    return ((loads(line), line) for line in lines)  # the lines before a malformed one still count


def _int_or_decimal(digits: str) -> int | Decimal:
    try:
        return int(digits)
    except ValueError:
        return Decimal(digits)


def as_new_event(event: NewEvent | Mapping[str, Any]) -> NewEvent:
    if isinstance(event, NewEvent):
        return event
    try:
        return NewEvent(**event)
    except TypeError as error:
        raise InvalidRequest(f"give a NewEvent, or a dict with its fields: {error}") from None


def encode(
    stream: Name,
    data: Any,
    type: Name | None,
    id: str | UUID | None,
    time: _times.Time | None,
    key: Name | None = None,
    seq: int | None = None,
    encoder: json.JSONEncoder = _encoder,
) -> Line:
    at = None if time is None else _times.check_event_time(_times.instant(time, "time"), "time")
    line = assemble(stream, _identify(id, at, key, seq), type, dumps(data, encoder))
    return line if id is None and key is None else line._replace(may_replace=True)


def _identify(id: str | UUID | None, at: int | None, key: Name | None, seq: int | None) -> str:
    if key is not None:
        if id is not None:
            raise InvalidRequest("key and id exclude each other: give one of them")
        if at is None:
            raise InvalidRequest("key needs a time that each retry repeats: give the event's own time, not the present")
        if seq is not None and (not isinstance(seq, int) or seq < 0):
            raise InvalidRequest(f"seq is {seq!r}: give an int of at least 0")
        return _ids.of_key(at, check_name(key, "key"), seq)
    if seq is not None:
        raise InvalidRequest("seq needs a key: give both, and a time")
    if id is None:
        return _ids.new(time_ns() if at is None else at)
    id = _ids.parse(id, "id")
    if at is not None and at // 1000 != _ids.time_of(id) // 1000:
        raise InvalidRequest("time differs from the time in id: give only one of them")
    return id


def assemble(stream: Name, id: str, type: Name | None, data: bytes, expires: str | None = None) -> Line:
    stream = check_name(stream, "stream")
    head = f'{{"stream":{_encoder.encode(stream)},"id":"{id}",'
    if expires:
        head += f'"expires":{_encoder.encode(expires)},'
    if type := optional_name(type, "type"):
        head += f'"type":{_encoder.encode(type)},'
    return Line(stream, id, b'%b"data":%b}\n' % (head.encode(), data))


def appended(line: Line) -> Appended:
    return Appended(line.id, _times.to_datetime(_ids.time_of(line.id)))


def to_new_event(line: Line) -> NewEvent:
    fields = loads(line.text)
    return NewEvent(line.stream, fields["data"], type=fields.get("type"), id=line.id)


def to_event(fields: dict[str, Any], raw: bytes, stream: str = "") -> Event:
    return Event(*_common(fields, stream), raw)


def to_match(fields: dict[str, Any], raw: bytes, stream: str = "") -> Match:
    return Match(*_common(fields, stream), raw, fields.get("line"), fields.get("__error__"))


def _common(fields: dict[str, Any], stream: str) -> tuple[str, str, Any, str, Any]:
    try:
        time = _times.to_datetime(_ids.time_of(fields["id"]))
    except (KeyError, TypeError, ValueError) as error:
        raise malformed("an event has no valid id") from error
    return fields.get("stream", stream), fields["id"], time, fields.get("type", ""), fields.get("data")
