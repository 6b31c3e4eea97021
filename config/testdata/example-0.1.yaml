cluster_name: "dunlin"
data_dir: "./dunlin-data"
bootstrap: false
join: []
join_count: 1
replication_factor: 3
zone: "z1"
datacenter: "dc1"
listen:
  host: "127.0.0.1"
  http_port: 7480
  internode_port: 7481
  gossip_port: 7482
  admin_port: 7483
advertise:
  host: ""
http:
  hosts: []
  origins: []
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
stop_timeout: 15s
log:
  level: "info"
  format: "text"
