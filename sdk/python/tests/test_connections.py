"""Names with several addresses, ports and certificates."""

import asyncio
import socketserver
import ssl
from datetime import UTC, datetime

import pytest
import trustme
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from fake import now, refuse
from programs import new_node, serving, stored

import dunlindb
from dunlindb import Unavailable, _host, _ports

ADDRESSES = [f"127.32.0.{n}" for n in range(1, 5)]


async def test_a_name_is_several_nodes_of_which_one_may_hang(cluster):
    cluster.addresses["db"] = ADDRESSES[:3]
    cluster.hung = {ADDRESSES[0]}
    began = now()
    async with dunlindb.connect_async("db", attempts=2) as db:
        for n in range(20):
            await db.append("s", n)
    assert now() - began < 6
    assert {(r.node, r.headers["Host"]) for r in cluster.requests} == {(a, "db:7480") for a in ADDRESSES[1:3]}


@pytest.mark.parametrize("fault", ["down", "hung"])
async def test_a_name_is_resolved_again_after_failures(cluster, fault):
    cluster.addresses["db"] = ADDRESSES[:2]
    async with dunlindb.connect_async("db") as db:
        await db.append("s", 1)
        cluster.addresses["db"] = []  # the resolver is down too
        getattr(cluster, fault).add(ADDRESSES[0])
        for _ in range(5):
            await db.append("s", 2)
            await asyncio.sleep(2)
        assert cluster.requests[-1].node == ADDRESSES[1]
        cluster.addresses["db"] = ADDRESSES[2:]
        getattr(cluster, fault).add(ADDRESSES[1])
        await db.append("s", 3)
    assert cluster.requests[-1].node in ADDRESSES[2:]


@pytest.mark.parametrize("options", [{"attempts": 1}, {"timeout": 2}])
async def test_a_slow_lookup_runs_to_its_end_and_its_one_address_is_kept(cluster, options):
    cluster.addresses["db"] = ADDRESSES[:1]
    cluster.lookup_seconds = 5  # the first name server is down
    async with dunlindb.connect_async("db", **options) as db:
        await db.append("s", 1)
        cluster.addresses["db"] = []  # and now the second too
        for _ in range(10):
            await asyncio.sleep(10)
            began = now()
            await db.append("s", 2)
            assert now() - began < 0.3
    assert {request.node for request in cluster.requests} == {ADDRESSES[0]}


@pytest.mark.parametrize(("lookup_seconds", "attempts"), [(0.01, 2), (5, 1)])
async def test_a_failed_connection_starts_a_lookup(cluster, lookup_seconds, attempts):
    cluster.addresses["db"] = ADDRESSES[:1]
    cluster.lookup_seconds = lookup_seconds
    async with dunlindb.connect_async("db", attempts=attempts) as db:
        await db.append("s", 1)
        await asyncio.sleep(2)
        cluster.down = {ADDRESSES[0]}
        cluster.addresses["db"] = ADDRESSES[1:2]
        if attempts == 1:
            with pytest.raises(Unavailable):
                await db.append("s", 2)
            await asyncio.sleep(lookup_seconds + 1)
        await db.append("s", 2)
    assert (cluster.requests[-1].node, cluster.lookups) == (ADDRESSES[1], 2)


async def test_a_name_is_followed_although_its_old_address_responds(cluster):
    async with dunlindb.connect_async("db") as db:
        for address in ADDRESSES[:2]:
            cluster.addresses["db"] = [address]
            await db.append("s", 1)
            await asyncio.sleep(31)
    assert [request.node for request in cluster.requests] == ADDRESSES[:2]


async def test_a_name_without_an_address_is_never_dialled(cluster):
    cluster.addresses["db"] = []
    async with dunlindb.connect_async("db", attempts=2) as db:
        with pytest.raises(Unavailable, match=r"cannot connect to .*db.*no such name") as raised:
            await db.append("s", 1)
        assert not raised.value.may_be_applied
        cluster.addresses["db"] = ADDRESSES[:1]
        await db.append("s", 2)
    assert [request.node for request in cluster.requests] == ADDRESSES[:1]


async def test_a_refusing_address_costs_no_attempt_and_causes_no_doubt(cluster):
    cluster.addresses["localhost"] = ["::1", "127.0.0.1"]
    cluster.down = {"::1"}
    cluster.always = refuse(503)
    async with dunlindb.connect_async("localhost", attempts=4) as db:
        with pytest.raises(Unavailable) as raised:
            await db.append("s", 1)
    assert (len(cluster.requests), raised.value.status, raised.value.may_be_applied) == (4, 503, False)


@pytest.mark.parametrize(
    ("given", "replies", "used"),
    [
        (7481, [b"HTTP/1.0 200 OK"], [7481] * 3),
        (9042, [b"This is the admin port of a Dunlin node"], [9042] * 3),
        (7493, [b"", b"This is the admin port of a Dunlin node"], [7493, 7490, 7490]),
        (9532, [b"the lowest supported version is 3 and the greatest is 5"], [7970] * 3),
        (7482, [b""] * 3, [7482] * 3),
        (7981, [], [7981] * 3),
    ],
)
async def test_only_proof_changes_a_port(cluster, monkeypatch, given, replies, used):
    async def probe(_host, _port, _listener, reply):
        reply.extend(replies.pop(0))

    monkeypatch.setattr(_ports, "_probe", probe)
    cluster.always = refuse(404)
    async with dunlindb.connect_async(f"a:{given}") as db:
        for _ in range(3):
            await db.get("b", "k")
    assert ([request.headers["Host"] for request in cluster.requests], replies) == ([f"a:{port}" for port in used], [])


def internode_tls(directory):
    key = Ed25519PrivateKey.generate()
    time = datetime.now(UTC)
    certificate = x509.CertificateBuilder(x509.Name([]), x509.Name([]), key.public_key(), 1, time, time).sign(key, None)
    pem = serialization.Encoding.PEM
    secret = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    (directory / "node.pem").write_bytes(certificate.public_bytes(pem) + secret)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(directory / "node.pem")
    tls.verify_mode = ssl.CERT_REQUIRED
    return tls


@pytest.mark.parametrize("listener", [7481, 7482, 7483, 9042])
@pytest.mark.parametrize("is_dead", [False, True])
def test_a_listener_shows_its_signature_and_a_dead_forward_nothing(tmp_path, listener, is_dead):
    def serve(connection, *_):
        if is_dead:
            return
        if listener == 7481:
            internode_tls(tmp_path).wrap_socket(connection, server_side=True).close()
        elif connection.recv(100) == (b"\x16" if listener == 7482 else b"GET / HTTP/1.0\r\n\r\n"):
            connection.sendall(_ports._SIGNATURES[listener])

    with serving(socketserver.TCPServer(("127.0.0.1", 0), serve)) as server, pytest.MonkeyPatch.context() as patch:
        host, port = server.server_address
        patch.setattr(_ports, "_OFFSETS", [port - listener])
        patch.setattr(_ports, "_PROBE_SECONDS", 300)
        assert asyncio.run(_ports.http_port(host, port)) == (None if is_dead else 7480 + port - listener)


def test_a_rotated_ca_is_read_again_and_the_name_is_checked_at_each_address(tmp_path, monkeypatch):
    async def lookup(_name):
        return ["127.0.0.1", ADDRESSES[0]]

    def present(authority, name="db.test"):
        authority.issue_cert(name).configure_cert(tls)

    def assert_untrusted():
        with pytest.raises(Unavailable, match="CERTIFICATE_VERIFY_FAILED"):
            db.append("s", "untrusted")

    monkeypatch.setattr(_host, "lookup", lookup)
    old, new = trustme.CA(), trustme.CA()
    file = tmp_path / "ca.pem"
    file.write_bytes(old.cert_pem.bytes())
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    node = new_node()
    node.closes = True
    node.socket = tls.wrap_socket(node.socket, server_side=True)
    with serving(node), dunlindb.connect(f"db.test:{node.server_port}", ca=file, attempts=2) as db:
        for unfinished in (b"", new.cert_pem.bytes() + old.cert_pem.bytes()[:200]):
            file.write_bytes(unfinished)
            present(new)
            assert_untrusted()
            present(old)
            db.append("s", "old")
        file.write_bytes(new.cert_pem.bytes())
        present(new)
        db.append("s", "new")
        present(new, "127.0.0.1")
        assert_untrusted()
    assert stored(node) == ["old", "old", "new"]
