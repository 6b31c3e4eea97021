#!/usr/bin/env bash
# Compares the time of "event erase --wait" with that of "stream erase --wait", in turns on three nodes.
# Tombstone GC is set to seconds, so that the commands' own work shows. Both wait equally long for that GC.
#
#   scripts/compare/erase.sh BINARY    EVENTS=300000 ROUNDS=2 NET=127.0.133
set -euo pipefail
dunlin=${1:?give the path of the binary}
EVENTS=${EVENTS:-300000}
ROUNDS=${ROUNDS:-2}
NET=${NET:-127.0.133}
export DUNLIN_JOIN_TOKEN=the-token-of-this-comparison DUNLIN_NODE=$NET.1

dir=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}"; wait; rm -r "$dir"' EXIT

# await repeats a command until it succeeds, for up to two minutes.
await() {
  for _ in $(seq 120); do
    "$@" >/dev/null 2>&1 && return
    sleep 1
  done
  "$@"
}

for i in 1 2 3; do
  role=(--join "$NET.1")
  ((i > 1)) || role=(--bootstrap --insecure --replication-factor 3)
  "$dunlin" serve --data-dir "$dir/$i" --listen-host "$NET.$i" "${role[@]}" --memory-budget 160MiB \
    --antientropy-purge-lag 10s --antientropy-purge-pace 2s --clock-max-skew 1s >"$dir/$i.log" 2>&1 &
  pids+=($!)
done
await "$dunlin" event read none --r three
await "$dunlin" event erase '{stream="none"}' --dry-run

# Each round erases a thousandth of the events in each way: one stream, and a text in many other streams.
awk -v events="$EVENTS" 'BEGIN {
  for (i = 0; i < events; i++)
    printf "{\"stream\":\"shop/%d\",\"data\":\"order %d with token-%d-end\"}\n", i % 1000, i, i % 997
}' | "$dunlin" event load -f - >/dev/null

timed() {
  local began=$SECONDS
  "$dunlin" "$@" --wait >"$dir/out" 2>&1 || {
    cat "$dir/out"
    return 1
  }
  echo "$1 erase --wait: $((SECONDS - began)) s"
}
for round in $(seq "$ROUNDS"); do
  timed stream erase "shop/$round"
  timed event erase "{stream=~\"shop/.+\"} |= \"token-$round-end\"" --yes
done
