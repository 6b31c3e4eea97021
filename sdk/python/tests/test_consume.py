import asyncio

import fake
import pytest
from fake import Group, now, problem, refusal, until
from workers import Recorder, fill, working

import dunlindb
from dunlindb import DunlinError


@pytest.fixture
def group(cluster):
    return Group(cluster)


async def test_a_stop_finishes_the_batch_and_commits_no_more(db, group):
    await fill(db, 10)
    recorder = Recorder(seconds=1)
    async with working(db, recorder.handle, batch_size=4):
        await until(lambda: len(recorder.calls) == 2)
    assert recorder.handled == list(range(8))
    assert group.parts[1]["after"] == "8"
    assert group.syncs[-1]["leave"]


async def test_cancelling_is_a_clean_stop(db, group):
    await fill(db, 10)
    recorder = Recorder(seconds=1)
    worker = asyncio.create_task(db.consume("g", recorder.handle, batch_size=4))
    await until(lambda: recorder.calls)
    worker.cancel()
    with pytest.raises(asyncio.CancelledError):
        await worker
    assert (recorder.handled, group.parts[1]["after"]) == ([0, 1, 2, 3], "4")


async def test_a_slow_handler_keeps_its_lease_and_is_reported(db, group):
    await fill(db, 1)
    recorder = Recorder(seconds=100)
    async with working(db, recorder.handle):
        await until(lambda: "stall" in group.parts[1])
        assert group.parts[1]["stall"]["reason"] == "running"
        await until(lambda: group.parts[1]["after"] == "1")
    assert recorder.calls == [[0]]


async def test_the_stop_timeout_interrupts_a_batch(db, group):
    await fill(db, 1)
    recorder = Recorder(seconds=100)
    with pytest.raises(DunlinError, match="stop_timeout"):
        async with working(db, recorder.handle):
            await until(lambda: recorder.calls)
    assert (recorder.handled, group.parts[1]["after"]) == ([], "0")


async def test_no_handler_runs_after_the_lease_has_ended(db, group):
    await fill(db, 100)
    recorder = Recorder(seconds=7)
    async with working(db, recorder.handle, batch_size=1):
        await until(lambda: recorder.calls)
        group.fault = lambda _: refusal(503)
        await asyncio.sleep(200)
        assert (recorder.handled, len(recorder.calls)) == ([0, 1, 2, 3], 5)
        group.fault = lambda _: None
        await until(lambda: len(recorder.handled) == 6)
    assert recorder.handled[:6] == list(range(6))


async def test_a_seek_interrupts_the_handler_before_the_part_is_read_again(db, group):
    await fill(db, 3)
    log = []

    async def handle(batch):
        log.append(("begin", batch.token, batch[0].data))
        try:
            await asyncio.sleep(10)
        finally:
            await asyncio.sleep(5)
            log.append(("end", batch.interrupted))

    async with working(db, handle, parallel=2):
        await until(lambda: log)
        group.parts[1] |= {"token": "7", "after": "2"}
        await until(lambda: len(log) == 4)
    assert log == [("begin", 1, 0), ("end", True), ("begin", 7, 2), ("end", False)]


async def test_a_handover_waits_for_the_batch(db, group):
    await fill(db, 10)
    recorder = Recorder(seconds=2)
    async with working(db, recorder.handle, batch_size=3):
        await until(lambda: recorder.calls)
        group.parts[1]["give_up"] = True
        await until(lambda: not group.granted)
        assert (recorder.handled, group.parts[1]["after"]) == ([0, 1, 2], "3")


@pytest.mark.parametrize("parallel", [1, 2])
async def test_parts_take_turns_and_a_failing_part_holds_up_no_other(cluster, db, parallel):
    group = Group(cluster, parts=4)
    for part in group.parts:
        await fill(db, 5, f"in/{part}")
    running, most, handled = set(), [], []

    async def handle(batch):
        running.add(batch.part)
        most.append(len(running))
        await asyncio.sleep(1)
        running.remove(batch.part)
        assert batch.part != 1
        handled.append(batch.part)

    async with working(db, handle, batch_size=1, parallel=parallel):
        await until(lambda: len(handled) == 15)
    assert max(most) == parallel
    assert set(handled[:3]) == {2, 3, 4}


async def test_a_trickle_is_joined_while_the_handler_is_busy(db, group):
    sizes = []

    async def handle(events):
        sizes.append(len(events))
        await asyncio.sleep(5)

    async with working(db, handle):
        for n in range(40):
            await db.append("in/1", n)
            await asyncio.sleep(0.25)
        await until(lambda: sum(sizes) == 40)
    assert len(sizes) <= 4


async def test_a_retry_does_not_see_the_handlers_changes(db, group):
    await db.append("in/1", {"total": 40})
    totals = []

    async def handle(events):
        totals.append(events.pop().data.pop("total", None))
        assert len(totals) > 1

    async with working(db, handle):
        await until(lambda: len(totals) == 2)
    assert totals == [40, 40]


async def test_a_timeout_halves_the_batch(db, group):
    await fill(db, 8)
    recorder = Recorder(seconds=1)
    async with working(db, recorder.handle, batch_size=8, batch_timeout=2.5):
        await until(lambda: len(recorder.handled) == 8)
    assert [len(call) for call in recorder.calls] == [8, 4, 2, 2, 2, 2]


async def test_without_a_dead_letter_stream_the_part_stays_at_its_bad_event(db, group):
    await fill(db, 8)
    async with working(db, Recorder(bad=[5]).handle, attempts=2):
        await asyncio.sleep(300)
    stall = group.parts[1]["stall"]
    assert (group.parts[1]["after"], stall["reason"], stall["events"]) == ("5", "bad_event", 1)
    assert stall["error"].startswith("ValueError: bad é")
    assert len(stall["error"].encode()) <= 1024


async def test_only_the_bad_event_is_dead_lettered(cluster, db, group):
    await fill(db, 8)
    recorder = Recorder(bad=[5])
    async with working(db, recorder.handle, attempts=2, dead_letter="in/dead"):
        await until(lambda: group.parts[1]["after"] == "9")  # the group passes its own dead letter too
    assert recorder.handled == [0, 1, 2, 3, 4, 6, 7]
    assert recorder.calls.count([5]) == 2
    (letter,) = cluster.data("in/dead")
    assert (letter["group"], letter["attempts"], letter["event"]) == ("g", 2, list(cluster.events.values())[5])
    assert group.parts[1]["dead_letters"] == {"in_a_row": 0, "begun": []}


async def test_a_crash_after_a_dead_letter_stores_no_second_one(cluster, db, group):
    await fill(db, 1)
    group.fault = lambda _: refusal(401) if cluster.data("dead") else None
    with pytest.raises(dunlindb.AccessDenied):
        await db.consume("g", Recorder(bad=[0]).handle, dead_letter="dead")
    assert group.parts[1]["after"] == "0"
    group.fault = lambda _: None
    async with working(db, Recorder(bad=[0]).handle, dead_letter="dead"):
        await until(lambda: group.parts[1]["after"] != "0")
    assert len(cluster.data("dead")) == 1


async def test_an_event_is_not_passed_without_its_dead_letter(cluster, db, group):
    await fill(db, 1)
    cluster.refuse_line = lambda *_: problem(403)
    async with working(db, Recorder(bad=[0]).handle, dead_letter="dead"):
        await asyncio.sleep(100)
    assert (group.parts[1]["after"], group.parts[1]["stall"]["reason"]) == ("0", "dead_letter_refused")


async def test_large_data_precedes_its_dead_letter(cluster, db, group):
    await db.append("in/1", "x" * 5000)
    cluster.refuse_line = lambda request, _: problem(413) if len(request.body) > 5500 else None
    async with working(db, Recorder(bad=["x" * 5000]).handle, dead_letter="dead"):
        await until(lambda: group.parts[1]["after"] != "0")
    _, origin, data, letter = cluster.events.values()
    assert (origin["type"], origin["data"]) == ("dunlin.dead_letter_data/g", letter["data"] | {"error": ""})
    assert (data["type"], data["data"]) == ("dunlin.dead_letter_data/g", "x" * 5000)
    assert (letter["data"]["data_id"], letter["data"]["event"]["data"]) == (data["id"], None)


async def test_a_failure_during_a_stop_is_not_the_events_fault(cluster, db, group):
    await fill(db, 1)
    recorder = Recorder(bad=[0], seconds=5)
    async with working(db, recorder.handle, attempts=1, dead_letter="dead"):
        await until(lambda: recorder.calls)
    assert not cluster.data("dead")


async def test_an_older_cluster_is_refused(db, group):
    group.is_old = True
    await fill(db, 8)
    recorder = Recorder()
    with pytest.raises(DunlinError, match="upgrade all nodes before the clients"):
        await db.consume("g", recorder.handle, dead_letter="dead")
    assert (recorder.calls, group.parts[1]["after"]) == ([], "0")


async def test_a_node_that_hangs_leaves_time_to_renew_the_lease(cluster, db, group):
    group.lease = 15
    await fill(db, 1)
    recorder = Recorder(seconds=60)
    async with working(db, recorder.handle):
        await until(lambda: recorder.calls)
        cluster.faults.append(fake.hang)
        await until(lambda: recorder.handled)
    assert recorder.calls == [[0]]


async def test_the_first_sync_and_the_last_commit_must_succeed(db, group):
    group.fault = lambda _: refusal(503)
    with pytest.raises(dunlindb.Unavailable):
        await db.consume("g", Recorder().handle)
    group.fault = lambda body: refusal(503) if body["stopping"] else None
    began = now()
    with pytest.raises(DunlinError, match="last commit"):
        async with working(db, Recorder().handle):
            await asyncio.sleep(1)
    assert now() - began < 15


async def test_only_an_established_worker_outlasts_a_gateway(db, group):
    def gateway(_):
        return fake.response(b"no route", 404)

    async with working(db, Recorder().handle):
        await until(lambda: group.syncs)
        group.fault = gateway
        with pytest.raises(dunlindb.NotFound):
            await db.consume("g", Recorder().handle)
        await asyncio.sleep(100)
        group.fault = lambda _: None
        await fill(db, 1)
        await until(lambda: group.parts[1]["after"] == "1")
