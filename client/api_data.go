package client

import (
	"time"

	"github.com/dunlindb/dunlin/event"
)

// Cluster identifies a cluster. Its name is only a label, which several clusters may share.
type Cluster struct {
	Name string `json:"name"`
	ID   string `json:"id"`
}

// Clocks is the cluster's time, and each member's clock. Each figure is the largest of any member.
type Clocks struct {
	// Time is the time that most nodes use.
	Time time.Time `json:"time"`
	// LeadSeconds is how far write timestamps are ahead of that time, after the clocks were set back.
	LeadSeconds float64 `json:"lead_seconds"`
	// LagSeconds is how far deletion is behind, after a leap of the clocks or an outage of all nodes.
	LagSeconds float64 `json:"lag_seconds"`
	// LagEndsInSeconds estimates the uptime after which deletion has caught up.
	LagEndsInSeconds float64 `json:"lag_ends_in_seconds"`
	// FenceAheadSeconds is how far a write fence is in the future.
	FenceAheadSeconds float64     `json:"fence_ahead_seconds"`
	Nodes             []NodeClock `json:"nodes"`
	// Findings are those of the doctor that concern clocks.
	Findings []Finding `json:"findings"`
}

// NodeClock is one member's clock.
type NodeClock struct {
	ID      string `json:"id"`
	Address string `json:"address"`
	// Error says why the member has not responded.
	Error string `json:"error,omitempty"`
	// Machine is its system time.
	Machine time.Time `json:"machine,omitzero"`
	// OffsetSeconds is how far its system time is ahead of the cluster's time.
	OffsetSeconds float64 `json:"offset_seconds"`
	// Wrong says that its system time is probably the wrong one.
	Wrong bool `json:"wrong,omitempty"`
	// Ignored says that the node does not use its system time.
	Ignored bool `json:"ignored,omitempty"`
	// Fault says why its clock keeps it from coordinating writes.
	Fault string `json:"fault,omitempty"`
	// Confirmed is the time by which it deletes. It is absent if there is none yet.
	Confirmed time.Time `json:"confirmed,omitzero"`
}

// ClockConfirmation asks to accept the machines' time, or to preview that.
type ClockConfirmation struct {
	// Time is that of a preview from the last hour. It is needed unless this is a dry run.
	Time   time.Time `json:"time,omitzero"`
	DryRun bool      `json:"dry_run,omitempty"`
}

// ClockPlan is what the machines' time deletes, beyond what is deleted already. Sizes are estimates, of all replicas together.
type ClockPlan struct {
	// Time is the machines' time.
	Time time.Time `json:"time"`
	// Confirmed is the time by which the asked node deletes now. It is absent if there is none yet.
	Confirmed time.Time `json:"confirmed,omitzero"`
	// Cutoffs are those that rise.
	Cutoffs []RisingCutoff `json:"cutoffs"`
	// OfflineTables are the dropped and truncated tables whose undo windows end.
	OfflineTables []string `json:"offline_tables"`
	// MembersMissing have not reported their windows, so more may be deleted than is listed.
	MembersMissing int `json:"members_missing"`
	// Accepted counts the members that have accepted the time; 0 in a dry run.
	Accepted int `json:"accepted"`
	// Members counts all members. Deletion follows the time only if most have accepted it.
	Members int `json:"members"`
}

// RisingCutoff is a time before which a table's rows are deleted.
type RisingCutoff struct {
	Table string `json:"table"`
	// Cause is "retention", "rule", or "size_limit". A size limit deletes only while the disks are over it.
	Cause string `json:"cause"`
	// Streams is the prefix of a rule, with its *.
	Streams string    `json:"streams,omitempty"`
	Before  time.Time `json:"before"`
	// Windows counts the time windows with rows before that time. A rule deletes only its streams from them.
	Windows int    `json:"windows"`
	Bytes   uint64 `json:"bytes"`
}

// Waiting is a node that may still have something of a stream that was deleted, and why.
type Waiting struct {
	Node string `json:"node"`
	Why  string `json:"why"`
	// Missed is a stream that the erasure of a prefix has not deleted, for example because its
	// first event was still in a hint. Waiting does not help: erase again. For EventsErased it is
	// the id of such an event.
	Missed string `json:"missed,omitempty"`
}

// EventSelection says which events to erase. The query travels only in the bodies of requests, and no
// node logs, lists or stores it.
type EventSelection struct {
	Query  string `json:"query"` // a LogQL log query
	Tenant string `json:"-"`     // as in QueryOptions
	// From is inclusive, and To exclusive. A zero time is no limit.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
	// Metadata lets positive line filters also find their text in the structured metadata of pushed lines.
	// A selector on pushed labels otherwise sees only the lines. It needs a release after 0.8 on all members.
	Metadata bool `json:"metadata,omitempty"`
}

// StoredMatch is a version of an event that matches on at least one node.
type StoredMatch struct {
	Table  uint32 `json:"table"`
	Undo   bool   `json:"undo,omitempty"` // the table is a copy that is kept for undo
	Stream string `json:"stream"`
	ID     string `json:"id"`
	// Timestamp is that of the tombstone which deletes this version, and no later one.
	Timestamp int64 `json:"timestamp"`
	// Error is the label __error__. Such an event may match only because a filter could not be applied.
	Error string `json:"error,omitempty"`
	Line  string `json:"line,omitempty"` // the beginning of the line, for a few matches
}

// ErasureWarning is a warning on the query of an erasure, in two wordings.
type ErasureWarning struct {
	Text     string `json:"text"`     // may quote the query and events
	Redacted string `json:"redacted"` // quotes neither, and so may go to a log
}

// ReasonWideErasure is the Problem.Reason for the query of an erasure that probably matches more than it
// is meant to. The detail gives the deliberate spelling, and quotes nothing of the query.
const ReasonWideErasure = "wide_erasure"

// Appended is what became of a write: of an event, with its id and time, or of anything else.
type Appended struct {
	ID        string   `json:"id,omitempty"`
	Time      string   `json:"time,omitempty"`
	Timestamp int64    `json:"timestamp,omitempty"`  // of the write, in microseconds
	Behind    int64    `json:"behind_ms,omitempty"`  // how far a client's own timestamp lies behind, if far
	MayDouble bool     `json:"may_double,omitempty"` // if the request is repeated
	Acks      int      `json:"acks"`
	Replicas  int      `json:"replicas"`
	Receipt   *Receipt `json:"receipt,omitempty"`
}

// Receipt says what happened to a request. See WithReceiptHandler and Problem.Receipt.
type Receipt struct {
	Version   uint64           `json:"catalog_version"`
	Timestamp int64            `json:"timestamp,omitempty"` // of a write, in microseconds
	Latency   float64          `json:"latency_ms"`
	Replicas  []ReplicaReceipt `json:"replicas"`
	Repaired  bool             `json:"repaired"`
	Hinted    bool             `json:"hinted"`
}

// ReplicaReceipt is one replica's part.
type ReplicaReceipt struct {
	Node string `json:"node"`
	// Outcome is "ok", "pending" (no response yet), "dead" (known to be down), "not asked", "hinted", or
	// why the replica has failed, such as "overloaded".
	Outcome string `json:"outcome"`
	// Latency is the time in milliseconds from the start of the request to this replica's response.
	// It is 0 if there was none yet.
	Latency float64 `json:"latency_ms,omitempty"`
}

// FormatTime writes a time as events carry it.
func FormatTime(t time.Time) string { return string(event.AppendTime(nil, t)) }

// Key is a key in a list.
type Key struct {
	Bucket string `json:"bucket"`
	Name   string `json:"key"`
}

// BackupReport tells a cluster that a backup of it has finished.
type BackupReport struct {
	ID          string `json:"id"`
	Destination string `json:"destination"`        // a directory or a URL, without credentials
	Endpoint    string `json:"endpoint,omitempty"` // of an S3 server, if --endpoint named one
	// Tables are the only tables in the backup. If it is empty, the backup has the whole cluster.
	Tables []string `json:"tables,omitempty"`
	// LeftDamage says that the backup found damaged files of earlier backups, and could not repair them.
	LeftDamage bool `json:"left_damage,omitempty"`
	// Archived are the events that the backup has put into an archive. The cluster then deletes them.
	Archived *DueEvents `json:"archived,omitempty"`
}

// DueEvents are the events that retention rules with KeepInArchive delete once an archive has them. A node
// names them before a backup reads any row, and the backup's report repeats them unchanged.
type DueEvents struct {
	// Scope stands for the table and its rules. A report with another scope deletes nothing.
	Scope string `json:"scope"`
	// Ingested is a watermark, in microseconds: events with a later ingest time wait for the next backup.
	Ingested int64 `json:"ingested"`
	// Before has, by the prefix of a rule, the Unix second before which its events are due.
	Before map[string]int64 `json:"before"`
}

// LastBackup is the last backup of the whole cluster.
type LastBackup struct {
	ID          string    `json:"id"`
	Destination string    `json:"destination"`
	Endpoint    string    `json:"endpoint,omitempty"`
	Finished    time.Time `json:"finished"`
	// DamageFound is when a backup last left a damaged file of earlier backups unrepaired.
	DamageFound time.Time `json:"damage_found,omitzero"`
}

// BackupRecorded is the response to a BackupReport.
type BackupRecorded struct {
	// Recorded is false for a backup of some tables, which goes only to the audit log.
	Recorded   bool        `json:"recorded"`
	LastBackup *LastBackup `json:"last_backup,omitempty"`
	// Released says that the rules now delete the report's Archived events.
	Released bool `json:"released,omitempty"`
}

// Stream is a stream in a list. Without details only its name is set.
type Stream struct {
	Name   string `json:"stream"`
	Last   string `json:"last"` // the time of its last event; empty: none can be read at present
	Events uint64 `json:"events"`
	Bytes  uint64 `json:"bytes"` // of its events
	About  bool   `json:"about"` // Events and Bytes are estimates
}

// Mark says how far a reader of events has come.
type Mark struct {
	// Complete is the time up to which everything that was asked for has come; empty: none is
	// known yet.
	Complete string `json:"complete,omitempty"`
	// After is where to go on, at any node.
	After string `json:"after"`
	// Waiting says what stands still; nil: nothing does.
	Waiting *Standing `json:"waiting,omitempty"`
	// Uncovered lists the quorum writes that the tail can miss for good, because the events have
	// replicas in several datacenters; nil: there are none.
	Uncovered *Uncovered `json:"uncovered,omitempty"`
	// Warning says why the tail will probably have no events, or that it begins before a retention
	// cutoff. Only a response's first mark has it.
	Warning string `json:"warning,omitempty"`
}

// Uncovered is the writes whose quorum need not overlap with that of a tail. A tail at each_quorum
// has none. Writes below a quorum are not listed: only a tail at level all covers them.
type Uncovered struct {
	// Levels are some of each_quorum, quorum and local_quorum.
	Levels []string `json:"levels"`
	// Datacenters limit local_quorum to the writes through their nodes.
	Datacenters []string `json:"datacenters,omitempty"`
}

// Standing is what is not complete because nodes are away.
type Standing struct {
	Nodes  []string `json:"nodes"`
	Ranges int      `json:"ranges"` // of 1024
}
