#!/usr/bin/env bash
# Builds the release artifacts into dist/. It runs on Linux, and publishes nothing.
#   VERSION=0.3.0 PLATFORMS=linux/amd64 scripts/dist/build.sh
# If SIGN is set, it also signs the checksums: see sign.sh.
set -euo pipefail
umask 022
cd "$(dirname "$0")/../.."

version=${VERSION:-$(scripts/dist/version.sh)}
version=${version#v}
if [[ ! $version =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]]; then
  echo "dist: VERSION is '$version', which packages and charts do not accept: give one such as 0.3.0 or 0.3.0-rc.1" >&2
  exit 2
fi

host=$(go env GOHOSTOS)/$(go env GOHOSTARCH)
if [[ $host != linux/* ]]; then
  echo "dist: this needs Linux, to link the static binaries. For this machine, run: make build" >&2
  exit 1
fi

# warn_of_old_go: a binary keeps the vulnerabilities of the standard library that it was built with.
warn_of_old_go() {
  local wanted used
  wanted=go$(<.go-version)
  used=$(go env GOVERSION)
  sort --check=quiet --version-sort <<<"$wanted"$'\n'"$used" ||
    echo "dist: warning: $used is older than $wanted, which builds releases, and may have known vulnerabilities: set GOTOOLCHAIN=$wanted" >&2
}
warn_of_old_go

IFS=', ' read -r -a platforms <<<"${PLATFORMS:-linux/amd64 linux/arm64 darwin/arm64}"
tools=(gcc nfpm crane helm syft)
if [[ -n ${SIGN:-} ]]; then
  scripts/dist/sign.sh check
  tools+=(cosign)
fi
for platform in "${platforms[@]}"; do
  case $platform in
    "$host" | darwin/arm64) ;;
    linux/amd64) tools+=(x86_64-linux-gnu-gcc) ;;
    linux/arm64) tools+=(aarch64-linux-gnu-gcc) ;;
    *)
      echo "dist: PLATFORMS has '$platform': give linux/amd64, linux/arm64 or darwin/arm64" >&2
      exit 2
      ;;
  esac
done
export PATH=$PWD/bin/deploy:$PATH
scripts/dist/tools.sh "${tools[@]}"

work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; rm -rf "$work"' EXIT
out=$work/dist
mkdir "$out"

# Files carry the commit's time, and no local owner.
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
pack() { tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --numeric-owner --owner=0 --group=0 "$@"; }

# stage_linked DIR adds the files that the pages in DIR link to. A link to a directory adds the
# directory's README. Added pages have links of their own.
stage_linked() {
  local page target file added=true
  while $added; do
    added=false
    while IFS=: read -r page target; do
      file=$(realpath --relative-to=. "${page%/*}/$target")
      [[ ! -e $1/$file ]] || continue
      [[ ! -d $file ]] || file+=/README.md
      cp --parents "$file" "$1"
      added=true
    done < <(env -C "$1" "$PWD/scripts/dist/links.sh" .)
  done
}

# stage_manual DIR lays out the manual, for the archives and the packages.
stage_manual() {
  mkdir "$1"
  cp -R README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE dunlin.example.yaml docs "$1"
  cp --parents examples/{README.md,haproxy.cfg,schema.cql,go/{go.*,*.go},java/*.java,node/*.{js,json},python/*.py} \
    scripts/drivers/README.md "$1"
  stage_linked "$1"
  chmod -R u=rwX,go=rX "$1"
}

# stage DIR adds what all archives have beside the binary. The list keeps out local files, such as deploy/.env.
stage() {
  cp -R "$work/manual/." "$work/completions" "$1"
  cp -R --parents deploy/{compose.yaml,compose,systemd,package,prometheus/alerts.yaml,grafana/dunlin.json} "$1"
  chmod -R u=rwX,go=rX "$1"
}

# describe_build prints what the files were built from. publish.sh compares the commit with the tag's.
describe_build() {
  local commit=unknown
  if [[ -e .git ]]; then
    commit=$(git rev-parse HEAD)
    [[ -z $(git status --porcelain) ]] || commit+=" with changes"
  fi
  printf 'version %s\ncommit %s\ntoolchain %s\n' "$version" "$commit" "$(go env GOVERSION)"
}

# crane builds images in a registry, so one runs on loopback, in memory.
start_registry() {
  touch "$work/registry.log" # or sed can fail before the background job has opened the file
  crane registry serve --address 127.0.0.1:0 2>"$work/registry.log" &
  local port
  for _ in {1..300}; do
    port=$(sed -n 's/.*serving on port \([0-9]*\).*/\1/p' "$work/registry.log")
    if [[ -n $port ]]; then
      repository=127.0.0.1:$port/dunlin
      return
    fi
    sleep 0.1
  done
  echo "dist: the local registry did not start: $(<"$work/registry.log")" >&2
  exit 1
}

# quietly COMMAND... shows the command's output only if it fails.
quietly() {
  "$@" >"$work/output" 2>&1 || {
    cat "$work/output" >&2
    return 1
  }
}

# declare_volume IMAGE edits the image's configuration, because "crane mutate" has no flag for volumes.
declare_volume() {
  crane config "$1" | python3 -c 'import json, sys
image = json.load(sys.stdin)
image["config"]["Volumes"] = {"/data": {}}
json.dump(image, sys.stdout)' | crane edit config "$1"
}

# image DIR ARCH pushes one platform's image. deploy/Dockerfile has the same settings.
image() {
  local root=$work/rootfs-$2
  scripts/dist/rootfs.sh "$1" "$root"
  pack -cf "$root.tar" -C "$root" etc tmp usr
  pack -rf "$root.tar" -C "$root" --owner=65532 --group=65532 data
  quietly crane append --oci-empty-base --new_layer "$root.tar" --new_tag "$repository:$2"
  quietly crane mutate "$repository:$2" --set-platform "linux/$2" \
    --user 65532:65532 --workdir /data --env PATH=/usr/bin --env DUNLIN_DATA_DIR=/data/dunlin \
    --exposed-ports 7480/tcp,7481/tcp,7482/tcp,7482/udp,7483/tcp,9042/tcp \
    --entrypoint /usr/bin/dunlin --cmd=--help \
    --label org.opencontainers.image.title=dunlin \
    --label org.opencontainers.image.licenses=Apache-2.0 \
    --label "org.opencontainers.image.version=$version"
  quietly declare_volume "$repository:$2"
  images+=(--manifest "$repository:$2")
}

echo "building $version"
describe_build >"$out/dunlin_${version}_build.txt"
stage_manual "$work/manual"
VERSION=$version scripts/dist/clients.sh "$out"
scripts/dist/binary.sh "$host" "$version" "$work/dunlin_${version}_${host/\//_}"
mkdir "$work/completions"
for shell in bash zsh fish; do
  "$work/dunlin_${version}_${host/\//_}/dunlin" completion $shell >"$work/completions/dunlin.$shell"
done

start_registry
images=()
for platform in "${platforms[@]}"; do
  echo "$platform"
  arch=${platform#*/}
  name=dunlin_${version}_${platform/\//_}
  dir=$work/$name
  [[ $platform == "$host" ]] || scripts/dist/binary.sh "$platform" "$version" "$dir"
  scripts/dist/sbom.sh "$dir" "$version" >"$out/$name.spdx.json"
  stage "$dir"
  pack -czf "$out/$name.tar.gz" -C "$work" "$name"
  [[ $platform == linux/* ]] || continue
  for format in deb rpm; do
    quietly env -C "$dir" VERSION="$version" ARCH="$arch" MANUAL="$work/manual" \
      nfpm package --config deploy/package/nfpm.yaml --target "$out/$name.$format"
  done
  image "$dir" "$arch"
done

if ((${#images[@]} > 0)); then
  quietly crane index append "${images[@]}" --tag "$repository:$version"
  quietly crane pull --format oci "$repository:$version" "$work/layout"
  chmod -R a-x,u=rwX,go=rX "$work/layout"
  pack -cf "$out/dunlin_${version}_image.tar" -C "$work/layout" oci-layout index.json blobs
fi

quietly helm package deploy/helm/dunlin --version "$version" --app-version "$version" --destination "$out"

(cd "$out" && sha256sum -- * >"$work/SHA256SUMS")
mv "$work/SHA256SUMS" "$out"
[[ -z ${SIGN:-} ]] || quietly scripts/dist/sign.sh file "$out/SHA256SUMS"
rm -rf dist
mv "$out" dist
du -h dist/*
warn_of_old_go # again, where it is seen
