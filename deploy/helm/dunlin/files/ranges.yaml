# The ranges of the numbers in settings.txt. TestChartRanges in config compares each with a node's.
# zero allows 0 beside the range, and a value must be a multiple of step. default is for dunlin.checkCombinations.
join_count: {least: 1, most: 64}
replication_factor: {least: 1, most: 15}
advertise.http_port: {least: 0, most: 65535}
advertise.cql_port: {least: 0, most: 65535}
advertise.admin_port: {least: 0, most: 65535}
advertise.internode_port: {least: 0, most: 65535}
advertise.gossip_port: {least: 0, most: 65535}
storage.sync_interval: {least: 1ns, most: 10s}
storage.committers: {least: 0, most: 64}
storage.disk_reserve: {least: 16MiB, zero: true}
memory.budget: {least: 64MiB}
hints.max_age: {least: 1ns, most: 30d}
hints.target_bytes: {least: 1MiB, most: 1TiB}
hints.total_bytes: {least: 1MiB, most: 4TiB}
hints.replay_rate: {least: 1MiB, most: 1TiB}
query.cpu_percent: {least: 0, most: 100}
query.max_series: {least: 1, most: 250000}
antientropy.cpu_percent: {least: 0, most: 100}
antientropy.purge_lag: {least: 2ns, most: 24h, default: 5m}
antientropy.purge_pace: {least: 1ns, most: 30d}
antientropy.scrub_pass: {least: 1ns, most: 365d}
rebalance.bytes_per_second: {least: 64KiB, most: 1TiB}
rebalance.give_up: {least: 1ns, most: 7d}
rebalance.latency_percent: {least: 120, most: 10000, zero: true}
clock.max_skew: {least: 1ns, most: 1h, default: 5s}
tables.undo_window: {least: 0s, most: 365d}
events.window: {least: 0s, most: 7d, step: 1h}
events.max_future: {least: 1ns, most: 365d}
limits.event_bytes: {least: 1, most: 16MiB}
limits.value_bytes: {least: 1, most: 16MiB}
limits.key_bytes: {least: 1, most: 32752}
limits.cql_row_bytes: {least: 64KiB, most: 32MiB, zero: true}
timeouts.write: {least: 1ns, most: 10m, default: 5s}
timeouts.read: {least: 1ns, most: 10m}
timeouts.cql: {least: 1ns, most: 10m, default: 1.8s}
timeouts.cql_statement: {least: 0s, most: 1h}
shutdown.delay: {least: 0s, most: 10m}
stop_timeout: {least: 1ns, most: 10m}
log.slow_request: {least: 0s, most: 1h}
metrics.max_tables: {least: 0}
