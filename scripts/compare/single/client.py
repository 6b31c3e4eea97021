"""The Python client's turns: client.py CLIENTS.

Each line of standard input is an order of library.go. The reply is a line with each call's latency in nanoseconds.
"""

import asyncio
import json
import random
import sys
import time
from typing import Any

import dunlindb


async def turn(clients: list[dunlindb.AsyncClient], order: dict[str, Any]) -> list[int]:
    operation, bucket, data = order["operation"], order["bucket"], order["data"]
    if operation == "append":
        data = [json.loads(text) for text in data]
    level = "one" if operation == "get at one" else "quorum"
    latencies: list[int] = []
    end = time.monotonic_ns() + order["seconds"] * 1e9

    async def call(db: dunlindb.AsyncClient) -> None:
        number = random.randrange(order["names"])
        name = f"k{number}"
        if operation == "append":
            await db.append(name, data[number], w=level)
        elif operation == "put":
            await db.put(bucket, name, data[number % len(data)], w=level)
        elif await db.get(bucket, name, r=level) is None:
            raise LookupError(f"the key {name} is missing")

    async def caller(db: dunlindb.AsyncClient) -> None:
        while (began := time.monotonic_ns()) < end or not latencies:
            await call(db)
            latencies.append(time.monotonic_ns() - began)

    await asyncio.gather(*(caller(clients[n % len(clients)]) for n in range(order["callers"])))
    return latencies


async def main() -> None:
    clients = [dunlindb.connect_async() for _ in range(int(sys.argv[1]))]
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(await turn(clients, json.loads(line))), flush=True)
    for db in clients:
        await db.close()


asyncio.run(main())
