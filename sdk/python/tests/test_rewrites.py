"""Superseded writes beside other calls of the same client. sdk/vectors/rewrites.json has the single calls."""

import asyncio
from types import SimpleNamespace

import pytest
from fake import Cluster, Seen, Serve, lose_response, ndjson, response, until
from httpx import Response

from dunlindb import AsyncClient, EventsFailed, Superseded, Unavailable, _background, _writer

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


async def supersede_erased(request: Seen, _serve: Serve) -> Response:
    reports = [
        {"line": n, "id": line["id"], "status": "ok", "superseded": AHEAD if line["stream"] == "erased" else None}
        for n, line in enumerate(request.lines, 1)
    ]
    return response(ndjson(*reports))


async def test_a_producer_reports_a_superseded_retry_and_continues(
    cluster: Cluster, db: AsyncClient, caplog: pytest.LogCaptureFixture
) -> None:
    cluster.faults += [lose_response, supersede_erased]
    producer = db.producer()
    await producer.send("erased", 1)
    await producer.send("kept", 2)
    await until(lambda: "may have been applied" in caplog.text)
    await producer.send("kept", 3)
    with pytest.raises(EventsFailed) as raised:
        await producer.close()
    [failure] = raised.value.failures
    assert (raised.value.stored, failure.index, type(failure.error)) == (2, 0, Superseded)
    assert cluster.data("kept") == [2, 3]
    assert all(timestamp(request) < AHEAD for request in cluster.requests)


async def test_append_many_continues_after_a_superseded_retry(
    cluster: Cluster, db: AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_writer, "CHUNK_EVENTS", 2)
    cluster.faults += [lose_response, supersede_erased] * 2
    with pytest.raises(EventsFailed) as raised:
        await db.append_many({"stream": name, "data": 1} for name in ("erased", "a", "b", "erased", "c"))
    assert (raised.value.stored, raised.value.failed) == (3, 2)
    assert [failure.index for failure in raised.value.failures] == [0, 3]
    assert cluster.data("c") == [1]


async def test_a_handover_gives_no_event_a_second_timestamp(
    cluster: Cluster, db: AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = SlowFirst(cluster)
    cluster.always = supersede_erased
    producer = db.producer()
    await producer.send("erased", 1)
    await until(lambda: cluster.requests)
    await producer.send("queued", 2)
    cluster.clock += 1_000_000
    with monkeypatch.context() as patch:
        patch.setattr(_background, "current", lambda: SimpleNamespace(loop=asyncio.get_running_loop()))
        producer._outbox.hand_over()
    await asyncio.sleep(1)
    first.release.set()
    await producer.close()
    assert [[line["stream"] for line in r.lines] for r in cluster.requests] == [["erased"], ["erased", "queued"]]
    assert timestamp(cluster.requests[0]) == timestamp(cluster.requests[1])
