package client

import (
	"context"
	"net/http"
	"time"
)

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
	// Confirmed is the time by which it deletes. It is absent if there is none yet, or before release 0.7.
	Confirmed time.Time `json:"confirmed,omitzero"`
}

// Clocks asks all members for their clocks. A node of release 0.6 or earlier responds with 404.
func (a *Admin) Clocks(ctx context.Context) (Clocks, error) {
	return decoded[Clocks](a.call(ctx, http.MethodGet, "/v1/clock", nil))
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

// ConfirmClock makes the machines' time the one by which the cluster deletes, for good.
func (a *Admin) ConfirmClock(ctx context.Context, c ClockConfirmation) (ClockPlan, error) {
	return decoded[ClockPlan](a.send(ctx, "/v1/clock/confirm", c))
}
