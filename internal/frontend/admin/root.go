package admin

import (
	"io"
	"net/http"
)

const rootPage = `This is the admin port of a Dunlin node. Data is read and written on the HTTP
port (7480 by default) and the CQL port (9042). Open this address in a browser
for the web console.

No credentials needed:
  GET /healthz            liveness: the process is running
  GET /readyz             readiness: 200, or 503 with the reasons; ?quorum=false needs no quorum,
                          ?quorum_once=true needs one only once after the start,
                          and ?data=true also needs the node to hold its data

For users with --monitor if authentication is on, unless metrics.public is set:
  GET /metrics            Prometheus metrics

JSON, for administrators if authentication is on:
  GET /v1/status          members, tables and warnings (dunlin status)
                          with ?members=all, each one's version, disk and hints
  GET /v1/clock           each node's clock, and the cluster's time (dunlin clock)
  GET /v1/doctor          what is wrong, and how to fix it (dunlin doctor)
  GET /v1/doctor/safe-to-stop
                          with ?node=ID, whether that node can be stopped now
  GET /v1/staleness       how stale reads can be at each R and W (dunlin advise)
  GET /v1/layout          replicas per node (dunlin layout)
  GET /v1/layout/change   the topology change in progress
  GET /v1/offline-tables  dropped tables that can be undropped (dunlin table offline)
  GET /v1/hints           hinted handoff (dunlin hints)
  GET /v1/repair          anti-entropy and tombstone GC (dunlin repair)
  GET /v1/top             the busiest or largest partitions (dunlin top)
  GET /v1/streams/top     the busiest or largest streams (dunlin stream top)
  GET /v1/stream-retention
                          retention rules by prefix (dunlin stream retention list)
  GET /v1/traffic         each member's request counters and latencies
  GET /v1/queries         the running queries of all members (dunlin queries)
  GET /v1/synopses        sealed events that lack synopses (dunlin synopses)
  GET /v1/users           users and permissions (dunlin user list)
  GET /v1/ca              the cluster's CA certificate (dunlin ca)

For the console, with each user's own permissions, unless console.data is off:
  GET /v1/session         who is logged in, and what they may do
  POST /v1/logout         end the user's logins in the console
  POST /v1/cql            run one CQL statement
  and the routes of the HTTP port, which /v1/openapi.yaml lists

With "Authorization: Bearer KEY", where KEY is admin.key in the data directory:
  GET /debug/pprof/       Go profiles

To change the cluster, use the dunlin command: see "dunlin --help".
`

// showRoot says what the port serves. It is public, so it says nothing about the cluster.
func showRoot(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Vary", "Accept") // browsers get the console
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, rootPage) // fails only if the client is gone
}
