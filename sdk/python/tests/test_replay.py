import asyncio
import json
import threading

import pytest
from fake import NDJSON, NODES, refusal, refuse, response, until
from workers import Recorder

import dunlindb
from dunlindb import ReplayFailed, RetryLater, _codec, _ids

EXACT = b'{"n": 0.10000000000000000001, "data":1e2,"e":"\\u00e9"}'


class Dead:
    """The stream "dead", byte for byte."""

    def __init__(self, cluster):
        self.lines = {}
        self.forgotten = []
        self.forget_status = 200
        cluster.always = self._serve

    def add(self, type, data):
        line = _codec.assemble("dead", _ids.new(10**9), type, data)
        self.lines[line.id] = line.text
        return line.id

    def letter(self, data, expires=None, **fields):
        head = json.dumps({"part": 3, "attempts": 5, "error": ',"event":{"data":0}'} | fields).encode()[:-1]
        event = _codec.assemble("in/1", _ids.new(0), "placed", data, expires).text.strip()
        return self.add("dunlin.dead_letter/g", b'%b,"event":%b}' % (head, event))

    async def _serve(self, request, serve):
        last = request.path.rpartition("/")[2]
        if last == "forget":
            self.forgotten += request.lines[0]["keys"]
            return response({}) if self.forget_status == 200 else refusal(self.forget_status)
        if request.method == "POST":
            self.lines |= {json.loads(line)["id"]: line for line in request.body.splitlines(keepends=True)}
            return await serve(request)
        assert request.params["r"] == "quorum"
        if last == "events":
            return response(b"".join(self.lines.values()), headers=NDJSON)
        return response(self.lines[last]) if last in self.lines else refusal(404)


@pytest.fixture
def dead(cluster):
    dead = Dead(cluster)
    for n in range(3):
        dead.letter(b"%d" % n)
    return dead


@pytest.mark.parametrize("forget_status", [200, 404])
async def test_a_replay_goes_on_after_a_failure_and_the_next_has_the_rest(db, dead, forget_status):
    dead.forget_status = forget_status
    recorder = Recorder(bad=[1])
    with pytest.raises(ReplayFailed, match="1 of 3") as raised:
        await db.replay("g", recorder.handle, "dead")
    assert (raised.value.replayed, raised.value.failed, len(set(dead.forgotten))) == (2, 1, 3)
    stored = [json.loads(line) for line in dead.lines.values()]
    assert [line["data"]["replaces"] for line in stored if "replaces" in line["data"]] == [[stored[1]["id"]]]
    recorder.bad = ()
    result = await db.replay("g", recorder.handle, "dead", error="ValueError")
    assert (recorder.handled, result.replayed) == ([0, 2, 1], 1)
    assert await db.replay("g", recorder.handle, "dead") == dunlindb.Replayed([], 0, 4)
    assert (await db.replay("g", recorder.handle, "dead", again=True)).replayed == 3


async def test_a_dry_run_only_reads(cluster, db, dead):
    result = await db.replay("g", pytest.fail, "dead", since=1, until=2, dry_run=True)
    assert ([letter.id for letter in result.letters], result.replayed) == (list(dead.lines), 0)
    (request,) = cluster.requests
    assert [request.params[end][11:19] for end in ("from", "to")] == ["00:00:01", "00:00:02"]


@pytest.mark.parametrize("large", [False, True])
async def test_the_handler_and_a_new_letter_get_the_stored_bytes(cluster, db, large):
    dead = Dead(cluster)
    if large:
        dead.letter(b"null", data_id=dead.add("dunlin.dead_letter_data/g", EXACT))
    else:
        dead.letter(EXACT)
    calls = []

    async def handle(batch):
        (event,) = batch
        calls.append((event.stream, event.type, EXACT in event.raw, batch.part, batch.token, batch.attempt))
        event.data.clear()
        raise ValueError

    for _ in range(2):
        with pytest.raises(ReplayFailed):
            await db.replay("g", handle, "dead")
    assert calls == [("in/1", "placed", True, 3, 0, attempt) for attempt in (6, 7)]


async def test_a_new_letter_expires_with_its_event(cluster, db):
    expires = "2030-01-02T03:04:05Z"
    dead = Dead(cluster)
    dead.letter(b"1", expires)
    with pytest.raises(ReplayFailed):
        await db.replay("g", Recorder(bad=[1]).handle, "dead")
    _, letter, _ = map(json.loads, dead.lines.values())
    assert letter["expires"] == letter["data"]["event"]["expires"] == expires


async def test_broken_letters_fail_and_spare_the_others(db, dead):
    dead.add("dunlin.dead_letter/g", b"7")
    dead.letter(b"null", data_id="../..")
    dead.letter(b"null", data_id=_ids.new(0))
    dead.letter(b"3")
    recorder = Recorder()
    with pytest.raises(ReplayFailed, match="3 of 7"):
        await db.replay("g", recorder.handle, "dead")
    assert recorder.handled == [0, 1, 2, 3]


async def test_retry_later_ends_a_replay_and_changes_nothing(db, dead):
    async def handle(_):
        raise RetryLater

    with pytest.raises(ReplayFailed, match="3 of 3") as raised:
        await db.replay("g", handle, "dead")
    assert (raised.value.failed, len(dead.lines)) == (1, 3)


async def test_a_missing_permission_shows_before_the_first_event(cluster, db, dead):
    cluster.faults += [cluster.always, refuse(403)]
    recorder = Recorder()
    with pytest.raises(dunlindb.AccessDenied):
        await db.replay("g", recorder.handle, "dead")
    assert not recorder.calls


@pytest.mark.parametrize("moment", ["calls", "handled"])
async def test_a_cancelled_replay_repeats_and_parks_nothing(cluster, db, dead, moment):
    cluster.latency = 0.2
    recorder = Recorder(seconds=1)
    replay = asyncio.create_task(db.replay("g", recorder.handle, "dead"))
    await until(lambda: len(getattr(recorder, moment)) == 2)
    replay.cancel()
    with pytest.raises(asyncio.CancelledError):
        await replay
    await db.replay("g", recorder.handle, "dead")
    assert (recorder.handled, len(dead.lines)) == ([0, 1, 2], 6)


def test_a_synchronous_replay_uses_the_callers_thread_and_resumes_after_ctrl_c(dead):
    threads = []

    def handle(_):
        threads.append(threading.current_thread())
        if len(threads) == 2:
            raise KeyboardInterrupt

    with dunlindb.connect(NODES) as db:
        with pytest.raises(KeyboardInterrupt):
            db.replay("g", handle, "dead")
        assert db.replay("g", handle, "dead").replayed == 2
    assert (threads, len(dead.lines)) == ([threading.current_thread()] * 4, 6)
