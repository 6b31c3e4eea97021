package wire

import (
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/diskfault"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Group is rows of one table that a coordinator sends to one replica. It is the unit of
// slots, deadlines, acknowledgements and verdicts.
type Group struct {
	// Version is the last version of the catalog, of those that the sender knows, that
	// changed a table of the group or the replicas of a range (schema.View.ChangedAt). A
	// receiver that is behind it waits for it, and one that knows of a later change refuses.
	Version uint64
	// Born is when a coordinator first accepted the group; hints keep it.
	Born hlc.Timestamp
	// Place is the first place (record.PlaceColumn) of what a client appends: a replica that
	// has closed it answers Late. 0: the group is of anything else.
	Place hlc.Timestamp
	// Ordered asks the replica to name the rows for which it holds something newer (Verdict.Newer).
	Ordered bool
	// Replayed marks a hint that is delivered to a replica. It needs schema.FeatureRelease09.
	Replayed bool
	// TTLClock, unless it is 0, is what the clock that has started the rows' TTL shows now. A replica whose
	// own clock is far ahead of that refuses the group.
	TTLClock hlc.Timestamp
	// Target is the replica that the receiver shall hold the group for, durably, as
	// a hint; zero: the receiver is a replica itself.
	Target ring.NodeID
	// Batch, unless it is zero, makes the group a whole write, of any tables and replicas and in any
	// order, that the receiver shall hold in its batch log. Without entries: it may forget that one.
	Batch Batch
	// Copy is the ticket of the copy of leaves that the group is part of; 0: of none. It does
	// not travel.
	Copy uint64
	// Count is the number of rows, in Entries and in Blocks.
	Count int
	// Entries are record entries (key and fragment) sorted by key; at most
	// 64 KiB unless the group is one row, or one partition's mutation.
	Entries []byte
	// Blocks are further rows, as encoded storage.Blocks. Only a group for StoreRows may have them. They never
	// change, so a copy of the group may share them.
	Blocks [][]byte
	// PackedBytes is the size of the entries that Blocks decode to.
	PackedBytes int
	// BulkPart marks one of several groups of a bulk write, for the queues of the coordinator's own
	// node. It is not encoded.
	BulkPart bool
	// Pulled marks rows that anti-entropy has fetched for its own node. It is not encoded.
	Pulled bool
}

// Bytes is the size of the group's rows as entries. Limits on rows count that, since a replica may have to
// decode the blocks.
func (g *Group) Bytes() int { return len(g.Entries) + g.PackedBytes }

// Action is what the receiver of a Group is to do with it.
type Action uint8

// The actions. They are not encoded: each follows from which fields of a group are set.
const (
	StoreRows    Action = iota // store the entries, as their replica
	HoldHint                   // keep the entries for Target
	LogBatch                   // keep the entries in the batch log
	ForgetBatch                // remove Batch from the batch log
	AwaitCatalog               // respond once the catalog has reached Version
)

// Action says what the group asks for.
func (g *Group) Action() Action {
	switch {
	case g.Batch.ID != 0 && g.Count == 0:
		return ForgetBatch
	case g.Batch.ID != 0:
		return LogBatch
	case g.Target != ring.NodeID{}:
		return HoldHint
	case g.Count == 0:
		return AwaitCatalog
	}
	return StoreRows
}

// Batch is what the holders of a logged batch know besides its rows.
type Batch struct {
	ID    uint64 // not 0; tells it from others that were born at the same time
	Level uint8  // the quorum.Level that its client has asked for
}

// Code says how a request ended.
type Code uint8

// The codes. Timeout and Unreachable are found out locally and never travel.
const (
	// OK: done; a write is as durable as the replica's configuration says.
	OK Code = iota
	// StaleCatalog: the sender does not know of the last change of the request's table or
	// range; Verdict.Version is the replica's version.
	StaleCatalog
	// UnknownTable: the replica's catalog has no such table.
	UnknownTable
	// Overloaded: refused before anything was done; another replica or a later
	// try may succeed.
	Overloaded
	// Fenced: born at or below the replica's fence; anti-entropy carries its rows.
	Fenced
	// Quarantined: the replica does not answer reads of that range at present.
	Quarantined
	// Expired: the budget was used up before the work began; nothing was done.
	Expired
	// Failed: the replica tried and failed, or the request can never succeed;
	// Detail says which.
	Failed
	// Late: stored, but readers may have been told that nothing more comes at the group's
	// place. It does not count; written at a later place it will.
	Late
	// TooLarge: the answer is more than nodes send each other. Only a row that has grown makes it so.
	TooLarge
	// Timeout: no answer within the budget. A write may still happen.
	Timeout
	// Unreachable: no connection, or it broke before the answer. A write may
	// have happened in the second case.
	Unreachable

	codes // number of codes
)

// codeNames are the codes' names in errors and metric labels.
var codeNames = [codes]string{
	"ok", "stale_catalog", "unknown_table", "overloaded", "fenced",
	"quarantined", "expired", "failed", "late", "too_large", "timeout", "unreachable",
}

// String returns the code's name in snake case.
func (c Code) String() string {
	if c < codes {
		return codeNames[c]
	}
	return fmt.Sprintf("code_%d", uint8(c))
}

// Verdict is the outcome of one request.
type Verdict struct {
	Code   Code
	Reason Reason // never with StaleCatalog
	Detail string // for people; empty for OK
	// Version is the replica's catalog version, with StaleCatalog.
	Version uint64
	Newer   Newer // only with OK, for a Group that is Ordered
}

// Err returns nil for OK, and an *Error otherwise.
func (v Verdict) Err() error {
	if v.Code == OK {
		return nil
	}
	return &Error{Verdict: v}
}

// Sink hears how an Apply ended: exactly once for each, from any goroutine, also
// from inside the call of Apply. Done must not block, and the caller of Apply
// must not hold a lock that Done takes.
type Sink interface {
	Done(tag uint32, v Verdict)
}

// Verdicts is a Sink for a goroutine that waits: a channel with room for all that it will
// hear.
type Verdicts chan Verdict

// Done passes a verdict on.
func (c Verdicts) Done(_ uint32, v Verdict) { c <- v }

// ErrNotSent marks the failure of a request that never left this node, and so had no effect.
var ErrNotSent = errors.New("transport: the request was not sent")

// Error is a verdict other than OK as an error.
type Error struct{ Verdict Verdict }

// Error says the code and the detail.
func (e *Error) Error() string {
	if e.Verdict.Detail == "" {
		return "transport: " + e.Verdict.Code.String()
	}
	return "transport: " + e.Verdict.Code.String() + ": " + e.Verdict.Detail
}

// Is makes Timeout and Expired match context.DeadlineExceeded. An error that wraps e keeps its reason
// for VerdictFor.
func (e *Error) Is(target error) bool {
	switch target {
	case context.DeadlineExceeded:
		return e.Verdict.Code == Timeout || e.Verdict.Code == Expired
	case diskfault.ErrFull:
		return e.Verdict.DiskFull()
	case diskfault.ErrHangs:
		return e.Verdict.DiskHangs()
	}
	return false
}

// AtMost is a wish up to a limit; 0 wishes for the limit.
func AtMost(wish, limit int) int {
	if wish <= 0 {
		return limit
	}
	return min(wish, limit)
}

// ReadRequest asks a replica for a slice of one partition.
type ReadRequest struct {
	Version   uint64 // as in Group
	Table     uint32
	Partition []byte
	// Start (inclusive) and End (exclusive) bound the encoded clustering
	// suffix; nil is open, and differs from empty.
	Start, End []byte
	// Spans are the only parts of that which are wanted, sorted and disjoint; nil: all.
	Spans   []record.Span
	Reverse bool
	// Digest asks for the digest of the answer instead of its rows.
	Digest            bool
	MaxRows, MaxBytes int
	// Now is the coordinator's time in unix seconds: what is expired then is not live.
	Now int64
	// Tombstones says which range tombstones the response's head has.
	Tombstones record.TombstoneScope
}

// ReadAnswer is a replica's answer to a ReadRequest. Its slices belong to the
// receiver.
type ReadAnswer struct {
	Verdict Verdict
	Digest  record.Digest
	Head    []byte // the partition's head fragment, empty if none
	Rows    []byte // entries: clustering suffix, fragment; in walk order
	Live    int    // rows of them that are visible at Now
	More    bool   // stopped by a limit: rows may remain
	// Free takes the memory of Head and Rows back, which need not be done; nil: nobody does. It
	// does not travel.
	Free func()
}

// ListRequest asks a replica for the names of a table's partitions that a reader would see
// something of, in order.
type ListRequest struct {
	// Version is the version of the whole catalog that the sender goes by: many ranges are
	// asked about.
	Version uint64
	Table   uint32
	Ranges  token.Set // whose partitions are wanted
	Prefix  []byte    // of the names
	After   []byte    // the last name that is not wanted; empty: there is none
	Details bool
	Unread  bool  // also names of which it cannot be read whether they have rows
	MaxRows int   // names
	Now     int64 // unix seconds, the coordinator's
	// Filter, unless it is empty, is an encoded filter of the names of streams. Only rows in Span then
	// count, whose empty bounds are open.
	Filter []byte
	Span   record.Span
}

// ListAnswer is a replica's answer to a ListRequest.
type ListAnswer struct {
	Verdict Verdict
	// Names are entries: a partition key and its Outline, which is empty unless details were
	// asked for.
	Names []byte
	// More: names may remain after Through, which need not be one of them.
	More    bool
	Through []byte
	// Missing are ranges that it cannot speak for: something of them cannot be read.
	Missing token.Set
}

// Outline is what a replica tells of a partition.
type Outline struct {
	Last  []byte // the clustering suffix of the last row
	Rows  uint64
	Bytes uint64 // of keys and fragments
	About bool   // Rows and Bytes are estimates
}

// Weight is about what a partition takes: what is stored of it, or written or read a second.
type Weight struct {
	Table     uint32  `json:"table,omitempty"` // release 0.8 leaves it out
	Partition []byte  `json:"partition"`
	Rows      float64 `json:"rows"` // or reads
	Bytes     float64 `json:"bytes"`
}
