#!/usr/bin/env bash
# get.sh [chdb]: installs the programs that check queries, or only ClickHouse. Needs python3 with
# venv, npm and the network.
set -euo pipefail
cd "$(dirname "$0")"

python=../../bin/.chdb
[[ -x $python/bin/pip ]] || python3 -m venv "$python"
"$python/bin/pip" install -q --disable-pip-version-check -r requirements.txt

if [[ ${1:-} != chdb ]]; then
  # The peers of Perses's plugin are its user interface, which its Loki client does not import.
  npm ci --legacy-peer-deps --loglevel error --no-audit --no-fund --ignore-scripts
fi
