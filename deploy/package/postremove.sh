#!/bin/sh
# Keeps the data and the account that owns it, even on a purge.
set -e

if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || true
fi

case $1 in
  purge | 0)
    # This succeeds only if no node has run here.
    if [ -d /var/lib/dunlin ] && ! rmdir /var/lib/dunlin 2>/dev/null; then
      echo "The node's data is kept in /var/lib/dunlin."
    fi
    ;;
esac
