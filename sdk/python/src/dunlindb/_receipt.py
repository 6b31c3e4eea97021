"""How and when each replica has responded to a request. This module does no I/O."""

from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Replica:
    """One replica's part in a request."""

    node: str
    """The node's id, as `dunlin status` shows it."""
    outcome: str
    """Such as "ok", "pending" (it was asked, and has not responded), "dead", "not asked" or "overloaded"."""
    latency_ms: float | None = None
    """When it has responded, from the start of the request. None if it has not."""

    def __str__(self) -> str:
        when = "" if self.latency_ms is None else f" after {self.latency_ms} ms"
        return f"{self.node} {self.outcome}{when}"


@dataclass(frozen=True, slots=True)
class Receipt:
    """What the coordinator knew of a request's replicas when it responded."""

    replicas: tuple[Replica, ...]
    latency_ms: float = 0
    timestamp: int | None = None
    """Of a write, in microseconds since 1970."""
    repaired: bool = False
    """The read has repaired a replica."""
    hinted: bool = False
    """A hint was stored for a replica."""

    def __str__(self) -> str:
        return ", ".join(map(str, self.replicas))


def to_receipt(fields: Any) -> Receipt | None:
    """Returns None for anything but a receipt, since a mangled one must not change a call's outcome."""
    try:
        replicas = tuple(Replica(each["node"], each["outcome"], each.get("latency_ms")) for each in fields["replicas"])
    except KeyError, TypeError:
        return None
    return Receipt(
        replicas,
        latency_ms=fields.get("latency_ms", 0),
        timestamp=fields.get("timestamp"),
        repaired=fields.get("repaired", False),
        hinted=fields.get("hinted", False),
    )


def collect(receipts: list[Receipt], fields: Any) -> None:
    if receipt := to_receipt(fields):
        receipts.append(receipt)
