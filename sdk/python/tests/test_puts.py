"""Puts and deletes that share requests, expiries, and lists of keys."""

import asyncio
import base64
import json
import pickle
from datetime import UTC, datetime

import pytest
from fake import NODES, Cluster, Json, Seen, hang, healthy, lose_response, ndjson, now, problem, refuse, reply
from fake import response as respond
from httpx import Response

import dunlindb
from dunlindb import Delete, DunlinError, InvalidRequest, Key, Put, Superseded, Unavailable, WritesFailed

AHEAD = 6_000_000_000  # of the fake cluster's clock
EXPIRY = datetime(2030, 1, 2, 3, 4, 5, tzinfo=UTC)
OLD_NODE = refuse(404)


class Store:
    """Keeps the last write of each key, by timestamp, as nodes do."""

    def __init__(self, cluster: Cluster) -> None:
        self.rows: dict[str, tuple[int, bytes | None]] = {}
        self.refusals: dict[str, list[Json]] = {}  # by key, for its next items
        cluster.routes["POST /v1/write"] = self._write_many
        cluster.routes["PUT /v1/kv"] = cluster.routes["DELETE /v1/kv"] = self._write_one

    @property
    def values(self) -> dict[str, bytes]:
        return {key: data for key, (_, data) in self.rows.items() if data is not None}

    def _write(self, request: Seen, key: str, data: bytes | None) -> int:
        held, _ = self.rows.get(key, (0, None))
        if held > timestamp(request):
            return held
        self.rows[key] = (timestamp(request), data)
        return 0

    async def _write_one(self, request: Seen) -> Response:
        newer = self._write(request, request.params["key"], request.body if request.method == "PUT" else None)
        return respond({"acks": 2}, headers={"Dunlin-Superseded": str(newer)} if newer else {})

    async def _write_many(self, request: Seen) -> Response:
        assert len(set(keys(request))) == len(keys(request)) <= 256
        assert len(request.body) < 256 << 10
        return respond({"results": [self._result(request, item) for item in json.loads(request.body)["writes"]]})

    def _result(self, request: Seen, item: Json) -> Json:
        if refusals := self.refusals.get(item["key"]):
            error = refusals.pop(0)
            return {"status": error["status"], "error": error}
        newer = self._write(request, item["key"], None if item.get("delete") else base64.b64decode(item["data"]))
        return {"status": 200, "timestamp": timestamp(request)} | ({"superseded": newer} if newer else {})


@pytest.fixture
def store(cluster: Cluster) -> Store:
    return Store(cluster)


def timestamp(request: Seen) -> int:
    return int(request.headers.get("Dunlin-Timestamp", 0))


def keys(request: Seen) -> list[str]:
    if request.path == "/v1/kv":
        return [request.params["key"]]
    return [item["key"] for item in json.loads(request.body)["writes"]]


def sent(cluster: Cluster) -> list[str]:
    return [f"{request.method} {','.join(keys(request))}" for request in cluster.requests]


async def merged(db, *names: str, **options) -> list[DunlinError | None]:
    return await asyncio.gather(*(db.put("b", name, name, **options) for name in names), return_exceptions=True)


async def many(db, *names: str, **options) -> list[DunlinError | None]:
    try:
        assert await db.put_many((Put("b", name, name) for name in names), **options) == len(names)
    except WritesFailed as error:
        assert (error.stored, error.failed) == (error.results.count(None), len(names) - error.results.count(None))
        return list(error.results)
    return [None] * len(names)


both_ways = pytest.mark.parametrize("write", [merged, many])


async def test_the_items_of_a_request(cluster, store, db):
    writes = [Put("b", "é", b"\xff", ttl="1m"), Put("c", "k", "", content_type="a/b", expires=EXPIRY), Delete("b", "d")]
    assert await db.put_many(writes, w="one") == 3
    assert await db.put_many([]) == 0
    [request] = cluster.requests
    assert request.params == {"w": "one"}
    assert json.loads(request.body)["writes"] == [
        {"bucket": "b", "key": "é", "data": "/w==", "content_type": "application/octet-stream", "ttl": "60000ms"},
        {"bucket": "c", "key": "k", "data": "", "content_type": "a/b", "expires": "2030-01-02T03:04:05.000000000Z"},
        {"bucket": "b", "key": "d", "delete": True},
    ]


async def test_a_lone_put_waits_for_nothing_and_keeps_its_route(cluster, store, db):
    began = now()
    await db.put("b", "k", "v")
    await db.delete("b", "k")
    assert (sent(cluster), now()) == (["PUT k", "DELETE k"], began)


async def test_which_calls_share_a_request(cluster, store, db):
    await asyncio.gather(
        db.put("b", "a", "first"),
        db.delete("b", "gone"),
        db.put("b", "if", "", if_absent=True),
        db.delete("b", "match", if_match="v"),
        db.put("b", "level", "", w="one"),
        db.put("b", "large", bytes(17 << 10)),
        db.put("b", "a", "second"),
        db.put("b", "c", ""),
    )
    assert sorted(sent(cluster)) == ["DELETE match", "POST a,c", "POST a,gone", "PUT if", "PUT large", "PUT level"]


@pytest.mark.parametrize("names", ["kk", "kka", "akk", "akka", "kkk"])
async def test_concurrent_puts_of_a_key_take_timestamps_in_the_order_of_the_calls(cluster, store, names):
    async with dunlindb.connect_async("a") as db:
        await db.put("b", "first", "")  # asks the node for the time
        await asyncio.gather(*(db.put("b", name, str(n)) for n, name in enumerate(names)))
    assert store.values["k"].decode() == str(names.rindex("k"))


async def test_puts_that_arrive_during_requests_share_the_next(cluster, store, db):
    cluster.latency = 0.01
    calls = []
    for name in "abcde":
        calls.append(asyncio.create_task(db.put("b", name, "")))
        await asyncio.sleep(0.001)
    await asyncio.gather(*calls)
    assert sent(cluster) == ["PUT a", "POST b,c,d,e"]


@both_ways
@pytest.mark.parametrize(("count", "width", "requests"), [(600, 1, 3), (200, 1000, 3)])
async def test_requests_stay_within_the_limits(cluster, store, db, write, count, width, requests):
    names = [f"{n:0{width}}" for n in range(count)]
    assert not any(await write(db, *names))
    assert (len(store.values), len(cluster.requests)) == (count, requests)


@both_ways
async def test_each_item_has_its_own_result_and_retries(cluster, store, db, write):
    doubt = problem(504, may_have_applied=True)
    store.refusals = {"denied": [problem(403)], "late": [doubt], "down": [problem(503)] * 99}
    store.refusals["doubtful"] = [doubt, problem(400)]
    results = await write(db, "ok", "denied", "late", "down", "doubtful")
    assert [error and (error.status, error.may_be_applied) for error in results] == [
        None,
        (403, False),
        None,
        (503, False),
        (400, True),
    ]
    assert sent(cluster)[1:3] == ["POST late,down,doubtful", "POST down"]
    assert len({timestamp(request) for request in cluster.requests}) == 1


@both_ways
async def test_a_superseded_item_is_written_once_more(cluster, store, db, write):
    store.rows["hidden"] = (AHEAD, b"older, by a clock that is ahead")
    store.refusals["late"] = [problem(504, may_have_applied=True)]  # another item's doubt does not count
    assert await write(db, "hidden", "late") == [None, None]
    assert sent(cluster) == ["POST hidden,late", "POST late", "PUT hidden"]
    assert store.values == {"hidden": b"hidden", "late": b"late"}


@both_ways
@pytest.mark.parametrize("retry", [healthy, OLD_NODE, refuse(413)])
async def test_a_retry_does_not_undo_a_delete(cluster, store, db, write, retry):
    async def delete_and_lose_response(request, serve):
        try:
            return await lose_response(request, serve)
        finally:
            store.rows["deleted"] = (timestamp(request) + 1, None)

    cluster.faults += [delete_and_lose_response, retry]
    deleted, kept = await write(db, "deleted", "kept")
    assert (type(deleted), deleted.may_be_applied, kept) == (Superseded, True, None)
    assert store.values == {"kept": b"kept"}
    assert len({timestamp(request) for request in cluster.requests}) == 1


async def test_an_item_does_not_rise_above_a_later_put_of_its_client(cluster, store, db):
    async def overtaken(request, serve):
        await db.put("b", "k", "later")
        return await serve(request)

    cluster.faults.append(overtaken)
    assert await merged(db, "k", "other") == [None, None]
    assert store.values["k"] == b"later"


@both_ways
@pytest.mark.parametrize("refusal", [OLD_NODE, reply(b"no such route", 405)])
async def test_writes_go_alone_for_a_minute_after_the_route_is_refused(cluster, store, db, write, refusal):
    cluster.faults.append(refusal)
    for pause in (0, 59, 2):
        await asyncio.sleep(pause)
        assert await write(db, "a", "b") == [None, None]
    assert sent(cluster) == ["POST a,b", "PUT a", "PUT b", "PUT a", "PUT b", "POST a,b"]


@both_ways
@pytest.mark.parametrize(
    "body", [b"<html>", {"results": [{"status": 200, "timestamp": 1}]}, {"results": [{"status": 200}] * 2}]
)
async def test_only_a_result_for_each_item_acknowledges_a_request(cluster, db, write, body):
    cluster.always = reply(body)
    assert [(type(error), error.may_be_applied) for error in await write(db, "a", "b")] == [(Unavailable, True)] * 2


@pytest.mark.parametrize("first", [refuse(503), OLD_NODE])
async def test_a_put_whose_deadline_has_passed_is_not_sent_again(cluster, store, db, first):
    cluster.faults.append(first)
    cluster.always = refuse(429, rate_limited=True, retry_after=1)
    patient = asyncio.create_task(db.put("b", "patient", ""))
    [hasty] = await merged(db, "hasty", deadline=3)
    cluster.always = healthy
    await patient
    await asyncio.sleep(10)
    assert (sent(cluster)[0], hasty.may_be_applied, list(store.values)) == ("POST patient,hasty", False, ["patient"])


async def test_the_deadline_of_put_many_leaves_a_result_for_each_write(cluster, store, db):
    cluster.faults += [healthy, hang]
    results = await many(db, *map(str, range(600)), deadline=5)
    assert [error and error.may_be_applied for error in results] == [None] * 256 + [True] * 256 + [False] * 88


@pytest.mark.parametrize(("status", "requests"), [(503, 2), (401, 1), (400, 1)])
async def test_put_many_stops_when_no_request_can_succeed(cluster, status, requests):
    cluster.always = refuse(status, field="w") if status == 400 else refuse(status)
    async with dunlindb.connect_async(NODES, attempts=2) as db:
        with pytest.raises(WritesFailed, match="300 of 300") as raised:
            await db.put_many(Delete("b", str(n)) for n in range(300))
    error = pickle.loads(pickle.dumps(raised.value))
    assert [result.status for result in error.results] == [status] * 256 + [None] * 44
    assert (len(cluster.requests), error.may_be_applied) == (requests, False)


@pytest.mark.parametrize(
    "bad",
    [Delete("b", "k"), ("b", "other", b""), Put("b", "other", None), Put("", "other", b""), Delete("b", "\ud800")]
    + [Put("b", "other", b"", expires=time) for time in ("1h", EXPIRY.replace(tzinfo=None), -1e18, "9999-01-01")]
    + [Put("b", "other", b"", ttl=1, expires=EXPIRY)],
)
async def test_put_many_sends_nothing_if_an_item_is_invalid(cluster, db, bad):
    with pytest.raises(InvalidRequest):
        await db.put_many([Put("b", "k", b""), bad])
    assert not cluster.requests


def test_the_synchronous_client_reads_the_writes_on_the_calling_thread(cluster, store):
    with dunlindb.connect(NODES) as db:
        assert db.put_many(db.delete("b", name) or Put("b", name, name) for name in "ab") == 2
    assert store.values == {"a": b"a", "b": b"b"}


def puts_from_one_buffer():
    buffer = bytearray(1)
    for name in "abc":
        buffer[:] = name.encode()
        yield Put("b", name, buffer)


def test_the_synchronous_client_copies_each_value_before_it_takes_the_next(cluster, store):
    with dunlindb.connect(NODES) as db:
        db.put_many(puts_from_one_buffer())
    assert store.values == {"a": b"a", "b": b"b", "c": b"c"}


async def test_put_many_copies_each_value_before_it_takes_the_next(store, db):
    await db.put_many(puts_from_one_buffer())
    assert store.values == {"a": b"a", "b": b"b", "c": b"c"}


async def read_both_ways(cluster, db, header: Json, field: Json) -> list[dunlindb.Value]:
    value = {"data": "", "content_type": "a/b", "version": "v"} | field
    cluster.faults += [reply(b"", headers=header), reply(ndjson({"status": 200, "value": value}))]
    return [await db.get("b", "k"), *await db.get_many("b", ["k"])]


@pytest.mark.parametrize(
    ("text", "expires", "param"),
    [("2030-01-02T03:04:05Z", EXPIRY, "2030-01-02T03:04:05.000000000Z"), (None, None, None)],
)
async def test_an_expiry_is_read_and_kept(cluster, store, db, text, expires, param):
    for value in await read_both_ways(cluster, db, {"Dunlin-Expires": text or "never"}, {"expires": text}):
        assert value.expires == expires
        for version in (None, "v"):
            await db.put("b", "k", b"", expires=value.expires, if_match=version)
            assert cluster.requests[-1].params.get("expires") == param


async def test_an_expiry_that_an_older_node_does_not_report_is_not_taken_for_never(cluster, db):
    for value in await read_both_ways(cluster, db, {}, {}):
        with pytest.raises(DunlinError, match="unknown"):
            await db.put("b", "k", value.data, expires=value.expires)
    assert len(cluster.requests) == 2


async def test_keys_are_listed_across_empty_pages(cluster, db, caplog):
    def page(names: str, cursor: str | None, **fields: str):
        return reply({"keys": [{"bucket": "b", "key": name} for name in names], "next": cursor} | fields)

    cluster.faults += [page("a", "1"), reply(b"<html>"), page("", "2"), page("bc", "3")]
    assert [key async for key in db.list_keys("b", prefix="p", limit=3, r="all")] == [Key("b", name) for name in "abc"]
    assert cluster.requests[-1].params == {"bucket": "b", "prefix": "p", "r": "all", "cursor": "2", "limit": "2"}
    cluster.faults.append(page("", None, warning="a star is no wildcard"))
    assert [key async for key in db.list_keys(prefix="*")] == []
    assert "a star is no wildcard" in caplog.text
    with pytest.raises(InvalidRequest):
        db.list_keys("")  # a missing name must not list all buckets
