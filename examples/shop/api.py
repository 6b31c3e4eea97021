"""The shop's web API. Each order is a stream of events.

    uvicorn api:app
"""

import contextlib
from collections.abc import AsyncIterator
from typing import Any

import dunlindb
from fastapi import FastAPI, HTTPException, Request
from pydantic import BaseModel


class Order(BaseModel):
    email: str
    cents: int


@contextlib.asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[dict[str, Any]]:
    async with dunlindb.connect_async() as db:
        yield {"db": db}


app = FastAPI(lifespan=lifespan)


@app.put("/orders/{number}", status_code=201)
async def place(number: int, order: Order, request: Request) -> None:
    """The customer chooses the number, so that a repeated request places no second order."""
    try:
        await request.state.db.append_if(f"orders/{number}", order, type="placed", last=None)
    except dunlindb.ConditionFailed:
        raise HTTPException(409, "this order exists") from None


@app.get("/orders/{number}")
async def history(number: int, request: Request) -> list[str]:
    return [event.type async for event in request.state.db.read(f"orders/{number}")]
