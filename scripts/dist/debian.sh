#!/usr/bin/env bash
# debian.sh DIR: installs a small Debian system with systemd into DIR, unless it is there. It has this
# machine's release, from this machine's sources. The packages are tested in it. Needs root.
set -euo pipefail
[[ ! -e $1 ]] || exit 0

"$(dirname "$0")/tools.sh" mmdebstrap
sources=/etc/apt/sources.list.d/debian.sources
[[ -e $sources ]] || sources=/etc/apt/sources.list
release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
rm -rf "$1.new"
mmdebstrap --quiet --variant=apt --include=systemd,systemd-container,dbus,sudo,curl,openssl "$release" "$1.new" $sources
mv "$1.new" "$1"
