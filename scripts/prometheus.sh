#!/usr/bin/env bash
# Puts prometheus and promtool into bin/prometheus: those on the PATH, or else Debian's, which are
# unpacked there and not installed.
set -euo pipefail
cd "$(dirname "$0")/.."
into=$PWD/bin/prometheus

[[ ! -x $into/prometheus || ! -x $into/promtool ]] || exit 0
rm -rf "$into"
mkdir -p "$into"

if command -v prometheus >/dev/null && command -v promtool >/dev/null; then
  ln -s "$(command -v prometheus)" "$(command -v promtool)" "$into"
  exit 0
fi
if ! command -v apt-get >/dev/null; then
  echo "prometheus.sh: this system has no apt-get: install prometheus and promtool, and put them on the PATH" >&2
  exit 1
fi

cd "$into"
((EUID != 0)) || apt-get update -qq
packages=(prometheus)
# From Debian 13 on, promtool is a package of its own.
if apt-cache show promtool 2>/dev/null | grep '^Filename:' >/dev/null; then
  packages+=(promtool)
fi
apt-get download -qq -o APT::Sandbox::User="$(id -un)" "${packages[@]}"
for package in *.deb; do
  dpkg -x "$package" debian
done
rm ./*.deb
ln -s debian/usr/bin/prometheus debian/usr/bin/promtool .
