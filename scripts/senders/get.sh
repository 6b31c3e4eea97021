#!/usr/bin/env bash
# Fetches and builds programs that send events, into bin/senders: Telegraf and the OpenTelemetry
# collector from Go modules, syslog-ng, rsyslog and Prometheus from Debian packages (unpacked, not
# installed), and libraries from PyPI and npm. Needs Go, apt-get, python3 with venv, npm and the network.
set -euo pipefail
cd "$(dirname "$0")"
into=$(realpath -m ../../bin/senders)
mkdir -p "$into"

for name in telegraf collector; do
  (cd $name && go build -o "$into/$name" .)
done

if [ ! -x "$into/debian/usr/bin/prometheus" ]; then
  rm -rf "$into/debian" "$into/packages"
  mkdir -p "$into/debian" "$into/packages"
  cd "$into/packages"
  apt-get update -qq
  # What they need beside what every Debian has is unpacked with them.
  apt-get download -qq syslog-ng-core syslog-ng-mod-http libivykis0 libnet1 libwrap0 libpcre3 libjson-c5 libcurl4 prometheus 2>/dev/null
  for package in *.deb; do dpkg -x "$package" "$into/debian"; done
  cd - >/dev/null
fi

./unstable.sh "$into/unstable" rsyslog rsyslog-http # the stable suite lacks omhttp

[ -x "$into/python/bin/python" ] || python3 -m venv "$into/python"
"$into/python/bin/pip" install -q --disable-pip-version-check -r requirements.txt
cp logging_handler.py "$into"

mkdir -p "$into/node"
cp node/package*.json node/winston.js "$into/node"
npm ci --prefix "$into/node" --loglevel error --no-audit --no-fund --ignore-scripts
