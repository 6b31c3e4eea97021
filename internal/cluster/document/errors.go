package document

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// ErrUnchanged is returned by a change that finds what it wants in the document
// already; Propose then succeeds without proposing.
var ErrUnchanged = schema.ErrUnchanged

// ErrUnderway is the ErrUnchanged of what the change on its way brings about.
var ErrUnderway = fmt.Errorf("%w: the change is already in progress", ErrUnchanged)

// ErrQueued is the ErrUnchanged of a replication that waits in the queue.
var ErrQueued = fmt.Errorf("%w: the change is already queued", ErrUnchanged)

// ErrPrepared is the ErrUnchanged of what happens when the next node joins.
var ErrPrepared = fmt.Errorf("%w: the replacement is waiting for the next node to join", ErrUnchanged)

// ConflictError refuses a change of the layout for what the cluster is now.
type ConflictError struct{ Reason string }

// Error says why.
func (e *ConflictError) Error() string { return "catalog: " + e.Reason }

// Conflict marks the error for frontends.
func (e *ConflictError) Conflict() bool { return true }

// conflict makes a ConflictError of what refuses a change, unless its kind says so.
func conflict(err error) error {
	if errors.Is(err, ring.ErrChanging) {
		return err
	}
	return Conflictf("%v", err)
}

// Conflictf makes a ConflictError. Errors among args lose the names of their packages.
func Conflictf(f string, args ...any) error {
	for i, arg := range args {
		if err, ok := arg.(error); ok {
			args[i] = strings.TrimPrefix(strings.TrimPrefix(err.Error(), "catalog: "), "ring: ")
		}
	}
	return &ConflictError{Reason: fmt.Sprintf(f, args...)}
}

// FormatError: a document was written by a newer version of Dunlin.
type FormatError struct{ Format int }

// Error says what to do.
func (e *FormatError) Error() string {
	return fmt.Sprintf("catalog: the catalog has format %d, but this release of Dunlin reads only up to %d: run a newer release", e.Format, NewestFormat())
}

// RefusedError: a node may not take part under its identity.
type RefusedError struct {
	Node   string
	Reason string // one word, the label of the metric
	Detail string
	// OlderDirectory: the node shows less than it has shown before, as an older copy of its directory would.
	OlderDirectory bool
}

// Error says who is refused and why.
func (e *RefusedError) Error() string {
	return fmt.Sprintf("catalog: node %s is refused: %s", e.Node, e.Detail)
}

// TokenError: a node that wants to join proves to know no token that is good.
type TokenError struct{ Detail string }

// Error says what to do.
func (e *TokenError) Error() string { return "join: " + e.Detail }

// InvalidError is a request or document that makes no sense.
type InvalidError struct{ reason string }

func (e *InvalidError) Error() string { return "catalog: " + e.reason }

// Invalidf makes an InvalidError.
func Invalidf(f string, args ...any) error { return &InvalidError{reason: fmt.Sprintf(f, args...)} }

// NoMajorityError: too few voters answered for the document to change. What is
// served by it goes on.
type NoMajorityError struct {
	Voters, Need int
	Alive        int  // voters that answered the last try
	Offered      bool // voters were asked to accept something: the change may be decided yet
	Cause        error
}

// Error says how many voters answered of how many.
func (e *NoMajorityError) Error() string {
	text := fmt.Sprintf("catalog: a change needs %d of %d voters, but the last attempt reached %d", e.Need, e.Voters, e.Alive)
	if e.Alive < e.Need {
		text += " (start the other nodes; if a majority is permanently lost, see dunlin recover)"
	}
	if e.Offered {
		text += "; the change may still take effect, seconds after a majority is reachable again"
	}
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

// Unwrap returns why the last try failed or ended.
func (e *NoMajorityError) Unwrap() error { return e.Cause }

// ClockError: too few voters' clocks have passed the time at which windows were to be
// retired.
type ClockError struct{ Detail string }

// Error says what to do.
func (e *ClockError) Error() string {
	return "catalog: retention drops no data until the clocks of a majority of the members agree: " + e.Detail
}

// GoneError: this node was a member and is none any more.
type GoneError struct {
	Kind    string // of the change that removed it; empty: its joining was aborted
	Version uint64
}

// Error says what to do.
func (e *GoneError) Error() string {
	if e.Kind == "" {
		return fmt.Sprintf("catalog: this node's join was aborted (catalog version %d): restart it to join again", e.Version)
	}
	return fmt.Sprintf("catalog: this node was removed from the cluster (%s, catalog version %d) and cannot rejoin with this data directory: "+
		"join as a new node with an empty directory, and keep this one if it may be needed as a backup (dunlin node restore)", e.Kind, e.Version)
}

// Wanted reports whether the node was taken out in good order, or not taken in: then
// its end is no failure.
func (e *GoneError) Wanted() bool { return e.Kind == "" || e.Kind == client.KindDecommission }

// ForeignError: a document, node or data directory belongs to another cluster.
type ForeignError struct{ What, Theirs, Ours string }

// Error names both clusters.
func (e *ForeignError) Error() string {
	return fmt.Sprintf("catalog: %s belongs to cluster %s, this node to cluster %s", e.What, e.Theirs, e.Ours)
}
