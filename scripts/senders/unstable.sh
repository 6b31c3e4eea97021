#!/usr/bin/env bash
# unstable.sh DIR PACKAGE...: unpacks packages of Debian's unstable suite into DIR, with all their libraries,
# unless DIR is there. It installs nothing, and keeps apt's state apart from the machine's.
set -euo pipefail
into=$1
[[ ! -e $into ]] || exit 0

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work"/{lists/partial,archives/partial,sources,root}
touch "$work/status"
# shellcheck disable=SC2016 # apt expands it
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -m 1 '/debian/$')
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror unstable main" >"$work/sources/unstable.list"
apt=(apt-get -qq -o APT::Sandbox::User="$(id -un)" -o Dir::Etc::SourceList=/dev/null -o Dir::Etc::SourceParts="$work/sources"
  -o Dir::State::Lists="$work/lists" -o Dir::State::Status="$work/status" -o Dir::Cache="$work")
"${apt[@]}" update
"${apt[@]}" install --download-only --no-install-recommends "${@:2}"
for package in "$work"/archives/*.deb; do
  dpkg -x "$package" "$work/root"
done
mv "$work/root" "$into"
