import asyncio
import math
import ssl
from urllib.parse import parse_qsl

import fake
import httpx
import pytest
from fake import NDJSON, hang, ndjson, refuse, reply, unreachable

import dunlindb
from dunlindb import NewEvent, Unavailable, Watermark, _ids, _times


def event(data, **fields):
    return {"stream": "s", "id": _ids.new(10**9), "data": data, **fields}


def page(*events, cursor=None):
    return reply(ndjson(*events), headers=NDJSON | ({"Dunlin-Next": cursor} if cursor else {}))


async def test_read_pages_past_empty_pages_and_failures(cluster, db):
    cluster.faults += [
        page(event("a\u2028b"), cursor="1"),
        page(cursor="2"),
        hang,
        page(event(2), event(3), cursor="3"),
    ]
    events = [e async for e in db.read("../a?b%", limit=3, desc=True, since=0, r=1)]
    assert [e.data for e in events] == ["a\u2028b", 2, 3]
    assert events[0].time.isoformat() == "1970-01-01T00:00:01+00:00"
    assert [(r.params.get("cursor"), r.params["limit"]) for r in cluster.requests] == [
        (None, "3"),
        ("1", "2"),
        ("2", "2"),
        ("2", "2"),
    ]
    assert cluster.requests[0].params.items() >= {"stream": "../a?b%", "order": "desc", "r": "1"}.items()


async def test_a_timeout_of_the_caller_does_not_end_an_iterator(cluster, db):
    cluster.faults += [hang, page(event(1))]
    events = db.read("s")
    with pytest.raises(asyncio.TimeoutError):
        await asyncio.wait_for(anext(events), 1)
    assert [e.data async for e in events] == [1]


async def test_an_iterator_that_has_failed_never_looks_complete(cluster, db):
    cluster.always = unreachable
    events = db.read("s")
    for _ in range(2):
        with pytest.raises(Unavailable):
            await anext(events)


async def test_only_a_nodes_404_is_a_missing_key(cluster, db):
    cluster.faults += [refuse(404), reply(b"no route", 404), reply(b"", 301)]
    assert await db.get("b", "k") is None
    for _ in range(2):
        with pytest.raises(dunlindb.DunlinError):
            await db.get("b", "k")


async def test_a_querys_time_range_is_the_same_on_each_page(cluster, db, caplog):
    warned = NDJSON | {"Dunlin-Warnings": '["No event has that label."]', "Dunlin-Next": "1"}
    cluster.faults += [reply(b"", headers=warned), page(event(1, line="one", __error__="LabelFilterErr"))]
    (match,) = [m async for m in db.query('{a="b"}', since="1h", tenant="t")]
    assert (match.data, match.line, match.error) == (1, "one", "LabelFilterErr")
    first, second = (dict(parse_qsl(request.body.decode())) for request in cluster.requests)
    assert second == first | {"cursor": "1"}
    assert cluster.requests[0].headers["X-Scope-OrgID"] == "t"
    assert "No event has that label." in caplog.text


async def test_a_read_logs_the_warning_of_its_pages_once(cluster, db, caplog):
    warned = NDJSON | {"Dunlin-Warnings": '["Before the cutoff."]'}
    cluster.faults += [reply(b"", headers=warned | {"Dunlin-Next": "1"}), reply(b"", headers=warned)]
    assert [e async for e in db.read("s", since="90d")] == []
    assert caplog.text.count("read: Before the cutoff.") == 1


async def test_a_query_that_has_used_up_its_time_is_not_retried(cluster, db):
    async def slow(*_):
        await asyncio.sleep(31)
        return fake.refusal(504)

    cluster.faults += [refuse(504), slow]
    with pytest.raises(Unavailable):
        await db.query_metric("1")
    assert len(cluster.requests) == 2


@pytest.mark.parametrize(
    ("kind", "result", "labels"),
    [
        ("scalar", [1.5, "+Inf"], {}),
        ("vector", [{"metric": {"a": "b"}, "value": [1.5, "+Inf"]}], {"a": "b"}),
        ("matrix", [{"metric": {"a": "b"}, "values": [[1.5, "+Inf"]]}], {"a": "b"}),
    ],
)
async def test_metrics(cluster, db, kind, result, labels):
    cluster.faults.append(reply({"data": {"resultType": kind, "result": result}}))
    (series,) = await db.query_metric("1/0")
    assert (series.labels, [(p.time.timestamp(), p.value) for p in series.points]) == (labels, [(1.5, math.inf)])


async def test_a_tail_resumes_from_its_last_watermark_after_any_outage(cluster, db):
    await db.append_many(NewEvent("s", n) for n in range(3))
    first, second, _ = cluster.events.values()
    cluster.faults += [reply(ndjson(first, {"after": "1"}, second) + b'{"after":"9"}')] + [unreachable] * 50
    tail = db.tail(prefix="", after="start")
    items = [await anext(tail) for _ in range(6)]
    assert [item.after if isinstance(item, Watermark) else item.data for item in items] == [0, "1", 1, 1, 2, "3"]
    await tail.aclose()
    assert cluster.open_tails == 0


@pytest.mark.parametrize(("fault", "attempts"), [(unreachable, 8), (refuse(403), 1), (reply(b"no route", 404), 1)])
async def test_a_tail_that_cannot_begin_fails(cluster, db, fault, attempts):
    cluster.always = fault
    with pytest.raises(dunlindb.DunlinError):
        await anext(db.tail("s"))
    assert len(cluster.requests) == attempts


async def test_an_abandoned_tail_is_closed(cluster, db):
    async for _ in db.tail(prefix="", after="start"):
        break
    await fake.until(lambda: cluster.open_tails == 0)


async def test_a_tail_refuses_a_time_without_a_zone(db):
    with pytest.raises(dunlindb.InvalidRequest, match="zone"):
        db.tail("s", after="2026-12-30T10:00:00")


@pytest.mark.parametrize(("stream", "found", "warnings"), [("s/*", [], 1), ("s/*", [event(1)], 0), ("s", [], 0)])
async def test_a_star_that_finds_nothing_is_reported(cluster, db, caplog, stream, found, warnings):
    cluster.faults += [page(cursor="1"), page(*found, cursor="2"), page()]
    assert len([e async for e in db.read(stream)]) == len(found)
    assert caplog.text.count("The star is an ordinary character") == warnings


async def test_query_metric_names_the_method_for_a_log_query(cluster, db):
    cluster.always = refuse(400, field="query", reason="log_query", detail="any words")
    with pytest.raises(dunlindb.InvalidRequest, match="for a log query, call query$"):
        await db.query_metric('{a="b"}')


@pytest.mark.parametrize(
    ("node", "responded", "hint"), [("http://a", False, False), ("a:80", False, True), ("a:80", True, False)]
)
async def test_a_port_that_has_never_responded_is_doubted(cluster, node, responded, hint):
    cluster.faults.append(refuse(503) if responded else unreachable)
    cluster.always = unreachable
    async with dunlindb.connect_async(node) as db:
        with pytest.raises(Unavailable, match=r"http://a:\d+") as raised:
            await db.get("b", "k")
    assert ("default port is 7480" in str(raised.value)) == hint


@pytest.mark.parametrize("has_ca", [False, True])
async def test_only_a_missing_ca_is_asked_for(cluster, has_ca):
    async def untrusted(*_):
        raise httpx.ConnectError("any words") from ssl.SSLCertVerificationError()

    cluster.always = untrusted
    ca = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if has_ca else None
    async with dunlindb.connect_async("https://a", ca=ca) as db:
        with pytest.raises(Unavailable) as raised:
            await db.get("b", "k")
    assert ("set DUNLIN_CA" in str(raised.value)) != has_ca


async def test_a_tail_from_now_keeps_its_beginning_by_the_clusters_clock(cluster, db):
    cluster.faults += [hang, hang, page({"after": "1"})]
    tail = db.tail("s")
    await anext(tail)
    await tail.aclose()
    first, second, third = cluster.requests
    assert (first.params["after"], third.params["after"]) == ("now", second.params["after"])
    began = _times.instant(second.params["after"], "after") / 1e9
    assert began == pytest.approx(cluster.clock / 1e6 - (second.time - first.time) - 1)


async def test_an_established_tail_outlasts_a_gateway_but_no_refusal(cluster, db):
    cluster.faults += [page({"after": "1"}), *[reply(b"no route", 404)] * 20, page({"after": "2"}), refuse(403)]
    tail = db.tail("s")
    assert [(await anext(tail)).after for _ in range(2)] == ["1", "2"]
    with pytest.raises(dunlindb.AccessDenied):
        await anext(tail)
