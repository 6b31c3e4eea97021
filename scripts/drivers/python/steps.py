"""Takes the steps of ../README.md with the Python driver."""
import functools
import logging
import ssl
import sys
from datetime import datetime
from decimal import Decimal

from cassandra import ConsistencyLevel
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile
from cassandra.concurrent import execute_concurrent_with_args
from cassandra.policies import DCAwareRoundRobinPolicy, TokenAwarePolicy
from cassandra.query import BatchStatement, BatchType, SimpleStatement
from cassandra.util import Duration

INSERT_TUG = "INSERT INTO harbour.tugs (id, name, pull) VALUES (?, ?, ?)"
session = None


@functools.cache
def prepared(text):
    statement = session.prepare(text)
    statement.is_idempotent = True
    return statement


def tugs(first, end):
    return [(id, f"tug {id}", -id) for id in range(int(first), int(end))]


def connect(host, user=None, secret=None, ca=None):
    global session
    if session:
        session.cluster.shutdown()
    prepared.cache_clear()
    profile = ExecutionProfile(TokenAwarePolicy(DCAwareRoundRobinPolicy("datacenter1")), consistency_level=ConsistencyLevel.LOCAL_QUORUM)
    login = {}
    if user:
        login = dict(auth_provider=PlainTextAuthProvider(user, secret), ssl_context=ssl.create_default_context(cafile=ca))
    session = Cluster([host], execution_profiles={EXEC_PROFILE_DEFAULT: profile}, **login).connect()


def do(*words):
    assert session.execute(" ".join(words)).response_future.is_schema_agreed, "no schema agreement"


def tables():
    return len(session.cluster.metadata.keyspaces["harbour"].tables)


def values(id):
    columns = "name, seen, tons, fee, stay, flags, cargo, berths"
    want = ("Ærø", datetime(2026, 3, 14, 6, 0, 30, 250000), 2**70, Decimal("-12.50"),
            Duration(1, 2, 3), {"", "dk"}, {"salt": 1.5}, [("west", 7), ("east", 2)])
    session.execute(prepared(f"INSERT INTO harbour.ships ({columns}, id) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"), (*want, int(id)))
    got = session.execute(f"SELECT {columns} FROM harbour.ships WHERE id = %s", [int(id)]).one()
    assert got == want, got


def fill(first, end):
    for ship in range(int(first), int(end)):
        rows = BatchStatement(BatchType.UNLOGGED)
        for n in range(100):
            rows.add(prepared("INSERT INTO harbour.calls (ship, n, serial) VALUES (?, ?, ?)"), (ship, n, ship * 100 + n))
        session.execute(rows)


def batch(first, end):
    rows = BatchStatement()
    for tug in tugs(first, end):
        rows.add(prepared(INSERT_TUG), tug)
    session.execute(rows)


def page(*words):
    column = [row[0] for row in session.execute(SimpleStatement(" ".join(words), fetch_size=1000))]
    return f"{len(column)} {sum(column)}"


def work(first, end):
    want = tugs(first, end)
    execute_concurrent_with_args(session, prepared(INSERT_TUG), want)
    answers = execute_concurrent_with_args(session, prepared("SELECT * FROM harbour.tugs WHERE id = ?"), [tug[:1] for tug in want])
    got = [(row.id, row.name, row.pull) for _, rows in answers for row in rows]
    assert got == want, got


logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
steps = {step.__name__: step for step in (connect, do, tables, values, fill, batch, page, work)}
for line in sys.stdin:
    name, *args = line.split()
    try:
        print("ok", steps[name](*args) or "", flush=True)
    except Exception as error:
        print("error", repr(error), flush=True)
