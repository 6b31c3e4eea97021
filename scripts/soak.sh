#!/usr/bin/env bash
# Runs the life simulation with consecutive new seeds, each in a process of its own, and keeps the
# history of each life that fails, in bin/soak or in KEEP. It starts no life after the given time. With
# LIVES it runs exactly so many lives, however long they take.
#
#   [LIVES=200] scripts/soak.sh TEST_BINARY DURATION JOBS [FIRST_SEED]
set -euo pipefail
cd "$(dirname "$0")/.."
(($# >= 3)) || { echo "usage: scripts/soak.sh TEST_BINARY DURATION JOBS [FIRST_SEED], or make soak" >&2; exit 2; }
binary=$1 duration=$2 jobs=$3
first=${4:-$(date +%s)000}
lives=${LIVES:-}

# A checker that excuses most requests passes whatever the nodes do. In percent:
least_share=60

refuse() {
  echo "soak: $1" >&2
  exit 2
}
[[ $lives =~ ^([1-9][0-9]*)?$ ]] || refuse "LIVES is '$lives': give a number, such as 200"
[[ $jobs =~ ^[1-9][0-9]*$ ]] || refuse "JOBS is '$jobs': give a number, such as 2"
[[ $first =~ ^[1-9][0-9]{0,17}$ ]] || refuse "SEED is '$first': give a number above 0, of at most 18 digits"
[[ $duration =~ ^([1-9][0-9]*)([smh])$ ]] || refuse "FOR is '$duration': give seconds, minutes or hours, such as 90s, 20m or 1h"
declare -A unit=([s]=1 [m]=60 [h]=3600)
end=$((SECONDS + BASH_REMATCH[1] * unit[${BASH_REMATCH[2]}]))
kept=${KEEP:-bin/soak}
mkdir -p "$kept"
results=$(mktemp) # a line for each life: how many requests had to succeed, of how many, and the verdict
trap 'rm -f "$results"' EXIT

# gravest_violation OUTPUT prints a failed life's violation, which begins with its kind.
gravest_violation() {
  local kind
  for kind in 'wrong data' 'broken promise' 'slow work' 'failed request'; do
    if grep -a -m 1 -oP "violation: \K$kind: .{1,300}" "$1"; then
      return
    fi
  done
  echo "broken promise: $(grep -a -m 1 -oE '(panic|fatal error): .{1,300}' "$1" || echo 'the process has ended without a report')"
}

live() {
  local seed=$1 verdict=passed summary violation counts='0 0'
  local history=$kept/$seed.history output=$kept/$seed.out
  "$binary" -test.run '^TestSeed$' -test.v -test.timeout 15m -seed "$seed" -eras "${ERAS:-4}" -history "$history" >"$output" 2>&1 || verdict=failed
  summary=$(grep -a -m 1 -oE '[0-9]+ of [0-9]+ requests had to succeed.*' "$output" || true)
  if [[ $summary =~ ^([0-9]+)\ of\ ([0-9]+) ]]; then
    counts="${BASH_REMATCH[1]} ${BASH_REMATCH[2]}"
  else
    verdict=failed
  fi
  if [[ $verdict == passed ]]; then
    echo "seed $seed: $summary"
    rm -f "$history" "$output"
  else
    violation=$(gravest_violation "$output")
    verdict=${violation%%:*}
    echo "seed $seed FAILED, see $output and $history: $violation"
  fi
  echo "$counts $verdict" >>"$results"
}

is_over() {
  if [[ -n $lives ]]; then
    ((started == lives))
  else
    ((SECONDS >= end))
  fi
}

started=0
until is_over; do
  live $((first + started)) &
  started=$((started + 1))
  if ((started >= jobs)); then
    wait -n
  fi
done
wait

count() { grep -c " $1\$" "$results" || true; }
read -r owed requests < <(awk '{ owed += $1; requests += $2 } END { print owed + 0, requests + 0 }' "$results")
share=$((requests > 0 ? 100 * owed / requests : 0))
passed=$(count passed)
echo "seeds $first to $((first + started - 1)): $owed of $requests requests had to succeed ($share %)"
echo "lives with wrong data: $(count 'wrong data'); a broken promise: $(count 'broken promise'); slow work: $(count 'slow work'); only failed requests: $(count 'failed request')"
echo "$passed passed, $((started - passed)) failed"
if ((share < least_share)); then
  echo "soak: only $share % of the requests had to succeed, and $least_share % must: the checker excuses too much" >&2
  exit 1
fi
((passed == started))
