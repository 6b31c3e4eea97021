"""What a gateway may send, on real sockets."""

import asyncio
import contextlib
import gc
import socketserver
import ssl
import threading
import time

import pytest
import trustme
import uvloop
from programs import serving

import dunlindb
from dunlindb import InvalidRequest, Unavailable, _connection, _node

OK = b"HTTP/1.1 200 OK\r\nETag: \"v\"\r\n"
WHOLE = OK + b"Content-Length: 5\r\n\r\nvalue"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n"


@contextlib.contextmanager
def gateway(response, *, closes=False, step=1 << 30, tls=False):
    """Gives every request the same response, `step` bytes at a time. A client needs the server's `url` and `ca`."""

    class Handler(socketserver.StreamRequestHandler):
        disable_nagle_algorithm = True

        def handle(self):
            server.connections += 1
            with contextlib.suppress(OSError):
                for line in self.rfile:
                    if line == b"\r\n":
                        for at in range(0, len(response), step):
                            self.wfile.write(response[at : at + step])
                        if closes:
                            return

    class Server(socketserver.ThreadingTCPServer):
        def shutdown_request(self, request):
            if tls:
                request.settimeout(0.001)  # it sends its close_notify, and does not wait for the client's
                with contextlib.suppress(OSError):
                    request.unwrap()
            super().shutdown_request(request)
            self.closed.release()

    server = Server(("127.0.0.1", 0), Handler)
    server.connections = 0
    server.closed = threading.Semaphore(0)
    server.url = f"127.0.0.1:{server.server_address[1]}"
    server.ca = None
    if tls:
        authority, identity = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        authority.issue_cert("127.0.0.1").configure_cert(identity)
        server.socket = identity.wrap_socket(server.socket, server_side=True)
        server.ca = ssl.create_default_context()
        authority.configure_trust(server.ca)
    with serving(server):
        yield server


@pytest.fixture(params=[asyncio.run, uvloop.run], ids=["asyncio", "uvloop"])
def run(request):
    return request.param


@pytest.fixture(params=[False, True], ids=["plain", "tls"])
def tls(request):
    return request.param


async def get(server, times=1, **options):
    async with dunlindb.connect_async(server.url, ca=server.ca, attempts=1, **options) as db:
        return [await db.get("b", "k") for _ in range(times)]


@pytest.mark.parametrize("step", [1, 1000])
@pytest.mark.parametrize(
    ("response", "closes", "connections"),
    [
        (WHOLE, False, 1),
        (CHUNKED + b"2\r\nva\r\n3\r\nlue\r\n0\r\nETag: trailer\r\n\r\n", False, 1),
        (b"HTTP/1.1 103 Early Hints\r\nETag: early\r\n\r\n" + WHOLE, False, 1),
        (OK + b"Connection: close\r\nContent-Length: 5\r\n\r\nvalue", False, 2),
        (b"HTTP/1.0 200 OK\r\netag: \"v\"\r\n\r\nvalue", True, 2),
    ],
)
def test_each_framing_gives_the_body(run, tls, response, closes, connections, step):
    with gateway(response, closes=closes, step=step, tls=tls) as server:
        assert run(get(server, 2)) == [dunlindb.Value(b"value", "", "v")] * 2
    assert server.connections == connections


@pytest.mark.parametrize(
    ("response", "reason"),
    [
        (b"", "was closed"),
        (OK, "was closed"),
        (WHOLE[:-1], "was closed"),
        (CHUNKED + b"5\r\nvalue\r\n", "was closed"),
        (CHUNKED + b"five\r\n", "not valid HTTP"),
        (b"SSH-2.0\r\n", "not valid HTTP"),
        pytest.param(OK + b"Long: " + b"x" * (2 << 20), "bytes of headers", id="long"),
    ],
)
def test_a_broken_response_fails_one_attempt(run, tls, response, reason):
    failure = pytest.raises(Unavailable, match=f"no complete response .*{reason}")
    with gateway(response, closes=True, tls=tls) as server, failure:
        run(get(server))
    assert server.connections == 1


@pytest.mark.parametrize("response", [b"", WHOLE[:-1]])
def test_silence_times_out(run, tls, response):
    with gateway(response, tls=tls) as server, pytest.raises(Unavailable, match="timed out"):
        run(get(server, timeout=0.2))


def test_a_long_response_is_whole_although_its_connection_closes(run, tls):
    body = bytes(3_000_000)
    response = OK + b"Connection: close\r\nContent-Length: %d\r\n\r\n" % len(body) + body
    with gateway(response, closes=True, tls=tls) as server:
        assert [len(value.data) for value in run(get(server, 20))] == [len(body)] * 20


def test_a_response_without_a_request_is_never_taken_for_the_next():
    with gateway(WHOLE + WHOLE.replace(b"value", b"stale")) as server, dunlindb.connect(server.url, attempts=1) as db:
        assert [db.get("b", "k").data for _ in range(2)] == [b"value"] * 2


def test_a_connection_that_closed_while_the_loop_was_blocked_costs_no_attempt(run, tls):
    async def get_twice(server):
        async with dunlindb.connect_async(server.url, ca=server.ca, attempts=1) as db:
            for _ in range(2):
                assert (await db.get("b", "k")).data == b"value"
                block(server)

    def block(server):
        assert server.closed.acquire(timeout=60)
        time.sleep(2 * _connection._FRESH_SECONDS)

    with gateway(WHOLE, closes=True, tls=tls) as server:
        run(get_twice(server))


def test_an_unread_body_waits_in_the_socket(run, tls):
    size = 16 << 20

    async def read_late(server):
        connection = _connection.Connection(_node._peer("http://" + server.url, None), server.ca)
        await connection.send(_connection.Message("GET", "/", {}, b""), 60)
        await asyncio.sleep(0.3)
        sizes = []
        while part := await connection.read():
            sizes.append(len(part))
        connection.close()
        return sizes

    with gateway(OK + b"Content-Length: %d\r\n\r\n" % size + bytes(size), tls=tls) as server:
        sizes = run(read_late(server))
    assert sum(sizes) == size
    assert max(sizes) <= 1 << 20


def test_a_client_that_nobody_closes_keeps_no_connection():
    with gateway(WHOLE) as server:
        dunlindb.connect(server.url).get("b", "k")
        for _ in range(600):
            gc.collect()
            if server.closed.acquire(timeout=0.1):
                return
        pytest.fail("the connection is still open")


def test_a_header_cannot_add_another():
    with pytest.raises(InvalidRequest, match="control character"):
        _connection.Message("GET", "/", {"If-Match": "a\r\nX: y"}, b"").encode("host")


@pytest.mark.parametrize(
    ("origin", "host"),
    [("https://a:443", "a"), ("http://[::1]:443", "[::1]:443"), ("http://bücher.test:80", "xn--bcher-kva.test")],
)
def test_the_host_header_is_what_a_gateway_expects(origin, host):
    assert _node._peer(origin, None).host_header == host
