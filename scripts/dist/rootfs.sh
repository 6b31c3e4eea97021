#!/usr/bin/env bash
# rootfs.sh FROM DIR: lays out the image's file system in DIR, from the output of binary.sh.
# The caller gives /data to the user 65532. CA roots and time zones are in the binary.
set -euo pipefail
umask 022
from=$1
root=$2

mkdir -p "$root"/{data,etc}
install -d -m 1777 "$root/tmp"
install -D -m 0755 "$from/dunlin" "$root/usr/bin/dunlin"
install -D -m 0644 -t "$root/usr/share/doc/dunlin" "$from/LICENSE" "$from/THIRD_PARTY_LICENSES"
echo 'dunlin:x:65532:65532:Dunlin:/data:/usr/sbin/nologin' >"$root/etc/passwd"
echo 'dunlin:x:65532:' >"$root/etc/group"
