#!/bin/sh
# Stops the node when the package is removed, but not when it is upgraded.
set -e

# dpkg passes "remove". rpm passes the number of versions that remain.
case $1 in
  remove | 0) ;;
  *) exit 0 ;;
esac

units="dunlin-backup.timer dunlin-backup.service dunlin.service"
for unit in $units; do
  if [ -d /run/systemd/system ]; then
    systemctl stop "$unit" || true
  fi
  if command -v systemctl >/dev/null; then
    systemctl --quiet disable "$unit" || true
  fi
done
