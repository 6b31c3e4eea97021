# Settings of this node. /usr/share/doc/dunlin/docs/systemd.md has the steps, and
# /usr/share/doc/dunlin/dunlin.example.yaml lists all settings.
# Check this file with: dunlin config check /etc/dunlin/dunlin.yaml

# Before the first start, set this machine's address, its zone, and the cluster's first nodes.
#listen:
#  host: 10.0.0.1
#zone: a
#join: [10.0.0.1, 10.0.0.2, 10.0.0.3]

join_token_file: /etc/dunlin/join-token
data_dir: /var/lib/dunlin

memory:
  # Of the machine's memory, or of the unit's MemoryMax. The page cache uses the rest.
  budget: 25%

shutdown:
  # After SIGTERM the node reports not ready, and keeps serving for this long.
  delay: 5s
