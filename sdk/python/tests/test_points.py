import asyncio
import base64
import json

import fake
import pytest
from fake import NDJSON, hang, ndjson, problem, refusal, response

from dunlindb import InvalidRequest, Unavailable, _ids


def result(item):
    name = item.get("key") or item["stream"]
    if name.startswith("status"):
        status = int(name[6:])
        return {"status": status, "error": problem(status)}
    if "id" in item:
        return {"status": 200, "event": {"id": item["id"], "data": {"of": name}}}
    data = base64.b64encode(name.encode()).decode()
    return {"status": 200, "value": {"data": data, "content_type": "a/b", "version": "v"}}


@pytest.fixture(autouse=True)
def routes(cluster):
    async def read_many(request):
        return response(ndjson(*map(result, json.loads(request.body)["reads"])), headers=NDJSON)

    async def get(request):
        key = request.params["key"]
        if key in ("status403", "status404"):
            return refusal(int(key[6:]))
        return response(key.encode(), headers={"Content-Type": "a/b", "ETag": '"v"'})

    cluster.latency = 0.01
    cluster.routes |= {"POST /v1/read": read_many, "GET /v1/kv": get}


async def without_route(_request):
    return response(b"a proxy lets only GET pass", 405)


def methods(cluster):
    return [request.method for request in cluster.requests]


def sizes(cluster):
    return [len(json.loads(request.body)["reads"]) if request.body else 1 for request in cluster.requests]


async def test_a_lone_read_waits_for_nothing(cluster, db):
    began = fake.now()
    assert (await db.get("b", "k")).data == b"k"
    assert (methods(cluster), fake.now() - began) == (["GET"], pytest.approx(0.01))


async def test_concurrent_reads_share_requests_and_keep_their_results(cluster, db):
    keys = [f"ü{n}" for n in range(50)] + ["status404", "status413", "status503", "status403"]
    *values, denied = await asyncio.gather(*(db.get("b", key, r="one") for key in keys), return_exceptions=True)
    assert [value and value.data.decode() for value in values] == [*keys[:50], None, "status413", "status503"]
    assert values[49].content_type == values[0].content_type
    assert values[49].version == values[0].version
    assert denied.status == 403
    assert sizes(cluster) == [1, 53, 1, 1, 1]
    assert {request.params["r"] for request in cluster.requests} == {"one"}


async def test_a_full_batch_waits_for_no_permit(cluster, db):
    await asyncio.gather(*(db.get("b", "k") for _ in range(70)))
    assert sizes(cluster) == [1, 64, 5]
    assert cluster.requests[0].time == cluster.requests[1].time < cluster.requests[2].time


@pytest.mark.parametrize("deadline", [None, 5])
async def test_callers_that_read_again_at_once_join_the_next_request(cluster, db, deadline):
    async def read(times):
        for _ in range(times):
            await db.get("b", "k", deadline=deadline)

    await asyncio.gather(read(7), *(read(3) for _ in range(9)))
    assert sizes(cluster) == [1, 10, 10, 10, 1, 1, 1]
    assert methods(cluster)[-2:] == ["GET", "GET"]  # the last caller is alone again


async def test_a_request_that_hangs_loses_the_permit(cluster, db):
    cluster.faults.append(hang)
    began = fake.now()
    stuck, *others = (asyncio.create_task(db.get("b", "k")) for _ in range(3))
    await asyncio.gather(*others)
    assert fake.now() - began == pytest.approx(0.02 + cluster.latency)
    await stuck


async def test_a_read_without_time_joins_no_request(cluster, db):
    _, late = await asyncio.gather(db.get("b", "k"), db.get("b", "k", deadline=0), return_exceptions=True)
    assert isinstance(late, Unavailable)
    assert methods(cluster) == ["GET"]


async def test_no_read_joins_a_request_that_was_sent(cluster, db):
    early = asyncio.gather(*(db.get("b", "k") for _ in range(3)))
    await asyncio.sleep(0.015)  # the shared request is on its way
    await asyncio.gather(early, *(db.get("b", "late") for _ in range(3)))
    assert all(request.time > cluster.requests[1].time for request in cluster.requests[2:])
    assert b"late" not in cluster.requests[1].body


async def test_a_proxy_for_get_alone_gets_single_reads(cluster, db):
    cluster.routes["POST /v1/read"] = without_route
    for _ in range(2):
        values = await asyncio.gather(*(db.get("b", str(n)) for n in range(10)))
        assert [int(value.data) for value in values] == list(range(10))
    assert [value and value.data for value in await db.get_many("b", ["a", "status404"])] == [b"a", None]
    assert methods(cluster).count("POST") == 1


async def test_each_read_has_its_own_deadline(cluster, db):
    cluster.faults += [hang, hang, fake.healthy, hang]
    calls = [db.get("b", "k", deadline=deadline) for deadline in (None, 1, 2, None)]
    *_, hasty, unlucky, patient = await asyncio.gather(*calls, return_exceptions=True)
    assert hasty.data == patient.data == b"k"  # the first has not waited for the shared request
    assert isinstance(unlucky, Unavailable)
    assert "deadline of 2 s" in str(unlucky)


async def test_many_reads(cluster, db):
    values = await db.get_many("b", (str(n) for n in range(600)))
    assert [int(value.data) for value in values] == list(range(600))
    assert methods(cluster) == ["POST"] * 3
    id = _ids.new(10**9)
    found, missing = await db.read_events([("s", id), ("status404", id)])
    assert (found.stream, found.id, found.data, missing) == ("s", id, {"of": "s"}, None)
    assert json.loads(found.raw) == {"id": id, "data": {"of": "s"}}
    assert await db.get_many("b", []) == []
    with pytest.raises(InvalidRequest, match="keys"):
        await db.get_many("b", "key")
    with pytest.raises(InvalidRequest, match="pair"):
        await db.read_events([id])
