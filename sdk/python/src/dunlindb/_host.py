"""The nodes behind one entry of a client's list. A name with several addresses is several nodes.

Only addresses are dialled. A lookup runs to its end, and its result is kept until a newer one replaces it: the system
needs 5 s to leave a dead name server for the next, and a connection may take only 2 s.
"""

import asyncio
import ipaddress
import math
import secrets
import socket
from collections.abc import Collection
from urllib.parse import urlsplit

from ._connection import Message, NetworkError
from ._node import Exchange, Node
from ._trust import Trust
from ._waiting import cancel_and_wait, now

_LOOKUP_PAUSE = 1.0  # between the starts of two lookups, once there are addresses
_QUICK_LOOKUP_SECONDS = 0.25  # how long requests wait for a lookup that is not the first
_ADDRESS_SECONDS = 30.0  # addresses expire without a failure too, because an old one may pass to another server


async def lookup(name: str) -> list[str]:
    found = await asyncio.get_running_loop().getaddrinfo(name, None, type=socket.SOCK_STREAM)
    return list(dict.fromkeys(_with_scope(address) for *_, address in found))


def _with_scope(address: tuple[object, ...]) -> str:
    """The fourth field is the interface of a link-local IPv6 address."""
    ip = str(address[0])
    return f"{ip}%{address[3]}" if any(address[3:]) and "%" not in ip else ip


class _Unresolved(Node):
    """Stands for a name that has no address yet. Its requests fail as those to a node that is down."""

    lookup_error: str | None = None

    async def find_port(self) -> None:
        pass

    async def exchange(self, message: Message, timeout: float, *, limited: bool) -> Exchange:
        reason = self.lookup_error or "the lookup of its name timed out"
        raise self._failure(NetworkError(reason, connected=False, timed_out=not self.lookup_error))


class Host:
    def __init__(self, url: str, trust: Trust, timeout: float) -> None:
        self._url = url
        self._name = urlsplit(url).hostname or ""
        self._trust = trust
        self._timeout = timeout
        self._turn = secrets.randbits(16)
        self._may_look_up = not _is_address(self._name)
        self._unresolved = _Unresolved(url, trust)
        self.nodes: list[Node] = [self._unresolved if self._may_look_up else Node(url, trust)]
        self._lookup: asyncio.Task[None] | None = None
        self._looked_up = -math.inf  # when the latest lookup began
        self._has_result = False  # some lookup has ended
        self._has_failed = False  # some request, since the latest lookup began

    def note_failure(self) -> None:
        self._has_failed = True
        self.refresh()

    def drawbacks(self) -> tuple[bool, bool, bool]:
        return min(node.drawbacks() for node in self.nodes)

    async def pick(self, tried: Collection[Node]) -> Node:
        """Returns the next node in turn, if possible one that was not tried and that was reachable lately."""
        self.refresh()
        if self._lookup and not self._lookup.done():
            patience = self._looked_up + _QUICK_LOOKUP_SECONDS - now() if self._has_result else self._timeout
            if patience > 0:
                await asyncio.wait([self._lookup], timeout=patience)
        first = (self._turn + 1) % len(self.nodes)
        in_turn = self.nodes[first:] + self.nodes[:first]
        node = min(in_turn, key=lambda node: (node in tried, node.drawbacks()))
        self._turn = self.nodes.index(node)
        return node

    def refresh(self) -> None:
        """Starts a lookup if one is due. The known addresses stay in use meanwhile, since the resolver may be down."""
        is_running = self._lookup and not self._lookup.done()
        if not self._may_look_up or is_running:
            return
        valid_for = _LOOKUP_PAUSE if self._has_failed else _ADDRESS_SECONDS
        if self.nodes[0] is not self._unresolved and now() < self._looked_up + valid_for:
            return
        self._has_failed = False
        self._looked_up = now()
        self._lookup = asyncio.create_task(self._resolve())

    async def _resolve(self) -> None:
        try:
            addresses = await lookup(self._name)
            failure = "its name has no address"
        except (OSError, UnicodeError) as error:
            addresses = []
            failure = str(error)
        self._has_result = True
        if not addresses:
            self._unresolved.lookup_error = failure
            return
        known = {node.address: node for node in self.nodes}
        self.nodes = [known.get(address) or Node(self._url, self._trust, address) for address in addresses]
        for gone in known.keys() - addresses:
            await known[gone].close()

    async def close(self) -> None:
        self._may_look_up = False
        if self._lookup:
            await cancel_and_wait(self._lookup)
        for node in self.nodes:
            await node.close()


def _is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
