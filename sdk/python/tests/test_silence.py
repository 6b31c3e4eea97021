"""Nodes that neither respond nor refuse, as after a power cut."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing, suppress

import httpx
import pytest
from fake import NODES, now, refusal, refuse

import dunlindb


async def append(db):
    await db.append("s", 1)


async def tail(db):
    async with aclosing(db.tail(prefix="", after="start")) as items:
        await anext(items)


async def waiting_share(db, call, callers, seconds):
    """Has each caller make two calls a second, and returns the share of their time that they wait."""
    start = now()

    async def work():
        waited = 0
        while (began := now()) < start + seconds:
            await call(db)
            waited += now() - began
            await asyncio.sleep(0.5)
        return waited / (now() - start)

    return sum(await asyncio.gather(*(work() for _ in range(callers)))) / callers


@pytest.mark.parametrize("call", [append, tail])
@pytest.mark.parametrize("callers", [1, 8])
@pytest.mark.parametrize("nodes", [NODES, "all"])
async def test_a_silent_node_costs_one_timeout(cluster, call, callers, nodes):
    cluster.addresses["all"] = NODES.split(",")
    async with dunlindb.connect_async(nodes) as db:
        await append(db)
        cluster.hung = {"a"}
        assert await waiting_share(db, call, callers, 3) > 0.1
        assert await waiting_share(db, call, callers, 40) < 0.01
        cluster.hung = set()
        cluster.requests.clear()
        await waiting_share(db, call, 1, 9)
        assert "a" in {request.node for request in cluster.requests}


async def test_a_node_without_a_route_stays_silent(cluster, db):
    """With a pulled cable in the client's own subnet, all connections fail whenever ARP gives up."""
    handle = cluster.handle_async_request

    async def lose_route(request):
        if request.url.host != "a":
            return await handle(request)
        wait = 3 - now() % 3
        await asyncio.sleep(min(wait, 2))
        raise httpx.ConnectTimeout("") if wait > 2 else httpx.ConnectError("no route to host")

    cluster.handle_async_request = lose_route
    assert await waiting_share(db, append, 1, 10) > 0.01
    assert await waiting_share(db, append, 1, 60) < 0.01


@pytest.mark.parametrize("call", [append, tail])
@pytest.mark.parametrize("silent", ["a", "abc"])
@pytest.mark.parametrize("nodes", [NODES, "all"])
async def test_a_silent_node_is_the_last_resort(cluster, call, silent, nodes):
    async def only_a(request, serve):
        return await serve(request) if request.node == "a" else refusal(503)

    async def hasty(db):
        with suppress(dunlindb.Unavailable):
            await db.get("b", "k", deadline=0.1)

    cluster.addresses["all"] = NODES.split(",")
    async with dunlindb.connect_async(nodes) as db:
        await append(db)
        cluster.hung = set(silent)
        cluster.always = refuse(404)
        await waiting_share(db, hasty, 1, 4)  # a probe of a now hangs
        cluster.hung = set()
        cluster.always = only_a
        began = now()
        await call(db)
        assert now() - began < 1


@pytest.mark.parametrize("threads", [1, 8])
def test_threads_leave_a_silent_node_to_the_probes(cluster, threads):
    handle = cluster.handle_async_request
    methods = []

    async def watch(request):
        if request.url.host == "a":
            methods.append(request.method)
        return await handle(request)

    def work(db):
        while not methods:
            db.get("b", "k")

    cluster.handle_async_request = watch
    cluster.hung = {"a"}
    cluster.always = refuse(404)
    cluster.latency = 0.02
    with dunlindb.connect(NODES, timeout=0.05) as db, ThreadPoolExecutor(threads) as pool:
        work(db)
        methods.clear()
        list(pool.map(work, [db] * threads))
    assert set(methods) == {"HEAD"}
