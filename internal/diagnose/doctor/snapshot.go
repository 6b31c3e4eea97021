package doctor

import (
	"net"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// Report is what a member says about itself. It is sent between nodes as JSON, so fields may only
// be added. It has ages instead of times, because the member's clock may be wrong.
type Report struct {
	Version      string              `json:"version"`
	FeatureLevel schema.FeatureLevel `json:"feature_level"` // the highest that it supports
	Uptime       time.Duration       `json:"uptime"`
	DataDir      string              `json:"data_dir"`
	Unready      []string            `json:"unready,omitempty"`
	Unreachable  []ring.NodeID       `json:"unreachable,omitempty"` // peers that are not alive to it
	Insecure     string              `json:"insecure,omitempty"`    // what --insecure exposes

	Clock       Clock        `json:"clock"`
	Disk        Disk         `json:"disk"`
	Hints       []Hints      `json:"hints,omitempty"`
	Repair      Repair       `json:"repair"`
	Retention   Retention    `json:"retention,omitzero"`
	Certificate *Certificate `json:"certificate,omitempty"` // nil: the node renews its own
	// MoveIdle is how long it has received nothing of the ranges that it still has to take over.
	MoveIdle time.Duration `json:"move_idle,omitempty"`

	// These are nil if there was none.
	Crash  *Crash  `json:"crash,omitempty"`
	Panics *Panics `json:"panics,omitempty"`

	// Future is nil if it stores no timestamp in the future.
	Future *Future `json:"future,omitempty"`

	// LostWrites is nil if it has never lost synced writes.
	LostWrites *LostWrites `json:"lost_writes,omitempty"`

	// Discards are by "keyspace.table".
	Discards map[string]Discards `json:"discards,omitempty"`

	// Rejections are what it has refused of shippers.
	Rejections []rejects.Tally `json:"rejections,omitempty"`

	// Stalled says that it refuses writes, because its disk cannot store the clock's ceiling. If it
	// refuses reads too, Unready has the same text.
	Stalled string `json:"stalled,omitempty"`
	// DiskSpeed is always current, while Disk may be as old as the oldest operation.
	DiskSpeed diskwatch.State `json:"disk_speed,omitzero"`

	// EventsWindow is the setting events.window; 0: it is not set.
	EventsWindow time.Duration `json:"events_window,omitempty"`

	// Settings are those that should be equal on all members, by key.
	Settings map[string]string `json:"settings,omitempty"`
}

// Clock is the state of a member's clock.
type Clock struct {
	Machine time.Time     `json:"machine"` // the system time, whether the node trusts it or not
	MaxSkew time.Duration `json:"max_skew"`
	Fault   string        `json:"fault,omitempty"` // why its clock keeps it from coordinating writes

	// ADR 95 has the terms of the fields below.
	Ignored    time.Duration `json:"ignored,omitempty"` // how far Machine is ahead of the node's time
	Held       bool          `json:"held,omitempty"`
	Lead       time.Duration `json:"lead,omitempty"`
	Lag        time.Duration `json:"lag,omitempty"` // negative after a step back
	LagEndsIn  time.Duration `json:"lag_ends_in,omitempty"`
	FenceAhead time.Duration `json:"fence_ahead,omitempty"`
	Confirmed  time.Time     `json:"confirmed,omitzero"`
}

// Disk is the state of a member's volume, in bytes. Total is 0 if the file system cannot tell.
type Disk struct {
	Stored  uint64        `json:"stored"`
	Free    uint64        `json:"free"`
	Total   uint64        `json:"total"`
	Reserve uint64        `json:"reserve"`
	Full    bool          `json:"full,omitempty"`    // writes are refused
	FullIn  time.Duration `json:"full_in,omitempty"` // see DiskTrend; 0: not soon
	// DeleteReserve must be free for deletes.
	DeleteReserve uint64 `json:"delete_reserve,omitempty"`
}

// Hints are the hints that a member holds for one target.
type Hints struct {
	Target    ring.NodeID   `json:"target"`
	Count     int64         `json:"count"`
	Damaged   int64         `json:"damaged,omitempty"` // of Count; they cannot be replayed
	Bytes     int64         `json:"bytes"`
	Age       time.Duration `json:"age"` // of the oldest
	LastError string        `json:"last_error,omitempty"`
}

// Repair is the state of a member's anti-entropy.
type Repair struct {
	Off         bool          `json:"off,omitempty"`
	Unverified  time.Duration `json:"unverified"`            // the longest that a range was not compared
	Quarantined []int         `json:"quarantined,omitempty"` // ranges with damaged blocks, in order
	Undecodable int           `json:"undecodable,omitempty"` // of those, the ones that wait for a newer release
	Unreadable  int           `json:"unreadable,omitempty"`  // and the ones that no replica can restore
	Nonvoting   []int         `json:"nonvoting,omitempty"`   // ranges that take no conditional writes after damage, in order
	LostRanges  int           `json:"lost_ranges,omitempty"` // since the node started
	// PossiblyLostRanges counts the ranges in which all replicas were damaged, since the node started.
	PossiblyLostRanges int `json:"possibly_lost_ranges,omitempty"`
	// CorruptReads counts the reads that have met a damaged block since the node started.
	CorruptReads int `json:"corrupt_reads,omitempty"`
	// UnreadableFiles have a needed part that the disk cannot read now, and ReplacedFiles had one since the
	// node started. Their paths are relative to the data directory.
	UnreadableFiles []string `json:"unreadable_files,omitempty"`
	ReplacedFiles   []string `json:"replaced_files,omitempty"`
}

// Certificate is the one in a member's tls.cert_file.
type Certificate struct {
	File string        `json:"file"`
	Left time.Duration `json:"left"` // negative: it has expired
}

// Snapshot is the cluster as one node found it.
type Snapshot struct {
	View    *schema.View
	Self    ring.NodeID // the node that was asked
	Now     time.Time   // by its clock
	Members []Member    // in the order of View.Ring

	Cluster    string // its name
	Protected  bool   // authentication is on
	Shortages  []document.Shortage
	Replacing  ring.NodeID // the dead member that the next joiner replaces, if any
	Change     *Change     // nil: no topology change is in progress
	GCBlockers []GCBlocker
	Erasures   Erasures
	Groups     []client.Group // consumer groups, as the asked node last read them

	Replication []client.ReplicationChange // that are copying, queued or blocked
	LastBackup  *Backup                    // nil: none was recorded

	Convergence staleness.Convergence

	RecoveryLoss *document.RecoveryLoss // nil: none is recorded
	Moved        *document.Moved        // nil: the catalog has the asked node's address

	// CountLabels, if set, reads the asked node's disk. So only a caller that will Diagnose calls it, to set Label.
	CountLabels func() Label
	Label       Label
}

// Member is one member, and its response to the request for its report.
type Member struct {
	ring.Member
	// Report is nil if the member did not respond.
	Report *Report
	// Err says why it did not respond.
	Err string
	// DownFor is how long gossip has known it to be dead; 0: unknown.
	DownFor time.Duration
	// Offset is its system time minus that of the asked node, give or take OffsetError.
	// It is set if Timed is.
	Offset, OffsetError time.Duration
	Timed               bool
}

// Change is a topology change in progress.
type Change struct {
	client.ChangeProgress
	PhaseAge time.Duration
}

// GCBlocker is a member that tombstone GC waits for.
type GCBlocker struct {
	Node   ring.NodeID
	Age    time.Duration
	Reason string // completes a sentence that begins with the node
}

// Backup is the last backup of the whole cluster.
type Backup struct {
	ID, Destination, Endpoint string
	Age                       time.Duration
}

// Version is the member's release, or empty if it did not respond.
func (m *Member) Version() string {
	if m.Report == nil {
		return ""
	}
	return m.Report.Version
}

func (m *Member) responded() bool { return m.Err == "" }

func (m *Member) host() string {
	host, _, _ := net.SplitHostPort(m.Internode) // the catalog has checked it
	return host
}

// member finds a member; nil if there is none.
func (s *Snapshot) member(id ring.NodeID) *Member {
	i, ok := s.View.Ring.Index(id)
	if !ok {
		return nil
	}
	return &s.Members[i]
}

// where lists the members that meet a condition.
func (s *Snapshot) where(holds func(*Member) bool) []*Member {
	var found []*Member
	for i := range s.Members {
		if m := &s.Members[i]; holds(m) {
			found = append(found, m)
		}
	}
	return found
}

// alone reports whether the cluster has only one node.
func (s *Snapshot) alone() bool { return len(s.Members) == 1 }

// reporting lists the members that sent a report.
func (s *Snapshot) reporting() []*Member {
	return s.where(func(m *Member) bool { return m.Report != nil })
}

// witnesses splits the other members that sent a report by whether they reach m. Joining members
// are left out, because they do not connect to all members at once.
func (s *Snapshot) witnesses(m *Member) (reach, miss []*Member) {
	for _, w := range s.reporting() {
		switch {
		case w == m, w.State == ring.Joining:
		case slices.Contains(w.Report.Unreachable, m.ID):
			miss = append(miss, w)
		default:
			reach = append(reach, w)
		}
	}
	return reach, miss
}

// down reports whether no member that responded can reach m.
func (s *Snapshot) down(m *Member) bool {
	if m.responded() {
		return false
	}
	reach, _ := s.witnesses(m)
	return len(reach) == 0
}

// HintsFor adds up the hints that all members hold for one. Age is that of the oldest.
func (s *Snapshot) HintsFor(target ring.NodeID) Hints {
	sum := Hints{Target: target}
	for _, holder := range s.reporting() {
		for _, h := range holder.Report.Hints {
			if h.Target == target {
				sum.Count += h.Count
				sum.Damaged += h.Damaged
				sum.Bytes += h.Bytes
				sum.Age = max(sum.Age, h.Age)
			}
		}
	}
	return sum
}
