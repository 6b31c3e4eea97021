"""What the tests of workers share."""

import asyncio
import contextlib

from dunlindb import NewEvent


@contextlib.asynccontextmanager
async def working(db, handler, **options):
    stop = asyncio.Event()
    worker = asyncio.create_task(db.consume("g", handler, stop=stop, **options))
    try:
        yield worker
    finally:
        stop.set()
        await worker


async def fill(db, count, stream="in/1"):
    await db.append_many(NewEvent(stream, n) for n in range(count))


class Recorder:
    """A handler that fails on the bad events."""

    def __init__(self, bad=(), seconds=0.0):
        self.calls = []
        self.handled = []
        self.bad = bad
        self.seconds = seconds

    async def handle(self, events):
        data = [event.data for event in events]
        self.calls.append(data)
        await asyncio.sleep(self.seconds * len(data))
        if any(n in self.bad for n in data):
            raise ValueError("bad " + "é" * 1000)
        self.handled += data
