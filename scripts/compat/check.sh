#!/usr/bin/env bash
# Holds the working tree against the releases in scripts/compat/releases. It builds only the last of them.
# The older ones are frozen (freeze.sh), and the ordinary tests in internal/test/e2e start their clusters.
#
#   check.sh [programs] [surface] [upgrade]     all three by default
#
#   programs the Go programs in each release's manual and in its client's examples build against this tree
#   surface  every command, flag, setting, variable, metric, label, route and parameter of each release is still there
#   upgrade  a cluster of the last release is upgraded node by node, keeps all that it holds, and can roll back.
#            With RELEASE=0.4, a node of this tree must wait beside that older release instead.
#
# Needs the git history, and for the clients Python and npm. Releases are unpacked and built in bin/releases.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=scripts/compat/common.sh
source scripts/compat/common.sh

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

# vet_programs DIR takes the programs of the release in DIR. They are a module of their own, as a user's are.
vet_programs() (
  release=$1 programs=$1/.programs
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
)

check_programs() {
  local name
  # The promise begins with the manual of 0.7, whose programs are those of 0.8.
  for name in $(releases | sed -n '/^0\.8$/,$p'); do
    unpack "$name"
    echo -n "$name: "
    vet_programs "$out/$name"
  done
}

check_surface() {
  local name frozen gone status=0
  list_surface "$root" >"$out/surface"
  for name in $(releases | tail -n +2); do # 0.1 has made no promise
    frozen=scripts/compat/surfaces/$name.txt
    # --define was hidden after 0.2, and --http-origins had no effect. The changelog has their upgrade steps.
    gone=$(comm -23 "$frozen" "$out/surface" | sed -E '/^flag dunlin (user [a-z-]* --define|[a-z ]* --http-origins) VALUE$/d')
    if [[ -n $gone ]]; then
      printf '%s offers these, and this tree does not:\n%s\n' "$name" "$gone"
      status=1
    else
      echo "$name: still offered: $(cut -d ' ' -f 1 "$frozen" | uniq -c | awk '{printf "%s%d %ss", (NR > 1 ? ", " : ""), $1, $2}')"
    fi
  done
  return $status
}

# install_clients TREE DIR installs the tree's Python and Node clients, as its own tests do.
install_clients() {
  rm -rf "$2"
  "$1/scripts/clients.sh" install "$2" python
  "$1/scripts/clients.sh" install "$2" node
}

check_upgrade() {
  local previous name tree log=$out/upgrade.log
  previous=$(releases | tail -n 1)
  name=${RELEASE:-$previous}
  tree=$out/$name
  build "$name"
  if [[ $name == "$previous" ]]; then # programs run only during a rolling upgrade
    install_clients "$tree" "$tree/bin/clients"
    # Go does not look into a directory whose name begins with a dot.
    install_clients "$root" "$out/.clients"
  fi
  if ! e2e '^Test(UpgradeFrom|RollbackTo)Release$' -release "$tree" -clients "$out/.clients" 2>&1 | tee "$log"; then
    # The logs of the nodes follow a test's own messages, and would push them off a CI's last page.
    grep -aE '^ +[a-z_]+_test\.go:[0-9]+: ' "$log" | grep -av 'the end of the log' | tail -n 5 | cut -c 1-400 >&2
    return 1
  fi
}

checks=("$@")
(($# > 0)) || checks=(programs surface upgrade)
for check in "${checks[@]}"; do
  if ! declare -F "check_$check" >/dev/null; then
    echo "compat: $check is none of programs, surface, upgrade" >&2
    exit 2
  fi
done

for check in "${checks[@]}"; do
  echo "== $check"
  "check_$check"
done
