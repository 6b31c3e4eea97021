#!/usr/bin/env bash
# Checks the files in dist/: checksums, the manual's links, licenses and SBOMs, that each binary is for
# its platform, and that those for Linux are static and run, on another architecture under QEMU. Installs
# the clients, and installs and removes the .rpm in a copy of the Debian system $1. Needs root.
set -euo pipefail
debian=$(realpath "$1")
cd "$(dirname "$0")/../../dist"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# check_links DIR fails if a page in DIR links to a file that is not there.
check_links() {
  local page target broken=
  while IFS=: read -r page target; do
    [[ -e ${page%/*}/$target ]] || broken+=$'\n'"${page#"$work"/}: $target"
  done < <(../scripts/dist/links.sh "$1")
  [[ -z $broken ]] || fail "broken links in the manual:$broken"
}

# check_parts NAME fails unless the licenses and the SBOM of the unpacked archive NAME have all that its binary has.
check_parts() {
  local built listed module release text licenses=$work/$1/THIRD_PARTY_LICENSES
  built=$(go version -m "$work/$1/dunlin")
  listed=$(python3 -c 'import json, sys
for package in json.load(sys.stdin)["packages"]: print(package["name"], package.get("versionInfo"))' <"$1.spdx.json")

  [[ $built == *$'\tdep\t'* ]] || fail "$1 names no module"
  while read -r module release; do
    grep -qxF "==== $module@$release" "$licenses" || fail "the licenses of $1 lack $module"
    grep -qxF "$module $release" <<<"$listed" || fail "the SBOM of $1 lacks $module"
  done < <(awk '$1 == "dep" { print $2, $3 }' <<<"$built")

  local texts=("==== Go's runtime" "uplot") packages=(stdlib preact)
  if [[ $built == *CGO_ENABLED=1* ]]; then
    texts+=("Version 2.1, February 1999" "==== GCC's runtime")
    packages+=(libc6-dev)
  fi
  for text in "${texts[@]}"; do
    grep -qF "$text" "$licenses" || fail "the licenses of $1 lack '$text'"
  done
  for module in "${packages[@]}"; do
    grep -q "^$module" <<<"$listed" || fail "the SBOM of $1 lacks $module"
  done
}

# check_clients installs both clients outside the checkout. They must load, and have the release's version.
check_clients() {
  local wheel=(dunlindb-*.whl) installed
  python3 -m venv "$work/python"
  "$work/python/bin/pip" install --quiet --disable-pip-version-check "${wheel[@]}"
  installed=$("$work/python/bin/python" -c 'import dunlindb, importlib.metadata
dunlindb.connect
print(importlib.metadata.version("dunlindb"))')
  # Python spells a pre-release with other separators, and shortens its words.
  [[ ${installed//[^0-9]/} == "${version//[^0-9]/}" || $installed == *.dev0+* ]] || fail "the wheel's version is $installed, not $version"
  [[ $(python3 -m zipfile --list "${wheel[0]}") == *LICENSE* ]] || fail "the wheel lacks the license"

  npm install --prefix "$work/node" --loglevel error --no-audit --no-fund "./dunlindb-$version.tgz" >/dev/null
  env -C "$work/node" node --input-type=module --eval 'import { connect } from "dunlindb"'
  installed=$(node -p "require('$work/node/node_modules/dunlindb/package.json').version")
  [[ $installed == "$version" ]] || fail "the npm archive's version is $installed, not $version"
  [[ -f $work/node/node_modules/dunlindb/LICENSE ]] || fail "the npm archive lacks the license"
  echo "ok: the wheel and the npm archive install, and have the release's version"
}

sha256sum --check --quiet SHA256SUMS
(($(wc -l <SHA256SUMS) == $(find . -type f ! -name 'SHA256SUMS*' | wc -l))) || fail "SHA256SUMS lacks a file"
version=$(sed -n 's/^version //p' dunlin_*_build.txt)
../.ci/need python npm
check_clients

for archive in dunlin_*.tar.gz; do
  name=${archive%.tar.gz}
  IFS=_ read -r _ _ os arch <<<"$name"
  tar -xzf "$archive" -C "$work"
  check_links "$work/$name"
  check_parts "$name"
  binary=$work/$name/dunlin
  built=$(go version -m "$binary")
  [[ $built == *"GOARCH=$arch"*"GOOS=$os"* ]] || fail "$archive is for another platform"
  if [[ $os != linux ]]; then
    echo "ok: $name was built for $os/$arch, and not run"
    continue
  fi

  emulator=()
  if [[ $arch != "$(go env GOHOSTARCH)" ]]; then
    machine=${arch/arm64/aarch64}
    emulator=("qemu-${machine/amd64/x86_64}")
    ../scripts/dist/tools.sh "${emulator[0]}"
  fi
  [[ $(readelf --program-headers "$binary") != *INTERP* ]] || fail "$archive is not static"
  [[ $("${emulator[@]}" "$binary" version) == "dunlin $version "*"cgo true"* ]] || fail "$archive reports another version, or no cgo"
  # shellcheck disable=SC2016 # the inner shell expands these
  timeout 120 unshare --net --pid --fork --kill-child bash -ec '
    ip link set lo up
    "${@:2}" serve --bootstrap --insecure --replication-factor 1 --data-dir "$1" 2>"$1.log" &
    until grep -qs msg=ready "$1.log"; do kill -0 $!; sleep 0.2; done
    echo "{\"data\":\"Knot\"}" | "${@:2}" event append tugs >/dev/null 2>&1
    [[ $("${@:2}" event read tugs) == *Knot* ]]
  ' - "$work/$name/data" "${emulator[@]}" "$binary" || fail "$archive does not store and read an event: $(<"$work/$name/data.log")"

  dpkg-deb --extract "$name.deb" "$work/deb-$arch"
  cmp "$work/deb-$arch/usr/bin/dunlin" "$binary"
  check_links "$work/deb-$arch/usr/share/doc/dunlin"
  skopeo --insecure-policy --override-arch "$arch" copy --quiet "oci-archive:dunlin_${version}_image.tar" "oci:$work/image:$arch"
  umoci raw unpack --image "$work/image:$arch" "$work/image-$arch"
  cmp "$work/image-$arch/usr/bin/dunlin" "$binary"
  for copy in deb image; do
    cmp "$work/$copy-$arch/usr/share/doc/dunlin/THIRD_PARTY_LICENSES" "$work/$name/THIRD_PARTY_LICENSES"
  done

  root=$work/root
  cp -a "$debian" "$root"
  rpm=(rpm --root "$root" --dbpath /var/lib/rpm --nodeps)
  "${rpm[@]}" --install --ignorearch "$name.rpm" &>"$work/rpm.log" || fail "rpm: $(<"$work/rpm.log")"
  cmp "$root/usr/bin/dunlin" "$binary"
  [[ $(chroot "$root" stat -c '%U %a' /var/lib/dunlin) == "dunlin 700" ]] || fail "$name.rpm creates no private data directory"
  [[ -f $root/usr/lib/systemd/system/dunlin.service && -f $root/etc/dunlin/dunlin.yaml ]] || fail "$name.rpm lacks the unit or the settings"
  touch "$root/var/lib/dunlin/data"
  "${rpm[@]}" --erase dunlin &>"$work/rpm.log" || fail "rpm: $(<"$work/rpm.log")"
  [[ ! -e $root/usr/bin/dunlin && -e $root/var/lib/dunlin/data ]] || fail "removing $name.rpm keeps the binary, or deletes the data"
  rm -rf "$root"
  echo "ok: $name is static and stores an event; the .deb, the .rpm and the image have the same binary"
done
