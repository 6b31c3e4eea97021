#!/usr/bin/env bash
# Prints the packages of this module whose folder or test data differs from the main branch: that of the
# remote origin, or else the local one. Outside a git checkout it prints nothing.
set -euo pipefail
cd "$(dirname "$0")/.."
base=$(git merge-base HEAD origin/main 2>/dev/null || git merge-base HEAD main 2>/dev/null) || exit 0

folders=$({
  git diff --name-only --no-renames "$base"
  git ls-files --others --exclude-standard
} | sed -E 's|/testdata/.*|/|; s|/?[^/]*$||; s|^|./|' | sort -u)
module=$(go list -m)
go list -e -find ./... | sed "s|^$module|.|" | grep -Fx -f <(echo "$folders") || true
