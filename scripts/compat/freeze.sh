#!/usr/bin/env bash
# Builds a release of scripts/compat/releases, and stores what later commits are held against.
#
#   freeze.sh X.Y [surface] [cluster] [directories]     all three by default; 0.1 has only directories
#
#   surface      its commands, flags, settings, metrics and routes, for check.sh; a release before 0.8 cannot list them
#   cluster      a stopped cluster that has used each feature, for TestUpgradeFromFrozenReleases
#   directories  a crashed cluster with its responses, for TestStartFixtures, TestMigrateFixtures and TestValuesOfReleases
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=scripts/compat/common.sh
source scripts/compat/common.sh

freeze_surface() {
  local kind listed=$out/$name.surface
  list_surface "$out/$name" >"$listed"
  for kind in command flag setting variable metric label route parameter; do
    if ! grep -q "^$kind " "$listed"; then
      echo "freeze: no $kind was found in the release: the listing is broken" >&2
      return 1
    fi
  done
  mv "$listed" "scripts/compat/surfaces/$name.txt"
}

freeze_cluster() {
  # Each release has addresses of its own, so that two runs of the tests seldom wait for each other.
  local position
  position=$(releases | grep -nxF "$name" | cut -d : -f 1)
  e2e '^TestFreezeRelease$' -release "$out/$name" -release-address $((6 * position)) \
    -freeze "$root/internal/test/e2e/testdata/releases/$name.tar.zst"
}

freeze_directories() {
  e2e '^TestMigrateFromRelease$' -migrate-from "$out/$name/bin/dunlin" -write-fixture "$root/internal/backup/datadir/testdata/$name.tar.gz"
}

name=${1:?give a release, such as 0.8}
parts=("${@:2}")
((${#parts[@]} > 0)) || parts=(surface cluster directories)
for part in "${parts[@]}"; do
  if ! declare -F "freeze_$part" >/dev/null; then
    echo "freeze: $part is none of surface, cluster, directories" >&2
    exit 2
  fi
done
build "$name"
for part in "${parts[@]}"; do
  "freeze_$part"
done
