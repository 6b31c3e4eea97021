#!/usr/bin/env bash
# Prints the packages of this module whose folder or test data differs from the main branch: that of the
# remote origin, or else the local one. Without that branch it prints only a warning.
set -euo pipefail
cd "$(dirname "$0")/.."
if ! base=$(git merge-base HEAD origin/main 2>/dev/null || git merge-base HEAD main 2>/dev/null); then
  echo "SKIPPED: the tests of changed packages, because this checkout shares no commit with origin/main or main" >&2
  exit 0
fi

folders=$({
  git diff --name-only --no-renames "$base"
  git ls-files --others --exclude-standard
} | sed -E 's|/testdata/.*|/|; s|/?[^/]*$||; s|^|./|' | sort -u)
module=$(go list -m)
go list -e -find ./... | sed "s|^$module|.|" | grep -Fx -f <(echo "$folders") || true
