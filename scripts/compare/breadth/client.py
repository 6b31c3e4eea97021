"""The Python client's part in the cases: client.py FEATURE NAME [ARGUMENT...].

A read prints the marks of its events. Keys, and the data of new events and values, are the lines of standard input.
"""

import json
import sys
import threading
from collections.abc import Iterable
from itertools import islice

import dunlindb


def show(events: Iterable[dunlindb.Event]) -> None:
    print("\n".join(event.data["mark"] for event in events))


def show_values(values: Iterable[dunlindb.Value | None]) -> None:
    print("\n".join(value.data.decode() for value in values if value and value.expires))


def consume(db: dunlindb.Client, group: str, left: int) -> None:
    stop = threading.Event()

    def handle(events: list[dunlindb.Event]) -> None:
        nonlocal left
        show(events)
        left -= len(events)
        if left <= 0:
            stop.set()

    db.consume(group, handle, stop=stop)


def run(db: dunlindb.Client, feature: str, name: str, *more: str) -> None:
    records = map(json.loads, sys.stdin)
    match feature:
        case "read":
            show(db.read(name))
        case "query":
            show(db.query(name, since=more[0], until=more[1]))
        case "tail":
            items = db.tail(prefix=name, after="start")
            show(islice((item for item in items if isinstance(item, dunlindb.Event)), int(more[0])))
        case "consume":
            consume(db, name, int(more[0]))
        case "get":
            show_values(db.get(name, key) for key in sys.stdin.read().split())
        case "get-many":
            show_values(db.get_many(name, sys.stdin.read().split()))
        case "list-keys":
            print("\n".join(key.name for key in db.list_keys(name)))
        case "put-many":
            db.put_many(dunlindb.Put(name, json.loads(line)["mark"], line, ttl="24h") for line in sys.stdin)
        case "append":
            for data in records:
                db.append(name, data)
        case "append-if":
            last = None
            for data in records:
                last = db.append_if(name, data, last=last).id
        case "append-many":
            db.append_many(dunlindb.NewEvent(name, data) for data in records)
        case "produce":
            with db.producer() as producer:
                for data in records:
                    producer.send(name, data)


with dunlindb.connect() as client:
    run(client, *sys.argv[1:])
