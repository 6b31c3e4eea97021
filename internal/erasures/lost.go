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

// NoteCrash marks the stored erasures whose deletes a crash of this node may have lost. It must precede New, and
// every step at which a start can fail or be stopped: that stop is clean, so the next start knows of no crash.
func NoteCrash(meta Meta, v *schema.View) error {
	if v == nil || !isSoleReplica(v) {
		return nil
	}
	j, err := openJournal(meta)
	if err != nil {
		return err
	}
	running, _ := j.list(func(r *Record) bool { return r.ByQuery() && isRunning(r) })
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
		if r := &records[i]; r.ByQuery() && isRunning(r) && f.mayHaveLostDeletes(r.At.Time()) {
			r.Unsearched = true
		}
	}
	return f.journal.merge(records...)
}

func (f *Finisher) mayHaveLostDeletes(began time.Time) bool {
	// The cluster has given up rows or members, or has replaced the table.
	if events := f.env.Completeness(); events.Since.After(events.Cutoff) && !events.Since.Before(began) {
		return true
	}
	// After a crash, damage to the last records of a log passes for a torn write (ADR 77).
	if f.restarted.IsZero() || !isSoleReplica(f.env.View()) {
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
