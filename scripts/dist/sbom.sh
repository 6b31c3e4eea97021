#!/usr/bin/env bash
# sbom.sh DIR VERSION: prints an SPDX document for the output of binary.sh in DIR. It lists Go, the
# modules that the binary names, the console's libraries, and the C library if dpkg installed it.
set -euo pipefail
from=$(realpath "$1")
cd "$(dirname "$0")/../.."
export PATH=$PWD/bin/deploy:$PATH
scripts/dist/tools.sh syft

root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
cp "$from/dunlin" "$root"

# syft cannot see the console's bundle or a static C library inside a binary, so it gets their records.
install -D -t "$root/console" internal/frontend/console/ui/package-lock.json
libc=$(sed -n 's/^This copy is from the package \([^ ]*\) .*/\1/p' "$from/THIRD_PARTY_LICENSES")
if [[ -n $libc ]]; then
  install -D /etc/os-release "$root/etc/os-release"
  mkdir -p "$root/var/lib/dpkg"
  dpkg-query --status "$libc" >"$root/var/lib/dpkg/status"
fi

SYFT_CHECK_FOR_APP_UPDATE=false SYFT_FILE_METADATA_SELECTION=none \
  SYFT_GOLANG_SEARCH_LOCAL_MOD_CACHE_LICENSES=true SYFT_GOLANG_LOCAL_MOD_CACHE_DIR=$(go env GOMODCACHE) \
  syft scan "dir:$root" --source-name dunlin --source-version "$2" --output spdx-json
