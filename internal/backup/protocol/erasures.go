package protocol

import "time"

// ErasureList is what a cluster remembers of its erasures.
type ErasureList struct {
	Listed []Erasure `json:"listed"`
	// Since is the time from which the list has all erasures.
	Since time.Time `json:"since"`
	// TakesIntact says that all members know RestoreRequest.IntactErasures. Release 0.8 refuses that field.
	TakesIntact bool `json:"takes_intact,omitempty"`
}

// Erasure is the erasure of a stream, of a prefix, or else of a query's matches.
type Erasure struct {
	ID     string `json:"id"`
	Stream string `json:"stream,omitempty"`
	Prefix string `json:"prefix,omitempty"`
	// At is the erasure's timestamp, and Deleted one at which its deletes had been acknowledged.
	At      int64 `json:"at"`
	Deleted int64 `json:"deleted"`
	// Ended is when no member had the events or a copy any more; 0: the erasure is running.
	Ended int64 `json:"ended,omitempty"`
}

// ByQuery reports whether only a query, which no node stores, can tell the erased events.
func (e Erasure) ByQuery() bool { return e.Stream == "" && e.Prefix == "" }

// MaxErased limits EraseRequest.Erased.
const MaxErased = 500

// EraseRequest deletes erased events that a restore has sent before it knew of their erasure.
type EraseRequest struct {
	Table  uint32   `json:"table"`
	Erased []Erased `json:"erased"`
}

// Erased is all that was written to a stream, or to one event, up to a timestamp.
type Erased struct {
	Stream    []byte `json:"stream"`
	ID        string `json:"id,omitempty"` // empty: the whole stream
	Timestamp int64  `json:"timestamp"`
}
