"""Lets TestClients drive the Python client: program.py python|asyncio ATTEMPTS SECONDS.

doc.go lists the commands. Each is written once, as a coroutine. With the synchronous client it
never suspends, and runs in a thread of its own.
"""

import asyncio
import base64
import concurrent.futures
import contextlib
import inspect
import json
import logging
import os
import sys
import threading
import time
import traceback
from collections.abc import AsyncIterator, Callable, Coroutine
from itertools import count
from typing import Any

import dunlindb

Command = dict[str, Any]

ASYNCIO = sys.argv[1] == "asyncio"
ATTEMPTS, SECONDS = map(int, sys.argv[2:])
# The type of an error, the status that it must have too, and its kind.
KINDS = [
    (dunlindb.AccessDenied, 401, "login"),
    (dunlindb.AccessDenied, 403, "right"),
    (dunlindb.ConditionFailed, 412, "condition"),
    (dunlindb.InvalidRequest, 400, "invalid"),
    (dunlindb.InvalidRequest, 413, "too large"),
    (dunlindb.Superseded, None, "superseded"),
    (dunlindb.Unavailable, None, "unavailable"),
]

db: Any = None
output = threading.Lock()
handler_calls = count()
returns: dict[int, concurrent.futures.Future[bool]] = {}
stops: dict[int, threading.Event | asyncio.Event] = {}


def emit(c: Command, field: str, value: object) -> None:
    line = json.dumps({"n": c["n"], field: value})
    with output:
        print(line, flush=True)


async def done(result: Any) -> Any:
    return await result if inspect.isawaitable(result) else result


async def items(iterator: Any) -> AsyncIterator[Any]:
    if ASYNCIO:
        async with contextlib.aclosing(iterator):
            async for item in iterator:
                yield item
    else:
        with contextlib.closing(iterator):
            for item in iterator:
                yield item


def finish(coroutine: Coroutine[Any, Any, Any]) -> Any:
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value
    raise RuntimeError("a command has suspended outside asyncio")


def options(c: Command, *names: str) -> dict[str, Any]:
    return {name: c[name] for name in names if name in c}


def plain(event: Any) -> dict[str, Any]:
    return {"stream": event.stream, "id": event.id, "type": event.type, "data": event.data}


async def append(c: Command) -> object:
    appended = await done(db.append(c["stream"], c["data"], **options(c, "type", "w")))
    return {"id": appended.id}


async def append_many(c: Command) -> None:
    events = (dunlindb.NewEvent(e["stream"], e["data"]) for e in c["events"])
    await done(db.append_many(events, **options(c, "w")))


async def produce(c: Command) -> None:
    producer = db.producer(**options(c, "w"))
    for e in c["events"]:
        await done(producer.send(e["stream"], e["data"]))
    # Nothing closes the producer, because flush alone must have stored the events.
    await done(producer.flush(ATTEMPTS) if ATTEMPTS else producer.flush())


async def append_if(c: Command) -> object:
    appended = await done(db.append_if(c["stream"], c["data"], last=c.get("last")))
    return {"id": appended.id}


async def append_many_if(c: Command) -> object:
    appended = await done(db.append_many_if(c["stream"], [{"data": e["data"]} for e in c["events"]], last=c.get("last")))
    return {"id": appended.id}


async def read(c: Command) -> None:
    call, subject = (db.read, c["stream"]) if c["op"] == "read" else (db.query, c["query"])
    async for event in items(call(subject, **options(c, "since", "until", "desc", "limit", "r"))):
        emit(c, "item", plain(event))


async def query_metric(c: Command) -> object:
    return [{"labels": s.labels, "value": s.points[0][1]} for s in await done(db.query_metric(c["query"]))]


async def list_streams(c: Command) -> object:
    listed = db.list_streams(details=True, **options(c, "prefix", "after", "limit", "r"))
    return [{"name": s.name, "events": s.events} async for s in items(listed)]


async def delete_stream(c: Command) -> None:
    await done(db.delete_stream(c["stream"]))


async def erase(c: Command) -> object:
    begun = await done(db.erase_stream(c["stream"]) if "stream" in c else db.erase_prefix(c["prefix"]))
    return [{"at": e.at, "stream": e.stream, "prefix": e.prefix} for e in await done(db.erasures(at=begun.at))]


async def put(c: Command) -> None:
    value = base64.b64decode(c["value"])
    await done(db.put(c["bucket"], c["key"], value, **options(c, "if_match", "if_absent", "ttl", "w")))


def to_write(w: Command) -> dunlindb.Put | dunlindb.Delete:
    if w.get("delete"):
        return dunlindb.Delete(w["bucket"], w["key"])
    return dunlindb.Put(w["bucket"], w["key"], base64.b64decode(w["value"]), **options(w, "ttl"))


async def put_many(c: Command) -> object:
    try:
        return [""] * await done(db.put_many(map(to_write, c["writes"]), **options(c, "w")))
    except dunlindb.WritesFailed as failed:
        return [kind_of(error) if error else "" for error in failed.results]


async def update(c: Command) -> None:
    old = await done(db.get(c["bucket"], c["key"]))
    await done(db.put(c["bucket"], c["key"], base64.b64decode(c["value"]), expires=old.expires, if_match=old.version))


async def list_keys(c: Command) -> object:
    return [key.name async for key in items(db.list_keys(c["bucket"], **options(c, "prefix", "r")))]


async def receipts(c: Command) -> object:
    found: list[dunlindb.Receipt] = []
    await done(db.append(c["stream"], c["data"], w="all", receipts=found))
    async for _ in items(db.read(c["stream"], r="all", receipts=found)):
        pass
    await done(db.put(c["bucket"], c["key"], b"", w="all", receipts=found))
    await done(db.get(c["bucket"], c["key"], r="all", receipts=found))
    return [replicas_of(receipt) for receipt in found]


async def get(c: Command) -> object:
    value = await done(db.get(c["bucket"], c["key"], **options(c, "r")))
    if value is None:
        return None
    expires = value.expires and value.expires.isoformat()
    return {"value": base64.b64encode(value.data).decode(), "version": value.version, "expires": expires}


async def delete(c: Command) -> None:
    await done(db.delete(c["bucket"], c["key"], **options(c, "if_match")))


async def tail(c: Command) -> None:
    events = 0
    async with contextlib.aclosing(items(db.tail(**options(c, "stream", "prefix", "after")))) as tailed:
        async for item in tailed:
            if isinstance(item, dunlindb.Watermark):
                emit(c, "item", {"after": item.after})
                continue
            emit(c, "item", plain(item))
            events += 1
            if events == c.get("limit"):
                return


async def consume(c: Command) -> None:
    async def handle(events: list[Any]) -> None:
        call = next(handler_calls)
        fails = returns[call] = concurrent.futures.Future()
        emit(c, "item", {"call": call, "events": [plain(e) for e in events]})
        if await asyncio.wrap_future(fails) if ASYNCIO else fails.result():
            raise ValueError("the handler has met poison")

    stop = stops[c["n"]] = asyncio.Event() if ASYNCIO else threading.Event()
    handler = handle if ASYNCIO else lambda events: finish(handle(events))
    await done(db.consume(c["group"], handler, stop=stop, **options(c, "batch_size", "attempts", "dead_letter")))


async def end_handler(c: Command) -> None:
    returns.pop(c["call"]).set_result(c["fail"])


async def stop(c: Command) -> None:
    stops[c["call"]].set()


async def log(c: Command) -> None:
    logger = logging.getLogger()
    logger.setLevel(logging.INFO)  # as many applications do
    if not logger.handlers:
        logger.addHandler(dunlindb.LogHandler(c["stream"], db))
    for message in c["messages"]:
        logging.getLogger("shop").info("%s", message)


async def flood(c: Command) -> int:
    end = time.monotonic() + c["seconds"]

    async def caller(number: int) -> int:
        stream, appends = f"{c['stream']}{number}", 0
        while time.monotonic() < end:
            await done(db.append(stream, c["data"]))
            appends += 1
        return appends

    callers = [caller(number) for number in range(c["callers"])]
    if ASYNCIO:
        return sum(await asyncio.gather(*callers))
    with concurrent.futures.ThreadPoolExecutor(len(callers)) as threads:
        return sum(threads.map(finish, callers))


COMMANDS: dict[str, Callable[[Command], Coroutine[Any, Any, Any]]] = {
    f.__name__: f
    for f in (append, append_many, produce, append_if, append_many_if, read, query_metric, put, get, delete, tail, consume, stop, log, flood)
} | {"query": read, "return": end_handler, "list_streams": list_streams, "delete_stream": delete_stream, "erase": erase}
COMMANDS |= {f.__name__: f for f in (put_many, update, list_keys, receipts)}


def kind_of(error: dunlindb.DunlinError) -> str:
    cause = error.failures[0].error if isinstance(error, dunlindb.EventsFailed) else error
    return next((kind for cls, status, kind in KINDS if isinstance(cause, cls) and status in (None, cause.status)), "other")


def replicas_of(receipt: dunlindb.Receipt | None) -> object:
    return receipt and [{"node": r.node, "outcome": r.outcome, "responded": r.latency_ms is not None} for r in receipt.replicas]


async def answer(c: Command) -> None:
    try:
        emit(c, "result", await COMMANDS[c["op"]](c))
    except dunlindb.DunlinError as error:
        described = {"kind": kind_of(error), "may_be_applied": error.may_be_applied, "message": str(error)}
        emit(c, "error", described | {"replicas": replicas_of(error.receipt)})
    except Exception:  # noqa: BLE001 - the test reports it
        emit(c, "error", {"kind": "foreign", "may_be_applied": True, "message": traceback.format_exc()})


def read_commands(start: Callable[[Coroutine[Any, Any, None]], object]) -> None:
    for line in sys.stdin.buffer:
        start(answer(json.loads(line)))
    os._exit(0)  # tails and workers would run on


async def main() -> None:
    global db
    given = {"attempts": ATTEMPTS, "timeout": SECONDS}
    db = (dunlindb.connect_async if ASYNCIO else dunlindb.connect)(**{name: v for name, v in given.items() if v})
    if ASYNCIO:
        loop, tasks = asyncio.get_running_loop(), []
        await asyncio.to_thread(read_commands, lambda command: tasks.append(asyncio.run_coroutine_threadsafe(command, loop)))
    else:
        read_commands(lambda command: threading.Thread(target=finish, args=(command,)).start())


if __name__ == "__main__":
    (asyncio.run if ASYNCIO else finish)(main())
