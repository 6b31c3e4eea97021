#!/usr/bin/env bash
# binary.sh OS/ARCH VERSION DIR: builds the release binary into DIR, with the licenses of its parts.
#
# On Linux it is static and uses cgo, which keeps Pebble's caches off the Go heap. The tags leave
# out glibc's name lookups, which would load shared libraries, and a C zstd that Dunlin never uses.
# macOS has no static binaries, and cgo would need Apple's SDK.
set -euo pipefail
export GOOS=${1%/*} GOARCH=${1#*/} CGO_ENABLED=0
version=$2
mkdir -p "$3"
out=$(realpath "$3")
cd "$(dirname "$0")/../.."

tags=netgo,osusergo,pebblegozstd
ldflags="-s -w -X main.version=$version"
if [[ $GOOS == linux ]]; then
  CGO_ENABLED=1
  ldflags+=" -linkmode external -extldflags -static"
  if [[ $GOARCH != "$(go env GOHOSTARCH)" ]]; then
    case $GOARCH in
      amd64) export CC=x86_64-linux-gnu-gcc ;;
      arm64) export CC=aarch64-linux-gnu-gcc ;;
    esac
  fi
fi
go build -trimpath -tags $tags -ldflags "$ldflags" -o "$out/dunlin" ./cmd/dunlin

scripts/dist/licenses.sh $tags >"$out/THIRD_PARTY_LICENSES"
cp LICENSE "$out"
