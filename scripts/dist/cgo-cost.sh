#!/usr/bin/env bash
# Compares the release binary with one that is built without cgo.
set -euo pipefail
cd "$(dirname "$0")/../.."

scripts/dist/binary.sh "$(go env GOHOSTOS)/$(go env GOHOSTARCH)" dev bin/with-cgo
CGO_ENABLED=0 go build -trimpath -tags netgo,osusergo -o bin/without-cgo/dunlin ./cmd/dunlin
bash scripts/versus.sh bin/with-cgo/dunlin bin/without-cgo/dunlin
