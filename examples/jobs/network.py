"""A network that a test can partition. Each node has a network namespace, with one cable to a bridge."""

import contextlib
import os
import subprocess
from collections.abc import Iterator

OWN_NAMESPACE = "/proc/thread-self/ns/net"
CLIENT = "10.0.0.254"
CLIENT_MAC = "02:00:00:00:00:fe"


def ip(command: str) -> None:
    subprocess.run(["ip", *command.split()], check=True)


def leave_the_machines_network() -> bool:
    """Gives this thread, and those that it starts, a network of their own. Reports whether that is allowed."""
    try:
        os.unshare(os.CLONE_NEWNET)
    except PermissionError:
        return False
    ip("link set lo up")
    return True


class Network:
    """Needs leave_the_machines_network. The client is on both bridges, and so reaches both sides of a partition."""

    hosts = ("10.0.0.1", "10.0.0.2", "10.0.0.3")

    def __init__(self) -> None:
        self.home = os.open(OWN_NAMESPACE, os.O_RDONLY)
        self.namespaces: dict[str, int] = {}
        for bridge in ("main", "island"):
            ip(f"link add name {bridge} up address {CLIENT_MAC} type bridge")
            ip(f"address add {CLIENT}/32 dev {bridge}")
        for host in self.hosts:
            self.add(host)

    def add(self, host: str) -> None:
        os.unshare(os.CLONE_NEWNET)
        try:
            self.namespaces[host] = os.open(OWN_NAMESPACE, os.O_RDONLY)
            ip(f"link add eth0 type veth peer name to{host} netns /proc/{os.getpid()}/fd/{self.home}")
            ip(f"address add {host}/24 dev eth0")
            ip("link set eth0 up")
            ip("link set lo up")
        finally:
            os.setns(self.home, os.CLONE_NEWNET)
        self.plug(host, "main")

    def plug(self, host: str, bridge: str) -> None:
        """Packets between the bridges "main" and "island" vanish."""
        ip(f"link set to{host} up master {bridge}")
        ip(f"route replace {host} dev {bridge}")

    @contextlib.contextmanager
    def inside(self, host: str) -> Iterator[None]:
        """Processes that start meanwhile run on that host."""
        os.setns(self.namespaces[host], os.CLONE_NEWNET)
        try:
            yield
        finally:
            os.setns(self.home, os.CLONE_NEWNET)
