"""Compares a table in Cassandra and in Dunlin: each value, write timestamp and TTL.

The exit code is 1 if they differ. Needs "pip install cassandra-driver". Credentials come from
CASSANDRA_USER, CASSANDRA_PASSWORD and, for TLS, CASSANDRA_CA, and from the same with DUNLIN_.
"""

import argparse
import os
import ssl
import sys
import time
from collections import Counter
from collections.abc import Iterator
from itertools import zip_longest
from typing import Any, NamedTuple

from cassandra import ConsistencyLevel, auth, cluster, metadata, protocol, query  # type: ignore[import-not-found]

EXAMPLES = 3  # so many differences of each kind are printed


class Cell(NamedTuple):
    value: str  # a repr, so that NaN equals NaN, and 10.50 differs from 10.5
    writetimes: list[int | None]
    expiries: list[int | None]


class Row(NamedTuple):
    key: str
    cells: dict[str, Cell]


def connect(host: str, prefix: str) -> Any:
    user, password, ca = (os.environ.get(f"{prefix}_{name}") for name in ("USER", "PASSWORD", "CA"))
    profile = cluster.ExecutionProfile(
        consistency_level=ConsistencyLevel.LOCAL_QUORUM, request_timeout=120, row_factory=query.tuple_factory
    )
    session = cluster.Cluster(
        [host],
        auth_provider=auth.PlainTextAuthProvider(user, password) if user else None,
        ssl_context=ssl.create_default_context(cafile=ca) if ca else None,
        execution_profiles={cluster.EXEC_PROFILE_DEFAULT: profile},
        connect_timeout=60,
        control_connection_timeout=60,
    ).connect()
    # The driver's compiled decoder fails on a list with a null, such as the TTLs of a collection.
    session.client_protocol_handler = protocol._ProtocolHandler
    return session


def each(result: Any) -> list[int | None]:
    """WRITETIME and TTL return a list for a non-frozen column, and else one number."""
    return result if isinstance(result, list) else [result]


def scan(session: Any, table: Any) -> Iterator[Row]:
    keys = [metadata.protect_name(c.name) for c in table.primary_key]
    columns = [name for name in metadata.protect_names(table.columns) if name not in keys]
    selectors = ", ".join(keys + [f"{c}, WRITETIME({c}), TTL({c})" for c in columns])
    name = ".".join(metadata.protect_names([table.keyspace_name, table.name]))
    for row in session.execute(query.SimpleStatement(f"SELECT {selectors} FROM {name}", fetch_size=500)):
        now = int(time.time())
        rest = row[len(keys) :]
        cells = {
            column: Cell(repr(value), each(written), [None if t is None else now + t for t in each(ttl)])
            for column, value, written, ttl in zip(columns, rest[::3], rest[1::3], rest[2::3])
        }
        yield Row(repr(row[: len(keys)]), cells)


def near(a: int | None, b: int | None, slack: int) -> bool:
    return a == b if a is None or b is None else abs(a - b) <= slack


def differences(old: Row, new: Row, values_only: list[str], slack: int) -> Iterator[tuple[str, object, object]]:
    for column, a in old.cells.items():
        b = new.cells[column]
        if a.value != b.value:
            yield column, a.value, b.value
        elif column not in values_only:
            if a.writetimes != b.writetimes:
                yield f"WRITETIME({column})", a.writetimes, b.writetimes
            if not all(near(x, y, slack) for x, y in zip_longest(a.expiries, b.expiries)):
                yield f"expiry of {column}", a.expiries, b.expiries


def lost_ttl(old: Row, new: Row) -> bool:
    return any(any(cell.expiries) and not any(new.cells[column].expiries) for column, cell in old.cells.items())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("cassandra", "dunlin", "keyspace", "table"):
        parser.add_argument(name)
    parser.add_argument("--ttl-slack", type=int, default=600, metavar="SECONDS", help="how far expiries may differ (600)")
    parser.add_argument("--values-only", nargs="+", default=[], metavar="COLUMN", help="ignore their timestamps and TTLs")
    args = parser.parse_args()
    source, target = connect(args.cassandra, "CASSANDRA"), connect(args.dunlin, "DUNLIN")
    try:
        table = source.cluster.metadata.keyspaces[args.keyspace].tables[args.table]
    except KeyError:
        parser.error(f"Cassandra has no table {args.keyspace}.{args.table}")

    rows = 0
    rows_with_lost_ttl = 0
    found: Counter[str] = Counter()
    # Both scan in the order of Murmur3 tokens, so no table has to fit into memory.
    for old, new in zip_longest(scan(source, table), scan(target, table), fillvalue=Row("no more rows", {})):
        if old.key != new.key:
            sys.exit(f"a row is missing on one side: after {rows} rows, Cassandra has {old.key} and Dunlin has {new.key}")
        rows += 1
        rows_with_lost_ttl += lost_ttl(old, new)
        for what, a, b in differences(old, new, metadata.protect_names(args.values_only), args.ttl_slack):
            found[what] += 1
            if found[what] <= EXAMPLES:
                print(f"{old.key} {what}: {a} in Cassandra, {b} in Dunlin")
    if rows_with_lost_ttl:  # even with --values-only, because such data stays for ever
        print(f"warning: {rows_with_lost_ttl} rows have a cell that expires only in Cassandra")
    print(f"rows: {rows}, differences: {found.total()}")
    sys.exit(1 if found else 0)


if __name__ == "__main__":
    main()
