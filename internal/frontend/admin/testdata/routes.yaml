# The text of docs/reference/admin-api.md. Permissions and JSON fields come from the code.
# A request or response is DIRECTORY.NAME: a type, or a function that has an anonymous struct.

- title: Health and status
  routes:
    - pattern: GET /{$}
      does: Lists the main routes as text. A browser gets the web console, whose files are under `/console/`.
    - pattern: GET /healthz
      does: Responds with `ok` while the process runs.
    - pattern: GET /readyz
      does: Responds with `ready`, or with 503 and one reason a line.
      parameters:
        quorum: If `false`, the node need not reach a quorum.
        quorum_once: If `true`, it is enough that the node has reached a quorum since its start.
        data: If `true`, the node must also hold its data.
    - pattern: GET /metrics
      does: Returns the [metrics](metrics.md), in Prometheus's format.
    - pattern: GET /v1/status
      does: Returns the members, tables and warnings, as this node sees them.
      parameters:
        confirmed: If `true`, the route needs a majority, and the status has every earlier change of the catalog.
        members: If `all`, each member is asked for its version, disk and hints.
      response: internal/frontend/admin.Status
    - pattern: GET /v1/doctor
      does: Says what is wrong with the cluster, and how to fix it. The status is 200 whatever the findings are.
      parameters:
        backup_max_age: How old the last backup may be, such as `8d`. The default is `26h`, and `0` turns the check off.
      response: client.Diagnosis
    - pattern: GET /v1/doctor/safe-to-stop
      does: "Says whether nodes can be stopped now. The status is 200 either way: read `safe`. Before a yes, the node confirms its catalog."
      parameters:
        node: A node's address, the start of its id, or `self`. Required, and may be repeated.
        ignore_keyspace: A keyspace that may lose its quorum. May be repeated.
      response: client.StopVerdict
    - pattern: GET /v1/clock
      does: Gives the cluster's time, each member's clock, and the findings about them.
      response: client.Clocks
    - pattern: POST /v1/clock/confirm
      does: Makes the machines' time the one by which the cluster deletes, for good, or previews that.
      request: client.ClockConfirmation
      response: client.ClockPlan
    - pattern: GET /v1/staleness
      does: Says how stale reads can be at each R and W, and recommends a pair.
      parameters:
        table: The table, by default `dunlin.events`.
        stale: The tolerated staleness, such as `50ms`. The default is 0.
        percentile: The percentile at which that must hold, from 50 to 99.999. The default is 99.9.
        survive: How many nodes may be down. The default is 1.
        window: The period of the measurements, from `10s` to the default of `5m`.
      response: internal/diagnose/staleness.Report
    - pattern: GET /v1/top
      does: Lists the busiest or largest partitions, from all members' estimates. `missing` has the ids of members that gave none. While authentication is off, it also serves those to whom the admin port [serves data](../console.md#access).
      parameters:
        by: "`writes`, `reads` or `size`. Required."
        table: "`KEYSPACE.TABLE`. The default is all tables."
        limit: The number of partitions, up to 1,000. The default is 20.
      response: client.Top
    - pattern: GET /v1/streams/top
      does: Lists the busiest or largest streams.
      parameters:
        by: "`writes` or `size`. Required."
        limit: The number of streams, up to 1,000. The default is 20.
      response: internal/frontend/admin.topStreams
    - pattern: GET /v1/traffic
      does: Returns each member's request counters and latencies.
      parameters:
        history: If `true`, earlier readings are included.
      response: internal/diagnose/traffic.Cluster

- title: Queries
  routes:
    - pattern: GET /v1/queries
      does: Lists the LogQL queries that run or wait on all members.
      response: internal/query/running.List
    - pattern: DELETE /v1/queries/{id}
      does: Cancels a query on any member. Its client gets 409. If no member has the query, the status is 404, or 503 if a member could not be asked.
      response: internal/query/running.Query
    - pattern: GET /v1/synopses
      does: Reports the sealed events that lack synopses, on all members.
      response: internal/format/backfill.Report
    - pattern: POST /v1/synopses
      does: Has all members rewrite those events for the next minute, and does not wait. Repeat it until no member has `runs` or an `error`.
      parameters:
        bytes_per_second: The most that each member rewrites. The default is 16 MiB, and the least 1 MiB.
      response: internal/format/backfill.Report

- title: Topology
  routes:
    - pattern: GET /v1/layout
      does: Returns how the replicas are spread over the nodes.
      response: internal/frontend/admin.Layout
    - pattern: POST /v1/layout/plan
      does: Says what a topology change would move, and changes nothing. It also takes the `kind` `join`, with `add` or `remove`.
      request: client.ChangeRequest
      response: client.LayoutPlan
    - pattern: POST /v1/layout/changes
      does: Begins a topology change, and responds with 202, or with 200 if nothing is left to do. `kind` is `decommission`, `remove` or `replace`, with `node`; `zone`, with `node` and `zone`; or `replication`, with `keyspace` and `factors`. Unlike the command, this route queues a change of replication only with `queue`, and changes the strategy only with `strategy`. `replication_changes` in the status lists a queued change until its last step has finished.
      request: client.ChangeRequest
      response: client.LayoutPlan
    - pattern: GET /v1/layout/change
      does: Returns the progress of the topology change, or 204 if there is none.
      response: client.ChangeProgress
    - pattern: DELETE /v1/layout/change
      does: Aborts the topology change or a pending replacement. Changes of replication are aborted together with their whole queue. A change cannot be aborted once reads use the new replicas.
      response: client.Aborted
    - pattern: POST /v1/init
      does: Bootstraps a cluster, unless the node is a member of one. Send `{}`.
      response: client.Invitation
    - pattern: POST /v1/invitations
      does: Creates a join token. `seconds` is required, from 10 seconds to 30 days.
      request: client.InviteRequest
      response: client.Invitation
    - pattern: DELETE /v1/invitations
      does: Revokes the join tokens, except those in token files, and responds with `{}`.
    - pattern: POST /v1/recover
      does: Makes the survivors the only members, after a majority is lost for good. It responds with 204. Unless `dry_run` is set, it acts at once, and cannot be undone.
      request: client.RecoverRequest
    - pattern: POST /v1/recover/plan
      does: Says which token ranges that recovery would lose, and which retention periods and rules it would suspend. It changes nothing.
      request: client.RecoverRequest
      response: client.RecoveryPlan
    - pattern: DELETE /v1/recover/loss
      does: Clears the record of the token ranges that recoveries have lost, and with it the doctor's finding. No rows change.
      response: client.ClearedLoss

- title: Tables and retention
  routes:
    - pattern: PUT /v1/tables/{table}
      does: Changes a table's settings. `{table}` is `keyspace.table`. `retention` is a period such as `30d`, or `unlimited`; a shorter period deletes data. `max_disk` is a size limit such as `80%`, or `off`, and a new limit needs the period `min_retention`. `read_repair` is `blocking`, `async` or `off`.
      request: internal/frontend/admin.tableChange
      response: internal/frontend/admin.setTable
    - pattern: POST /v1/tables/{table}/plan
      does: Says what that change of settings would delete, and changes nothing.
      request: internal/frontend/admin.tableChange
      response: client.TablePlan
    - pattern: GET /v1/stream-retention
      does: Lists the retention rules of stream prefixes.
      response: client.StreamRetention
    - pattern: POST /v1/stream-retention
      does: Sets, drops or previews a prefix's retention rule. Counting the affected streams takes up to four seconds, and finding the consumer groups that lose events as long.
      request: client.RetentionChange
      response: client.RetentionChanged
    - pattern: GET /v1/offline-tables
      does: Lists the offline tables, such as those that a `DROP` or `TRUNCATE` has left.
      response: client.OfflineTables
    - pattern: POST /v1/tables/{table}/undrop
      does: Brings back a dropped or truncated table. `{table}` is `keyspace.table`, or a keyspace for all its tables. The body is optional.
      request: client.UndropOptions
      response: client.Undropped
    - pattern: POST /v1/tables/{table}/merge
      does: Merges one part of a truncated table's rows into its successor. `{table}` is `keyspace.table`. Continue by sending the response's `id`, and its `next` as `after`, to any node, until there is no `next`. Each request copies for about two seconds. The first gets 507 if a member lacks the disk space.
      request: client.MergeOptions
      response: client.Merged
    - pattern: POST /v1/tables/{table}/forget
      does: Deletes offline tables for good. `{table}` is `keyspace.table`, or a keyspace for all its tables. The body is optional.
      request: client.ForgetOptions
      response: client.OfflineTables

- title: Hints and repair
  routes:
    - pattern: GET /v1/hints
      does: Reports the hints that this node holds.
      response: internal/frontend/admin.Hints
    - pattern: POST /v1/hints
      does: Makes this node try to replay its hints now.
      response: internal/frontend/admin.Hints
    - pattern: GET /v1/repair
      does: Reports anti-entropy and tombstone GC on this node.
      response: internal/frontend/admin.Repair
    - pattern: POST /v1/repair
      does: Starts anti-entropy on this node now, and does not wait for it.
      parameters:
        table: Repair only the keyspace of this `keyspace.table`.
      response: internal/frontend/admin.Repair
    - pattern: POST /v1/repair/accept-loss
      does: Gives up, for good, this node's damaged rows that no replica can read.
      response: internal/frontend/admin.Repair

- title: Users and certificates
  routes:
    - pattern: GET /v1/users
      does: Lists the users and their permissions.
      response: "[]client.User"
    - pattern: POST /v1/users
      does: Changes a user. `kind` is `add`, `grant`, `revoke`, `secret`, `drop-old-secret`, `limit` or `drop`. A grant's `right` is `read`, `append`, `write`, `define` or `admin`. Its `on` is a stream, `PREFIX*`, `bucket:NAME`, `bucket:PREFIX*`, `table:KEYSPACE.TABLE`, `keyspace:KEYSPACE` or `keyspace:*`.
      request: client.UserChange
      response: client.AccessChanged
    - pattern: POST /v1/auth
      does: Turns authentication on, which cannot be undone. Send `{}`.
      response: client.AccessChanged
    - pattern: GET /v1/ca
      does: Returns the cluster's CA certificate, and during a rotation the next one too. It responds with 409 while authentication is off.
      response: client.Authority
    - pattern: POST /v1/ca
      does: Creates a new CA, which takes over after `seconds`. Send `{}` for seven days.
      request: client.RotateRequest
      response: client.Authority

- title: Console
  routes:
    - pattern: GET /v1/session
      does: Says whether authentication is on, who the caller is, and what the caller may do.
      permission: none
      response: internal/frontend/console.session
    - pattern: POST /v1/logout
      does: Ends all [tickets](../console.md#access) that this node has issued to the caller's user, and responds with 204.
      permission: user
    - pattern: POST /v1/cql
      does: Runs one CQL statement. `consistency` is `quorum` by default. `page_size` is 100 by default, and at most 1,000.
      permission: user
      request: internal/frontend/console.cqlRequest
      response: internal/frontend/console.cqlResponse

- title: Steps of the backup and restore commands
  routes:
    - pattern: POST /v1/backup/catalog
      does: Returns the schema, users and members.
      request: internal/backup/protocol.CatalogRequest
      response: internal/backup/protocol.Catalog
    - pattern: POST /v1/backup/segments
      does: Returns the next segment of a table, in a [binary encoding](../../internal/backup/protocol/encode.go).
      parameters:
        cut: If `true`, new layers are cut between time windows.
      request: internal/backup/protocol.Request
    - pattern: POST /v1/backups
      does: Reports a finished backup. Only a backup of all tables is recorded. With `archived`, retention rules that keep their events in an archive delete those events.
      request: client.BackupReport
      response: client.BackupRecorded
    - pattern: POST /v1/restore/plan
      does: Says what a restore would do, and changes nothing.
      parameters:
        cluster: The cluster's id. Required.
      request: internal/backup/protocol.RestoreRequest
      response: internal/backup/protocol.RestorePlan
    - pattern: POST /v1/restore/begin
      does: Creates the missing keyspaces and the offline tables.
      parameters:
        cluster: The cluster's id. Required.
      request: internal/backup/protocol.RestoreRequest
      response: internal/backup/protocol.RestorePlan
    - pattern: POST /v1/restore/rows
      does: Stores a binary batch of records, and responds with `{}`.
      parameters:
        cluster: The cluster's id. Required.
        table: The offline table's id. Required.
        base: Data that has expired by this Unix second is left out. Required.
    - pattern: POST /v1/restore/erase
      does: Deletes events of an offline table that have been erased since they were sent, and responds with `{}`.
      parameters:
        cluster: The cluster's id. Required.
      request: internal/backup/protocol.EraseRequest
    - pattern: POST /v1/restore/probe
      does: Reads one row back.
      parameters:
        cluster: The cluster's id. Required.
      request: internal/backup/protocol.ProbeRequest
      response: internal/backup/protocol.ChecksumResponse
    - pattern: POST /v1/restore/checksum
      does: Reads a span of tokens back, for about a second.
      parameters:
        cluster: The cluster's id. Required.
      request: internal/backup/protocol.ChecksumRequest
      response: internal/backup/protocol.ChecksumResponse
    - pattern: POST /v1/restore/finish
      does: Gives the verified tables their names, and adds the types and users.
      parameters:
        cluster: The cluster's id. Required.
      request: internal/backup/protocol.RestoreRequest
      response: internal/backup/protocol.RestoreResult
    - pattern: POST /v1/restore/abort
      does: Removes what an unfinished restore has created, and responds with `{}`.
      parameters:
        cluster: The cluster's id. Required.
      request: internal/backup/protocol.AbortRequest

- title: Profiles
  routes:
    - pattern: GET /debug/pprof/
      does: Lists Go's profiles. Append a name, such as `heap`, to get one.
    - pattern: GET /debug/pprof/cmdline
      does: Returns the process's command line.
    - pattern: GET /debug/pprof/profile
      does: Records a CPU profile.
      parameters:
        seconds: Its duration, by default 30.
    - pattern: GET /debug/pprof/symbol
      does: Names the functions at program counters, for `go tool pprof`.
    - pattern: GET /debug/pprof/trace
      does: Records an execution trace.
      parameters:
        seconds: Its duration, by default 1.
