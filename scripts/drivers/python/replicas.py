"""Prints which nodes the Python driver takes for replicas: see ../README.md."""
import sys

from cassandra.cluster import Cluster

hosts, keyspaces, keys = (arg.split() for arg in sys.argv[1:])
for host in hosts:
    with Cluster([host]) as cluster:
        cluster.connect(wait_for_all_pools=True)
        for keyspace in keyspaces:
            for key in keys:
                print(*(node.address for node in cluster.metadata.get_replicas(keyspace, key.encode())))
