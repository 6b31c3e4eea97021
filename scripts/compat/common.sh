# shellcheck shell=bash
# What check.sh and freeze.sh share. They run in the root of the repository.
root=$PWD
out=$root/bin/releases
export LC_ALL=C
mkdir -p "$out"

# releases prints the name of each release, the oldest first.
releases() { awk '/^[0-9]/ { print $1 }' scripts/compat/releases; }

# unpack NAME puts the sources of a release into $out/NAME.
unpack() {
  local commit
  commit=$(awk -v name="$1" '$1 "" == name { print $2 }' scripts/compat/releases)
  if [[ -z $commit ]]; then
    echo "compat: scripts/compat/releases has no commit of a release '$1'" >&2
    exit 2
  fi
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "compat: this checkout lacks the release commit $commit: run git fetch --unshallow" >&2
    exit 1
  fi
  rm -rf "${out:?}/$1"
  mkdir "$out/$1"
  git archive "$commit" | tar -x -C "$out/$1"
}

# A node deletes nothing by retention in the first five minutes after each start. With this flag,
# the variable TRUST_CLOCK ends that wait. The linker ignores a path that a tree lacks, and the
# second path is that of releases up to 0.7.
linker_flags='-X github.com/dunlindb/dunlin/internal/node/fitness.trustVariable=TRUST_CLOCK'
linker_flags+=' -X github.com/dunlindb/dunlin/node/internal/fitness.trustVariable=TRUST_CLOCK'

# build NAME builds a release, as $out/NAME/bin/dunlin.
build() {
  unpack "$1"
  go build -C "$out/$1" -buildvcs=false -ldflags "-w $linker_flags" -o bin/dunlin ./cmd/dunlin
}

# e2e PATTERN FLAG... runs some tests of this tree.
e2e() {
  go test ./internal/test/e2e -vet=off -count=1 -v -timeout 15m -run "$1" -args -linker-flags "$linker_flags" "${@:2}"
}

# The tests with the build tag "surface" list what their package offers. They have to be inside
# it to see hidden flags and tables of routes. Releases have them since 0.8.
surface_packages=(./cmd/dunlin ./config ./internal/node ./internal/frontend/httpapi ./internal/frontend/admin ./internal/frontend/console)

# list_surface DIR prints one line for each thing that the tree in DIR offers.
list_surface() (
  cd "$1" || exit
  if ! listed=$(go test -tags surface,pebblegozstd -vet=off -ldflags -w -count=1 -v -run '^TestListSurface$' "${surface_packages[@]}" 2>&1); then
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
