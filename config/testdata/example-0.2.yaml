cluster_name: "dunlin"
data_dir: "./dunlin-data"
bootstrap: false
join: []
join_token: ""
join_token_file: ""
join_count: 1
replication_factor: 3
zone: ""
datacenter: ""
listen:
  host: "127.0.0.1"
  http_port: 7480
  internode_port: 7481
  gossip_port: 7482
  admin_port: 7483
  cql_port: 9042
advertise:
  host: ""
http:
  hosts: []
tls:
  cert_file: ""
  key_file: ""
insecure: false
storage:
  durability: "sync"
  sync_interval: 5ms
  committers: 0
memory:
  budget: 160MiB
hints:
  enabled: true
  max_age: 3h
  target_bytes: 2GiB
  total_bytes: 8GiB
  replay_rate: 16MiB
antientropy:
  enabled: true
  cpu_percent: 3
  purge_lag: 5m
  purge_pace: 10m
  scrub_pass: 168h
rebalance:
  bytes_per_second: 64MiB
  give_up: 10m
  latency_percent: 200
clock:
  max_skew: 5s
events:
  max_future: 1h
limits:
  event_bytes: 1MiB
  value_bytes: 1MiB
  key_bytes: 1KiB
timeouts:
  write: 5s
  read: 10s
  cql: 1.8s
  cql_statement: 0s
stop_timeout: 15s
log:
  level: "info"
  format: "text"
  audit_file: ""
