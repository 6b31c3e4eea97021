"""Writes that depend on the current version of a stream or a value."""

import re
from collections.abc import Mapping, Sequence
from time import time_ns
from typing import Any
from uuid import UUID

from . import _codec, _ids
from ._errors import ConditionFailed, DunlinError, InvalidRequest, OutcomeUnknown
from ._model import Appended, Level, NewEvent
from ._names import check_name
from ._session import NDJSON, Request, Response, Session

_VERSION = re.compile(r"[!#-~]+")


def condition(if_match: str | None, if_absent: bool) -> dict[str, str]:
    """Returns the header of a condition, or no header."""
    if if_match is None:
        return {"If-None-Match": "*"} if if_absent else {}
    if if_absent:
        raise InvalidRequest("if_match and if_absent exclude each other: give one of them")
    version = if_match.strip().strip('"') if isinstance(if_match, str) else ""
    if not _VERSION.fullmatch(version):
        raise InvalidRequest(f'if_match is {if_match!r}: give the version of a Value, or "*" for any')
    return {"If-Match": "*" if version == "*" else f'"{version}"'}


def version_of(response: Response) -> str:
    etag: str = response.headers.get("ETag", "")
    return etag.removeprefix("W/").strip('"')  # a proxy that compresses adds W/


async def write_if(session: Session, request: Request, header: dict[str, str], *, repeatable: bool) -> Response:
    """Sends a conditional write.

    Nodes recognise a repeated append by its id, so an append is `repeatable`. A put or a delete is sent again only
    while it surely was not applied: a second attempt could not tell the first attempt's value from another writer's.
    """
    request.headers.update(header)
    request.params = {**request.params, "conditional": 1}  # a node that would ignore the header refuses this
    request.writes = True

    def may_retry(error: DunlinError) -> bool:
        if error.may_be_applied:  # the node must not store events again that were deleted meanwhile
            request.headers["Dunlin-Retry"] = "1"
        return repeatable or not error.may_be_applied

    request.may_retry = may_retry
    try:
        return await session.call(request)
    except ConditionFailed as error:
        # The node has looked for an earlier attempt's event, and that attempt's condition is now false too.
        error.may_be_applied = False
        raise
    except DunlinError as error:
        if not error.may_be_applied:
            raise
        message = f"the write may have been applied: {error}"
        unknown = OutcomeUnknown(message, status=error.status, may_be_applied=True, problem=error.problem)
        unknown.receipt = error.receipt
        raise unknown from error


async def append_if(
    session: Session,
    stream: str,
    events: Sequence[NewEvent | Mapping[str, Any]],
    last: str | UUID | None,
    id: str | UUID | None,
    w: Level | None,
    deadline: float | None,
) -> Appended:
    """Appends all events or none. `id` is that of the final event."""
    # An iterator would run on the synchronous client's background thread, and be empty when the call is repeated.
    if not isinstance(events, Sequence) or not events:
        raise InvalidRequest("events is empty or not a list: give a list of at least one event")
    version = None if last is None else _ids.parse(last, "last")
    final = _ids.after(version, time_ns(), len(events)) if id is None else _ids.parse(id, "id")
    lines = [_encode(session, stream, *pair) for pair in zip(events, _ids.series(final, len(events)), strict=True)]
    body = b"".join(line.text for line in lines)
    request = Request("POST", "/v1/stream/events", {"stream": stream, "w": w}, {"Content-Type": NDJSON}, body)
    request.deadline = deadline
    try:
        response = await write_if(session, request, condition(version, if_absent=version is None), repeatable=True)
        if final.encode() not in response.body:
            message = "the write may have been applied: the response lacks its id, and may not be a Dunlin node's"
            raise OutcomeUnknown(message, may_be_applied=True)
    except DunlinError as error:
        error.id = final
        raise
    return _codec.appended(lines[-1])


def _encode(session: Session, stream: str, event: NewEvent | Mapping[str, Any], id: str) -> _codec.Line:
    new = _codec.as_new_event({"stream": stream, **event} if isinstance(event, Mapping) else event)
    if check_name(new.stream, "stream") != stream:
        raise InvalidRequest(f"an event is for {new.stream!r}, not {stream!r}: a conditional append has one stream")
    if new.id is not None or new.time is not None:
        raise InvalidRequest("an event has an id or a time, which a conditional append chooses: keep times in data")
    if new.key is not None or new.seq is not None:
        raise InvalidRequest("an event has a key or a seq, but a conditional append chooses the ids: keep keys in data")
    return _codec.encode(stream, new.data, new.type, id, None, encoder=session.config.encoder)
