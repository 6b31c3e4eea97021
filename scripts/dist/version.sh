#!/usr/bin/env bash
# Prints the version of this checkout: its tag, or else the chart's version with the commit.
# Versions of the second kind sort by commit, and before the release.
set -euo pipefail
cd "$(dirname "$0")/../.."

next=$(sed -n 's/^version: //p' deploy/helm/dunlin/Chart.yaml)
if [[ ! -e .git ]]; then
  echo "$next"
  exit
fi

dirty=
git diff --quiet HEAD || dirty=.dirty
if [[ -z $dirty ]] && tag=$(git describe --tags --exact-match --match 'v[0-9]*.[0-9]*.[0-9]*' 2>/dev/null); then
  echo "${tag#v}"
else
  echo "${next%-dev}-dev.$(git rev-list --count HEAD).g$(git rev-parse --short=7 HEAD)$dirty"
fi
