"""Superseded writes beside other calls of the same client. sdk/vectors/rewrites.json has the single calls."""

import asyncio

import pytest
from fake import Cluster, Seen, Serve, ndjson, response, until
from httpx import Response

from dunlindb import AsyncClient, Unavailable

AHEAD = 6_000_000_000  # of the fake cluster's clock


def timestamp(request: Seen) -> int:
    return int(request.headers["Dunlin-Timestamp"])


class SlowFirst:
    """Holds the first request back, and then reports the timestamps in `newer`, by stream or key."""

    def __init__(self, cluster: Cluster) -> None:
        self.newer: dict[str, int] = {}
        self.release = asyncio.Event()
        cluster.faults.append(self._serve)
        cluster.routes["DELETE /v1/stream"] = cluster.routes["PUT /v1/kv"] = self._written

    async def _written(self, _request: Seen) -> Response:
        return response({"acks": 2})

    async def _serve(self, request: Seen, _serve: Serve) -> Response:
        await self.release.wait()
        if request.method == "PUT":
            return response({"acks": 2}, 200, {"Dunlin-Superseded": str(self.newer[request.params["key"]])})
        reports = [
            {"line": n, "id": line["id"], "status": "ok", "superseded": self.newer.get(line["stream"])}
            for n, line in enumerate(request.lines, 1)
        ]
        return response(ndjson(*reports))


async def test_a_producer_does_not_undo_a_later_delete(cluster: Cluster, db: AsyncClient) -> None:
    first = SlowFirst(cluster)
    producer = db.producer()
    for stream in ("deleted", "hidden", "visible"):
        await producer.send(stream, 1)
    await until(lambda: cluster.requests)
    await db.delete_stream("deleted")
    deletion = timestamp(cluster.requests[1])
    first.newer = {"deleted": deletion, "hidden": deletion}  # another client has used the same timestamp
    first.release.set()
    await producer.flush()
    [second] = cluster.requests[2:]
    assert [line["stream"] for line in second.lines] == ["hidden"]
    assert timestamp(second) > deletion


async def test_an_append_rises_above_an_earlier_delete(cluster: Cluster, db: AsyncClient) -> None:
    first = SlowFirst(cluster)
    held = cluster.faults.pop()
    await db.delete_stream("s")
    cluster.faults.append(held)
    first.newer = {"s": timestamp(cluster.requests[0])}
    first.release.set()
    await db.append("s", 1)
    assert len(cluster.requests) == 3


async def test_an_abandoned_append_is_not_rewritten(cluster: Cluster, db: AsyncClient) -> None:
    first = SlowFirst(cluster)
    first.newer = {"left": AHEAD, "waits": AHEAD}
    left = asyncio.create_task(db.append("left", 1, deadline=1))
    waits = asyncio.create_task(db.append("waits", 1))
    with pytest.raises(Unavailable):
        await left
    first.release.set()
    await waits
    assert [[line["stream"] for line in r.lines] for r in cluster.requests] == [["left", "waits"], ["waits"]]


@pytest.mark.parametrize("foreign", [False, True])
async def test_overlapping_puts_keep_their_order(cluster: Cluster, db: AsyncClient, foreign: bool) -> None:
    first = SlowFirst(cluster)
    older = asyncio.create_task(db.put("b", "k", b"older"))
    await until(lambda: cluster.requests)

    async def supersede(_request: Seen, _serve: Serve) -> Response:
        return response({"acks": 2}, 200, {"Dunlin-Superseded": str(AHEAD)} if foreign else {})

    cluster.faults.append(supersede)
    await db.put("b", "k", b"newer")
    first.newer = {"k": AHEAD if foreign else timestamp(cluster.requests[1])}
    first.release.set()
    await older
    assert [r.body for r in sorted(cluster.requests, key=timestamp)] == [b"older", b"newer"] * (2 if foreign else 1)
