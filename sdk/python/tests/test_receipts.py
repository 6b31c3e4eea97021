"""What a caller learns of a request's replicas."""

import asyncio
import json
import pickle

import pytest
from fake import NDJSON, NODES, hang, ndjson, problem, refuse, reply, response, unreachable

import dunlindb
from dunlindb import Delete, DunlinError, InvalidRequest, NewEvent, Receipt, Replica

FIELDS = {
    "latency_ms": 9.5,
    "hinted": True,
    "replicas": [{"node": "n1", "outcome": "ok", "latency_ms": 1.5}, {"node": "n2", "outcome": "pending"}],
}
RECEIPT = Receipt((Replica("n1", "ok", 1.5), Replica("n2", "pending")), latency_ms=9.5, hinted=True)
IN_WORDS = "n1 ok after 1.5 ms, n2 pending"
SHORTAGE = {"detail": f"replicas: {IN_WORDS}", "receipt": FIELDS, "may_have_applied": True}
HEADER = {"Dunlin-Receipt": json.dumps(FIELDS)}

CALLS = [
    lambda db, **limit: db.append("s", 1, **limit),
    lambda db, **limit: db.append_many([NewEvent("s", 1)], **limit),
    lambda db, **limit: db.append_if("s", 1, last=None, **limit),
    lambda db, **limit: db.put("b", "k", b"", **limit),
    lambda db, **limit: db.put_many([Delete("b", "k"), Delete("b", "l")], **limit),
    lambda db, **limit: db.delete_stream("s", **limit),
    lambda db, **limit: db.get("b", "k", **limit),
    lambda db, **limit: db.get_many("b", ["k"], **limit),
    lambda db, **limit: anext(db.read("s", **limit)),
]


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize(
    ("later", "deadline"),
    [([refuse(504, **SHORTAGE)] * 2, None), ([unreachable] * 2, None), ([hang], 1), ([unreachable, hang], 1)],
)
async def test_a_failure_names_the_replicas_whatever_its_last_attempt_has_met(cluster, call, later, deadline):
    cluster.faults += [refuse(504, **SHORTAGE), *later]
    async with dunlindb.connect_async(NODES, attempts=3) as db:
        with pytest.raises(DunlinError) as raised:
            await call(db, deadline=deadline)
    error = pickle.loads(pickle.dumps(raised.value))
    assert (error.receipt, str(error).count(IN_WORDS)) == (RECEIPT, 1)


async def test_each_write_of_a_shared_request_names_its_own_replicas(cluster):
    errors = [problem(503, receipt={"replicas": [{"node": node, "outcome": "dead"}]}) for node in ("n1", "n2")]
    cluster.faults += [reply({"results": [{"status": 503, "error": error} for error in errors]}), unreachable]
    cluster.faults += [reply(ndjson(*({"line": n, "error": error} for n, error in enumerate(errors, 1)))), unreachable]
    async with dunlindb.connect_async(NODES, attempts=2) as db:
        for call in (db.delete, db.append):
            results = await asyncio.gather(call("a", "a"), call("b", "b"), return_exceptions=True)
            assert [str(error.receipt) for error in results] == ["n1 dead", "n2 dead"]


@pytest.mark.parametrize("fields", [None, "text", [], {"replicas": None}, {"replicas": [1]}, {"replicas": [{}]}])
async def test_a_mangled_receipt_leaves_the_error_as_it_is(cluster, db, fields):
    cluster.always = refuse(503, receipt=fields)
    with pytest.raises(dunlindb.Unavailable) as raised:
        await db.get("b", "k")
    assert (raised.value.status, raised.value.receipt) == (503, None)


async def acknowledge(request, _serve):
    if request.path == "/v1/write":
        return response({"results": [{"status": 200, "timestamp": 1, "receipt": FIELDS}] * 2})
    reports = [{"line": n, "id": e["id"], "status": "ok", "receipt": FIELDS} for n, e in enumerate(request.lines, 1)]
    return response(ndjson(*reports))


async def missing(_request, _serve):
    return response(problem(404), 404, HEADER | {"Content-Type": "application/problem+json"})


WRITTEN = reply({"acks": 2, "receipt": FIELDS})


@pytest.mark.parametrize(
    ("call", "node"),
    [
        (lambda db, **ask: db.append("s", 1, **ask), acknowledge),
        (lambda db, **ask: asyncio.gather(db.append("s", 1), db.append("s", 2, **ask)), acknowledge),
        (lambda db, **ask: asyncio.gather(db.put("b", "k", b""), db.delete("b", "l", **ask)), acknowledge),
        (lambda db, **ask: db.put("b", "k", b"", **ask), WRITTEN),
        (lambda db, **ask: db.delete_stream("s", **ask), WRITTEN),
        (lambda db, **ask: db.get("b", "k", **ask), reply({"receipt": FIELDS}, headers=HEADER)),
        (lambda db, **ask: db.get("b", "k", **ask), missing),
        (lambda db, **ask: anext(db.read("s", **ask), None), reply(b"", headers=HEADER | NDJSON)),
    ],
)
async def test_the_receipt_of_a_success_comes_only_on_request(cluster, db, call, node):
    cluster.always = node
    receipts = []
    await call(db)
    await call(db, receipts=receipts)
    assert [request.params.get("receipt") for request in cluster.requests] == [None, "1"]
    assert receipts == [RECEIPT]


async def test_reads_with_receipts_share_no_request(cluster, db):
    cluster.always = missing
    receipts = []
    await asyncio.gather(*(db.get("b", str(n), receipts=receipts) for n in range(5)))
    assert receipts == [RECEIPT] * len(cluster.requests) == [RECEIPT] * 5


async def test_receipts_must_be_a_list(cluster, db):
    with pytest.raises(InvalidRequest, match="give a list"):
        await db.put("b", "k", b"", receipts=True)
    assert not cluster.requests
