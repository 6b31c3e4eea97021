#!/usr/bin/env bash
# Builds the sustained benchmark and the release that it compares with, and runs it with the
# given flags (see -h). Needs Linux, zstd, the git history and a built bin/dunlin.
#   make bench-sustained SIZE=4GB LOADS=grouped,sensors:1GB ARGS=-profile
set -euo pipefail
cd "$(dirname "$0")/.."
commit=${BASELINE:-5dc167b}
out=$PWD/bin/sustained
tree=$out/$commit

if [[ ! -x $tree/bin/dunlin ]]; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "sustained: this checkout lacks the commit $commit: run git fetch --unshallow" >&2
    exit 1
  fi
  mkdir -p "$tree"
  git archive "$commit" | tar -x -C "$tree"
  version=$(awk -v commit="$commit" '$2 == commit { print $1 }' scripts/compat/releases)
  go build -C "$tree" -buildvcs=false -ldflags "-X main.version=${version:-$commit}" -o bin/dunlin ./cmd/dunlin
fi
# The same appender and the same events, with the baseline's client.
rm -rf "$tree/cmd/appender" "$tree/internal/test/eventgen"
mkdir -p "$tree/internal/test"
cp -r scripts/compare/appender "$tree/cmd/"
cp -r internal/test/eventgen "$tree/internal/test/"
go build -C "$tree" -buildvcs=false -o "$out/baseline-appender" ./cmd/appender
ln -sf "$tree/bin/dunlin" "$out/baseline"

go build -C scripts/compare -o "$out/" ./sustained ./appender
exec "$out/sustained" "$@"
