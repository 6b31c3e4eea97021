package replica

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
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

// mayBeDiscarded reports whether a row of a hint or a repair is worth a read. bound is order.Bounds.Of.
func (s *staging) mayBeDiscarded(row plannedRow, bound int64) bool {
	g := &s.a.group
	if space, _ := record.KeySpace(row.key); space == record.SpaceHeads {
		if g.Pulled { // a repair brings a partition's old tombstones together with its newer rows
			return false
		}
	} else if bound <= record.NewestIn(row.value) { // a duplicate
		return false
	}
	id, _ := record.KeyTable(row.key)
	table := s.view.Table(id)
	if table == nil || table.AppendOnly || table.HasCounters() { // their writes do not replace each other
		return false
	}
	if s.view.Ring.Change() == nil {
		return true
	}
	// A new replica gets a range's past after the writes that clients make meanwhile.
	at, _ := record.KeyToken(row.key)
	self, _ := s.view.Ring.Index(s.a.r.env.Self)
	return !g.Pulled || slices.Contains(s.view.Ring.Current(table.Placement, at.Range()), self)
}

// countsDiscards reports whether the group is a hint or a repair, of leaves that may have had rows.
func (a *apply) countsDiscards() bool {
	return (a.group.Replayed || a.group.Pulled) && a.group.Copy == 0 && a.r.env.Discarded != nil
}

// acknowledgeCopy ends a hint or a repair that is stored, after it has counted the suspects that were discarded.
// Nothing that goes wrong with the count fails the group.
func (a *apply) acknowledgeCopy(suspects []order.Suspect) {
	r := a.r
	if r.discardChecks.Owed() > 0 || !r.mayWait() {
		a.end(wire.Verdict{})
		return
	}
	r.discardChecks.Spend(len(suspects), discardChecksPerSecond)
	go func() {
		defer r.waiting.Done()
		a.countDiscards(suspects)
		a.end(wire.Verdict{})
	}()
}

func (a *apply) countDiscards(suspects []order.Suspect) {
	r, ctx := a.r, a.r.ctx
	if !a.deadline.IsZero() { // the acknowledgement must still arrive in time
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(a.deadline)/4)
		defer cancel()
	}
	var byTable map[uint32]int
	err := r.env.Panics.Do(panics.Replica, func() error {
		var gaps storage.Gaps
		return r.reads.withGaps(&gaps, func() (err error) {
			byTable, err = order.CountDiscarded(ctx, suspects, suspectStore{r, a.group.Version}, gaps)
			return err
		})
	})
	if err != nil {
		r.env.Logger.Debug("not all rows of a hint or a repair were checked for newer writes", "error", err)
	}
	for id, rows := range byTable {
		if table := a.view.Table(id); table != nil {
			r.env.Discarded(table, rows)
		}
	}
}
