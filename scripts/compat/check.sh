#!/usr/bin/env bash
# Holds the working tree against each release that is listed in scripts/compat/releases.
#
#   check.sh [programs] [surface] [upgrade]     all three by default; RELEASE=0.4 checks only that release
#
#   programs the Go programs in the release's manual and in its client's examples build against this tree
#   surface  every command, flag, setting, variable, metric, label, route and parameter is still there
#   upgrade  a cluster of the release is upgraded, node by node or after a full stop, and keeps all that it holds
#
# Needs the git history, and for the clients Python and npm. Releases are unpacked and built in bin/releases.
set -euo pipefail
cd "$(dirname "$0")/../.."
root=$PWD
out=$root/bin/releases
export LC_ALL=C

# unpack COMMIT DIR
unpack() {
  if ! git cat-file -e "$1^{commit}" 2>/dev/null; then
    echo "compat: this checkout lacks the release commit $1: run git fetch --unshallow" >&2
    exit 1
  fi
  rm -rf "$2"
  mkdir -p "$2"
  git archive "$1" | tar -x -C "$2"
}

prepare_programs() { :; }

# write_programs PAGE PREFIX writes each block of Go in a page as a package. A block without a package
# clause is completed with the imports and the names that the manual leaves to its reader.
write_programs() {
  awk -v dir="$2" '
    $0 == "```" && file { if (statements) print "_ = err }" >file; file = "" }
    $0 == "```go" {
      system("mkdir -p \"" dir NR "\"")
      file = dir NR "/block_test.go"
      getline
      statements = $1 != "package" && $1 != "func"
      if ($1 != "package") while ((getline line <"scripts/compat/preamble.go.txt") > 0) print line >file
      close("scripts/compat/preamble.go.txt")
      if (statements) print "func _() {" >file
    }
    file { print >file }' "$1"
}

# The programs are a module of their own, as a user's are.
check_programs() {
  local release=$1 programs=$1/.programs page
  if grep -qE "^0\.[2-6] ${release##*/}\$" scripts/compat/releases; then
    echo "the promise begins with the manual of 0.7"
    return
  fi
  mkdir -p "$programs/examples"
  cp "$release/client/example_test.go" "$programs/examples/"
  # testing.md is for contributors. examples/go needs no check: it uses a CQL driver, and no package of Dunlin.
  grep -rlx --include='*.md' --exclude=testing.md '```go' "$release"/{README.md,docs,examples} | while read -r page; do
    write_programs "$page" "$programs/$(basename "$page" .md)-"
  done
  cd "$programs"
  go mod init programs 2>/dev/null
  go work init . "$root"
  go vet ./...
  echo "$(find . -name '*.go' | wc -l) programs build"
}

# The tests with the build tag "surface" list what their package offers. They have to be inside
# it to see hidden flags and tables of routes, so a release that lacks them borrows this tree's.
surface_packages=(./cmd/dunlin ./config ./internal/node ./internal/frontend/httpapi ./internal/frontend/admin ./internal/frontend/console)

# list_surface DIR prints one line for each thing that the tree in DIR offers.
list_surface() (
  cd "$1"
  present=()
  for package in "${surface_packages[@]}"; do
    # Releases up to 0.7 have these packages at the root, and the console in internal/.
    for place in "$package" "./${package##*/}" "./internal/${package##*/}"; do
      [[ -d $place ]] || continue
      present+=("$place")
      [[ -e $place/surface_test.go ]] || cp "$root/$package/surface_test.go" "$place/"
      break
    done
  done
  if ! listed=$(go test -tags surface -vet=off -count=1 -v -run '^TestListSurface$' "${present[@]}" 2>&1); then
    echo "$listed" | grep -v '^surface: ' >&2
    exit 1
  fi
  {
    echo "$listed" | sed -n 's/^surface: //p'
    # Variables of the command line and the client are in no table.
    sources=(cmd client)
    [[ ! -d internal/nodehttp/apitypes ]] || sources+=(internal/nodehttp/apitypes)
    grep -rhoE --include='*.go' --exclude='*_test.go' '"DUNLIN_[A-Z_]+"' "${sources[@]}" | tr -d '"' | sed 's/^/variable of clients: /'
  } | sort -u
)

prepare_surface() { list_surface "$root" >"$out/surface"; }

check_surface() {
  local release=$1 kind gone
  list_surface "$release" >"$release.surface"
  for kind in command flag setting variable metric label route parameter; do
    if ! grep -q "^$kind " "$release.surface"; then
      echo "compat: no $kind was found in the release: the listing is broken" >&2
      return 1
    fi
  done
  # --define was hidden after 0.2, and --http-origins had no effect. The changelog has their upgrade steps.
  gone=$(comm -23 "$release.surface" "$out/surface" | sed -E '/^flag dunlin (user [a-z-]* --define|[a-z ]* --http-origins) VALUE$/d')
  if [[ -n $gone ]]; then
    printf 'the release offers these, and this tree does not:\n%s\n' "$gone"
    return 1
  fi
  echo "still offered: $(cut -d ' ' -f 1 "$release.surface" | uniq -c | awk '{printf "%s%d %ss", (NR > 1 ? ", " : ""), $1, $2}')"
}

# A node deletes nothing by retention in the first five minutes after each start. With this flag,
# the variable TRUST_CLOCK ends that wait. The linker ignores a path that a tree lacks, and the
# second path is that of releases up to 0.7.
linker_flags='-X github.com/dunlindb/dunlin/internal/node/fitness.trustVariable=TRUST_CLOCK'
linker_flags+=' -X github.com/dunlindb/dunlin/node/internal/fitness.trustVariable=TRUST_CLOCK'

# check_upgrade DIR ADDRESS needs the binaries and the clients that prepare_upgrade builds.
check_upgrade() {
  cd internal/test/e2e
  exec "$out/e2e.test" -test.v -test.timeout 15m -test.run '^Test(UpgradeFrom|RollbackTo)Release$' \
    -release "$1" -release-address "$2" -linker-flags "$linker_flags" -clients "$out/.clients"
}

# install_clients TREE DIR installs the tree's Python and Node clients, as its own tests do.
install_clients() {
  rm -rf "$2"
  "$1/scripts/clients.sh" install "$2" python
  "$1/scripts/clients.sh" install "$2" node
}

prepare_upgrade() {
  go test ./internal/test/e2e -vet=off -c -o "$out/e2e.test"
  local name tree previous
  previous=$(tail -n 1 scripts/compat/releases | cut -d ' ' -f 1)
  for name in "${names[@]}"; do
    tree=${tree_of[$name]}
    go build -C "$tree" -buildvcs=false -ldflags "-w $linker_flags" -o bin/dunlin ./cmd/dunlin
    # Programs run only during a rolling upgrade.
    [[ $name == "$previous" ]] || continue
    install_clients "$tree" "$tree/bin/clients"
    # Go does not look into a directory whose name begins with a dot.
    install_clients "$root" "$out/.clients"
  done
}

checks=("$@")
(($# > 0)) || checks=(programs surface upgrade)
for check in "${checks[@]}"; do
  if ! declare -F "check_$check" >/dev/null; then
    echo "compat: $check is none of programs, surface, upgrade" >&2
    exit 2
  fi
done

names=()
declare -A tree_of=()
while read -r name commit; do
  : "${commit:?is missing after $name in scripts/compat/releases}"
  [[ ${RELEASE:-$name} == "$name" ]] || continue
  names+=("$name")
  tree_of[$name]=$out/$commit
  unpack "$commit" "$out/$commit"
done < <(grep -vE '^(#|$)' scripts/compat/releases)
if ((${#names[@]} == 0)); then
  echo "compat: scripts/compat/releases has no release ${RELEASE:-}" >&2
  exit 2
fi

# report INDEX waits for the running check of a release, and prints its output.
report() {
  local log=$out/${names[$1]}.log
  echo "== release ${names[$1]}: $check"
  if ! wait "${pids[$1]}"; then
    failed+=("$check of ${names[$1]}")
    # The logs of the nodes follow a test's own messages, and would push them off a CI's last page.
    grep -aE '^ +[a-z_]+_test\.go:[0-9]+: ' "$log" | grep -av 'the end of the log' | tail -n 5 | cut -c 1-400 >>"$out/failures" || true
  fi
  cat "$log"
}

# Releases are checked side by side, each with addresses of its own. An upgrade under writes keeps a core busy,
# and with more of them than cores, requests time out. Bash has background commands ignore Ctrl-C.
trap 'jobs -pr | xargs -r kill' EXIT
failed=()
: >"$out/failures"
for check in "${checks[@]}"; do
  "prepare_$check"
  side_by_side=$(nproc 2>/dev/null || echo 2)
  # A release lists its metrics with a test of its own, whose node has the same address in all releases.
  [[ $check != surface ]] || side_by_side=1
  pids=()
  reported=0
  for i in "${!names[@]}"; do
    "check_$check" "${tree_of[${names[i]}]}" $((211 + 6 * i)) >"$out/${names[i]}.log" 2>&1 &
    pids+=($!)
    if ((i + 1 - reported >= side_by_side)); then
      report "$reported"
      reported=$((reported + 1))
    fi
  done
  for ((i = reported; i < ${#names[@]}; i++)); do report "$i"; done
done
if ((${#failed[@]} > 0)); then
  cat "$out/failures" >&2
  printf 'compat: FAILED: %s\n' "${failed[@]}" >&2
  exit 1
fi
