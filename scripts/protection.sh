#!/usr/bin/env bash
# Measures for docs/performance.md what TLS for clients costs, and what others feel when a thousand
# clients connect at once. Linux; needs a built bin/dunlin.
#   TURNS=7 scripts/protection.sh
set -euo pipefail
cd "$(dirname "$0")/.."

BASE=${BASE:-127.0.55}
work=$(mktemp -d)
trap 'kill -INT $(jobs -p) 2>/dev/null; wait; rm -rf "$work"' EXIT
cat > "$work/crowd.go" <<'END'
package main

import (
	"log"
	"net/http"
	"os"
	"sync"
)

func main() {
	var all sync.WaitGroup
	for range 1000 {
		all.Go(func() {
			alone := http.Client{Transport: &http.Transport{}}
			if r, err := alone.Get(os.Args[1]); err != nil || r.StatusCode != 200 {
				log.Fatal(r, err)
			}
		})
	}
	all.Wait()
}
END
go build -o "$work/crowd" "$work/crowd.go"
bin/dunlin dev --dir "$work" --base "$BASE.1" > "$work/dev.log" 2>&1 &
for _ in $(seq 200); do grep -qs 'nodes are ready' "$work/dev.log" && break; sleep 0.1; done

python3 - "$work/n1" "$BASE" "${TURNS:-7}" <<'END'
import json, os, statistics, subprocess, sys, time
from concurrent.futures import ThreadPoolExecutor
data, base, turns = sys.argv[1], sys.argv[2], range(int(sys.argv[3]))

def dunlin(*args, text=None):
    return json.loads(subprocess.check_output(["bin/dunlin", *args, "-o", "json"], input=text, text=True))

def bench(scheme, *args):
    urls = lambda scheme, port: ",".join(f"{scheme}://{base}.{n}:{port}" for n in (1, 2, 3))
    return dunlin("bench", "write", "--http", urls(scheme, 7480), "--admin", urls("http", 7483), *args)

def tell(what, pairs):
    ratios = sorted(b / a for a, b in pairs)
    a, b = (statistics.median(side) for side in zip(*pairs))
    print(f"{what}: {a:.1f} and {b:.1f}, ratio {statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})", flush=True)

def crowd(login):  # it gets only the CPU that is left, as if it had machines of its own
    time.sleep(0.5)  # until the others are connected
    began, url = time.time(), f"https://{login}@{base}.1:7480/v1/streams/s/events"  # one node: each takes the machine for its own
    subprocess.check_call(["chrt", "--idle", "0", data + "/../crowd", url], env={"SSL_CERT_FILE": data + "/ca.pem", "SSL_CERT_DIR": data})
    return time.time() - began

os.environ.update(DUNLIN_PASSWORD=dunlin("auth", "on", "--data-dir", data)["secret"], DUNLIN_USER="admin", DUNLIN_CA=data + "/ca.pem")
time.sleep(1)
p99 = lambda: bench("http", "--clients", "8", "--rate", "200", "--duration", "5s")["writes"]["latency_ms"]["p99"]
stolen = lambda: int(open("/proc/stat").readline().split()[8])  # by the hypervisor, in hundredths of a second
for kind, flags in ("generated", []), ("chosen", ["--password-stdin"]):
    pairs, undisturbed, took = [], [], []
    while len(undisturbed) < len(turns) and len(pairs) < 4 * len(turns):
        name = f"{kind}{len(pairs)}"  # of which no node remembers anything
        secret = dunlin("user", "add", name, "--read", "s", "--data-dir", data, *flags, text="sesame").get("secret", "sesame")
        began, before, calm = time.time(), stolen(), p99()
        connecting = ThreadPoolExecutor().submit(crowd, f"{name}:{secret}")
        pairs.append((calm, p99()))
        took.append(connecting.result())
        if stolen() - before < 2 * os.cpu_count() * (time.time() - began):
            undisturbed.append(pairs[-1])
    tell(f"p99 in ms, without and with 1,000 that connect within {statistics.median(took):.1f} s, {kind} secret, {len(pairs)} turns", pairs)
    if undisturbed:
        tell(f"  the {len(undisturbed)} in which the hypervisor took less than 2 % of the cores", undisturbed)
for batch in "1", "100":
    cost = lambda scheme: bench(scheme, "--clients", "16", "--batch", batch, "--duration", "2s")["server_cpu"]["us_per_operation"] / int(batch)
    tell(f"µs of CPU an event, {batch} a request, plain and over TLS", [(cost("http"), cost("https")) for _ in turns])
END
