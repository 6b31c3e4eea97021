#!/usr/bin/env bash
# licenses.sh TAGS: prints the licenses of all that the binary contains, when it is built with these
# tags and with the GOOS, GOARCH, CGO_ENABLED and CC of the environment. Fails if a license is missing.
#
# The C library's texts are taken from Debian's paths. On another system, list the files in LIBC_LICENSES.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "$0")/../.."
tags=$1

fail() {
  echo "licenses: $*" >&2
  exit 1
}
section() { printf '\n==== %s\n\n' "$1"; }

go_license() {
  local root
  root=$(go env GOROOT)
  [[ -f $root/LICENSE ]] || fail "$root has no LICENSE: build with Go's own release, by GOTOOLCHAIN=go$(<.go-version)"
  section "Go's runtime and standard library, $(go env GOVERSION)"
  cat "$root/LICENSE" "$root/PATENTS"
}

c_libraries() {
  local files file library package
  read -r -a files <<<"${LIBC_LICENSES:-/usr/share/doc/libc6/copyright /usr/share/common-licenses/LGPL-2.1}"
  for file in "${files[@]}"; do
    [[ -f $file ]] || fail "$file is missing: set LIBC_LICENSES to the files with glibc's notices and the LGPL 2.1"
  done

  section "The GNU C Library"
  echo "It is linked statically, under the GNU Lesser General Public License, version 2.1 or later."
  echo "To link Dunlin with another version, run scripts/dist/binary.sh in Dunlin's source."
  echo "The library's source is at https://sourceware.org/glibc/."
  library=$(realpath "$("$(go env CC)" -print-file-name=libc.a)")
  if package=$(dpkg-query --search "$library" 2>/dev/null); then
    # shellcheck disable=SC2016 # dpkg-query expands these
    dpkg-query --show --showformat 'This copy is from the package ${Package} ${Version}.\nIts source packages: ${source:Package} ${Built-Using}\n' "${package%%: *}"
  fi
  echo
  cat "${files[@]}"

  section "GCC's runtime library (libgcc)"
  echo "It is linked statically, under the GNU General Public License, version 3, with the GCC Runtime"
  echo "Library Exception, version 3.1. The exception puts no conditions on this binary."
}

# license_files ROOT DIR... lists the licenses in each DIR, and in its parents up to the module's ROOT.
# A module may include another project's code, with that project's license beside it.
license_files() {
  local dir
  for dir in "${@:2}"; do
    while [[ $dir == "$1"* ]]; do
      find "$dir" -maxdepth 1 -type f ! -name '*.go' \
        \( -iname '*licen[sc]e*' -o -iname 'copying*' -o -iname 'notice*' -o -iname patents \)
      dir=${dir%/*}
    done
  done | sort -u
}

modules() {
  local packages module root dirs files file
  packages=$(go list -deps -tags "$tags" \
    -f '{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}}{{"\t"}}{{.Dir}}{{"\t"}}{{$.Dir}}{{end}}{{end}}' ./cmd/dunlin)
  while IFS=$'\t' read -r module root; do
    mapfile -t dirs < <(awk -F '\t' -v module="$module" '$1 == module { print $3 }' <<<"$packages")
    mapfile -t files < <(license_files "$root" "${dirs[@]}")
    ((${#files[@]} > 0)) || fail "$module has no license file, so a binary that contains it may not be shared"
    section "$module"
    for file in "${files[@]}"; do
      printf -- '---- %s\n\n%s\n\n' "${file#"$root"/}" "$(<"$file")"
    done
  done < <(cut -f 1,2 <<<"$packages" | sort -u)
}

cgo=$(go env CGO_ENABLED)
echo "Dunlin's binary contains the following software."
echo 'The modules are unchanged, and "go mod download -json PATH@VERSION" fetches the source of each.'
go_license
((!cgo)) || c_libraries
section "The web console's libraries"
cat internal/frontend/console/static/licenses.txt
section "Mozilla's root certificates"
echo "The module golang.org/x/crypto/x509roots/fallback contains this data, which is"
echo "under the Mozilla Public License, version 2.0: https://mozilla.org/MPL/2.0/."
modules
