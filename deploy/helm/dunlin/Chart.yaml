apiVersion: v2
name: dunlin
description: A leaderless database for events, with an HTTP API and CQL
type: application
# The next release. scripts/dist/version.sh derives the version of untagged builds from it.
version: 0.9.0-dev
appVersion: 0.9.0-dev
kubeVersion: ">=1.27.0-0"
