package runs

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// proves asks a prover for the events of a stream between two ticks.
func (w *eventWorld) proves(stream string, from, to, now int64) bool {
	p := w.NewProver()
	it := w.iter(IterOptions{Lower: eventKey(stream, eventSuffix(from, 0)), Upper: eventKey(stream, eventSuffix(to, 0))})
	defer it.Close()
	return p.Proves(it, now)
}

// One event in the tick 5500 shares its pack with a stream that has all other seconds.
func TestProverProvesOnlyLiveRows(t *testing.T) {
	const written, now = eventEpoch * 1e6, eventEpoch + 10
	stream, neighbor := eventStreams()[0], eventStreams()[1]
	key := eventKey(stream, eventSuffix(5500, 1))
	live, deleted := eventRow(written, 0, "a", "1"), record.Row{Deletion: record.Deletion{Timestamp: written + 1, Seconds: 1}}
	put := func(w *eventWorld, key []byte, row record.Row) {
		w.write(pebble.NoSync, func(b *Batch) { must(t, b.Merge(key, row.Append(nil), written)) })
	}
	seal := func(w *eventWorld, row record.Row) {
		put(w, key, row)
		for second := range int64(10) {
			put(w, eventKey(neighbor, eventSuffix(1000*second, 1)), live)
		}
		for tick := range int64(300) { // a store seals only enough rows
			put(w, eventKey(eventStreams()[3], eventSuffix(tick, 1)), w.drawRow())
		}
		w.drain(true)
	}
	for name, c := range map[string]struct {
		row      record.Row
		then     func(*eventWorld)
		from, to int64
		want     bool
	}{
		"a live row":             {row: live, to: 9000, want: true},
		"a row that will expire": {row: eventRow(written, 11, "a", "1"), to: 9000, want: true},
		"an expired row":         {row: eventRow(written, 10, "a", "1"), to: 9000},
		"a tombstone":            {row: deleted, to: 9000},
		"an earlier span":        {row: live, to: 5499},
		"a later span":           {row: live, from: 5501, to: 9000},
		"an unsealed tombstone":  {row: live, to: 9000, then: func(w *eventWorld) { put(w, key, deleted) }},
		"unsealed rows at other times": {row: live, to: 9000, want: true, then: func(w *eventWorld) {
			put(w, eventKey(stream, eventSuffix(2500, 1)), deleted)
			put(w, eventKey(stream, eventSuffix(7500, 1)), deleted)
		}},
		"a sealed tombstone":    {row: live, to: 9000, then: func(w *eventWorld) { seal(w, deleted) }},
		"an ordinary tombstone": {row: live, to: 9000, then: func(w *eventWorld) { must(t, w.db.Merge(key, deleted.Append(nil), nil)) }},
		"a masked run":          {row: live, to: 9000, then: func(w *eventWorld) { w.Mask([]PhysicalSpan{w.list()[0].span(keySpan(key))}) }},
		"an erased row": {row: live, to: 9000, then: func(w *eventWorld) {
			w.write(pebble.NoSync, func(b *Batch) { must(t, b.Delete(key)) })
		}},
	} {
		for range 2 { // each stream once ends the pack
			stream, neighbor = neighbor, stream
			key = eventKey(stream, eventSuffix(5500, 1))
			w := newDetailedWorld(t)
			seal(w, c.row)
			if c.then != nil {
				c.then(w)
			}
			if got := w.proves(stream, c.from, c.to, now); got != c.want {
				t.Errorf("%s of %s: proven: %v", name, stream, got)
			}
		}
	}
}

func newDetailedWorld(t *testing.T) *eventWorld {
	w := newEventWorld(t, 0, new(scanCoverage))
	w.cfg.MergeFanIn, w.stride = 100, 250
	w.KeepSynopses([]uint32{1})
	w.LogRows()
	return w
}

// checkProver requires a live row wherever a prover proves one, in short spans around events.
func (w *eventWorld) checkProver() {
	for range 20 {
		k, _ := record.ParseKey(draw(w, w.keys...))
		tick := int64(timeOf(k.Suffix)-timeOf(eventSuffix(0, 0))) / eventTick
		stream, from, to := string(k.Partition), tick-w.rng.Int64N(1200), tick+1+w.rng.Int64N(1200)
		now := eventEpoch + w.rng.Int64N(8)
		if !w.proves(stream, from, to, now) {
			continue
		}
		w.seen.proven++
		it, live := w.iter(IterOptions{Lower: eventKey(stream, eventSuffix(from, 0)), Upper: eventKey(stream, eventSuffix(to, 0))}), false
		for ok := it.First(); ok && !live; ok = it.NextPrefix() {
			var row record.Row
			fragment, err := it.ValueAndErr()
			must(w.t, err)
			must(w.t, record.DecodeRow(fragment, &row))
			live = row.LiveAt(record.NoShadow, now)
		}
		must(w.t, it.Close())
		if !live {
			w.t.Fatalf("%s has no live row from tick %d to %d, but a prover proves one", stream, from, to)
		}
	}
}

// Some streams in some times are counted without their packs, although a late event lies among them.
func TestDetailsSpareThePacks(t *testing.T) {
	w := newDetailedWorld(t)
	w.appendEvents(4000)
	w.drain(true)
	last := w.tick
	w.tick /= 2
	w.appendEvents(1)
	seen := w.searchAll(func(q *eventSearch) {
		q.sparing, q.AllStreams, q.unwanted = true, false, eventStreams()[0]
		q.Span = record.Span{Start: eventSuffix(last/4, 0), End: eventSuffix(last*3/4, math.MaxUint64)}
	})
	if seen.Unopened <= seen.Batched/2 {
		t.Errorf("the scan has done %+v", seen)
	}
}

func TestBackfillRenewsOldSynopses(t *testing.T) {
	w := sealedWorld(t, 0)
	versions := func() string {
		var all []byte
		w.eachSynopsis(func(_, value []byte) { all = append(all, value[0]) })
		return fmt.Sprint(slices.Compact(all), " and ", min(w.Undescribed().Runs, 1))
	}
	reopen := func() {
		var err error
		w.Store, err = Open(w.db, w.cfg, w.env)
		must(t, err)
		w.KeepSynopses([]uint32{1})
		w.LogRows()
		w.drain(true)
	}
	backfill := func() {
		w.Backfill(1 << 40)
		w.drain(true)
	}
	for i, step := range []struct {
		do   func()
		want string
	}{{backfill, "[1] and 0"}, {reopen, "[1] and 1"}, {backfill, "[2] and 0"}, {reopen, "[2] and 0"}} {
		step.do()
		if got := versions(); got != step.want {
			t.Fatalf("step %d: the versions and the runs to renew are %s, want %s", i, got, step.want)
		}
		if seen := w.searchAll(func(q *eventSearch) { q.sparing = true }); seen.Unopened == 0 {
			t.Fatalf("step %d: the scan has done %+v", i, seen)
		}
	}
}
