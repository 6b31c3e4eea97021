#!/usr/bin/env bash
# Fetches Cassandra's drivers into bin/drivers, and builds the programs that use them.
# Needs the network, and Go, python3 with venv, npm, or a JDK and Maven.
#   get.sh [go] [gocql-tests] [python] [node] [java] [spark] [cassandra]
set -euo pipefail
cd "$(dirname "$0")"
into=$(realpath -m ../../bin/drivers)

# fetch installs what a file lists, unless that was done for a file like it.
fetch() {
  local list=$1 dir=$into/$(dirname "$1")
  cmp -s "$list" "$dir/fetched" && return
  rm -rf "$dir"
  mkdir -p "$dir"
  case $list in
    */requirements.txt)
      python3 -m venv "$dir"
      "$dir/bin/pip" install -q --disable-pip-version-check -r "$list" ;;
    */package-lock.json)
      cp node/package*.json "$dir"
      npm ci --prefix "$dir" --loglevel error --no-audit --no-fund --ignore-scripts ;;
    */pom.xml)
      mvn -q -B -f "$list" org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
        -DincludeScope=runtime -DoutputDirectory="$dir" -DmarkersDirectory="$dir" ;;
  esac
  cp "$list" "$dir/fetched"
}

for what in ${*:-go python node java}; do
  case $what in
    go) go build -C go -o "$into/go/" ./... ;;
    gocql-tests)
      for tag in cassandra integration; do
        go test -C go -c -vet off -tags $tag -o "$into/go/$tag.test" github.com/apache/cassandra-gocql-driver/v2
      done ;;
    python) fetch python/requirements.txt ;;
    node) fetch node/package-lock.json ;;
    java | spark | cassandra) fetch "$what/pom.xml" ;;
    *) echo "get.sh: $what is none of go, gocql-tests, python, node, java, spark, cassandra" >&2; exit 2 ;;
  esac
done
