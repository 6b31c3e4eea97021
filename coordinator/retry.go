package coordinator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// staleGroups are groups of a write that another try may store: a newer catalog may decide
// otherwise, or they arrived behind the tail watermark.
type staleGroups struct {
	groups  map[int32]bool // by number in the result
	catalog staleCatalog
}

// retriesMax is the most tries that follow the first one. The watermark keeps moving, and catalog
// versions can be milliseconds apart, so a group may be late or stale more than once.
const retriesMax = 4

// note adds a group that has failed, after some tries, if replicas have found it stale or late.
func (s *staleGroups) note(i int32, g *group, tries int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	stale := g.tracker.Retry()
	if tries >= retriesMax || !stale && !g.tracker.Late() {
		return
	}
	if s.groups == nil {
		s.groups = map[int32]bool{}
	}
	s.groups[i] = true
	if stale && g.stale.version > s.catalog.version {
		s.catalog = g.stale
	}
}

// betterRetried reports whether a retry by a newer catalog could store every undecided group without
// the replicas that are still silent. The write must have been sent.
//
// Late groups keep waiting. Appends are late when replicas are slow, and a retry would give a slow
// replica more work and less time.
func (w *Write) betterRetried() bool {
	if w.tries >= retriesMax {
		return false
	}
	return !slices.ContainsFunc(w.groups, w.needsSilentReplica)
}

// needsSilentReplica reports whether a group's level depends on a replica that has not responded.
func (w *Write) needsSilentReplica(g *group) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.err != nil || g.decided {
		return false
	}
	return !g.tracker.RetrySuffices() || !w.c.caughtUp(w.terms.view, g.stale)
}

// retry sends stale and late groups again, within the same deadline: routed by a newer catalog, and
// with a new ingest time.
func (w *Write) retry(ctx context.Context, stale *staleGroups) {
	if len(stale.groups) == 0 || !time.Now().Before(w.deadline) {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, w.deadline)
	defer cancel()
	view := w.terms.view
	if stale.catalog.version > 0 {
		var ok bool
		if view, ok = w.c.newer(ctx, view, stale.catalog); !ok {
			return
		}
		w.c.metrics.retries.WithLabelValues(opNames[opWrite]).Inc()
	} else {
		w.c.metrics.lateGroups.Add(float64(len(stale.groups)))
	}
	again := w.another(view)
	defer again.Release()
	again.tries = w.tries + 1
	numbers := w.copyTo(again, view, stale)
	if again.placeAnew(ctx) != nil {
		return
	}
	result, err := w.c.Commit(ctx, again)
	if err != nil {
		return
	}
	w.adopt(stale, result, numbers)
	w.place = again.place
	w.resent = true
}

// another returns an empty write with the terms and times of w, for rows of w that were sent before.
func (w *Write) another(view *schema.View) *Write {
	again := w.c.takeWrite()
	again.terms = w.terms
	again.terms.view, again.terms.retried = view, true
	again.receipt, again.maxBytes = w.receipt, w.maxBytes
	again.task, again.tracer, again.session = w.task, w.tracer, w.session
	again.prelude = w.prelude
	again.timestamp, again.born = w.timestamp, w.born
	again.place, again.ttlStart = w.place, w.ttlStart
	again.start, again.deadline = w.start, w.deadline
	again.waited = w.waited
	return again
}

// copyTo adds the rows of stale groups to another write, and returns their numbers.
func (w *Write) copyTo(again *Write, view *schema.View, stale *staleGroups) (numbers []int) {
	for i := range w.rows {
		r := &w.rows[i]
		t := view.Table(r.table)
		if was := w.terms.view.Table(r.table); was != nil {
			t = view.Current(was)
		}
		if stale.groups[r.group] && t != nil {
			key, fragment, _, _ := record.NextEntry(w.added[r.start:r.end]) // addRow has made it
			again.addRow(t, r.token, key, fragment)
			copied := &again.rows[len(again.rows)-1]
			copied.appends = r.appends // see AddIngested
			copied.ordered = r.ordered
			numbers = append(numbers, i)
		}
	}
	return numbers
}

// adopt takes over what became of rows that were sent again.
func (w *Write) adopt(stale *staleGroups, result *Result, numbers []int) {
	for i := range stale.groups {
		w.result.groups[i].Err = nil // unless a row is left in it
	}
	w.takeResults(result, numbers)
	for i := range w.rows {
		if g := w.rows[i].group; stale.groups[g] {
			w.result.groups[g].Err = &quorum.UnknownTableError{Table: w.rows[i].table}
		}
	}
}

// takeResults makes the result of another write that of the rows with some numbers, which it has in that order.
func (w *Write) takeResults(result *Result, numbers []int) {
	base := int32(len(w.result.groups))
	w.result.groups = append(w.result.groups, result.groups...)
	for j, i := range numbers {
		w.rows[i].group = base + result.rows[j].group
	}
}

// placeAfter is the age at which a write's appends get a new ingest time before they are sent: the
// tail watermark has probably passed the first one.
const placeAfter = hlc.Timestamp(100 * time.Millisecond / time.Microsecond)

// keptPlaceAfter is that age after KeepPlace.
const keptPlaceAfter = 10 * placeAfter

func (w *Write) isPlaceOld(place hlc.Timestamp) bool {
	age := w.c.env.Clock.Last() - place
	if w.keepsPlace {
		return age > keptPlaceAfter
	}
	return age > placeAfter
}

// isPlaceUsable reports whether the write may be sent with the ingest time that it has.
func (w *Write) isPlaceUsable() bool { return w.place > w.session && !w.isPlaceOld(w.place) }

// renewPlace replaces an ingest time that is not usable. After Follow, it takes the earliest one that is:
// the current time would pass the next writes of the sequence, and each would have to move in turn.
func (w *Write) renewPlace(ctx context.Context) error {
	earliest := max(w.place, w.session+1)
	if w.isPlaceOld(earliest) {
		return w.placeAnew(ctx)
	}
	return w.placeAt(earliest)
}

// placeAnew gives all appends the current time as their ingest time. Their timestamps stay, so
// neither which write wins changes, nor what tombstones shadow.
func (w *Write) placeAnew(ctx context.Context) error {
	if !slices.ContainsFunc(w.rows, func(r row) bool { return r.appends }) {
		return nil
	}
	place, err := w.c.now(ctx, w.deadline)
	if err != nil {
		return fmt.Errorf("coordinator: assign the ingest time: %w", err)
	}
	return w.placeAt(place)
}

func (w *Write) placeAt(place hlc.Timestamp) error {
	place = max(place, w.session+1) // as in stamp
	added := make([]byte, 0, len(w.added)+len(w.rows)*ingestTimeBytes)
	var placed, moved []byte
	for i := range w.rows {
		r := &w.rows[i]
		entry := w.added[r.start:r.end]
		if r.appends {
			key, fragment, _, err := record.NextEntry(entry)
			if err != nil {
				return err
			}
			placed, err = record.AppendPlaced(placed[:0], fragment, int64(place))
			if err != nil {
				return err
			}
			moved = record.AppendEntry(moved[:0], key, placed)
			entry = moved
		}
		at := len(added) - r.start
		added = append(added, entry...)
		r.start, r.end = r.start+at, len(added)
		r.key = [2]int{r.key[0] + at, r.key[1] + at}
	}
	w.place, w.added = place, added
	w.packed = nil // it is left to the garbage collector
	return nil
}

// ingestTimeBytes is how much a row grows when it gets an ingest time.
const ingestTimeBytes = 14
