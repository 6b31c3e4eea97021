package antientropy

import (
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/purge"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// Status is what anti-entropy has done and has before it.
type Status struct {
	Tables []TableStatus
	// Round counts complete rounds: times that every range was verified with every
	// peer. Verified of Ranges (by placement and peer) are done in the present one.
	Round            uint64
	Started          time.Time
	Verified, Ranges int
	// Remaining estimates when the round is complete, at its pace up to now; 0 if
	// nothing was verified yet.
	Remaining time.Duration
	Requested Requested
	Purge     purge.Status
	// Waiting is when the oldest deletion was made, or data expired, that is still stored;
	// zero if there is none.
	Waiting time.Time
	// LostRanges counts, since the start, the ranges with damaged data that no replica could read.
	LostRanges int
	// PossiblyLostRanges counts, since the start, the ranges in which all replicas were damaged among
	// the same keys. Nobody can tell whether some row was damaged on all of them.
	PossiblyLostRanges int
}

// TableStatus is one table's part. What was verified is known by placement.
type TableStatus struct {
	Keyspace, Table string
	// OldestUnverified is the age of the oldest verification of any range with any
	// peer; of ranges never verified, the time since that was first wanted.
	OldestUnverified time.Duration
	// Never is how many ranges, by peer, were never verified.
	Never int
	// Clean and Dirty count leaves, as they were last looked at.
	Clean, Dirty int
	// Rows and Bytes were pulled from peers since the start.
	Rows, Bytes uint64
}

// Status describes the work for people.
func (a *AntiEntropy) Status() Status {
	v := a.env.Replica.View()
	if v == nil {
		return Status{}
	}
	by, all := a.ledger.CountAll(v)
	s := Status{Purge: a.purge.Status(), Verified: all.Round, Ranges: all.Ranges, LostRanges: int(a.lost.Load())}
	s.Requested = a.requested()
	s.PossiblyLostRanges = int(a.atRisk.Load())
	s.Round, s.Started = a.ledger.Round()
	if all.Round > 0 {
		s.Remaining = time.Since(s.Started) * time.Duration(all.Ranges-all.Round) / time.Duration(all.Round)
	}
	if oldest := a.summaries.oldestDeletion(v); oldest < record.Never {
		s.Waiting = time.Unix(oldest, 0)
	}
	counts := a.summaries.leafCounts()
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range v.OnlineTables() {
		g, c, got := by[t.Placement], counts[t.ID], a.pulled[t.ID]
		s.Tables = append(s.Tables, TableStatus{
			Keyspace: t.Keyspace, Table: t.Name, Never: g.Never, OldestUnverified: g.Oldest,
			Clean: c.clean, Dirty: c.dirty, Rows: got.rows, Bytes: got.bytes,
		})
	}
	return s
}
