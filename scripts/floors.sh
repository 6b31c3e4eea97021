#!/usr/bin/env bash
# Shows where the CPU of a request goes, from profiles of all three nodes under each load.
# Linux; needs a built bin/dunlin.
#   EACH=8 scripts/floors.sh
set -euo pipefail
cd "$(dirname "$0")/.."

EACH=${EACH:-8}
BASE=${BASE:-127.0.54}
work=$(mktemp -d)
trap 'kill -INT $(jobs -p) 2>/dev/null; wait; rm -rf "$work"' EXIT
urls=http://$BASE.1:7480,http://$BASE.2:7480,http://$BASE.3:7480

profile() { # arguments of dunlin bench
  local n asking=()
  for n in 1 2 3; do
    curl -sf -H "Authorization: Bearer $(cat "$work/dev/n$n/admin.key")" -o "$work/$n.prof" "http://$BASE.$n:7483/debug/pprof/profile?seconds=$EACH" &
    asking+=($!)
  done
  bin/dunlin bench "$@" --http "$urls" --admin "${urls//7480/7483}" --duration "${EACH}s" -o json > "$work/bench.json"
  wait "${asking[@]}"
  go tool pprof -traces -unit ms "$work"/?.prof > "$work/traces" 2>/dev/null
  python3 - "$work" "$*" <<'END'
import collections, json, re, sys
parts = {  # a sample belongs to the part of its innermost frame that has one
    "digests": r"record\.\(\*Digester", "Pebble": r"cockroachdb/pebble", "net/http and its sockets": r"net/http\.",
    "between nodes": r"dunlin/transport", "replica": r"dunlin/(replica|storage|antientropy)",
    "coordinator": r"dunlin/coordinator", "front door": r"dunlin/httpapi",
}
took = collections.Counter()
for trace in re.split(r"-+\+-+\n", open(sys.argv[1] + "/traces").read())[1:-1]:
    part = next((p for frame in trace.splitlines() for p in parts if re.search(parts[p], frame)), "scheduler, collector")
    took[part] += float(re.search(r"([\d.]+)ms ", trace)[1])
each = json.load(open(sys.argv[1] + "/bench.json"))["server_cpu"]["us_per_operation"]
print(f"{sys.argv[2]}: {each:.0f} µs:", "; ".join(f"{p} {100 * ms / took.total():.0f} %" for p, ms in took.most_common()))
END
}

bin/dunlin dev --dir "$work/dev" --base "$BASE.1" > "$work/dev.log" 2>&1 &
for _ in $(seq 200); do grep -qs 'nodes are ready' "$work/dev.log" && break; sleep 0.1; done
profile write --clients 256
EACH=$((3 * EACH)) profile write --clients 64 --batch 100 --streams 5000
sleep 12 # what was just written is left alone
for n in 1 2 3; do # else reads would pay for the hashing of it
  curl -sf -X POST "http://$BASE.$n:7483/v1/repair" > /dev/null # or leaves that were hashed before would rest
  until [[ $(curl -sf "http://$BASE.$n:7483/metrics") == *$'\ndunlin_antientropy_dirty_leaves 0\n'* ]]; do sleep 1; done
done
bin/dunlin bench read --http "$urls" --streams 5000 --duration "${EACH}s" > /dev/null # and for the compactions that the first ones start
profile get --clients 64 --streams 100
for among in 100 5000; do profile read --clients 64 --streams "$among"; done # in the caches, and not
