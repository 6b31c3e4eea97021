#!/usr/bin/env bash
# Runs "go install" on a tagged clone of this checkout's HEAD, which git fetches in place of the
# module's URL. The binary must report the tag.
set -euo pipefail
cd "$(dirname "$0")/../.."
module=$(go list -m)
tag=v0.999.0
go mod download

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git init --quiet --bare "$work/repository"
git push --quiet "$work/repository" HEAD:refs/heads/main "HEAD:refs/tags/$tag"
git config --file "$work/gitconfig" "url.file://$work/repository.insteadOf" "https://$module"

# The made-up tag must not enter the real module cache, which serves the dependencies.
GOPROXY=file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)
export GOPROXY GOMODCACHE=$work/modules GOBIN=$work GOPRIVATE=$module GIT_CONFIG_GLOBAL=$work/gitconfig GIT_ALLOW_PROTOCOL=file
cd "$work"
go install -trimpath -modcacherw "$module/cmd/dunlin@latest" 2>install.log || {
  cat install.log >&2
  exit 1
}
reported=$(./dunlin --version)
if [[ $reported != "dunlin $tag" ]]; then
  echo "FAILED: go install of $tag reports: $reported" >&2
  exit 1
fi
echo "ok: go install reports $tag"
