package erasures

import (
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Without its query, an erasure cannot notice that its tombstones were lost: the matches are then events like
// any others. So an erasure by a query ends as Incomplete if acknowledged deletes may have been lost since it
// began. The erasure of a stream needs no such rule, because its proof finds the rows and deletes them again.
//
// After a crash, damage to the last records of a log passes for a torn write, and a sole replica loses them
// (ADR 77). So a member makes a checkpoint of its rows before it stores the record. It then cannot start without
// the deletes, unless an operator accepts the damaged log. A crash casts doubt only on records that arrive later.

// NoteAcceptedLog marks the stored erasures whose deletes a damaged log may have lost. It must precede New, and
// every step at which a start can fail or be stopped, because the next start finds no damage.
func NoteAcceptedLog(meta Meta, v *schema.View) error {
	if v == nil || !isSoleReplica(v) {
		return nil
	}
	j, err := openJournal(meta)
	if err != nil {
		return err
	}
	running, _ := j.list(isRunningQuery)
	for _, r := range running {
		r.Unsearched = true
		j.merge(r)
	}
	return j.sync(context.Background())
}

// mergeDoubting is journal.merge for the exchange that precedes each proof, in which every member takes part.
func (f *Finisher) mergeDoubting(records []Record) []Record {
	records = slices.Clone(records)
	for i := range records {
		if r := &records[i]; isRunningQuery(r) && f.mayHaveLostDeletes(r) {
			r.Unsearched = true
		}
	}
	return f.journal.merge(records...)
}

func (f *Finisher) mayHaveLostDeletes(r *Record) bool {
	began := r.At.Time()
	// The cluster has given up rows or members, or has replaced the table.
	if events := f.env.Completeness(); events.Since.After(events.Cutoff) && !events.Since.Before(began) {
		return true
	}
	_, known := f.journal.get(r.Subject) // stored before the crash, or already judged
	if known || f.restarted.IsZero() || !isSoleReplica(f.env.View()) {
		return false
	}
	// The wall clock may have been wrong at the start, so this compares the erasure's age with the uptime.
	now := f.env.Coordinator.Clock()
	return now == 0 || now.Time().Sub(began) >= time.Since(f.restarted)
}

func isSoleReplica(v *schema.View) bool {
	t, err := rows.Table(v, schema.EventsTable)
	return err == nil && v.Ring.Factors(t.Placement).Sum() == 1
}
