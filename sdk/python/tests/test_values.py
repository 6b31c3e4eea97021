"""Ids, times, data and settings: the parts without I/O."""

import dataclasses
import enum
import json
import pickle
import random
import ssl
import struct
import uuid
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal

import pytest

import dunlindb
from dunlindb import InvalidRequest, _codec, _errors, _ids, _times
from dunlindb._clock import Clock
from dunlindb._config import configure

AT = 1773480600_123456700  # 2026-03-14T09:30:00.1234567Z
WHOLE = AT - AT % 10**9


def order(id: str) -> tuple[int, ...]:
    """How nodes compare ids: by time, and then by signed bytes."""
    parsed = uuid.UUID(id)
    return (parsed.time, *struct.unpack("8b", parsed.bytes[8:]))


@pytest.mark.parametrize("seed", range(5))
def test_ids_keep_their_time_and_the_order_of_the_calls(seed):
    rand = random.Random(seed)
    for _ in range(200):
        time = rand.randrange(_times.END - 1000)
        carry = 1 << rand.randrange(2, 32)  # the counter crosses into another bit
        generator = _ids.Generator(rand.getrandbits(30), first=carry - 2)
        ids = [generator.next(time) for _ in range(4)]
        assert ids == sorted(set(ids), key=order)
        assert _ids.parse(uuid.UUID(ids[0]), "id") == ids[0]
        assert uuid.UUID(ids[0]).version == 1
        assert _ids.time_of(ids[0]) == time - time % 100
        for now in (time, time - rand.randrange(10**12), time + rand.randrange(200)):
            assert order(_ids.after(ids[-1], now)) > order(ids[-1])


def test_a_counter_that_wraps_repeats_no_id():
    assert _ids.Generator(7, first=1 << 32).next(AT) != _ids.Generator(7).next(AT)


@pytest.mark.parametrize(
    ("value", "want"),
    [
        ("2026-03-14T09:30:00.1234567Z", AT),
        ("2026-03-14 10:30+01:00", WHOLE),
        ("1970-01-02", 86400 * 10**9),
        (datetime(2026, 3, 14, 4, 30, 0, 123456, timezone(timedelta(hours=-5))), AT - 700),
        (date(1970, 1, 2), 86400 * 10**9),
        (1773480600.5, WHOLE + 5 * 10**8),
        ("1h30m", AT - 5400 * 10**9),
        ("250ms", AT - 250 * 10**6),
        (timedelta(days=2), AT - 2 * 86400 * 10**9),
        (timedelta(days=99999), 0),
        (datetime.max.replace(tzinfo=UTC), _times.END),
    ],
)
def test_times(value, want):
    assert _times.bound(value, "since", AT) == want
    assert _times.instant(_times.to_text(want), "time") == want


@pytest.mark.parametrize(
    "value",
    [datetime.fromisoformat("2026-03-14T09:30"), "yesterday", "2026-02-30", 1773480600000, float("nan"), True, b"1h"]
    + [timedelta(hours=-1), "2026-03-14T09:30:00", "2026-03-14 09:30", "2026-03-14T09:30:00.5"],
)
def test_unclear_times_are_refused(value):
    with pytest.raises(InvalidRequest, match="since"):
        _times.bound(value, "since", AT)


def test_data_of_the_standard_types():
    @dataclasses.dataclass
    class Order:
        total: Decimal
        day: date

    colour = enum.Enum("colour", {"RED": "red"})
    data = [Order(Decimal("0.10"), date(2026, 3, 14)), colour.RED, uuid.UUID(int=1), 2**70, "\udc80\\\udc80\n港"]
    text = _codec.encode('a"\n', data, "é", None, None).text
    assert text.count(b"\n") == 1
    assert "港" in text.decode()  # a line filter searches the stored bytes
    want = [{"total": "0.10", "day": "2026-03-14"}, "red", str(uuid.UUID(int=1)), *data[3:]]
    assert json.loads(text)["data"] == want


@pytest.mark.parametrize(
    "change",
    [
        {"data": float("nan")},
        {"data": [float("inf")]},
        {"data": b"{}"},
        {"data": {1, 2}},
        {"stream": b"s"},
        {"type": 0},
        {"id": uuid.UUID(int=4, version=4)},
        {"time": -1},
        {"key": "k"},
        {"key": "", "time": 5},
        {"key": 17, "time": 5},
        {"key": "k", "time": 5, "id": _ids.new(5 * 10**9)},
        {"key": "k", "time": 5, "seq": -1},
        {"seq": 0, "time": 5},
        {"id": _ids.new(AT), "time": 5},
    ],
)
def test_invalid_events_are_refused(change):
    with pytest.raises(InvalidRequest):
        _codec.encode(**{"stream": "s", "data": 1, "type": None, "id": None, "time": None} | change)


def test_a_huge_integer_can_be_read():
    assert _codec.loads(b'{"data":[1,%b]}' % (b"1" + b"0" * 5000))["data"] == [1, 10**5000]


def stored(stream: str, data: str) -> dunlindb.Event:
    raw = f'{{"stream":{json.dumps(stream)},"id":"{_ids.new(AT)}","data":{data},"line":"x"}}'.encode()
    return _codec.to_event(_codec.loads(raw), raw)


@pytest.mark.parametrize(
    ("data", "line", "metadata"),
    [
        ('"a \\"b\\""', 'a "b"', {}),
        ('{"data": 1.0}', '{"data": 1.0}', {}),
        ('[{"a": 1},{"trace":"4b"}]', '{"a": 1}', {"trace": "4b"}),
        ("[1,{}]", "[1,{}]", {}),
    ],
)
def test_pushed_lines(data, line, metadata):
    event = stored(r'loki/t%2F1/p%20r/{app="c\"a/t",namespace="p r"}', data)
    assert event.pushed == dunlindb.Pushed("t/1", {"app": 'c"a/t', "namespace": "p r"}, line, metadata)


@pytest.mark.parametrize("stream", ["orders", 'loki/t/dev/{namespace="prod"}', 'loki/t/-/{b="1",a="2"}'])
def test_other_streams_are_not_pushed(stream):
    assert stored(stream, '"x"').pushed is None


def test_errors_survive_pickling():
    error = pickle.loads(pickle.dumps(_errors.from_problem(412, {"version": "v", "may_have_applied": True})))
    assert (type(error), error.version, error.status, error.may_be_applied) == (
        dunlindb.ConditionFailed,
        "v",
        412,
        True,
    )


def test_timestamps_follow_the_node_and_never_repeat():
    clock = Clock()
    assert clock.stamp("a", 10, 500) is None
    clock.set_reading("a", 7_000_000, 10, 500)
    assert [clock.stamp("a", 10.5, 500.5), clock.stamp("a", 10.5, 500.5)] == [7_500_000, 7_500_001]
    clock.observe(9_000_000)
    assert clock.stamp("a", 10.5, 500.5) == 9_000_001
    assert clock.stamp("b", 10.5, 500.5) is None
    assert clock.stamp("a", 11, 501) is None  # one write renews the reading,
    assert clock.stamp("a", 11, 501)  # while the others go on
    assert clock.stamp("a", 12, 502) is None
    clock.set_reading("a", 7_000_000, 20, 600)
    assert clock.stamp("a", 20.1, 900) is None  # the machine was suspended


def test_addresses(monkeypatch):
    assert configure().urls == ["http://127.0.0.1:7480"]
    monkeypatch.setenv("DUNLIN_NODE", "a, b:1,::1,[::2]:3,https://c/")
    assert configure().urls == ["http://a:7480", "http://b:1", "http://[::1]:7480", "http://[::2]:3", "https://c:7480"]
    assert configure("127.0.0.1", ca=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)).urls == ["https://127.0.0.1:7480"]
    monkeypatch.setenv("DUNLIN_USER", "u")
    monkeypatch.setenv("DUNLIN_PASSWORD", "secret")
    assert configure("a,localhost").urls == ["https://a:7480", "http://localhost:7480"]
    with pytest.raises(InvalidRequest, match="without TLS"):
        configure("http://a")
    assert configure("http://a", insecure=True).authorization == "Basic dTpzZWNyZXQ="


@pytest.mark.parametrize(
    ("given", "port"),
    [("", 7480), (":", 7480), (":443", 443), (":7484", 7484), (":7471", 7471), (":7981", 7981)]
    + [(":7481", 7481), (":7482", 7482), (":7483", 7483), (":9042", 9042), (":7493", 7493), (":9532", 9532)],
)
def test_a_port_is_taken_as_given(given, port):
    assert configure(f"http://a{given},[::1]{given}").urls == [f"http://a:{port}", f"http://[::1]:{port}"]


@pytest.mark.parametrize("nodes", ["", [], "a,", "a:x", "a:0", "ftp://a", "http://a/v1", "a/b", "http://u:secret@a"])
def test_invalid_addresses(nodes):
    with pytest.raises(InvalidRequest) as raised:
        configure(nodes)
    assert "secret" not in str(raised.value)


def test_invalid_logins(tmp_path):
    with pytest.raises(InvalidRequest, match="both"):
        configure(user="u")
    with pytest.raises(InvalidRequest, match="dunlin ca"):
        configure(ca=tmp_path / "missing")
