# All of Dunlin's settings, with their defaults. Pass a file like this one with
# dunlin serve --config FILE. Flags override environment variables, which override the file.
# This file is generated from the code: go test ./config -run TestExample -update

# Name of the cluster, set at bootstrap. It is only a label: a UUID identifies the cluster.
# --cluster-name, DUNLIN_CLUSTER_NAME
cluster_name: "dunlin"

# Directory for this node's data. Each node needs its own.
# --data-dir, DUNLIN_DATA_DIR
data_dir: "./dunlin-data"

# Create a new cluster if data_dir is empty. Ignored once the node is a member.
# The cluster requires a login, unless insecure is set.
# Pass it once, by hand: in a service file it would create a second cluster if data_dir were lost.
# --bootstrap, DUNLIN_BOOTSTRAP
bootstrap: false

# Members to contact to join a cluster if data_dir is empty: host[:7481], separated by commas.
# Ignored once the node is a member.
# --join, DUNLIN_JOIN
join: []

# Token that lets this node join; "dunlin node invite" creates one.
# With bootstrap, it becomes the cluster's first join token, valid for 24 hours.
# DUNLIN_JOIN_TOKEN; there is no flag
join_token: ""

# File that contains the join token. A member with this setting admits any node that presents the token,
# for as long as it is in the file. Use it when all nodes share one configuration.
# --join-token-file, DUNLIN_JOIN_TOKEN_FILE
join_token_file: ""

# Number of nodes, including this one, that join a cluster with data in one topology change.
# Set the same value on each. Needed for the first nodes of a new zone.
# --join-count, DUNLIN_JOIN_COUNT
join_count: 1

# Number of replicas of each row in the built-in keyspace. Used only at bootstrap.
# --replication-factor, DUNLIN_REPLICATION_FACTOR
replication_factor: 3

# Failure zone of this node, such as a rack or availability zone. Replicas are spread across zones.
# If empty, a member keeps its zone, and a new node uses rack1 (z1 if the cluster has that zone).
# --zone, DUNLIN_ZONE
zone: ""

# Datacenter of this node.
# If empty, a member keeps its datacenter, and a new node uses datacenter1 (dc1 if the cluster has that one).
# --datacenter, DUNLIN_DATACENTER
datacenter: ""

listen:
  # Address on which all ports listen.
  # --listen-host, DUNLIN_LISTEN_HOST
  host: "127.0.0.1"

  # Port of the HTTP API.
  # --listen-http-port, DUNLIN_LISTEN_HTTP_PORT
  http_port: 7480

  # Port for requests from other nodes.
  # --listen-internode-port, DUNLIN_LISTEN_INTERNODE_PORT
  internode_port: 7481

  # Port for gossip, TCP and UDP.
  # --listen-gossip-port, DUNLIN_LISTEN_GOSSIP_PORT
  gossip_port: 7482

  # Port for health checks, metrics and the admin API.
  # --listen-admin-port, DUNLIN_LISTEN_ADMIN_PORT
  admin_port: 7483

  # Port for CQL. Use the same on all nodes, because some drivers assume that.
  # --listen-cql-port, DUNLIN_LISTEN_CQL_PORT
  cql_port: 9042

advertise:
  # Address at which other nodes reach this node, and clients too unless advertise.client_host is set.
  # If empty, listen.host.
  # --advertise-host, DUNLIN_ADVERTISE_HOST
  host: ""

  # Address at which HTTP and CQL clients reach this node, such as its public address behind NAT.
  # Drivers are given it, and it is added to the node's certificate. If empty, advertise.host.
  # --advertise-client-host, DUNLIN_ADVERTISE_CLIENT_HOST
  client_host: ""

  # Port on advertise.client_host that is mapped to listen.http_port. 0 means the same port.
  # --advertise-http-port, DUNLIN_ADVERTISE_HTTP_PORT
  http_port: 0

  # Port on advertise.client_host that is mapped to listen.cql_port. 0 means the same port.
  # --advertise-cql-port, DUNLIN_ADVERTISE_CQL_PORT
  cql_port: 0

  # Port on advertise.client_host that is mapped to listen.admin_port.
  # 0 means that operators use listen.admin_port on advertise.host.
  # --advertise-admin-port, DUNLIN_ADVERTISE_ADMIN_PORT
  admin_port: 0

  # Port on advertise.host that is mapped to listen.internode_port. 0 means the same port.
  # --advertise-internode-port, DUNLIN_ADVERTISE_INTERNODE_PORT
  internode_port: 0

  # Port on advertise.host that is mapped to listen.gossip_port, for TCP and UDP. 0 means the same port.
  # --advertise-gossip-port, DUNLIN_ADVERTISE_GOSSIP_PORT
  gossip_port: 0

internode:
  # Compress the rows that this node sends to other nodes. A node reads compressed rows with either value.
  # Turn it off on all nodes if an untrusted writer can also watch the sizes of packets between nodes.
  # --internode-compression, DUNLIN_INTERNODE_COMPRESSION
  compression: true

http:
  # Host names that clients may use for this node, besides IP addresses, localhost, the advertised hosts and the
  # machine's name. Other names are refused, to prevent DNS rebinding.
  # Names and IP addresses listed here are added to the node's certificate.
  # --http-hosts, DUNLIN_HTTP_HOSTS
  hosts: []

console:
  # Serve the HTTP API and CQL on the admin port, for the web console. If false, that port refuses them to everyone,
  # whatever console.remote_data says. Backups and restores, which always need an administrator, still work.
  # --console-data, DUNLIN_CONSOLE_DATA
  data: true

  # While authentication is off, let other machines read and write data through the admin port, as the web console does.
  # Anyone who can reach that port can then read, write and delete all data. With authentication on, this has no effect.
  # --console-remote-data, DUNLIN_CONSOLE_REMOTE_DATA
  remote_data: false

tls:
  # PEM file with the certificate chain to present to clients. It is reloaded when it changes.
  # If empty, the node issues and renews its own certificate from the cluster's CA (see "dunlin ca").
  # --tls-cert-file, DUNLIN_TLS_CERT_FILE
  cert_file: ""

  # PEM file with the private key for tls.cert_file.
  # --tls-key-file, DUNLIN_TLS_KEY_FILE
  key_file: ""

# Turn off TLS for clients, which exposes data and passwords on the network. At bootstrap, it also turns off
# authentication: anyone who can reach a node can read, write and delete all data.
# Use it only for tests, or behind your own proxy. Traffic between nodes always uses TLS.
# --insecure, DUNLIN_INSECURE
insecure: false

storage:
  # When a write reaches the disk. sync: before it is acknowledged (group commit).
  # periodic: within storage.sync_interval, so a machine crash can lose the most recent writes.
  # --storage-durability, DUNLIN_STORAGE_DURABILITY
  durability: "sync"

  # Time between syncs with periodic durability. A machine crash can lose the writes of this interval.
  # --storage-sync-interval, DUNLIN_STORAGE_SYNC_INTERVAL
  sync_interval: 5ms

  # Number of goroutines that commit writes. 0 means one for every four cores.
  # --storage-committers, DUNLIN_STORAGE_COMMITTERS
  committers: 0

  # Disk space reserved for compactions. While less is free, writes are refused.
  # Deletes continue down to half of it, or half of the minimum below if that is less.
  # 0 means 10% of the stored data, at most 5% of the volume, but never less than 256MiB.
  # That minimum follows memory.budget up to 4GiB, as far as 5% of the free space allows.
  # A fixed size, or a percentage of the volume, must be at least 16MiB. Below 256MiB, a compaction may not fit.
  # It limits memtables to 1/16 of it, though not below 16MiB.
  # --storage-disk-reserve, DUNLIN_STORAGE_DISK_RESERVE
  disk_reserve: 0

memory:
  # Memory for the block cache, memtables, requests in flight and the Go heap: a size of at least 64MiB, or a
  # percentage, such as 25%, of the machine's memory or the cgroup's limit, whichever is less.
  # auto is 1/16 of that memory, from 160MiB to 2GiB. The budget is not a hard limit.
  # HTTP and CQL each get 1/8 of it for requests and responses, and one connection for every 64KiB.
  # The heap's share is used as GOMEMLIMIT unless that variable is set, and is raised while the heap nearly fills it.
  # --memory-budget, DUNLIN_MEMORY_BUDGET
  budget: auto

hints:
  # Store the writes that a replica misses, and replay them when it returns (hinted handoff).
  # Turn it off only for testing: w=any and sloppy quorums need it.
  # --hints-enabled, DUNLIN_HINTS_ENABLED
  enabled: true

  # Age at which hints are dropped; anti-entropy then delivers their data.
  # Hints that counted toward a write's consistency level (any, sloppy) are kept.
  # --hints-max-age, DUNLIN_HINTS_MAX_AGE
  max_age: 3h

  # Maximum size of the hints stored for one node, in bytes or as a percentage of the volume.
  # Above it, the oldest are dropped.
  # --hints-target-bytes, DUNLIN_HINTS_TARGET_BYTES
  target_bytes: 2GiB

  # Maximum size of the hints stored for all nodes together, in bytes or as a percentage of the volume.
  # --hints-total-bytes, DUNLIN_HINTS_TOTAL_BYTES
  total_bytes: 8GiB

  # Maximum bytes per second of hints that this node replays, to all nodes together.
  # --hints-replay-rate, DUNLIN_HINTS_REPLAY_RATE
  replay_rate: 16MiB

query:
  # Maximum CPU use of searches and counts on this node's replica, in percent of all cores. 0 means the default.
  # While writes wait, queries get a quarter of that.
  # --query-cpu-percent, DUNLIN_QUERY_CPU_PERCENT
  cpu_percent: 25

  # Maximum number of series in the result of a metric query that this node receives.
  # The limits on a query's memory and points apply at any value.
  # --query-max-series, DUNLIN_QUERY_MAX_SERIES
  max_series: 10000

antientropy:
  # Compare and repair replicas in the background.
  # Turn it off only for testing: topology changes need it.
  # --antientropy-enabled, DUNLIN_ANTIENTROPY_ENABLED
  enabled: true

  # Maximum CPU use of background repair, in percent of one core. 0 means 3 for every two cores.
  # Priority repair may use up to 25.
  # --antientropy-cpu-percent, DUNLIN_ANTIENTROPY_CPU_PERCENT
  cpu_percent: 0

  # Maximum time for a write to reach a replica. A later write is refused there, and anti-entropy delivers it.
  # Tombstones and expired data are kept for more than twice this time.
  # --antientropy-purge-lag, DUNLIN_ANTIENTROPY_PURGE_LAG
  purge_lag: 5m

  # Minimum time between two runs of tombstone GC on a range.
  # Each run reads the parts of the range that have tombstones or TTLs. Large parts are read less often.
  # --antientropy-purge-pace, DUNLIN_ANTIENTROPY_PURGE_PACE
  purge_pace: 10m

  # Time that the background scrub takes to read all data once, to detect corruption.
  # --antientropy-scrub-pass, DUNLIN_ANTIENTROPY_SCRUB_PASS
  scrub_pass: 7d

rebalance:
  # Maximum rate at which this node receives data in a topology change. It is lowered automatically under load.
  # --rebalance-bytes-per-second, DUNLIN_REBALANCE_BYTES_PER_SECOND
  bytes_per_second: 64MiB

  # How long a joining node may be unreachable before its join is aborted.
  # --rebalance-give-up, DUNLIN_REBALANCE_GIVE_UP
  give_up: 10m

  # Target for p99 request latency during rebalancing and backups, in percent of its baseline.
  # They slow down to meet it. 0 turns this throttle off.
  # --rebalance-latency-percent, DUNLIN_REBALANCE_LATENCY_PERCENT
  latency_percent: 200

clock:
  # How far another clock may be ahead of this node's. Writes with later timestamps are refused,
  # and the time of a peer that is further ahead is ignored.
  # --clock-max-skew, DUNLIN_CLOCK_MAX_SKEW
  max_skew: 5s

  # Take any time that most machines have at once, also for deletion. It is for development clusters on a laptop
  # that sleeps. With it, a wrong time server can delete all data that has a retention period.
  # --clock-trust, DUNLIN_CLOCK_TRUST
  trust: false

tables:
  # How long a DROP or TRUNCATE through this node can be undone with dunlin table undrop. The rows stay on
  # disk meanwhile, unless a disk is full. 0 turns undo off.
  # --tables-undo-window, DUNLIN_TABLES_UNDO_WINDOW
  undo_window: 1d

events:
  # Width of the time windows of dunlin.events: whole hours from 1h to 7d. Used only at bootstrap, where 0s means 7d.
  # Retention drops whole windows, and its period can span 1 to 4,095 of them: 170 days with 1h, or 11 years with 1d.
  # A member uses its cluster's width, and warns if this setting names another.
  # --events-window, DUNLIN_EVENTS_WINDOW
  window: 0s

  # How far in the future an event's time may be.
  # --events-max-future, DUNLIN_EVENTS_MAX_FUTURE
  max_future: 1h

limits:
  # Maximum size of an event.
  # --limits-event-bytes, DUNLIN_LIMITS_EVENT_BYTES
  event_bytes: 1MiB

  # Maximum size of a value in the key-value API.
  # --limits-value-bytes, DUNLIN_LIMITS_VALUE_BYTES
  value_bytes: 1MiB

  # Maximum length of a stream name, bucket name or key.
  # --limits-key-bytes, DUNLIN_LIMITS_KEY_BYTES
  key_bytes: 1KiB

  # Maximum size of a CQL row, statement or batch, up to 32MiB. Keys and encoding may add 64KiB.
  # Nodes may use different values. During an upgrade from 0.2, that release's lower limits apply.
  # --limits-cql-row-bytes, DUNLIN_LIMITS_CQL_ROW_BYTES
  cql_row_bytes: 16MiB

timeouts:
  # Timeout of an HTTP write that has no timeout= parameter.
  # --timeouts-write, DUNLIN_TIMEOUTS_WRITE
  write: 5s

  # Timeout of an HTTP read that has no timeout= parameter.
  # --timeouts-read, DUNLIN_TIMEOUTS_READ
  read: 10s

  # How long a CQL statement waits for each round of requests to replicas. Keep it below the drivers' timeout
  # (2s in Java), so that clients learn which write failed.
  # --timeouts-cql, DUNLIN_TIMEOUTS_CQL
  cql: 1.8s

  # Timeout of a whole CQL statement, such as a count or a schema change.
  # 0s means 90% of the default timeout of the client's driver.
  # --timeouts-cql-statement, DUNLIN_TIMEOUTS_CQL_STATEMENT
  cql_statement: 0s

shutdown:
  # How long a stopping node keeps serving after /readyz has turned 503, so that load balancers can move away.
  # Set it above the time that yours needs to notice, such as 10s. A second SIGTERM or SIGINT skips it.
  # --shutdown-delay, DUNLIN_SHUTDOWN_DELAY
  delay: 0s

# How long a graceful stop waits for requests in flight, after shutdown.delay.
# A node that has not stopped 30s later exits with an error.
# --stop-timeout, DUNLIN_STOP_TIMEOUT
stop_timeout: 15s

log:
  # Lowest level to log: debug, info, warn or error. SIGHUP reloads it from the file.
  # --log-level, DUNLIN_LOG_LEVEL
  level: "info"

  # Format of log lines: text or json.
  # --log-format, DUNLIN_LOG_FORMAT
  format: "text"

  # File for the audit log: failed logins, denied requests, deletes of streams, and changes to users,
  # schema and topology.
  # If empty, these go to the main log, regardless of log.level.
  # --log-audit-file, DUNLIN_LOG_AUDIT_FILE
  audit_file: ""

  # Log each request that takes longer, with the times of its replicas. Tails and queries are not slow.
  # 0s logs only the requests that fail for lack of replicas.
  # --log-slow-request, DUNLIN_LOG_SLOW_REQUEST
  slow_request: 1s

metrics:
  # How many tables get their own series in metrics, oldest first. The rest are summed under "(other)".
  # Use the same value on all nodes.
  # --metrics-max-tables, DUNLIN_METRICS_MAX_TABLES
  max_tables: 50

  # Serve /metrics without a login, even if authentication is on. Anyone who can reach the admin port can then see
  # the names of users, tables and consumer groups, and the addresses of members. Use the same value on all nodes.
  # --metrics-public, DUNLIN_METRICS_PUBLIC
  public: false
