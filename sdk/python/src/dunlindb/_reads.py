"""Reads and queries, page after page."""

import asyncio
import json
from collections import deque
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing
from time import time_ns
from typing import Any

from . import _codec, _ids, _times
from ._errors import DunlinError, InvalidRequest, malformed
from ._model import Event, Match, Point, Series
from ._names import Name, check_name
from ._receipt import Receipt
from ._session import NDJSON, Request, Response, Session, form, log
from ._waiting import cancel_and_wait, now

_READ_PAGE = 1000
_QUERY_PAGE = 5000


class Results[T]:
    """An asynchronous iterator that fetches its items as they are consumed.

    A wait for the next item may be cancelled, as by `asyncio.wait_for`, and the iterator then goes on where it was.
    A tail holds a connection until the iterator is garbage-collected, or until `aclose`.
    """

    def __init__(self, pages: AsyncGenerator[list[T]]) -> None:
        self._pages = pages
        self._items: deque[T] = deque()
        self._fetch: asyncio.Task[list[T] | None] | None = None

    def __aiter__(self) -> Results[T]:
        return self

    async def __anext__(self) -> T:
        while not self._items:
            page = await self._next_page()
            if page is None:
                raise StopAsyncIteration
            self._items.extend(page)
        return self._items.popleft()

    async def _next_page(self) -> list[T] | None:
        # The fetch has its own task. A cancellation would end the generator, which would then look complete.
        fetch = self._fetch = self._fetch or asyncio.create_task(_next(self._pages))
        await asyncio.wait([fetch])
        if fetch is not self._fetch:
            raise DunlinError("another task has advanced or closed the iterator: use an iterator in one task")
        page = fetch.result()  # a failed fetch stays, so that the next call fails too
        self._fetch = None
        return page

    async def aclose(self) -> None:
        self._items.clear()
        fetch, self._fetch = self._fetch, None
        if fetch:
            await cancel_and_wait(fetch)
        await self._pages.aclose()

    def __del__(self) -> None:
        if self._fetch and not self._fetch.get_loop().is_closed():
            self._fetch.get_loop().call_soon_threadsafe(self._fetch.cancel)


async def _next[T](pages: AsyncGenerator[list[T]]) -> list[T] | None:
    return await anext(pages, None)


def check_limit(limit: int | None) -> None:
    if limit is not None and (not isinstance(limit, int) or limit < 0):
        raise InvalidRequest(f"limit is {limit!r}: give a number, or None for all")


def check_receipts(receipts: list[Receipt] | None) -> list[Receipt] | None:
    if receipts is not None and not isinstance(receipts, list):
        raise InvalidRequest(f"receipts is {receipts!r}: give a list, to which the call adds its receipts")
    return receipts


def header_value(value: Name, name: str) -> str:
    value = check_name(value, name)
    if not value.isprintable() or value != value.strip():
        raise InvalidRequest(f"{name} is {value!r}: remove its control characters, and the spaces around it")
    return value


def tenant_header(tenant: Name | None) -> dict[str, str]:
    return {"X-Scope-OrgID": header_value(tenant, "tenant")} if tenant else {}


async def _pages[T](
    fetch: Callable[[dict[str, object]], Awaitable[Response]],
    decode: Callable[[dict[str, Any], bytes], T],
    size: int,
    limit: int | None,
) -> AsyncGenerator[list[T]]:
    cursor = None
    while limit is None or limit > 0:
        response = await fetch({"cursor": cursor, "limit": size if limit is None else min(size, limit)})
        if not _is_ndjson(response):
            raise malformed("it is not NDJSON")
        lines = [line for line in response.body.split(b"\n") if line]
        page = [decode(fields, line) for fields, line in _codec.load_lines(lines)]
        yield page
        cursor = response.headers.get("Dunlin-Next")  # a page may be short or empty, and still have a successor
        if not cursor:
            return
        if limit is not None:
            limit -= len(page)


def _is_ndjson(response: Response) -> bool:
    return bool(response.headers.get("Content-Type", "").startswith(NDJSON))


def time_range(since: _times.Bound | None, until: _times.Bound | None) -> dict[str, object]:
    present = time_ns()
    params: dict[str, object] = {}
    if since is not None:
        params["from"] = _times.to_text(min(_times.bound(since, "since", present), _times.END - _ids.TICK))
    if until is not None and (end := _times.bound(until, "until", present)) < _times.END:
        params["to"] = _times.to_text(end)
    return params


async def read_one(session: Session, stream: str, id: str) -> Event:
    """Reads an event at a quorum."""
    response = await session.call(Request("GET", "/v1/stream/events/" + id, {"stream": stream, "r": "quorum"}))
    return _codec.to_event(_codec.loads(response.body), response.body, stream)


def read(
    session: Session,
    stream: str,
    params: Mapping[str, object],
    limit: int | None,
    deadline: float | None = None,
    receipts: list[Receipt] | None = None,
) -> Results[Event]:
    warned = False

    async def fetch(page: dict[str, object]) -> Response:
        nonlocal warned
        all_params = {"stream": stream, **params, **page}
        response = await session.call(
            Request("GET", "/v1/stream/events", all_params, {"Accept": NDJSON}, deadline=deadline, receipts=receipts)
        )
        if not warned and "Dunlin-Warnings" in response.headers:  # each page repeats them
            warned = True
            _warn_of_page(response, "read")
        return response

    pages = _pages(fetch, lambda fields, line: _codec.to_event(fields, line, stream), _READ_PAGE, limit)
    return Results(_warn_if_empty(pages, stream) if stream.endswith("*") and limit != 0 else pages)


async def _warn_if_empty(pages: AsyncGenerator[list[Event]], stream: str) -> AsyncGenerator[list[Event]]:
    found = False
    async with aclosing(pages):
        async for page in pages:
            found = found or bool(page)
            yield page
    if not found:
        log.warning(
            "read: no event was found in a stream named %r. The star is an ordinary character here: "
            "for several streams, call query, or tail with a prefix",
            stream,
        )


class Query:
    """The requests of one LogQL query."""

    def __init__(
        self,
        session: Session,
        params: Mapping[str, object],
        tenant: Name | None,
        timeout: _times.Duration,
        deadline: _times.Duration | None,
    ) -> None:
        self._session = session
        self._timeout = _times.seconds(timeout, "timeout")
        self._deadline = _times.deadline(deadline)
        # With progress=1, a node sends an informational response each second. So a query may run for
        # much longer than the client's timeout, and a node that hangs is still noticed.
        self._params = {**params, "timeout": _times.milliseconds(self._timeout), "progress": 1}
        # With this Accept, errors are problems in JSON, and the results of metric queries stay JSON.
        self._headers = {"Content-Type": "application/x-www-form-urlencoded", "Accept": NDJSON} | tenant_header(tenant)

    def matches(self, limit: int | None) -> Results[Match]:
        async def fetch(page: dict[str, object]) -> Response:
            response = await self._call("query_range", page)
            if not _is_ndjson(response):
                raise InvalidRequest("the response has no events: for a metric query, call query_metric")
            _warn_of_page(response, "query")
            return response

        return Results(_pages(fetch, _codec.to_match, _QUERY_PAGE, limit))

    async def series(self, route: str) -> list[Series]:
        no_series = "the query has no series: for a log query, call query"
        try:
            response = await self._call(route, {})
        except InvalidRequest as error:
            if error.problem.get("reason") == "log_query":  # the node's advice names a route, not a method
                raise InvalidRequest(no_series, status=error.status, problem=error.problem) from None
            raise
        if _is_ndjson(response):
            raise InvalidRequest(no_series)
        envelope = _codec.loads(response.body)
        _warn(envelope.get("warnings"), "query")
        try:
            return _decode_series(envelope["data"])
        except (KeyError, TypeError, ValueError) as error:
            raise malformed(repr(error)) from error

    async def _call(self, route: str, page: dict[str, object]) -> Response:
        body = form(self._params | page).encode()
        request = Request("POST", "/loki/api/v1/" + route, headers=self._headers, body=body, deadline=self._deadline)
        grace = self._session.config.timeout
        began = now()

        def may_retry(error: DunlinError) -> bool:
            nonlocal began
            took = now() - began
            began = now()
            silence = request.timeout or grace
            if error.status is None and took >= silence:
                # The cause may be a proxy that drops informational responses. Then only patience helps.
                request.timeout = min(2 * silence, self._timeout + grace)
            # A query that has used up its time would need as long on another node.
            return error.status != 504 or took < self._timeout

        request.may_retry = may_retry
        return await self._session.call(request)


def _warn_of_page(response: Response, method: str) -> None:
    try:
        _warn(json.loads(response.headers.get("Dunlin-Warnings", "[]")), method)
    except ValueError:
        log.debug("a proxy has mangled the warnings of a %s", method)


def _warn(warnings: object, method: str) -> None:
    if isinstance(warnings, list):
        for warning in warnings:
            log.warning("%s: %s", method, warning)


def _decode_series(data: dict[str, Any]) -> list[Series]:
    """Reads a scalar, a vector or a matrix, in the JSON of Prometheus."""
    results = [{"value": data["result"]}] if data["resultType"] == "scalar" else data["result"]
    series = []
    for result in results:
        samples = [result["value"]] if "value" in result else result["values"]
        points = [Point(_times.to_datetime(round(time * 1e6) * 1000), float(value)) for time, value in samples]
        series.append(Series(result.get("metric", {}), points))
    return series
