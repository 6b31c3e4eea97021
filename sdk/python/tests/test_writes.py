import asyncio
import random
import time

import fake
import pytest
from fake import NODES, hang, lose_response, ndjson, now, problem, refuse, reply, unreachable

import dunlindb
from dunlindb import ConditionFailed, DunlinError, EventsFailed, NewEvent, OutcomeUnknown, Unavailable, _ids
from dunlindb._writer import CHUNK_EVENTS


def outcomes(*calls):
    return asyncio.gather(*calls, return_exceptions=True)


async def test_retries_keep_the_id_and_the_timestamp(cluster, db):
    cluster.faults += [lose_response, refuse(503), hang]
    appended = await db.append("s", 1, w="all")
    assert list(cluster.events) == [("s", appended.id)]
    assert len({request.node for request in cluster.requests[:3]}) == 3
    assert {request.params["w"] for request in cluster.requests} == {"all"}
    (timestamp,) = {int(request.headers["Dunlin-Timestamp"]) for request in cluster.requests}
    assert 0 <= timestamp - cluster.clock < 10**6


async def test_a_later_request_carries_the_clock(cluster, db):
    await db.append("s", 1)
    cluster.always = refuse(404)
    await db.get("b", "k")
    assert cluster.requests[1].headers["Dunlin-Clock"] == cluster.requests[0].headers["Dunlin-Timestamp"]


@pytest.mark.parametrize("header", ["Dunlin-Clock", "Dunlin-Timestamp"])
async def test_a_wrong_clock_is_forgotten(cluster, db, header):
    cluster.faults += [reply(b"", headers={"Dunlin-Clock": str(10**18)}), refuse(400, field=header)]
    await db.get("b", "k")
    await db.append("s", 1)
    assert int(cluster.requests[1].headers[header]) >= 10**18
    assert int(cluster.requests[2].headers.get(header, 0)) < 10**18


@pytest.mark.parametrize("call", [lambda db: db.append("s", 1), lambda db: db.put("b", "k", b"")])
@pytest.mark.parametrize(
    ("first", "then", "may_be_applied"),
    [
        (unreachable, unreachable, False),
        (hang, unreachable, True),
    ],
)
async def test_errors_say_whether_any_attempt_may_have_written(cluster, db, call, first, then, may_be_applied):
    cluster.faults.append(first)
    cluster.always = then
    with pytest.raises(DunlinError) as raised:
        await call(db)
    assert raised.value.may_be_applied == may_be_applied


async def test_retry_after_and_the_rate_limit(cluster, db, caplog):
    cluster.faults += [refuse(429, retry_after=7, rate_limited=True)] * 30 + [unreachable] * 7
    await db.append("s", 1)
    assert 7 <= cluster.requests[3].time - cluster.requests[0].time < 11
    assert "rate limit" in caplog.text
    cluster.requests.clear()
    cluster.always = refuse(429, retry_after=1)
    with pytest.raises(Unavailable):
        await db.append("s", 1)
    assert len(cluster.requests) == 8


async def test_a_node_that_hangs_is_avoided_and_holds_up_no_other_append(cluster, db):
    cluster.faults += [hang] * 2
    stuck = [asyncio.create_task(db.append("s", 0))]
    await asyncio.sleep(0.021)
    stuck.append(asyncio.create_task(db.append("s", 0)))
    await asyncio.sleep(0.001)
    began = now()
    await db.append("s", 1)
    assert now() - began <= 0.02
    await asyncio.gather(*stuck)
    for _ in range(6):
        await db.append("s", 2)
    assert {request.node for request in cluster.requests[-6:]} == {cluster.requests[2].node}


@pytest.mark.parametrize("deadline", [None, 5])
async def test_callers_that_append_again_at_once_join_the_next_request(cluster, db, deadline):
    await db.append("s", "learns the time")
    cluster.latency = 0.01

    async def write(n):
        await asyncio.sleep(n / 10_000)
        for _ in range(3):
            await db.append("s", n, deadline=deadline)

    await asyncio.gather(*map(write, range(10)))
    assert [len(request.lines) for request in cluster.requests[1:]] == [1, 10, 10, 9]


async def test_concurrent_appends_share_requests_of_their_level(cluster, db):
    cluster.latency = 0.01

    async def write(n):
        await asyncio.sleep(n / 10_000)
        for _ in range(10):
            await db.append("s", n % 2, w=["one", "all"][n % 2])

    await asyncio.gather(*map(write, range(256)))
    assert len(cluster.events) == 2560
    assert len(cluster.requests) < 100
    for request in cluster.requests:
        assert {["one", "all"][line["data"]] for line in request.lines} == {request.params["w"]}


async def test_each_line_has_its_own_result(cluster, db):
    errors = {
        "bad": [problem(413)],
        "busy": [problem(503)],
        "doubt": [problem(504, may_have_applied=True), problem(400)],
    }
    cluster.refuse_line = lambda _, line: errors[line["data"]].pop(0) if errors.get(line["data"]) else None
    good, bad, busy, doubt = await outcomes(*(db.append("s", data) for data in ["good", "bad", "busy", "doubt"]))
    assert list(cluster.events) == [("s", good.id), ("s", busy.id)]
    assert (bad.status, bad.may_be_applied, doubt.may_be_applied) == (413, False, True)
    assert [line["id"] for line in cluster.requests[1].lines] == [busy.id, doubt.id]


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"<html>\n",
        ndjson({"line": 1, "status": "ok", "id": _ids.new(0)}),
        ndjson({"line": 2, "status": "ok", "id": _ids.new(100)}),
        ndjson({"error": problem(429)}),
    ],
)
async def test_only_an_events_own_line_acknowledges_it(cluster, db, body):
    cluster.faults.append(reply(body))
    await db.append("s", 1, id=_ids.new(100))
    assert cluster.data("s") == [1]


async def test_two_versions_of_an_event_share_no_request(cluster, db):
    id = _ids.new(0)
    await asyncio.gather(db.append("s", 1, id=id), db.append("s", 2, id=id))
    first, second = (int(request.headers["Dunlin-Timestamp"]) for request in cluster.requests)
    assert first < second


async def test_a_user_who_may_only_append(cluster, db):
    def forbid(request, line):
        return problem(403) if "Dunlin-Timestamp" in request.headers or line["stream"] == "other" else None

    cluster.refuse_line = forbid
    _, denied = await outcomes(db.append("s", 1), db.append("other", 1))
    assert isinstance(denied, dunlindb.AccessDenied)
    await db.append("s", 2)
    assert cluster.data("s") == [1, 2]
    assert ["Dunlin-Timestamp" in request.headers for request in cluster.requests] == [True, False, False, False]


def forbid_x(_request, line):
    return problem(403, detail=line["stream"]) if line["stream"].startswith("x") else None


@pytest.mark.parametrize("forbidden", [{0: "x"}, {10: "x"}, {19: "x"}, {3: "x1", 4: "x2", 9: "x1"}])
async def test_a_forbidden_append_spares_the_others(cluster, db, forbidden):
    cluster.refuse_line = forbid_x
    results = await outcomes(*(db.append(forbidden.get(n, "s"), n) for n in range(20)))
    errors = {n: (str(r), r.may_be_applied) for n, r in enumerate(results) if isinstance(r, DunlinError)}
    assert errors == {n: (f"{stream} (403)", False) for n, stream in forbidden.items()}
    assert cluster.data("s") == [n for n in range(20) if n not in forbidden]
    with_others = [request for request in cluster.requests if any(line["stream"] == "s" for line in request.lines)]
    assert len({request.headers["Dunlin-Timestamp"] for request in with_others}) == 1


async def test_a_forbidden_stream_is_not_tried_for_each_event(cluster, db):
    cluster.refuse_line = forbid_x
    with pytest.raises(EventsFailed) as raised:
        await db.append_many(NewEvent("x" if n % 2 else "s", n) for n in range(100))
    assert [failure.index for failure in raised.value.failures] == list(range(1, 100, 2))
    assert (cluster.data("s"), len(cluster.requests)) == (list(range(0, 100, 2)), 3)


async def test_a_refusal_is_not_blamed_on_an_earlier_event_that_awaits_a_retry(cluster, db):
    busy = [problem(503)]
    cluster.refuse_line = lambda request, line: busy.pop() if busy else forbid_x(request, line)
    _, denied, _ = await outcomes(db.append("s", 0), db.append("x", 1), db.append("s", 2))
    assert (cluster.data("s"), denied.status) == ([0, 2], 403)
    assert "Dunlin-Timestamp" in cluster.requests[-1].headers


@pytest.mark.parametrize("status", [400, 413])
async def test_an_event_for_which_a_proxy_refuses_the_request_spares_the_others(cluster, db, status):
    async def proxy(request, serve):
        return fake.response(b"<html>", status) if b'"bad"' in request.body else await serve(request)

    cluster.always = proxy
    results = await outcomes(*(db.append("s", "bad" if n == 10 else n) for n in range(20)))
    assert (results[10].status, cluster.data("s")) == (status, [n for n in range(20) if n != 10])


async def test_a_refused_parameter_fails_all_events_at_once(cluster, db):
    cluster.always = refuse(400, field="w")
    results = await outcomes(*(db.append("s", n, w=9) for n in range(20)))
    assert ({result.status for result in results}, len(cluster.requests)) == ({400}, 1)


async def test_a_cancelled_append_is_not_retried_and_spares_the_others(cluster, db):
    cluster.always = refuse(429, rate_limited=True, retry_after=5)
    calls = [asyncio.create_task(db.append("s", n)) for n in range(2)]
    await asyncio.sleep(1)
    calls[0].cancel()
    cluster.always = fake.healthy
    await calls[1]
    assert cluster.data("s") == [1]


@pytest.mark.parametrize("seed", range(10))
async def test_results_are_true_under_random_faults(cluster, seed):
    rand = random.Random(seed)

    async def cut_response(request, serve):
        body = b"".join([chunk async for chunk in (await serve(request)).stream])
        return fake.response(body[: rand.randrange(len(body))])

    cluster.latency = 0.01
    cluster.faults += rand.choices([fake.healthy, unreachable, lose_response, hang, cut_response, refuse(503)], k=500)
    cluster.refuse_line = lambda *_: rand.choice([None] * 8 + [problem(503), problem(400)])

    async def append(n):
        await asyncio.sleep(rand.random())
        return await db.append("s", n)

    async with dunlindb.connect_async(NODES, attempts=2) as db:
        results = await outcomes(*map(append, range(200)))
    stored = cluster.data("s")
    for n, result in enumerate(results):
        allowed = [1] if isinstance(result, dunlindb.Appended) else [0, 1] if result.may_be_applied else [0]
        assert stored.count(n) in allowed


async def test_append_many_reads_its_source_in_chunks(cluster, db):
    total = 2 * CHUNK_EVENTS + 300

    async def source():
        for n in range(total):
            assert n - len(cluster.events) <= CHUNK_EVENTS + 1
            yield NewEvent("s", n) if n % 2 else {"stream": "s", "data": n}

    cluster.faults.append(lose_response)
    assert await db.append_many(source()) == total
    assert cluster.data("s") == list(range(total))
    assert await db.append_many([]) == 0


@pytest.mark.parametrize(("bad", "failed"), [("refused", [600, CHUNK_EVENTS]), (float("nan"), [600])])
async def test_append_many_accounts_for_every_event_that_it_has_taken(cluster, db, bad, failed):
    cluster.refuse_line = lambda _, line: problem(400) if line["data"] == "refused" else None
    source = (NewEvent("s", bad if n == 600 else n) for n in range(2 * CHUNK_EVENTS))
    with pytest.raises(EventsFailed) as raised:
        await db.append_many(source)
    error = raised.value
    taken = error.stored + error.failed
    assert next(source).data == taken
    assert [failure.index for failure in error.failures] == failed
    assert cluster.data("s") == [n for n in range(taken) if n not in failed]
    assert error.may_be_applied


async def test_append_if_resolves_a_lost_response(cluster, db):
    ahead = await db.append("s", 0, time=time.time() + 600)
    cluster.faults.append(lose_response)
    appended = await db.append_if("s", 1, last=ahead.id)
    assert _ids.time_of(appended.id) > _ids.time_of(ahead.id)
    assert cluster.data("s") == [0, 1]
    assert cluster.requests[-1].params["conditional"] == "1"
    assert [request.headers.get("Dunlin-Retry") for request in cluster.requests[-2:]] == [None, "1"]

    cluster.faults.append(hang)
    with pytest.raises(ConditionFailed) as raised:
        await db.append_if("s", 2, last=None)
    assert (raised.value.version, raised.value.may_be_applied) == (appended.id, False)
    assert cluster.requests[-1].headers["If-None-Match"] == "*"


async def test_an_unknown_outcome_is_settled_by_its_id(cluster, db):
    cluster.faults += [lose_response] + [unreachable] * 7
    with pytest.raises(OutcomeUnknown) as raised:
        await db.append_if("s", 1, last=None)
    await db.append_if("s", 1, last=None, id=raised.value.id)
    assert cluster.data("s") == [1]


async def test_append_many_if_is_one_write_that_its_final_id_repeats(cluster, db):
    ahead = await db.append("s", 0, time=time.time() + 600)
    events = [{"data": 1, "type": "paid"}, NewEvent("s", 2), {"data": 3}]
    cluster.faults += [lose_response] + [unreachable] * 7
    with pytest.raises(OutcomeUnknown) as raised:
        await db.append_many_if("s", events, last=ahead.id)
    appended = await db.append_many_if("s", events, last=ahead.id, id=raised.value.id)
    assert len({request.body for request in cluster.requests[1:]}) == 1
    assert [(event["data"], event.get("type")) for event in cluster.events.values()][1:] == [
        (1, "paid"),
        (2, None),
        (3, None),
    ]
    times = [_ids.time_of(id) for _, id in cluster.events]
    assert times == sorted(set(times))
    with pytest.raises(ConditionFailed) as failed:
        await db.append_many_if("s", events, last=ahead.id)
    assert failed.value.version == appended.id


@pytest.mark.parametrize(
    "events",
    [[], iter([{"data": 1}]), {"data": 1}, [{"data": 1}, 2], [NewEvent("other", 1)], [{"data": 1, "time": 5}]],
)
async def test_invalid_conditional_appends_are_not_sent(cluster, db, events):
    with pytest.raises(dunlindb.InvalidRequest):
        await db.append_many_if("s", events, last=None)
    assert not cluster.requests


async def test_a_conditional_put_is_retried_only_while_it_surely_was_not_applied(cluster, db):
    cluster.faults += [unreachable, refuse(503), reply({"acks": 2}, headers={"ETag": 'W/"v2"'})]
    assert await db.put("b", "..", "é", if_match="v1", ttl=0.0001) == "v2"
    request = cluster.requests[-1]
    assert request.params == {"bucket": "b", "key": "..", "ttl": "1ms", "conditional": "1"}
    assert (request.headers["If-Match"], request.body) == ('"v1"', "é".encode())
    cluster.faults += [hang, refuse(412)]
    with pytest.raises(OutcomeUnknown):
        await db.delete("b", "k", if_match="v2")


@pytest.mark.parametrize(
    "arguments",
    [{"if_match": ""}, {"if_match": "v", "if_absent": True}, {"ttl": 0}, {"content_type": "a\r\nb"}, {"data": {}}],
)
async def test_invalid_puts_are_not_sent(cluster, db, arguments):
    with pytest.raises(dunlindb.InvalidRequest):
        await db.put("b", "k", **{"data": b""} | arguments)
    assert not cluster.requests


async def test_a_closed_client_refuses_calls(db):
    await db.close()
    with pytest.raises(DunlinError, match="closed"):
        await db.append("s", 1)


async def test_callers_that_give_up_early_still_avoid_a_node_that_hangs(cluster, db):
    cluster.hung = {"a"}
    cluster.always = refuse(404)
    timeouts = 0
    for _ in range(60):
        try:
            await asyncio.wait_for(db.get("b", "k"), 2)
        except TimeoutError:
            timeouts += 1
    assert timeouts == 1


async def test_no_caller_tries_a_node_that_hangs_until_it_responds_again(cluster, db):
    async def is_slow():
        began = now()
        await db.append("s", 1)
        await asyncio.sleep(1)
        return now() - began > 2

    cluster.hung = {"a"}
    assert sum([await is_slow() for _ in range(100)]) == 1
    cluster.hung = set()
    cluster.requests.clear()
    assert not any([await is_slow() for _ in range(20)])
    assert {request.node for request in cluster.requests} == {"a", "b", "c"}


async def test_busy_nodes_are_preferred_to_a_node_that_hangs(cluster, db):
    cluster.hung = {"a"}
    cluster.always = refuse(404)
    cluster.latency = 0.1
    await asyncio.gather(*(db.get("b", "k") for _ in range(3)))
    began = now()
    await asyncio.gather(*(db.get("b", "k") for _ in range(500)))
    assert now() - began < 1


async def test_an_unexpected_error_leaves_a_producers_event_in_doubt(cluster, db):
    async def crash(request, serve):
        await serve(request)
        raise RuntimeError("a bug")

    cluster.faults.append(crash)
    producer = db.producer()
    await producer.send("s", 1)
    with pytest.raises(EventsFailed, match="a bug") as raised:
        await producer.flush()
    assert raised.value.may_be_applied


async def test_only_a_response_with_its_id_acknowledges_a_conditional_append(cluster, db):
    cluster.faults.append(reply({"status": "a proxy's page"}))
    with pytest.raises(OutcomeUnknown):
        await db.append_if("s", 1, last=None)
