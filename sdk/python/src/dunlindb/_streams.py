"""The calls that list and erase streams."""

import asyncio
from collections.abc import AsyncGenerator, Mapping
from contextlib import aclosing
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from . import _codec, _times
from ._errors import DunlinError, InvalidRequest, is_foreign, json_object, malformed, superseded_error
from ._model import Level
from ._names import Name, check_name, optional_name
from ._reads import Results, check_limit
from ._rewrite import Rewrite
from ._session import TIMESTAMP, Request, Response, Session
from ._times import Duration

_PAGE_NAMES = 5000
_PAGE_DETAILS = 200  # details cost a look at each stream
_DELETES_AT_ONCE = 16


@dataclass(frozen=True, slots=True)
class Stream:
    """A stream in a list. Without `details`, only its name is known."""

    name: str
    last: datetime | None = None
    """The time of its last event, if a replica can read that."""
    events: int | None = None
    bytes: int | None = None
    """The uncompressed size of its events."""
    about: bool = False
    """`events` and `bytes` are estimates, because the stream is too large to count."""


@dataclass(frozen=True, slots=True)
class Erasure:
    """How far the cluster is with an erasure. One by a query has neither `stream` nor `prefix`."""

    at: int
    """Its timestamp, for `erasures`."""
    state: str
    """One of "running", "erased" and "incomplete". Repeat an erasure that is incomplete."""
    stream: str | None
    prefix: str | None
    waiting: list[dict[str, str]]
    """What a running erasure waits for: a "node", and "why"."""


class StreamCalls:
    """A part of `AsyncClient`."""

    _session: Session

    def list_streams(
        self,
        prefix: Name = "",
        *,
        after: Name | None = None,
        limit: int | None = None,
        details: bool = False,
        r: Level | None = None,
        deadline: Duration | None = None,
    ) -> Results[Stream]:
        """Iterates over the streams whose names begin with `prefix`, by name. A star is no wildcard.

        Args:
            after: Only the names after this one.
            details: Also each stream's size, and the time of its last event. That costs far more.
            r: Default: "one", which may miss a stream that was created a moment ago.
        """
        check_limit(limit)
        params = {
            "prefix": optional_name(prefix, "prefix"),
            "after": optional_name(after, "after"),
            "details": 1 if details else None,
            "r": r,
        }
        return Results(_Calls(self._session, deadline).streams("/v1/streams", params, limit))

    async def erase_stream(self, stream: Name, *, w: Level | None = None, deadline: Duration | None = None) -> Erasure:
        """Deletes all that was written to a stream before the call, as `dunlin stream erase` does. It has no undo.

        The cluster then removes the events' copies and bytes by itself: `erasures` shows how far it is. After an
        error, repeat the call. `deadline` applies to each of its requests.

        Raises:
            InvalidRequest: The name ends in a star and has no events, but would match other streams as a pattern.
            DunlinError: With the status 404 or 501, a member runs release 0.7. Nothing was deleted.
        """
        return await _Calls(self._session, deadline, w).erase("stream", check_name(stream, "stream"))

    async def erase_prefix(self, prefix: Name, *, w: Level | None = None, deadline: Duration | None = None) -> Erasure:
        """Erases all streams whose names begin with `prefix`, even deleted ones, as `erase_stream` erases one.

        All members must be up, and the user needs to read and write the prefix. An empty prefix is refused.
        """
        return await _Calls(self._session, deadline, w).erase("prefix", check_name(prefix, "prefix"))

    async def erasures(self, *, at: int | None = None, deadline: Duration | None = None) -> list[Erasure]:
        """Returns the running erasures and those of the last week, oldest first, or only those with an `at`."""
        fields = await _Calls(self._session, deadline).ask(Request("GET", "/v1/erasures", {"at": at}), "erasures")
        return [_to_erasure(each) for each in fields["erasures"]]


class _Calls:
    """The requests of one call."""

    def __init__(self, session: Session, deadline: Duration | None, w: Level | None = None) -> None:
        self._session = session
        self._deadline = _times.deadline(deadline)
        self._w = w

    async def _send(self, request: Request, expected: str) -> Response:
        request.deadline = self._deadline
        request.is_genuine = lambda response: expected in json_object(response.body)
        return await self._session.call(request)

    async def ask(self, request: Request, expected: str) -> dict[str, Any]:
        return _codec.loads((await self._send(request, expected)).body)

    async def streams(self, path: str, params: Mapping[str, object], limit: int | None) -> AsyncGenerator[list[Stream]]:
        size = _PAGE_DETAILS if params.get("details") else _PAGE_NAMES
        after = params.get("after")
        while limit is None or limit > 0:
            page = {"after": after, "limit": size if limit is None else min(size, limit)}
            fields = await self.ask(Request("GET", path, {**params, **page}), "streams")
            yield [_to_stream(each) for each in fields["streams"]]
            after = fields.get("next")  # a page may be short or empty, and still have a successor
            if after is None:
                return
            if limit is not None:
                limit -= len(fields["streams"])

    async def erase(self, kind: str, name: str) -> Erasure:
        await self._refuse_pattern(kind, name)
        at, complete = await self._begin({kind: name})
        number = self._session.recent_writes.next_number()
        try:
            if kind == "stream":
                at = await self._delete_stream(name, at, complete, number)
            else:
                await self._delete_prefix(name, at, number)
            finished = await self.ask(_post("finish", {kind: name, "at": at}), "erasure")
        except DunlinError as error:
            error.may_be_applied = True
            error.args = (f"events may be deleted, but the cluster has not taken over, so repeat the erasure: {error}",)
            raise
        return _to_erasure(finished["erasure"])

    async def _refuse_pattern(self, kind: str, name: str) -> None:
        """An erasure of "users/*" would end as erased, and leave the streams that were meant."""
        if not name.endswith("*"):
            return
        literal = await self._first_stream(name)
        if literal == name or (kind == "prefix" and literal):
            return
        if other := await self._first_stream(name[:-1]):
            raise InvalidRequest(
                "nothing was deleted, because a star is no wildcard in an erasure: "
                f"to erase streams such as {other!r}, call erase_prefix({name[:-1]!r})"
            )

    async def _first_stream(self, prefix: str) -> str | None:
        async with aclosing(self.streams("/v1/streams", {"prefix": prefix or None, "r": "quorum"}, 1)) as pages:
            async for page in pages:
                if page:
                    return page[0].name
        return None

    async def _begin(self, subject: Mapping[str, object]) -> tuple[int, bool]:
        """Returns the erasure's timestamp, and whether that covers what any member has acknowledged."""
        try:
            began = await self.ask(_post("begin", subject), "at")
        except DunlinError as error:
            if error.status in (404, 501) and not is_foreign(error):
                error.args = (f"nothing was deleted: an erasure needs a release after 0.7 on all members: {error}",)
            raise
        return began["at"], bool(began.get("complete"))

    async def _delete_stream(self, stream: str, at: int, complete: bool, number: int) -> int:
        first = self._delete_request(stream)
        superseded = await self._delete(first, at, number)
        if complete or not superseded:
            return at
        if first.may_be_stored:
            raise superseded_error()
        # The newer event may be from before the call, on a member that did not respond at first.
        request = self._delete_request(stream)
        request.stamped = True
        request.number = number
        request.rewrite = Rewrite(superseded, followed=False)
        return int((await self.ask(request, "timestamp"))["timestamp"])

    async def _delete_prefix(self, prefix: str, at: int, number: int) -> None:
        async with aclosing(self.streams("/v1/prefix/streams", {"prefix": prefix}, None)) as pages:
            async for page in pages:
                for first in range(0, len(page), _DELETES_AT_ONCE):
                    requests = (self._delete_request(each.name) for each in page[first : first + _DELETES_AT_ONCE])
                    deletes = (self._delete(request, at, number) for request in requests)
                    for result in await asyncio.gather(*deletes, return_exceptions=True):
                        if isinstance(result, BaseException):
                            raise result

    async def _delete(self, request: Request, at: int, number: int) -> int:
        """Returns the newer timestamp that has superseded the delete, or 0."""
        request.headers[TIMESTAMP] = str(at)
        # A retry would drop a refused timestamp, and the node's own may spare events.
        request.may_retry = lambda error: error.problem.get("field") != TIMESTAMP
        self._session.recent_writes.note(number, request.targets, at)
        return request.superseded_by(await self._send(request, "timestamp"))

    def _delete_request(self, stream: str) -> Request:
        params = {"stream": stream, "w": self._w}
        return Request("DELETE", "/v1/stream", params, writes=True, targets=[("stream", stream)])


def _post(step: str, body: Mapping[str, object]) -> Request:
    headers = {"Content-Type": "application/json"}
    return Request("POST", "/v1/erasure/" + step, headers=headers, body=_codec.dumps(body))


def _to_stream(listed: Any) -> Stream:
    if isinstance(listed, str):
        return Stream(listed)
    try:
        last = _times.to_datetime(_times.bound(listed["last"], "last", 0)) if listed["last"] else None
        return Stream(listed["stream"], last, listed["events"], listed["bytes"], listed["about"])
    except (KeyError, TypeError, ValueError) as error:
        raise malformed(repr(error)) from error


def _to_erasure(fields: Any) -> Erasure:
    try:
        return Erasure(fields["at"], fields["state"], fields.get("stream"), fields.get("prefix"), fields["waiting"])
    except (KeyError, TypeError) as error:
        raise malformed(repr(error)) from error
