#!/usr/bin/env bash
# Plants bugs, one at a time, and requires that a test finds each. The bugs are in scripts/planted,
# and docs/testing.md has an example. The sources stay as they are: Go's -overlay puts changed
# copies in their place. A bug counts as found only if its test passes without the bug.
#
#   scripts/planted.sh [TEXT]   all bugs, or those whose name contains TEXT or whose file is TEXT.sh
#   SET=cluster                 only the bugs that a simulator or real processes must find
#   SET=clients                 only the bugs that the clients' scenarios or vectors must find (needs Python and Node)
#   SET=package                 only the other bugs
#   PART=2/3                    only the second of each three
#   PART=none                   plant nothing: check that each edit applies and each test exists
#
# The options of a bug:
#   --edit FILE COMMAND             one sed command, which must change the file; may be repeated
#   --test PACKAGE TEST             this test must find the bug
#   --clients SCENARIO              this scenario of TestClients must find it
#   --vectors                       a case in sdk/vectors must find it in the Python or Node client
#   --sim 'PROMISE|PROMISE'         random runs of the fault simulator must break one of the promises
#   --sim-layout 'PROMISE|PROMISE'  the same, while nodes join and leave
#   --life SEED REGEXP              one of 40 random lives, from that seed on, must report a matching violation
#   --fault NAME                    with --life: the lives have only that fault
set -euo pipefail
cd "$(dirname "$0")/.."
only=${1:-}
SET=${SET:-all}
PART=${PART:-1/1}
# Failures are wanted here, so property tests neither keep nor shrink them.
export RAPID_NOFAILFILE=true RAPID_SHRINKTIME=1ms

die() {
  echo "planted: $1" >&2
  exit 2
}
[[ $SET =~ ^(all|cluster|clients|package)$ ]] || die "SET is '$SET': give all, cluster, clients or package"
[[ $PART =~ ^(none|[1-9][0-9]*/[1-9][0-9]*)$ ]] || die "PART is '$PART': give a part such as 2/3, or none"

# fail MESSAGE: the run is long, so it goes on, and fails at its end.
failures=()
fail() {
  echo "planted: $1" >&2
  failures+=("$1")
}

work=$(mktemp -d)
finish() {
  rm -rf "$work"
  ((${#failures[@]} > 0)) || return 0
  printf 'FAILED: %s\n' "${failures[@]}" >&2
  exit 1
}
trap finish EXIT

# parse NAME OPTION... sets every variable that describes a bug, so none is left from the previous bug.
parse() {
  name=$1 finder='' package='' test='' expected='' first_seed='' fault='' files=() edits=()
  shift
  while (($# > 0)); do
    case $1 in
      --test) finder=test package=${2:-} test=${3:-} && shift 3 ;;
      --sim | --sim-layout) finder=${1#--} package=./internal/test/sim expected=${2:-} && shift 2 ;;
      --life) finder=life package=./internal/test/sim/life first_seed=${2:-} expected=${3:-} && shift 3 ;;
      --clients) finder=clients package=./internal/test/e2e test=TestClients/${2:-} && shift 2 ;;
      --vectors) finder=vectors && shift ;;
      --fault) fault=${2:-} && shift 2 ;;
      --edit) files+=("${2:-}") edits+=("${3:-}") && shift 3 ;;
      *) die "'$name' has the unknown option '$1': see the top of scripts/planted.sh" ;;
    esac || die "'$name' ends in the middle of the option $1"
  done
  [[ -n $finder && ${#edits[@]} -gt 0 ]] || die "'$name' needs an --edit, and one of --test, --clients, --vectors, --sim, --sim-layout and --life"
}

# is_one_command SED: of two commands in one edit, one could stop matching unnoticed.
is_one_command() {
  [[ $1 != *[\;$'\n']* ]] || (($(sed --debug -n -e "$1" /dev/null | grep -c '^  [^ ]') == 1))
}

# write_overlay applies the bug's edits to copies of its files. Each edit must change its file.
write_overlay() {
  local i file copy entries=()
  local -A latest=()
  for i in "${!edits[@]}"; do
    file=${files[i]} copy=$work/$i.go
    if ! is_one_command "${edits[i]}"; then
      fail "'$name': give each sed command an --edit of its own: ${edits[i]}"
      return 1
    fi
    if ! sed -e "${edits[i]}" "${latest[$file]:-$file}" >"$copy" || cmp -s "${latest[$file]:-$file}" "$copy"; then
      fail "'$name' in scripts/planted: the edit ${edits[i]} does not apply to $file any more"
      return 1
    fi
    latest[$file]=$copy
  done
  for file in "${!latest[@]}"; do entries+=("\"$PWD/$file\": \"${latest[$file]}\""); done
  local IFS=,
  echo "{\"Replace\": {${entries[*]}}}" >"$work/overlay.json"
}

# require_pass GO_TEST_ARGUMENT...: the test must pass without a planted bug. Otherwise its
# failure says nothing about the bug. Each test runs once, however many bugs it finds.
declare -A passed=()
require_pass() {
  [[ -z ${passed[$*]:-} ]] || return 0
  if ! go test -vet=off -count=1 "$@" >"$work/unplanted" 2>&1; then
    tail -n 40 "$work/unplanted" >&2
    fail "'$name' does not count as found: go test $* fails without the bug too"
    return
  fi
  passed[$*]=yes
}

# find_by_test [FLAG...] gives the flags to the test. planted_flags follow them in the run with the bug.
planted_flags=()
find_by_test() {
  # In GOFLAGS, the overlay also reaches the binary that internal/test/e2e builds.
  if GOFLAGS="$(go env GOFLAGS) -overlay=$work/overlay.json" go test -vet=off "$package" -run "^$test\$" -count=1 -failfast -timeout 30m "$@" "${planted_flags[@]}" >"$work/out" 2>&1; then
    fail "$test does not find '$name'"
  elif ! grep -m 1 -aE '_test.go:[0-9]+: ' "$work/out" | cut -c1-200; then
    tail -n 40 "$work/out" >&2
    fail "no check of $test has reported '$name': the bug does not compile, or ends the test"
  else
    require_pass "$package" -run "^$test\$" "$@"
  fi
}

# copy_checkout puts the bug's edits into a copy of the checkout. Go's overlay does not reach the packages in sdk.
copy_checkout() {
  local i
  rm -rf "$work/checkout"
  mkdir "$work/checkout"
  git ls-files -z --cached --others --exclude-standard sdk scripts .ci LICENSE | xargs -0 cp --parents -t "$work/checkout"
  for i in "${!files[@]}"; do cp "$work/$i.go" "$work/checkout/${files[i]}"; done
}

# find_by_vectors: a case in sdk/vectors must fail with the edited Python or Node client.
find_by_vectors() {
  local language
  language=$(cut -d / -f 2 <<<"${files[0]}")
  copy_checkout
  mkdir -p bin
  ln -s "$PWD/bin" "$work/checkout/bin" # the tools are installed once
  if "$work/checkout/scripts/clients.sh" vectors "$language" >"$work/out" 2>&1; then
    fail "the vectors do not find '$name'"
  elif ! grep -m 1 -aE '^(FAILED .*::test_vector|not ok [0-9]+ - [a-z]+\.json)' "$work/out" | cut -c1-200; then
    tail -n 40 "$work/out" >&2
    fail "no vector has reported '$name': the bug does not compile, or ends the test"
  elif ! scripts/clients.sh vectors "$language" >"$work/unplanted" 2>&1; then
    tail -n 40 "$work/unplanted" >&2
    fail "'$name' does not count as found: the vectors fail without the bug too"
  fi
}

# find_by_clients runs a scenario with only the client that has the bug.
find_by_clients() {
  local language=go planted_flags=()
  if [[ ${files[0]} =~ ^sdk/([a-z]+)/ ]]; then
    language=${BASH_REMATCH[1]} planted_flags=(-clients "$work/planted")
    rm -rf "$work/planted"
    copy_checkout
    [[ -d $work/clients/$language ]] || scripts/clients.sh install "$work/clients" "$language"
    if ! VERSION=0.0.0 "$work/checkout/scripts/clients.sh" install "$work/planted" "$language"; then
      fail "'$name' does not compile"
      return
    fi
  fi
  find_by_test -args -clients "$work/clients" -clients-only "$language"
}

# find_in_simulations FLAG...: random runs of the fault simulator must break an expected promise.
find_in_simulations() {
  if ! go test -vet=off -overlay "$work/overlay.json" "$package" -run '^TestPlanted$' -count=1 -v -args -planted "$expected" "$@" |
    tee "$work/out" | grep -aE 'seed [0-9]+:|not found|^(ok|FAIL|panic)' | cut -c1-200; then
    fail "no simulation has found '$name'"
    return
  fi
  local seed
  seed=$(sed -nE 's/^ *planted_test.go:[0-9]+: seed ([0-9]+): .*/\1/p' "$work/out")
  require_pass "$package" -run '^TestUnplanted$' -args -unplanted "$seed" "$@"
}

# find_in_lives: one of 40 lives must report the expected violation, and its seed none without the
# bug. A seed does not fix the goroutine schedule, so a life that ends otherwise passes the turn to
# the next seed with the same size of cluster, which is the eighth.
find_in_lives() {
  if ! go test -vet=off -overlay "$work/overlay.json" -c -o "$work/life.test" "$package"; then
    fail "'$name' does not compile"
    return
  fi
  local seed
  for ((seed = first_seed; seed < first_seed + 40 * 8; seed += 8)); do
    "$work/life.test" -test.run '^TestSeed$' -test.timeout 10m -seed "$seed" -eras 2 -fault "$fault" -history "$work/history" >"$work/out" 2>&1 || true
    if grep -m 1 -aE "violation: .*($expected)" "$work/out" | cut -c1-200; then
      echo "seed $seed"
      require_pass "$package" -run '^TestSeed$' -args -seed "$seed" -eras 2 -fault "$fault"
      return
    fi
    echo "not with seed $seed $(grep -m 1 -a 'violation: ' "$work/out" | cut -c1-200)"
  done
  fail "no life has found '$name'"
}

needs_cluster() { [[ $package =~ ^\./internal/test/(sim|sim/life|e2e)$ ]]; }

# plant NAME OPTION... is what the files in scripts/planted call. It checks the bug, and queues the
# bug if this run is to plant it. A line of the queue is the quoted arguments.
matches=0
queue=$work/queue
: >"$queue"
plant() {
  [[ $1 == *"$only"* || $subject == "$only" ]] || return 0
  matches=$((matches + 1))
  parse "$@"
  write_overlay || return 0
  if [[ $finder == test ]] && ! grep -qs "^func ${test%%/*}(" "$package"/*_test.go; then
    fail "'$name' in scripts/planted: $package has no test $test"
    return
  fi
  if [[ $finder == clients ]] && ! grep -qF "{\"${test#*/}\", " "$package/clients_test.go"; then
    fail "'$name' in scripts/planted: there is no scenario $test"
    return
  fi
  case $SET in
    clients) [[ $finder == clients || $finder == vectors ]] || return 0 ;;
    cluster) needs_cluster && [[ $finder != clients ]] || return 0 ;;
    package) ! needs_cluster && [[ $finder != vectors ]] || return 0 ;;
  esac
  echo "${*@Q}" >>"$queue"
}

for list in scripts/planted/*.sh; do
  subject=$(basename "$list" .sh)
  # shellcheck source=/dev/null
  source "$list"
done
((matches > 0)) || die "no bug's name contains '$only', and there is no scripts/planted/$only.sh"
if [[ $PART == none ]]; then
  echo "checked the edits and tests of $matches bugs; SET=$SET has $(wc -l <"$queue")"
  exit
fi

mapfile -t bugs < <(awk -v part="${PART%/*}" -v parts="${PART#*/}" 'NR % parts == part % parts' "$queue")
for bug in "${bugs[@]}"; do
  eval "parse $bug"
  echo "== $name"
  write_overlay
  case $finder in
    test) find_by_test ;;
    clients) find_by_clients ;;
    vectors) find_by_vectors ;;
    sim) find_in_simulations ;;
    sim-layout) find_in_simulations -planted-layout ;;
    life) find_in_lives ;;
  esac
done
echo "planted ${#bugs[@]} bugs"
