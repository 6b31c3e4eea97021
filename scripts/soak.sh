#!/usr/bin/env bash
# Runs the life simulation with new seeds, each in a process of its own, and keeps the history of
# each life that fails. It starts no life after the given time.
#
#   scripts/soak.sh TEST_BINARY DURATION JOBS [FIRST_SEED]
set -euo pipefail
cd "$(dirname "$0")/.."
binary=$1 duration=$2 jobs=$3
first=${4:-$(date +%s)000}
if [[ ! $duration =~ ^([1-9][0-9]*)([smh])$ ]]; then
  echo "soak: FOR is '$duration': give seconds, minutes or hours, such as 90s, 20m or 1h" >&2
  exit 2
fi
declare -A unit=([s]=1 [m]=60 [h]=3600)
end=$((SECONDS + BASH_REMATCH[1] * unit[${BASH_REMATCH[2]}]))
kept=bin/soak
mkdir -p "$kept"
results=$(mktemp)
trap 'rm -f "$results"' EXIT

live() {
  local seed=$1
  local history=$kept/$seed.history output=$kept/$seed.out
  if "$binary" -test.run '^TestSeed$' -test.v -test.timeout 15m -seed "$seed" -eras "${ERAS:-4}" -history "$history" >"$output" 2>&1; then
    echo "seed $seed: $(grep -aoE '[0-9]+ steps.*healed within [^:]*' "$output")"
    rm "$history" "$output"
    echo passed >>"$results"
  else
    echo "seed $seed FAILED, see $output and $history: $(grep -a -m 1 -oE '(violation|panic): .{1,300}' "$output")"
    echo failed >>"$results"
  fi
}

for ((seed = first; SECONDS < end; seed++)); do
  live "$seed" &
  if ((seed - first + 1 >= jobs)); then
    wait -n
  fi
done
wait
failed=$(grep -c failed "$results" || true)
echo "$(grep -c passed "$results" || true) passed, $failed failed"
((failed == 0))
