// Package recheck has the one rule for events that a node has read and keeps, to serve them later: they
// must not include an event that a fresh read at the request's level would hide.
//
//   - Deletes, erasures and retention rules write tombstones, which the replicas know of. A retention period,
//     a size limit and TRUNCATE change the catalog. Checker.Ask covers both. If its answer outdates the
//     kept events, the caller reads from the replicas instead.
//   - A TTL ends without a write. The caller keeps each event's expiry, and skips it if Expired says so.
//
// The package has no goroutines.
package recheck

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// rateMargin allows for clocks that run at different rates.
const rateMargin = time.Second

// Expired reports whether a TTL has ended. expiry is a Unix second, or 0 without a TTL. now must be the
// node's wall time, as in a fresh read: the hybrid clock can be seconds ahead.
func Expired(expiry int64, now time.Time) bool { return expiry != 0 && expiry <= now.Unix() }

// Origin is when the reading of some events began, and by which catalog.
type Origin struct {
	At      time.Time
	version uint64
}

// Source reports deletions: *coordinator.Coordinator.
type Source interface {
	Changes(context.Context, *coordinator.ChangesRequest) (*coordinator.ChangesPage, error)
}

// Checker asks whether kept events are still there.
type Checker struct {
	Source Source
	View   func() *schema.View
}

// Begin must be called before the events are read.
func (c Checker) Begin() Origin {
	o := Origin{At: time.Now()}
	if view := c.View(); view != nil {
		o.version = view.Version.Number
	}
	return o
}

// Scope is the streams that a request can return, and its level. The narrower it is, the fewer deletes concern it.
type Scope struct {
	Level  quorum.Level
	Ranges token.Set
	Prefix string // of all its streams
}

// Answer says what had been removed from a scope when Ask was called. The zero value outdates nothing.
type Answer struct {
	// Asked is when Ask was called.
	Asked time.Time
	// Standing are the ranges of which too few replicas have responded, with the missing replicas.
	Standing map[token.RangeID][]ring.NodeID

	deleted time.Time // no delete was acknowledged later
	// changedAt is the last catalog version that has changed the table, or the replicas of a range. Those
	// count too, because a new replica knows nothing of the deletes that its predecessor has acknowledged.
	changedAt uint64
}

// Ask asks as many replicas as the scope's level needs. If that fails, the answer outdates all that was
// read before. Ask has no error, because the caller's fresh read then reports the cause.
func (c Checker) Ask(ctx context.Context, scope Scope) Answer {
	now := time.Now()
	a := Answer{Asked: now, deleted: now}
	table, err := rows.Table(c.View(), schema.EventsTable)
	if err != nil {
		return a
	}
	page, err := c.Source.Changes(ctx, &coordinator.ChangesRequest{
		Table: table, Ranges: scope.Ranges, Prefix: []byte(scope.Prefix), Level: scope.Level, Deletions: true,
	})
	if err != nil {
		return a
	}
	if len(page.Standing) > 0 {
		a.Standing = page.Standing
		return a
	}
	view := c.View() // again, since a replica may have made this node fetch a newer catalog
	if table, err = rows.Table(view, schema.EventsTable); err != nil {
		return a
	}
	a.deleted = page.Deleted
	for id := range scope.Ranges.All() {
		a.changedAt = max(a.changedAt, view.ChangedAt(table, id))
	}
	return a
}

// Outdates reports whether the events of an origin may include one that has been removed since.
func (a Answer) Outdates(o Origin) bool {
	return a.deleted.After(o.At.Add(-rateMargin)) || a.changedAt > o.version
}
