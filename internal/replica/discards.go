package replica

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/order"
	"github.com/dunlindb/dunlin/storage"
)

// Last-write-wins discards a write without telling anybody. A replica can see that only when the loser arrives
// after the winner, as a hint or by anti-entropy. It cannot tell whether the winner's author had read the loser,
// so the count is an indication. The rows of clients' writes never come here.

// A replica that catches up under load has a doubt about nearly every row. So the reads are limited to a few
// percent of a core, after a burst, and the rest goes uncounted.
const (
	discardChecksPerSecond = 10_000
	discardChecksBurst     = 10 * time.Second
)

// countsDiscards reports whether the group is a hint or a repair, of leaves that may have had rows.
func (a *apply) countsDiscards() bool {
	return (a.group.Replayed || a.group.Pulled) && a.group.Copy == 0 && a.r.env.Discarded != nil
}

// mayBeDiscarded reports whether a row of a hint or a repair is worth a read. bound is order.Bounds.Of.
func (s *staging) mayBeDiscarded(row plannedRow, bound int64) bool {
	if s.a.group.Pulled && !s.a.r.countsPulled(s.view, row.key) {
		return false
	}
	space, _ := record.KeySpace(row.key)
	isDuplicate := space != record.SpaceHeads && bound <= record.NewestIn(row.value)
	return !isDuplicate && replaceableTable(s.view, row.key) != nil
}

// countsPulled reports whether it says anything that a row of a repair is older than what is stored.
func (r *Replica) countsPulled(v *schema.View, key []byte) bool {
	// A repair brings a partition's old tombstones together with its newer rows.
	space, _ := record.KeySpace(key)
	table := replaceableTable(v, key)
	if table == nil || space != table.Shape.Space() {
		return false
	}
	// A new replica gets a range's past after the writes that clients make meanwhile.
	at, _ := record.KeyToken(key)
	self, _ := v.Ring.Index(r.env.Self)
	return slices.Contains(v.Ring.Current(table.Placement, at.Range()), self)
}

// replaceableTable returns the table of a key, or nil if its writes do not replace each other.
func replaceableTable(v *schema.View, key []byte) *schema.TableView {
	id, _ := record.KeyTable(key)
	table := v.Table(id)
	if table == nil || table.AppendOnly || table.HasCounters() {
		return nil
	}
	return table
}

// acknowledgeCopy ends a hint or a repair that is stored, after it has counted the suspects that were discarded.
// Nothing that goes wrong with the count fails the group.
func (a *apply) acknowledgeCopy(suspects []order.Suspect) {
	r := a.r
	if !r.mayCheckDiscards(len(suspects)) || !r.mayWait() {
		a.end(wire.Verdict{})
		return
	}
	go func() {
		defer r.waiting.Done()
		ctx := r.ctx
		if !a.deadline.IsZero() { // the acknowledgement must still arrive in time
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, time.Until(a.deadline)/4)
			defer cancel()
		}
		r.countDiscards(ctx, a.view, suspects)
		a.end(wire.Verdict{})
	}()
}

// CountOutdated counts the discarded writes among entries that anti-entropy has pulled, and does not apply
// because they would change nothing.
func (r *Replica) CountOutdated(ctx context.Context, v *schema.View, entries []byte) {
	var suspects []order.Suspect
	eachEntry(entries, func(row plannedRow) bool {
		if r.countsPulled(v, row.key) {
			suspects = append(suspects, order.Suspect{Key: row.key, Fragment: row.value, Doubt: order.MayBeDeleted})
		}
		return true
	})
	if len(suspects) > 0 && r.env.Discarded != nil && r.mayCheckDiscards(len(suspects)) {
		r.countDiscards(ctx, v, suspects)
	}
}

// mayCheckDiscards charges rows to the limit, unless that is used up.
func (r *Replica) mayCheckDiscards(rows int) bool {
	if r.discardChecks.Owed() > 0 {
		return false
	}
	r.discardChecks.Spend(rows, discardChecksPerSecond)
	return true
}

func (r *Replica) countDiscards(ctx context.Context, v *schema.View, suspects []order.Suspect) {
	var byTable map[uint32]int
	err := r.env.Panics.Do(panics.Replica, func() error {
		var gaps storage.Gaps
		return r.reads.withGaps(&gaps, func() (err error) {
			byTable, err = order.CountDiscarded(ctx, suspects, suspectStore{r, v.Version.Number}, gaps)
			return err
		})
	})
	if err != nil {
		r.env.Logger.Debug("not all rows of a hint or a repair were checked for newer writes", "error", err)
	}
	for id, rows := range byTable {
		if table := v.Table(id); table != nil {
			r.env.Discarded(table, rows)
		}
	}
}
