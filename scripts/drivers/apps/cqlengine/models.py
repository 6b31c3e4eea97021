"""Uses cqlengine's models with conditions, indexes and a counter: models.py HOST PROTOCOL_VERSION."""

import os
import sys
from collections.abc import Callable, Iterable

from cassandra import ConsistencyLevel
from cassandra.cqlengine import columns, connection, management
from cassandra.cqlengine.models import Model
from cassandra.cqlengine.query import BatchQuery, LWTException


class Call(Model):
    ship = columns.Integer(partition_key=True)
    number = columns.Integer(primary_key=True)
    port = columns.Text(index=True)
    cargo = columns.Set(columns.Text, index=True)
    tons = columns.Integer()


class Visits(Model):
    port = columns.Text(primary_key=True)
    total = columns.Counter()


def same(got: object, want: object) -> None:
    if got != want:
        raise AssertionError(f"got {got!r}, want {want!r}")


def refused(write: Callable[[], object]) -> dict[str, object]:
    """Returns the row that came with the refusal."""
    try:
        write()
    except LWTException as error:
        return error.existing
    raise AssertionError("a write was applied although its condition did not hold")


def ships(calls: Iterable[Call]) -> list[int]:
    return sorted(call.ship for call in calls)


def conditions() -> None:
    Call.if_not_exists().create(ship=0, number=1, port="Kiel", tons=5)
    existing = refused(lambda: Call.if_not_exists().create(ship=0, number=1, port="Oslo"))
    same(existing, {"[applied]": False, "ship": 0, "number": 1, "port": "Kiel", "cargo": None, "tons": 5})

    first = Call.objects(ship=0, number=1)
    first.iff(tons=5).update(tons=6)
    same(refused(lambda: first.iff(tons__gt=6).update(tons=7)), {"[applied]": False, "tons": 6})
    same(refused(lambda: Call.objects(ship=0, number=2).if_exists().update(tons=1)), {"[applied]": False})

    def add_second_if(tons: int) -> None:
        with BatchQuery() as batch:
            first.batch(batch).iff(tons=tons).update(tons=0)
            Call.batch(batch).create(ship=0, number=2, tons=tons)

    refused(lambda: add_second_if(5))
    same([call.tons for call in Call.objects(ship=0)], [6])
    add_second_if(6)
    same([call.tons for call in Call.objects(ship=0)], [0, 6])


def indexes() -> None:
    for ship in range(1, 10):
        Call.create(ship=ship, number=1, port=f"port{ship % 3}", cargo={"salt", f"ore{ship % 4}"})
    same(ships(Call.objects(port="port1")), [1, 4, 7])
    same(ships(Call.objects(cargo__contains="ore2")), [2, 6])
    Call.objects(ship=4, number=1).update(port="port2")
    Call.objects(ship=8).delete()
    same(ships(Call.objects(port="port1")), [1, 7])
    same(ships(Call.objects(port="port2")), [2, 4, 5])


def counter() -> None:
    Visits.create(port="Kiel")
    for change in (5, 10, -3):
        visits = Visits.get(port="Kiel")
        visits.total += change
        visits.save()
    same(Visits.get(port="Kiel").total, 12)


def main(host: str, version: int) -> None:
    os.environ["CQLENG_ALLOW_SCHEMA_MANAGEMENT"] = "1"
    keyspace = f"cqlengine{version}"
    connection.setup([host], keyspace, consistency=ConsistencyLevel.QUORUM, protocol_version=version)
    management.create_keyspace_simple(keyspace, replication_factor=3)
    for model in (Call, Visits, Call, Visits):  # the second time, it must recognize its tables and indexes
        management.sync_table(model)
    conditions()
    indexes()
    counter()
    print("conditions, indexes and the counter are right")


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
