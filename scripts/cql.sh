#!/usr/bin/env bash
# Measures for docs/performance.md what statements through gocql cost three nodes, at QUORUM: a prepared
# INSERT of 200 bytes, and a small table's SELECT * against a point read. Linux; needs a built bin/dunlin.
#   TURNS=5 EACH=5s scripts/cql.sh
set -euo pipefail
cd "$(dirname "$0")/.."

BASE=${BASE:-127.0.56}
scripts/drivers/get.sh go
work=$(mktemp -d)
trap 'kill -INT $(jobs -p) 2>/dev/null; wait; rm -rf "$work"' EXIT
bin/dunlin dev --dir "$work" --base "$BASE.1" > "$work/dev.log" 2>&1 &
for _ in $(seq 600); do grep -qs 'nodes are ready' "$work/dev.log" && break; sleep 0.1; done
bin/drivers/go/load -turns "${TURNS:-5}" -each "${EACH:-5s}" "$BASE".{1,2,3}
