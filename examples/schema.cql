CREATE KEYSPACE IF NOT EXISTS harbour WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3};
CREATE TABLE IF NOT EXISTS harbour.assists (tug text, at timeuuid, ship text, PRIMARY KEY (tug, at));
