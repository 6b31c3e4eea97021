# Dunlin's settings, each with its default. A file like this one is given with
# dunlin serve --config FILE. Precedence: flags, then environment, then file.
# This text is generated from the code: go test ./config -run TestExample -update

# Name of the cluster, given at bootstrap. A label: the cluster's UUID is its identity.
# --cluster-name, DUNLIN_CLUSTER_NAME
cluster_name: "dunlin"

# Directory of the stores. One node, one directory.
# --data-dir, DUNLIN_DATA_DIR
data_dir: "./dunlin-data"

# Found a new cluster when data_dir is empty. Ignored by a node that is a member already.
# Give it once, by hand: if data_dir is lost, the node would found a second cluster.
# --bootstrap, DUNLIN_BOOTSTRAP
bootstrap: false

# Members to ask for membership when data_dir is empty: host[:7481], comma separated.
# Ignored by a node that is a member already.
# --join, DUNLIN_JOIN
join: []

# Token of an invitation, for a node that joins: "dunlin node invite" makes it.
# Where a cluster is founded it becomes the first invitation, good for 24 hours.
# DUNLIN_JOIN_TOKEN; there is no flag
join_token: ""

# File that has the token. Members that are given it too let in who knows the token, for as long as it is there:
# for clusters whose nodes are all started alike.
# --join-token-file, DUNLIN_JOIN_TOKEN_FILE
join_token_file: ""

# How many nodes join a loaded cluster in one step, this one included: give all of them the same.
# Needed for the first nodes of a new zone.
# --join-count, DUNLIN_JOIN_COUNT
join_count: 1

# Replicas of every row of the built-in keyspace. Read at bootstrap only.
# --replication-factor, DUNLIN_REPLICATION_FACTOR
replication_factor: 3

# Failure zone of this node (rack, availability zone). Replicas go to distinct zones first.
# Empty: the one that it is a member in, rack1 for a new node (z1 in a cluster that has that).
# --zone, DUNLIN_ZONE
zone: ""

# Datacenter of this node. Empty: the one that it is a member in, datacenter1 for a new node (dc1 in a cluster that has that).
# --datacenter, DUNLIN_DATACENTER
datacenter: ""

listen:
  # Address that all ports listen on. A cluster that is founded on another than loopback is protected:
  # clients need TLS and a login.
  # --listen-host, DUNLIN_LISTEN_HOST
  host: "127.0.0.1"

  # Port of the HTTP API.
  # --listen-http-port, DUNLIN_LISTEN_HTTP_PORT
  http_port: 7480

  # Port for other nodes.
  # --listen-internode-port, DUNLIN_LISTEN_INTERNODE_PORT
  internode_port: 7481

  # Port of the gossip, TCP and UDP.
  # --listen-gossip-port, DUNLIN_LISTEN_GOSSIP_PORT
  gossip_port: 7482

  # Port for health, metrics and operations.
  # --listen-admin-port, DUNLIN_LISTEN_ADMIN_PORT
  admin_port: 7483

  # Port for Cassandra's drivers. Give all nodes the same: some drivers know only one.
  # --listen-cql-port, DUNLIN_LISTEN_CQL_PORT
  cql_port: 9042

advertise:
  # Address at which others reach this node. Empty: listen.host.
  # --advertise-host, DUNLIN_ADVERTISE_HOST
  host: ""

http:
  # Names by which clients may call this node, beside addresses, localhost, advertise.host and
  # the machine's own name. Others are refused, so that no web page can pass for one of the node's.
  # They are in its certificate; name further addresses for that too.
  # --http-hosts, DUNLIN_HTTP_HOSTS
  hosts: []

tls:
  # Certificate for clients, with its chain, in PEM. It is read again when it changes.
  # Empty: the node makes and renews one, signed by the cluster's authority (dunlin ca).
  # --tls-cert-file, DUNLIN_TLS_CERT_FILE
  cert_file: ""

  # Its key.
  # --tls-key-file, DUNLIN_TLS_KEY_FILE
  key_file: ""

# Gives up TLS for clients: whoever sees the network sees data and secrets. A cluster that is founded with it
# also gives up logins: whoever reaches a node can read, write and delete all data.
# It is for nodes behind a proxy of your own. Between nodes there always is TLS.
# --insecure, DUNLIN_INSECURE
insecure: false

storage:
  # sync: an acknowledged write is on disk (group commit). periodic: it is on disk within
  # storage.sync_interval, and a crash of the machine may lose that much.
  # --storage-durability, DUNLIN_STORAGE_DURABILITY
  durability: "sync"

  # For periodic durability: the most that a crash can lose.
  # --storage-sync-interval, DUNLIN_STORAGE_SYNC_INTERVAL
  sync_interval: 5ms

  # Goroutines that commit writes. 0: one per four cores.
  # --storage-committers, DUNLIN_STORAGE_COMMITTERS
  committers: 0

  # Free space that is kept for compactions: while less is free, writes are refused and deletions go on.
  # 0: a tenth of what is stored, at least 256MiB and at most the larger of that and 5% of the volume.
  # Any other size (16MiB or more) is fixed. Below 256MiB a compaction may not fit.
  # --storage-disk-reserve, DUNLIN_STORAGE_DISK_RESERVE
  disk_reserve: 0

memory:
  # Memory of the node: bytes (64MiB or more), or a share such as 25% of the machine's memory or the cgroup's limit,
  # whichever is less. Memtables, block cache, frames, admission and the Go heap share it.
  # The heap's part is its GOMEMLIMIT, unless that is set, or nearly all of it is in use, as with a thousand connections.
  # An eighth of the budget is for bodies and
  # answers of HTTP requests on their way, another for those of CQL. It bounds the connections of each: one for each 64 KiB.
  # --memory-budget, DUNLIN_MEMORY_BUDGET
  budget: 160MiB

hints:
  # Keep what replicas missed, and replay it when they are back. Off only to find out what
  # depends on it: w=any and sloppy writes do.
  # --hints-enabled, DUNLIN_HINTS_ENABLED
  enabled: true

  # Older hints are dropped, except those that made an acknowledgement true (any, sloppy);
  # anti-entropy carries what they held.
  # --hints-max-age, DUNLIN_HINTS_MAX_AGE
  max_age: 3h

  # Most that is kept for one node; over it the oldest are dropped.
  # --hints-target-bytes, DUNLIN_HINTS_TARGET_BYTES
  target_bytes: 2GiB

  # Most that is kept for all nodes.
  # --hints-total-bytes, DUNLIN_HINTS_TOTAL_BYTES
  total_bytes: 8GiB

  # Bytes a second that are replayed to all nodes that are back.
  # --hints-replay-rate, DUNLIN_HINTS_REPLAY_RATE
  replay_rate: 16MiB

antientropy:
  # Keep replicas equal in the background. Off only to find out what depends on it: nodes that join do.
  # --antientropy-enabled, DUNLIN_ANTIENTROPY_ENABLED
  enabled: true

  # Percent of one core that it takes at most; up to 25 while something is urgent.
  # --antientropy-cpu-percent, DUNLIN_ANTIENTROPY_CPU_PERCENT
  cpu_percent: 3

  # How long a write may take to reach a replica; later ones are refused there, and repair
  # carries them. Deletions and expired data go after more than twice that.
  # --antientropy-purge-lag, DUNLIN_ANTIENTROPY_PURGE_LAG
  purge_lag: 5m

  # Least time between two purges of a range: each reads what it has of tables with
  # deletions or times to live.
  # --antientropy-purge-pace, DUNLIN_ANTIENTROPY_PURGE_PACE
  purge_pace: 10m

  # How long reading everything once takes, in the background, to find data that rots.
  # --antientropy-scrub-pass, DUNLIN_ANTIENTROPY_SCRUB_PASS
  scrub_pass: 168h

rebalance:
  # Most that a node which takes ranges over is filled with. On busy machines it is less by itself.
  # --rebalance-bytes-per-second, DUNLIN_REBALANCE_BYTES_PER_SECOND
  bytes_per_second: 64MiB

  # After a node that joins has not answered for so long, its joining is aborted.
  # --rebalance-give-up, DUNLIN_REBALANCE_GIVE_UP
  give_up: 10m

  # How long the p99 of requests may be while data moves, in percent of what is
  # usual: the move is as slow as that needs. 0: however long.
  # --rebalance-latency-percent, DUNLIN_REBALANCE_LATENCY_PERCENT
  latency_percent: 200

clock:
  # How far a clock may be ahead of this node's: writes stamped beyond it are refused,
  # and peers beyond it are not believed.
  # --clock-max-skew, DUNLIN_CLOCK_MAX_SKEW
  max_skew: 5s

events:
  # How far ahead an event's own time may lie.
  # --events-max-future, DUNLIN_EVENTS_MAX_FUTURE
  max_future: 1h

limits:
  # Largest event.
  # --limits-event-bytes, DUNLIN_LIMITS_EVENT_BYTES
  event_bytes: 1MiB

  # Largest value of a key.
  # --limits-value-bytes, DUNLIN_LIMITS_VALUE_BYTES
  value_bytes: 1MiB

  # Longest stream name, bucket or key.
  # --limits-key-bytes, DUNLIN_LIMITS_KEY_BYTES
  key_bytes: 1KiB

  # Largest row, statement or batch that this node takes over CQL, up to 32MiB; 64KiB more are allowed for keys
  # and encoding. Nodes may differ in it. During an upgrade from 0.2 that release's lower limits hold.
  # --limits-cql-row-bytes, DUNLIN_LIMITS_CQL_ROW_BYTES
  cql_row_bytes: 16MiB

timeouts:
  # Deadline of a write that names none (timeout=).
  # --timeouts-write, DUNLIN_TIMEOUTS_WRITE
  write: 5s

  # Deadline of a read that names none (timeout=).
  # --timeouts-read, DUNLIN_TIMEOUTS_READ
  read: 10s

  # How long CQL waits for replicas, each time it asks. Keep it below what drivers wait (Java's: 2s), so that they hear which write has failed.
  # --timeouts-cql, DUNLIN_TIMEOUTS_CQL
  cql: 1.8s

  # Deadline of a whole CQL statement, such as a count or a definition. 0s: nine tenths of what the client's driver waits by default.
  # --timeouts-cql-statement, DUNLIN_TIMEOUTS_CQL_STATEMENT
  cql_statement: 0s

# How long a graceful stop may wait for requests in flight.
# --stop-timeout, DUNLIN_STOP_TIMEOUT
stop_timeout: 15s

log:
  # debug, info, warn or error.
  # --log-level, DUNLIN_LOG_LEVEL
  level: "info"

  # text or json.
  # --log-format, DUNLIN_LOG_FORMAT
  format: "text"

  # File to which failed logins, refusals, and changes of users, schema and layout are appended.
  # Empty: they are in the log, whatever its level.
  # --log-audit-file, DUNLIN_LOG_AUDIT_FILE
  audit_file: ""
