#!/usr/bin/env bash
# Unpacks Debian's HAProxy and socat into bin/proxies, without installing them.
# Needs apt-get and the network.
set -euo pipefail
cd "$(dirname "$0")"
into=$(realpath -m ../../bin/proxies)
[ -e "$into/fetched" ] && exit

rm -rf "$into"
mkdir -p "$into/packages"
cd "$into/packages"
apt-get update -qq || echo "get.sh: going on with the package lists as they are" >&2
# The libraries that they need and this machine lacks are unpacked with them.
mapfile -t libraries < <(apt-get install --simulate --no-install-recommends haproxy socat | awk '$1 == "Inst" && $2 ~ /^lib/ { print $2 }')
apt-get download -qq haproxy socat "${libraries[@]}"
for package in *.deb; do dpkg -x "$package" "$into"; done
touch "$into/fetched"
