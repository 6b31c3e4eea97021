package coordinator

import "github.com/dunlindb/dunlin/internal/process/hlc"

// GroupResult is what became of the rows of one group.
type GroupResult struct {
	// Err is nil when the level was reached; else *UnavailableError, *TimeoutError,
	// *OverloadedError, *UnknownTableError, *LevelError or ErrStopping.
	Err error
	// Acks is how many of Replicas had acknowledged when Commit returned.
	Acks, Replicas int
	// Receipt is there if it was asked for. An error of too few replicas has its own: see quorum.ReceiptOf.
	Receipt *Receipt

	fenced    bool          // it has failed, and a replica will never take it
	newer     newerRows     // what its acknowledgements have named, also of other writes; nil: nothing
	restamped hlc.Timestamp // that of a second round; 0: this is the first
}

// Result is the outcome of a write. It is valid until the write's Release.
type Result struct {
	// Clock is the value for the client's session token.
	Clock  hlc.Timestamp
	rows   []row
	groups []GroupResult

	timestamp  hlc.Timestamp
	superseded map[int]hlc.Timestamp // by row
}

// Rows returns the number of rows.
func (r *Result) Rows() int { return len(r.rows) }

// Row returns what became of the row that Add numbered i.
func (r *Result) Row(i int) *GroupResult { return &r.groups[r.rows[i].group] }

// Timestamp returns the write's timestamp, or the higher one with which a row was written again.
func (r *Result) Timestamp(i int) hlc.Timestamp { return max(r.timestamp, r.Row(i).restamped) }

// Superseded returns the newer timestamp that a replica holds for a row of an ordered write with the client's own
// timestamp. The row is stored, but has not taken full effect. For any other row it returns 0.
func (r *Result) Superseded(i int) hlc.Timestamp { return r.superseded[i] }

// Err returns the first group's error, or nil if all rows are stored.
func (r *Result) Err() error {
	for i := range r.groups {
		if err := r.groups[i].Err; err != nil {
			return err
		}
	}
	return nil
}
