#!/bin/sh
# Creates the account that the node runs as.
set -e

getent group dunlin >/dev/null || groupadd --system dunlin
getent passwd dunlin >/dev/null ||
  useradd --system --gid dunlin --home-dir /var/lib/dunlin --no-create-home --shell /usr/sbin/nologin --comment "Dunlin database" dunlin
