package config

import (
	"cmp"
	"strings"
)

// setting is one thing that an operator can choose.
type setting struct {
	key   string // as in the file: lower case, dots between levels
	unset string // default as text
	kind  kind
	help  string            // one or more lines, without the default
	field func(*Config) any // a pointer to where the value goes
	// secret: it has no flag, since others on the machine may read command lines.
	secret bool
}

// flag is the setting's command-line name: dots and underscores become dashes.
func (s setting) flag() string {
	return strings.NewReplacer(".", "-", "_", "-").Replace(s.key)
}

// environment is the setting's environment variable.
func (s setting) environment() string {
	return "DUNLIN_" + strings.ToUpper(strings.ReplaceAll(s.key, ".", "_"))
}

// settings is the table of all settings, in the order of the example file.
func settings() []setting {
	groups := [][]setting{identitySettings(), listenSettings(), advertiseSettings(), internodeSettings(), clientSettings(), storageSettings(), limitSettings(), logSettings(), metricsSettings()}
	var all []setting
	for _, g := range groups {
		all = append(all, g...)
	}
	defaults := Default()
	for i := range all {
		all[i].unset = cmp.Or(all[i].unset, all[i].render(&defaults))
	}
	return all
}

func identitySettings() []setting {
	return []setting{
		{key: "cluster_name", kind: kindText, help: "Name of the cluster, set at bootstrap. It is only a label: a UUID identifies the cluster.",
			field: func(c *Config) any { return &c.Node.ClusterName }},
		{key: "data_dir", kind: kindText, help: "Directory for this node's data. Each node needs its own.",
			field: func(c *Config) any { return &c.Node.DataDir }},
		{key: "bootstrap", kind: kindBool, help: "Create a new cluster if data_dir is empty. Ignored once the node is a member.\nThe cluster requires a login, unless insecure is set.\nPass it once, by hand: in a service file it would create a second cluster if data_dir were lost.",
			field: func(c *Config) any { return &c.Node.Bootstrap }},
		{key: "join", kind: kindList, help: "Members to contact to join a cluster if data_dir is empty: host[:7481], separated by commas.\nIgnored once the node is a member.",
			field: func(c *Config) any { return &c.Node.Join }},
		{key: "join_token", kind: kindText, secret: true, help: "Token that lets this node join; \"dunlin node invite\" creates one.\nWith bootstrap, it becomes the cluster's first join token, valid for 24 hours.",
			field: func(c *Config) any { return &c.Node.JoinToken }},
		{key: "join_token_file", kind: kindText, help: "File that contains the join token. A member with this setting admits any node that presents the token,\nfor as long as it is in the file. Use it when all nodes share one configuration.",
			field: func(c *Config) any { return &c.Node.JoinTokenFile }},
		{key: "join_count", kind: kindInt, help: "Number of nodes, including this one, that join a cluster with data in one topology change.\nSet the same value on each. Needed for the first nodes of a new zone.",
			field: func(c *Config) any { return &c.Node.JoinCount }},
		{key: "replication_factor", kind: kindInt, help: "Number of replicas of each row in the built-in keyspace. Used only at bootstrap.",
			field: func(c *Config) any { return &c.Node.ReplicationFactor }},
		{key: "zone", kind: kindText, help: "Failure zone of this node, such as a rack or availability zone. Replicas are spread across zones.\nIf empty, a member keeps its zone, and a new node uses rack1 (z1 if the cluster has that zone).",
			field: func(c *Config) any { return &c.Node.Zone }},
		{key: "datacenter", kind: kindText, help: "Datacenter of this node.\nIf empty, a member keeps its datacenter, and a new node uses datacenter1 (dc1 if the cluster has that one).",
			field: func(c *Config) any { return &c.Node.Datacenter }},
	}
}

func listenSettings() []setting {
	return []setting{
		{key: "listen.host", kind: kindText, help: "Address on which all ports listen.",
			field: func(c *Config) any { return &c.Node.Listen.Host }},
		{key: "listen.http_port", kind: kindInt, help: "Port of the HTTP API.",
			field: func(c *Config) any { return &c.Node.Listen.HTTPPort }},
		{key: "listen.internode_port", kind: kindInt, help: "Port for requests from other nodes.",
			field: func(c *Config) any { return &c.Node.Listen.InternodePort }},
		{key: "listen.gossip_port", kind: kindInt, help: "Port for gossip, TCP and UDP.",
			field: func(c *Config) any { return &c.Node.Listen.GossipPort }},
		{key: "listen.admin_port", kind: kindInt, help: "Port for health checks, metrics and the admin API.",
			field: func(c *Config) any { return &c.Node.Listen.AdminPort }},
		{key: "listen.cql_port", kind: kindInt, help: "Port for CQL. Use the same on all nodes, because some drivers assume that.",
			field: func(c *Config) any { return &c.Node.Listen.CQLPort }},
	}
}

func advertiseSettings() []setting {
	return []setting{
		{key: "advertise.host", kind: kindText, help: "Address at which other nodes reach this node, and clients too unless advertise.client_host is set.\nIf empty, listen.host.",
			field: func(c *Config) any { return &c.Node.Advertise.Host }},
		{key: "advertise.client_host", kind: kindText, help: "Address at which HTTP and CQL clients reach this node, such as its public address behind NAT.\nDrivers are given it, and it is added to the node's certificate. If empty, advertise.host.",
			field: func(c *Config) any { return &c.Node.Advertise.ClientHost }},
		{key: "advertise.http_port", kind: kindInt, help: "Port on advertise.client_host that is mapped to listen.http_port. 0 means the same port.",
			field: func(c *Config) any { return &c.Node.Advertise.HTTPPort }},
		{key: "advertise.cql_port", kind: kindInt, help: "Port on advertise.client_host that is mapped to listen.cql_port. 0 means the same port.",
			field: func(c *Config) any { return &c.Node.Advertise.CQLPort }},
		{key: "advertise.admin_port", kind: kindInt, help: "Port on advertise.client_host that is mapped to listen.admin_port.\n0 means that operators use listen.admin_port on advertise.host.",
			field: func(c *Config) any { return &c.Node.Advertise.AdminPort }},
		{key: "advertise.internode_port", kind: kindInt, help: "Port on advertise.host that is mapped to listen.internode_port. 0 means the same port.",
			field: func(c *Config) any { return &c.Node.Advertise.InternodePort }},
		{key: "advertise.gossip_port", kind: kindInt, help: "Port on advertise.host that is mapped to listen.gossip_port, for TCP and UDP. 0 means the same port.",
			field: func(c *Config) any { return &c.Node.Advertise.GossipPort }},
	}
}

func internodeSettings() []setting {
	return []setting{
		{key: "internode.compression", kind: kindBool, help: "Compress the rows that this node sends to other nodes. A node reads compressed rows with either value.\nTurn it off on all nodes if an untrusted writer can also watch the sizes of packets between nodes.",
			field: func(c *Config) any { return &c.Node.InternodeCompression }},
	}
}

func clientSettings() []setting {
	return []setting{
		{key: "http.hosts", kind: kindList, help: "Host names that clients may use for this node, besides IP addresses, localhost, the advertised hosts and the\nmachine's name. Other names are refused, to prevent DNS rebinding.\nNames and IP addresses listed here are added to the node's certificate.",
			field: func(c *Config) any { return &c.Node.HTTPHosts }},
		{key: "console.data", kind: kindBool, help: "Serve the HTTP API and CQL on the admin port, for the web console. If false, that port refuses them to everyone,\nwhatever console.remote_data says. Backups and restores, which always need an administrator, still work.",
			field: func(c *Config) any { return &c.Node.ConsoleData }},
		{key: "console.remote_data", kind: kindBool, help: "While authentication is off, let other machines read and write data through the admin port, as the web console does.\nAnyone who can reach that port can then read, write and delete all data. With authentication on, this has no effect.",
			field: func(c *Config) any { return &c.Node.ConsoleRemoteData }},
		{key: "tls.cert_file", kind: kindText, help: "PEM file with the certificate chain to present to clients. It is reloaded when it changes.\nIf empty, the node issues and renews its own certificate from the cluster's CA (see \"dunlin ca\").",
			field: func(c *Config) any { return &c.Node.TLS.CertFile }},
		{key: "tls.key_file", kind: kindText, help: "PEM file with the private key for tls.cert_file.",
			field: func(c *Config) any { return &c.Node.TLS.KeyFile }},
		{key: "insecure", kind: kindBool, help: "Turn off TLS for clients, which exposes data and passwords on the network. At bootstrap, it also turns off\nauthentication: anyone who can reach a node can read, write and delete all data.\nUse it only for tests, or behind your own proxy. Traffic between nodes always uses TLS.",
			field: func(c *Config) any { return &c.Node.Insecure }},
	}
}

func storageSettings() []setting {
	return []setting{
		{key: "storage.durability", kind: kindText, help: "When a write reaches the disk. sync: before it is acknowledged (group commit).\nperiodic: within storage.sync_interval, so a machine crash can lose the most recent writes.",
			field: func(c *Config) any { return &c.Node.Storage.Durability }},
		{key: "storage.sync_interval", kind: kindDuration, help: "Time between syncs with periodic durability. A machine crash can lose the writes of this interval.",
			field: func(c *Config) any { return &c.Node.Storage.SyncInterval }},
		{key: "storage.committers", kind: kindInt, help: "Number of goroutines that commit writes. 0 means one for every four cores.",
			field: func(c *Config) any { return &c.Node.Storage.Committers }},
		{key: "storage.disk_reserve", kind: kindDisk, help: "Disk space reserved for compactions. While less is free, writes are refused.\nDeletes continue down to half of it, or half of the minimum below if that is less.\n0 means 10% of the stored data, at most 5% of the volume, but never less than 256MiB.\nThat minimum follows memory.budget up to 4GiB, as far as 5% of the free space allows.\nA fixed size, or a percentage of the volume, must be at least 16MiB. Below 256MiB, a compaction may not fit.\nIt limits memtables to 1/16 of it, though not below 16MiB.",
			field: func(c *Config) any { return &c.Node.Storage.DiskReserve }},
		{key: "memory.budget", kind: kindMemory, unset: autoBudget, help: "Memory for the block cache, memtables, requests in flight and the Go heap: a size of at least 64MiB, or a\npercentage, such as 25%, of the machine's memory or the cgroup's limit, whichever is less.\nauto is 1/16 of that memory, from 160MiB to 2GiB. The budget is not a hard limit.\nHTTP and CQL each get 1/8 of it for requests and responses, and one connection for every 64KiB.\nThe heap's share is used as GOMEMLIMIT unless that variable is set, and is raised while the heap nearly fills it.",
			field: func(c *Config) any { return &c.Node.Storage.MemoryBudget }},
	}
}

func limitSettings() []setting {
	return []setting{
		{key: "hints.enabled", kind: kindBool, help: "Store the writes that a replica misses, and replay them when it returns (hinted handoff).\nTurn it off only for testing: w=any and sloppy quorums need it.",
			field: func(c *Config) any { return &c.Node.Hints.Enabled }},
		{key: "hints.max_age", kind: kindDuration, help: "Age at which hints are dropped; anti-entropy then delivers their data.\nHints that counted toward a write's consistency level (any, sloppy) are kept.",
			field: func(c *Config) any { return &c.Node.Hints.MaxAge }},
		{key: "hints.target_bytes", kind: kindDisk, help: "Maximum size of the hints stored for one node, in bytes or as a percentage of the volume.\nAbove it, the oldest are dropped.",
			field: func(c *Config) any { return &c.Node.Hints.TargetBytes }},
		{key: "hints.total_bytes", kind: kindDisk, help: "Maximum size of the hints stored for all nodes together, in bytes or as a percentage of the volume.",
			field: func(c *Config) any { return &c.Node.Hints.TotalBytes }},
		{key: "hints.replay_rate", kind: kindRate, help: "Maximum bytes per second of hints that this node replays, to all nodes together.",
			field: func(c *Config) any { return &c.Node.Hints.ReplayRate }},
		{key: "query.cpu_percent", kind: kindPercent, help: "Maximum CPU use of searches and counts on this node's replica, in percent of all cores. 0 means the default.\nWhile writes wait, queries get a quarter of that.",
			field: func(c *Config) any { return &c.Node.QueryCPUPercent }},
		{key: "query.max_series", kind: kindInt, help: "Maximum number of series in the result of a metric query that this node receives.\nThe limits on a query's memory and points apply at any value.",
			field: func(c *Config) any { return &c.Node.QueryMaxSeries }},
		{key: "antientropy.enabled", kind: kindBool, help: "Compare and repair replicas in the background.\nTurn it off only for testing: topology changes need it.",
			field: func(c *Config) any { return &c.Node.AntiEntropy.Enabled }},
		{key: "antientropy.cpu_percent", kind: kindPercent, help: "Maximum CPU use of background repair, in percent of one core. 0 means 3 for every two cores.\nPriority repair may use up to 25.",
			field: func(c *Config) any { return &c.Node.AntiEntropy.CPUPercent }},
		{key: "antientropy.purge_lag", kind: kindDuration, help: "Maximum time for a write to reach a replica. A later write is refused there, and anti-entropy delivers it.\nTombstones and expired data are kept for more than twice this time.",
			field: func(c *Config) any { return &c.Node.AntiEntropy.PurgeLag }},
		{key: "antientropy.purge_pace", kind: kindDuration, help: "Minimum time between two runs of tombstone GC on a range.\nEach run reads the parts of the range that have tombstones or TTLs. Large parts are read less often.",
			field: func(c *Config) any { return &c.Node.AntiEntropy.PurgePace }},
		{key: "antientropy.scrub_pass", kind: kindDuration, help: "Time that the background scrub takes to read all data once, to detect corruption.",
			field: func(c *Config) any { return &c.Node.AntiEntropy.ScrubPass }},
		{key: "rebalance.bytes_per_second", kind: kindRate, help: "Maximum rate at which this node receives data in a topology change. It is lowered automatically under load.",
			field: func(c *Config) any { return &c.Node.Rebalance.BytesPerSecond }},
		{key: "rebalance.give_up", kind: kindDuration, help: "How long a joining node may be unreachable before its join is aborted.",
			field: func(c *Config) any { return &c.Node.Rebalance.GiveUp }},
		{key: "rebalance.latency_percent", kind: kindPercent, help: "Target for p99 request latency during rebalancing and backups, in percent of its baseline.\nThey slow down to meet it. 0 turns this throttle off.",
			field: func(c *Config) any { return &c.Node.Rebalance.LatencyPercent }},
		{key: "clock.max_skew", kind: kindDuration, help: "How far another clock may be ahead of this node's. Writes with later timestamps are refused,\nand the time of a peer that is further ahead is ignored.",
			field: func(c *Config) any { return &c.Node.Clock.MaxSkew }},
		{key: "clock.trust", kind: kindBool, help: "Take any time that most machines have at once, also for deletion. It is for development clusters on a laptop\nthat sleeps. With it, a wrong time server can delete all data that has a retention period.",
			field: func(c *Config) any { return &c.Node.Clock.Trust }},
		{key: "tables.undo_window", kind: kindDuration, help: "How long a DROP or TRUNCATE through this node can be undone with dunlin table undrop. The rows stay on\ndisk meanwhile, unless a disk is full. 0 turns undo off.",
			field: func(c *Config) any { return &c.Node.UndoWindow }},
		{key: "events.window", kind: kindDuration, help: "Width of the time windows of dunlin.events: whole hours from 1h to 7d. Used only at bootstrap, where 0s means 7d.\nRetention drops whole windows, and its period can span 1 to 4,095 of them: 170 days with 1h, or 11 years with 1d.\nA member uses its cluster's width, and warns if this setting names another.",
			field: func(c *Config) any { return &c.Node.EventsWindow }},
		{key: "events.max_future", kind: kindDuration, help: "How far in the future an event's time may be.",
			field: func(c *Config) any { return &c.Node.Limits.EventsMaxFuture }},
		{key: "limits.event_bytes", kind: kindBytes, help: "Maximum size of an event.",
			field: func(c *Config) any { return &c.Node.Limits.EventBytes }},
		{key: "limits.value_bytes", kind: kindBytes, help: "Maximum size of a value in the key-value API.",
			field: func(c *Config) any { return &c.Node.Limits.ValueBytes }},
		{key: "limits.key_bytes", kind: kindBytes, help: "Maximum length of a stream name, bucket name or key.",
			field: func(c *Config) any { return &c.Node.Limits.KeyBytes }},
		{key: "limits.cql_row_bytes", kind: kindBytes, help: "Maximum size of a CQL row, statement or batch, up to 32MiB. Keys and encoding may add 64KiB.\nNodes may use different values. During an upgrade from 0.2, that release's lower limits apply.",
			field: func(c *Config) any { return &c.Node.Limits.CQLRowBytes }},
		{key: "timeouts.write", kind: kindDuration, help: "Timeout of an HTTP write that has no timeout= parameter.",
			field: func(c *Config) any { return &c.Node.Timeouts.Write }},
		{key: "timeouts.read", kind: kindDuration, help: "Timeout of an HTTP read that has no timeout= parameter.",
			field: func(c *Config) any { return &c.Node.Timeouts.Read }},
		{key: "timeouts.cql", kind: kindDuration, help: "How long a CQL statement waits for each round of requests to replicas. Keep it below the drivers' timeout\n(2s in Java), so that clients learn which write failed.",
			field: func(c *Config) any { return &c.Node.Timeouts.CQL }},
		{key: "timeouts.cql_statement", kind: kindDuration, help: "Timeout of a whole CQL statement, such as a count or a schema change.\n0s means 90% of the default timeout of the client's driver.",
			field: func(c *Config) any { return &c.Node.Timeouts.CQLStatement }},
		{key: "shutdown.delay", kind: kindDuration, help: "How long a stopping node keeps serving after /readyz has turned 503, so that load balancers can move away.\nSet it above the time that yours needs to notice, such as 10s. A second SIGTERM or SIGINT skips it.",
			field: func(c *Config) any { return &c.Node.ShutdownDelay }},
		{key: "stop_timeout", kind: kindDuration, help: "How long a graceful stop waits for requests in flight, after shutdown.delay.\nA node that has not stopped 30s later exits with an error.",
			field: func(c *Config) any { return &c.Node.StopTimeout }},
	}
}

func logSettings() []setting {
	return []setting{
		{key: "log.level", kind: kindText, help: "Lowest level to log: debug, info, warn or error. SIGHUP reloads it from the file.",
			field: func(c *Config) any { return &c.Log.Level }},
		{key: "log.format", kind: kindText, help: "Format of log lines: text or json.",
			field: func(c *Config) any { return &c.Log.Format }},
		{key: "log.audit_file", kind: kindText, help: "File for the audit log: failed logins, denied requests, deletes of streams, and changes to users,\nschema and topology.\nIf empty, these go to the main log, regardless of log.level.",
			field: func(c *Config) any { return &c.Log.AuditFile }},
		{key: "log.slow_request", kind: kindDuration, help: "Log each request that takes longer, with the times of its replicas. Tails and queries are not slow.\n0s logs only the requests that fail for lack of replicas.",
			field: func(c *Config) any { return &c.Node.SlowRequest }},
	}
}

func metricsSettings() []setting {
	return []setting{
		{key: "metrics.max_tables", kind: kindInt, help: "How many tables get their own series in metrics, oldest first. The rest are summed under \"(other)\".\nUse the same value on all nodes.",
			field: func(c *Config) any { return &c.Node.MetricsMaxTables }},
		{key: "metrics.public", kind: kindBool, help: "Serve /metrics without a login, even if authentication is on. Anyone who can reach the admin port can then see\nthe names of users, tables and consumer groups, and the addresses of members. Use the same value on all nodes.",
			field: func(c *Config) any { return &c.Node.MetricsPublic }},
	}
}
