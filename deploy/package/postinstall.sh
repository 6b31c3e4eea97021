#!/bin/sh
# Starts and restarts nothing: an unattended upgrade must not stop all nodes at once.
set -e

# The package does not own this directory, so that removing the package keeps it.
[ -e /var/lib/dunlin ] || install -d -m 0700 -o dunlin -g dunlin /var/lib/dunlin

if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
  if systemctl --quiet is-active dunlin.service; then
    echo "The node still runs the previous version. Restart the nodes one at a time: /usr/share/doc/dunlin/docs/upgrade.md"
    exit 0
  fi
fi
echo "Dunlin is installed, and not started. Next: /usr/share/doc/dunlin/docs/systemd.md"
