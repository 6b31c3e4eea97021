"""Adds a row with the Python driver, and prints the rows so far."""

# The driver has no type annotations.
# mypy: disable-error-code="import-not-found,import-untyped"
from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile


def main() -> None:
    quorum = ExecutionProfile(consistency_level=ConsistencyLevel.QUORUM)
    with Cluster(["127.0.0.1"], execution_profiles={EXEC_PROFILE_DEFAULT: quorum}) as cluster:
        session = cluster.connect("harbour")
        insert = session.prepare("INSERT INTO assists (tug, at, ship) VALUES (?, now(), ?)")
        session.execute(insert, ["Knot", "Alpina"])
        print([row.ship for row in session.execute("SELECT ship FROM assists WHERE tug = %s", ["Knot"])])


if __name__ == "__main__":
    main()
