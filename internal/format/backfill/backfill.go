// Package backfill has the messages with which sealed events of older releases are given synopses.
// Each member rewrites its own runs, and only while requests keep coming.
package backfill

// The packed bytes that a member rewrites in a second. At the least rate, a member rests for about
// half a minute after each file, and a higher rate applies only afterwards.
const (
	DefaultRate = 16 << 20
	LeastRate   = 1 << 20
)

// Report lists all members.
type Report struct {
	Members []Member `json:"members"`
}

// Member is the sealed runs of events that lack synopses on one member.
type Member struct {
	Node  string `json:"node"`
	Runs  int    `json:"runs"`
	Bytes int64  `json:"bytes"` // on disk, about
	// Blocked says why none of the runs can be rewritten now.
	Blocked string `json:"blocked,omitempty"`
	// Error says why the member has not reported. Its other fields are then unknown.
	Error string `json:"error,omitempty"`
}
