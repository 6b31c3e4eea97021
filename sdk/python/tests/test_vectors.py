"""Runs the test vectors that all clients share. sdk/vectors/README.md gives their form."""

import inspect
import json
from pathlib import Path

import pytest
from fake import NODES, Cluster, healthy, lose_response, ndjson, refuse, reply, response

import dunlindb
from dunlindb import _codec, _host, _ids, _node
from dunlindb._consume import letters
from dunlindb._consume.plan import Selection
from dunlindb._consume.sizer import Sizer, Verdict, Wish
from dunlindb._errors import is_rejection
from dunlindb._retry import retry_after

VECTORS = Path(__file__).parents[2] / "vectors"
WISHES = {None: None, "later": Wish.LATER, "park": Wish.PARK}


def story(events, size, attempts=0, timeout=None, slow=0, bad=(), hang=(), park=(), crashed=0):
    def handle(first, last):
        took = 0
        for event in range(first, last + 1):
            took += event <= slow
            if event in hang or (timeout and took > timeout):
                return timeout, "timeout"
            if event in bad:
                return took, "fails"
            if event in park:
                return took, "parks"
        return took, "ok"

    sizer = Sizer(size, timeout, attempts, crashed)
    calls, set_aside = [], []
    first = 1
    while first <= events and len(calls) < 1000:
        last = min(first + sizer.size - 1, events)
        took, result = handle(first, last)
        calls.append(f"{first}-{last} {result}")
        wish = Wish.PARK if result == "parks" else None
        if result == "ok":
            sizer.succeeded(last - first + 1, took)
            first = last + 1
        elif sizer.failed(last - first + 1, first, result == "timeout", wish) is Verdict.BAD_EVENT:
            sizer.end_search()
            set_aside.append(first)
            first += 1
    return {"calls": calls, "set_aside": set_aside}


def verdicts(size, batches, attempts=0):
    sizer = Sizer(size, None, attempts)
    batches = [batch | {"wish": WISHES[batch.get("wish")]} for batch in batches]
    return [sizer.failed(**batch).name.lower().replace("_", " ") for batch in batches]


def lethal(attempts, crashes):
    return Sizer(1, None, attempts).is_lethal(crashes)


def hops(type, data):
    count = letters.hops_of(_codec.to_event({"id": _ids.new(0), "type": type, "data": data}, b""))
    return "stalls" if count > letters.HOPS_MAX else count


def picks(events, error=None, again=False):
    selection = Selection("g", "dead", None, None, error, again)
    for event in events:
        selection.add(_codec.to_event(event, b""))
    picked, done = selection.pick()
    return {"letters": [[*letter.older, letter.id] for letter in picked], "done": done}


def new_ids(time, incarnation, skip, count):
    generator = _ids.Generator(incarnation, first=skip)
    return [generator.next(int(time)) for _ in range(count)]


def given_id(text):
    try:
        id = _ids.parse(text, "id")
    except dunlindb.InvalidRequest:
        return "refused"
    return {"id": id, "time": str(_ids.time_of(id))}


def conditional_id(last, now):
    return str(_ids.time_of(_ids.after(last, int(now))))


def dead_letter_ids(group, stream, id, time):
    key = letters.key_of(group, stream, id)
    return {"key": key, "id": _ids.of_key(int(time), key, 0), "data_id": _ids.of_key(int(time), key, 1)}


async def run(call, serve, attempts=1):
    """Makes one call with a new client, and returns its error or None, and its requests."""
    cluster = Cluster()
    cluster.always = serve
    cluster.routes["PUT /v1/kv"] = stored
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(_node, "Connection", cluster.connect)
        patch.setattr(_host, "lookup", cluster.lookup)
        async with dunlindb.connect_async(NODES, attempts=attempts) as db:
            try:
                await call(db)
            except dunlindb.DunlinError as error:
                return error, cluster.requests
    return None, cluster.requests


async def stored(_request):
    return response({"acks": 2}, 200, {"ETag": '"v2"'})


CLASSES = {
    dunlindb.InvalidRequest: "invalid",
    dunlindb.AccessDenied: "denied",
    dunlindb.NotFound: "not found",
    dunlindb.ConditionFailed: "condition failed",
    dunlindb.Unavailable: "unavailable",
    dunlindb.DunlinError: "other",
}
WRITES = {
    "put": lambda db: db.put("b", "k", b""),
    "append": lambda db: db.append("s", 1),
    "put if": lambda db: db.put("b", "k", b"", if_absent=True),
    "append if": lambda db: db.append_if("s", 1, last=None),
}
ATTEMPTS = {
    "ok": healthy,
    "lost": lose_response,
    "proxy": reply(b"bad gateway", 502),
    "unavailable": refuse(503),
    "timeout": refuse(504, may_have_applied=True),
    "invalid": refuse(400),
    "timestamp": refuse(400, field="Dunlin-Timestamp"),
    "condition": refuse(412),
}


async def classify(status, headers, body):
    error, requests = await run(WRITES["put"], reply(body.encode(), status, headers), attempts=2)
    return {
        "class": CLASSES[type(error)],
        "retried": len(requests) > 1,
        "may_be_applied": error.may_be_applied,
        "ends_worker": is_rejection(error),
        "pause": retry_after(error),
    }


async def outcome_of_write(call, attempts):
    script = [ATTEMPTS[name] for name in attempts]
    error, requests = await run(WRITES[call], lambda *request: script.pop(0)(*request), attempts=3)
    assert len(requests) == len(attempts)
    if error is None:
        return "applied"
    if error.may_be_applied:
        return "unknown"
    return "condition failed" if isinstance(error, dunlindb.ConditionFailed) else "not applied"


FAR_AHEAD = 2**60
REWRITTEN = {
    "put": WRITES["put"],
    "delete": lambda db: db.delete("b", "k"),
    "delete stream": lambda db: db.delete_stream("s"),
    "erase stream": lambda db: db.erase_stream("s"),
    "append": WRITES["append"],
    "append many": lambda db: db.append_many([{"stream": "s", "data": n} for n in range(2)]),
}


NAMED = {"ok": "none", "superseded": "newer", "own": "own"}


def acknowledge(request, named):
    """Names for each write no timestamp, a newer one, or its own."""
    own = int(request.headers.get("Dunlin-Timestamp", 0))
    superseded = [{"none": 0, "newer": FAR_AHEAD, "own": own}[name] for name in named]
    timestamp = 1 if own else FAR_AHEAD + 1
    headers = {"Dunlin-Clock": str(timestamp)}
    if request.method != "POST":
        headers |= {"Dunlin-Superseded": str(superseded[0])} if superseded[0] else {}
        return response({"acks": 2, "timestamp": timestamp}, 200, headers)
    reports = [
        {"line": i + 1, "id": line["id"], "status": "ok", "timestamp": timestamp, "superseded": superseded[i]}
        for i, line in enumerate(request.lines)
    ]
    return response(ndjson(*reports), 200, headers)


def label_timestamps(requests):
    values, labels = {}, []
    for request in requests:
        value = int(request.headers.get("Dunlin-Timestamp", 0))
        label = "above" if value > FAR_AHEAD else "first" if value else "none"
        labels.append(label if values.setdefault(label, value) == value else f"another {label}")
    return labels


async def rewrites_of(call, attempts):
    script = [*attempts, "ok"]  # for the next write
    outcome = "applied"

    async def serve(request, _serve):
        if request.path.startswith("/v1/erasure/"):
            erasure = {"at": 7, "state": "running", "waiting": []}
            return response({"at": 7, "complete": False, "erasure": erasure})
        name = script.pop(0)
        if name in NAMED:
            return acknowledge(request, [NAMED[name]] * 2)
        return await ATTEMPTS[name](request, stored)

    async def calls(db):
        nonlocal outcome
        try:
            await REWRITTEN[call](db)
        except dunlindb.DunlinError as error:
            cause = error.failures[0].error if isinstance(error, dunlindb.EventsFailed) else error
            outcome = "unknown" if cause.may_be_applied else "not applied"
            if cause.may_be_applied and isinstance(cause, dunlindb.Superseded):
                outcome = "superseded"
        await db.put("b", "next", b"")

    error, (*requests, following) = await run(calls, serve, attempts=3)
    assert error is None
    assert all(int(following.headers[name]) < FAR_AHEAD for name in ("Dunlin-Timestamp", "Dunlin-Clock"))
    writes = [request for request in requests if not request.path.startswith("/v1/erasure/")]
    return {"timestamps": label_timestamps(writes), "outcome": outcome}


async def results_of_batch(lost, named):
    script = [lose_response] if lost else []

    async def serve(request, _serve):
        return await script.pop()(request, stored) if script else acknowledge(request, named)

    error, requests = await run(lambda db: db.append_many({"stream": "s", "data": 1} for _ in named), serve, attempts=3)
    return {
        "stored": error.stored if error else len(named),
        "superseded": [f.index for f in error.failures if isinstance(f.error, dunlindb.Superseded)] if error else [],
        "raised": set(label_timestamps(requests)) != {"first"},
    }


# The calls that send a name, each with the parameter or field that must have it, and its path.
NAME_USES = {
    "append": ("stream", "/v1/events", lambda db, name: db.append(name, 1)),
    "append many": ("stream", "/v1/events", lambda db, name: db.append_many([{"stream": name, "data": 1}])),
    "type": ("type", "/v1/events", lambda db, name: db.append("s", 1, type=name)),
    "read": ("stream", "/v1/stream/events", lambda db, name: anext(db.read(name))),
    "prefix": ("prefix", "/v1/events", lambda db, name: anext(db.tail(prefix=name))),
    "bucket": ("bucket", "/v1/kv", lambda db, name: db.get(name, "k")),
    "key": ("key", "/v1/kv", lambda db, name: db.delete("b", name)),
}


async def fate_in_use(name, field, path, call):
    _, requests = await run(lambda db: call(db, name), ATTEMPTS["invalid"])
    if not requests:
        return "refused"
    request = requests[0]
    if request.path != path:
        return f"sent to {request.path}"
    received = request.params[field] if field in request.params else request.lines[0][field]
    return "intact" if received == name else f"changed to {received}"


async def fate_of_name(text, repeat=1, surrogate=False, skip=()):
    name = text * repeat + ("\ud800" if surrogate else "")
    assert set(skip) <= NAME_USES.keys()
    fates = {use: await fate_in_use(name, *NAME_USES[use]) for use in NAME_USES if use not in skip}
    distinct = set(fates.values())
    return distinct.pop() if len(distinct) == 1 else fates


async def path_of_group(text):
    error, requests = await run(lambda db: db.consume(text, print), ATTEMPTS["invalid"])
    assert isinstance(error, dunlindb.InvalidRequest)
    return requests[0].path if requests else "refused"


# Each function takes the fields of "given" as its arguments, so an unknown field raises TypeError.
FILES = {
    "batches": {"stories": story, "failures": verdicts, "crashes": lethal},
    "letters": {"hops": hops, "picks": picks},
    "ids": {"new": new_ids, "given": given_id, "conditional": conditional_id, "dead_letters": dead_letter_ids},
    "errors": {"responses": classify, "writes": outcome_of_write},
    "rewrites": {"writes": rewrites_of, "batches": results_of_batch},
    "names": {"names": fate_of_name, "groups": path_of_group},
}


def cases():
    assert {path.stem for path in VECTORS.glob("*.json")} == FILES.keys(), "each file needs a runner"
    for file, kinds in FILES.items():
        content = json.loads((VECTORS / f"{file}.json").read_bytes())
        assert content.keys() == kinds.keys(), f"{file}.json and its runner have different kinds"
        for kind, compute in kinds.items():
            assert content[kind], f"{file}.json has no cases of the kind {kind}"
            for case in content[kind]:
                assert case.keys() == {"name", "given", "want"}
                yield pytest.param(compute, case["given"], case["want"], id=f"{file}/{kind}/{case['name']}")


@pytest.mark.parametrize(("compute", "given", "want"), list(cases()))
async def test_vector(compute, given, want):
    got = compute(**given)
    assert (await got if inspect.isawaitable(got) else got) == want
