"""Creates the keyspace of docs/move-from-cassandra.md, with values that a copy easily gets wrong.

fill.py HOST
"""

import sys
import uuid
from decimal import Decimal

from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import Cluster
from cassandra.concurrent import execute_concurrent_with_args

SETUP = [
    "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}",
    "CREATE TYPE shop.address (street text, zip int)",
    """CREATE TABLE shop.orders (customer text, id int, tier text STATIC, note text, total decimal,
       placed timestamp, receipt blob, weight double, serial bigint, tracking uuid, ship_to frozen<address>,
       sizes frozen<list<int>>, tags set<text>, steps list<text>, items map<text, int>, PRIMARY KEY (customer, id))""",
    "CREATE TABLE shop.visits (id int PRIMARY KEY, page text, tags set<text>)",
    # The page warns that DSBulk changes these values.
    "CREATE TABLE shop.corners (id int PRIMARY KEY, note text, sizes frozen<list<int>>, weight double) WITH default_time_to_live = 86400",
    "INSERT INTO shop.corners (id, note, weight) VALUES (1, 'kept', -0.0) USING TTL 0",
]
TEXTS = [None, "", " padded ", "it's \"so\", \\n", "two\nlines\r\n", "Zoë 港 🐦", "null", "#\0\t"]
BLOBS = [None, b"", bytes(range(256)), b"\xd3\x1d\x34"]  # the last is "0x00" in Base64
DOUBLES = [None, 0.1, 5e-324, 1.7976931348623157e308, float("nan"), float("-inf"), 0.0]
DECIMALS = [None, Decimal("10.50"), Decimal(100), Decimal("-12345678901234567890.123456789"), Decimal("0.00")]
WRITTEN = 1_700_000_000_000_001
DAY = 86_400
ROWS = 3000


def key(i: int) -> tuple[str, int]:
    return f"c{i % 100}", i


def order(i: int) -> tuple[object, ...]:
    text = TEXTS[i % len(TEXTS)]
    scalars = (text, DECIMALS[i % len(DECIMALS)], (i - 100) * 1_000_000_007, BLOBS[i % len(BLOBS)], DOUBLES[i % len(DOUBLES)])
    frozen = (None if i % 9 == 0 else (text, i), [i] * (i % 3))
    collections = (None, None, None) if text is None else ({text, "a"}, [text, "a", text], {text: i})
    ttl = DAY if i % 11 == 10 else 0
    return (*key(i), *scalars, 2**63 - 1 - i, uuid.UUID(int=i), *frozen, *collections, WRITTEN + i, ttl)


def main() -> None:
    with Cluster([sys.argv[1]], auth_provider=PlainTextAuthProvider("cassandra", "cassandra")) as cluster:
        session = cluster.connect()
        session.default_timeout = 120
        for statement in SETUP:
            session.execute(statement)
        writes = {
            """INSERT INTO shop.orders (customer, id, note, total, placed, receipt, weight, serial, tracking, ship_to, sizes,
               tags, steps, items) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?) USING TIMESTAMP ? AND TTL ?""": [
                order(i) for i in range(ROWS)
            ],
            "UPDATE shop.orders USING TIMESTAMP ? AND TTL ? SET serial = -1 WHERE customer = ? AND id = ?": [
                (WRITTEN + ROWS + i, 2 * DAY, *key(i)) for i in range(0, ROWS, 13)
            ],
            "UPDATE shop.orders USING TIMESTAMP ? SET tier = ? WHERE customer = ?": [
                (WRITTEN - i, TEXTS[i % len(TEXTS)], key(i)[0]) for i in range(100)
            ],
            "INSERT INTO shop.visits (id, page, tags) VALUES (?, ?, ?) USING TIMESTAMP ? AND TTL ?": [
                (i, f"/{i}", None if text is None else {text, "a"}, WRITTEN + i, i % 3 * DAY) for i, text in enumerate(TEXTS * 30)
            ],
        }
        for statement, values in writes.items():
            execute_concurrent_with_args(session, session.prepare(statement), values)


if __name__ == "__main__":
    main()
