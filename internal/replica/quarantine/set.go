// Package quarantine keeps a replica's gaps: the spans of keys that are missing or cannot be read.
//
// A range with a gap is in quarantine: nothing counts as verified with it, and reads that come by the gap
// are refused. set.go publishes and persists the gaps, and stages.go takes each from the read that has met
// it to its end.
package quarantine

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/index"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// gapsKey holds the gaps in the meta store.
const gapsKey = "replica/gaps"

// gapsMax bounds the gaps whose extent is not known yet: each costs a look.
const gapsMax = 1024

// Env is what a Set uses of its replica. Every field is needed.
type Env struct {
	Engine *storage.Engine
	Logger *slog.Logger
	Ranges prometheus.Gauge // in quarantine

	// Parts cuts a gap by the leaves that have rows in it, in the order of their keys.
	Parts func(context.Context, storage.Gap) ([]storage.Gap, error)
	// Leaves lists the leaves of a range that have rows.
	Leaves func(context.Context, token.RangeID) ([]record.LeafState, error)
	// HasLeafOf reports whether a key may stay after a drop. All committers stand still.
	HasLeafOf func(key []byte) bool
	// Narrow limits the doubt about some damage to the partitions that it may have had.
	Narrow func(*storage.Damage)

	// Before a drop, these durably take back the votes, the hashes and the indexes that count on its rows.
	Abstain           func(parts []storage.Gap) error
	InvalidateLeaves  func(context.Context, token.RangeID, []record.Leaf) error
	InvalidateIndexes func(context.Context, storage.Span) error
}

// Set is the gaps of one replica.
type Set struct {
	env  Env
	bits [token.Ranges / 64]atomic.Uint64 // ranges
	// reads must not come by these; filling may come by what was dropped.
	reads   atomic.Pointer[storage.Gaps]
	filling atomic.Pointer[storage.Gaps]

	turn      chan struct{} // one slot, held while the set is changed and persisted; guards the next two
	lastID    uint64        // no ID is used twice in one process
	persisted []byte

	mu   panics.Mutex  // guards gaps
	gaps []storage.Gap // the nearest to being whole first
}

// New makes an empty Set.
func New(env Env) *Set {
	q := &Set{env: env, turn: make(chan struct{}, 1)}
	q.replace(nil)
	return q
}

// Reads returns the spans that a read must not come by. Each change of the set gives another pointer, so
// a reader can tell afterwards whether something may have been dropped under it.
func (q *Set) Reads() *storage.Gaps { return q.reads.Load() }

// Masks reports whether cursors skip any damaged block.
func (q *Set) Masks() bool { return len(damageOf(q.All())) > 0 }

// Has reports whether a range has a gap.
func (q *Set) Has(id token.RangeID) bool {
	return q.bits[id/64].Load()&(1<<(id%64)) != 0
}

// replace publishes a set. Reads look at their gaps again when they are done, so these
// come first when something is added.
func (q *Set) replace(gaps []storage.Gap) (ranges int) {
	var bits [token.Ranges / 64]uint64
	var reads, filling storage.Gaps
	for i := range gaps {
		g := &gaps[i]
		for _, id := range g.Ranges {
			if bits[id/64]&(1<<(id%64)) == 0 {
				bits[id/64] |= 1 << (id % 64)
				ranges++
			}
		}
		if g.Stage != storage.Undecodable {
			reads = append(reads, g.Spans()...)
		}
		if g.Stage != storage.Undecodable && g.Stage != storage.Dropped {
			filling = append(filling, g.Spans()...)
		}
	}
	reads, filling = coalesce(reads), coalesce(filling)
	q.reads.Store(&reads)
	q.filling.Store(&filling)
	for i := range bits {
		q.bits[i].Store(bits[i])
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.gaps = gaps
	return ranges
}

// coalesce gives spans the form that lookups need: it sorts them, and joins those that overlap or touch.
func coalesce(spans storage.Gaps) storage.Gaps {
	spans = slices.DeleteFunc(spans, storage.Span.Empty)
	slices.SortFunc(spans, func(a, b storage.Span) int { return bytes.Compare(a.Lower, b.Lower) })
	joined := spans[:0]
	for _, s := range spans {
		last := len(joined) - 1
		if last >= 0 && bytes.Compare(s.Lower, joined[last].Upper) <= 0 {
			joined[last] = joined[last].With(s)
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}

// damageOf lists the unreadable blocks of some gaps.
func damageOf(gaps []storage.Gap) (all []*storage.Damage) {
	for i := range gaps {
		if gaps[i].Damage != nil {
			all = append(all, gaps[i].Damage)
		}
	}
	return all
}

// All returns the published set, the nearest to being whole first. It is replaced, and must not be changed.
func (q *Set) All() []storage.Gap {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.gaps
}

// Change changes a copy of the set, publishes and persists it. New gaps have no ID.
func (q *Set) Change(change func([]storage.Gap) []storage.Gap) error {
	q.turn <- struct{}{}
	defer func() { <-q.turn }()
	before := q.All()
	gaps := change(slices.Clone(before))
	for _, g := range slices.Concat(before, gaps) {
		q.lastID = max(q.lastID, g.ID)
	}
	for i := range gaps {
		if gaps[i].ID == 0 {
			q.lastID++
			gaps[i].ID = q.lastID
		}
	}
	slices.SortStableFunc(gaps, func(a, b storage.Gap) int { return int(a.Stage) - int(b.Stage) })
	// A read that skips a masked block lacks its rows. So a mask ends before its gap does, and
	// begins after its gap is published.
	masks := damageOf(gaps)
	q.env.Engine.Repairer.MaskDamage(slices.DeleteFunc(damageOf(before), func(d *storage.Damage) bool { return !slices.Contains(masks, d) }))
	defer q.env.Engine.Repairer.MaskDamage(masks)
	q.env.Ranges.Set(float64(q.replace(gaps))) // even if the disk fails: what is there cannot be read now
	b, err := encodeGaps(gaps)
	if err == nil && !bytes.Equal(q.persisted, b) {
		err = q.env.Engine.Meta().Set(gapsKey, b)
	}
	if err != nil {
		return fmt.Errorf("replica: persist the quarantine: %w", err)
	}
	q.persisted = b
	return nil
}

// encodeGaps leaves out what was only met: it is met again after a restart, perhaps by a
// version that can decode it.
func encodeGaps(gaps []storage.Gap) ([]byte, error) {
	return json.Marshal(slices.DeleteFunc(slices.Clone(gaps), func(g storage.Gap) bool { return g.Stage >= storage.Met }))
}

// Load finds the gaps that there were.
func (q *Set) Load() error {
	gaps, err := Stored(q.env.Engine.Meta())
	if err != nil {
		return err
	}
	q.env.Ranges.Set(float64(q.replace(gaps)))
	q.env.Engine.Repairer.MaskDamage(damageOf(gaps))
	return nil
}

// sameTrouble reports whether a known gap and a new one are both damaged or both undecodable, and are
// in one range or both in the secondary indexes.
func sameTrouble(known, g storage.Gap) bool {
	if (known.Stage == storage.Undecodable) != (g.Stage == storage.Undecodable) {
		return false
	}
	if len(g.Ranges) == 0 {
		return len(known.Ranges) == 0
	}
	return slices.Contains(known.Ranges, g.Ranges[0])
}

// isNews reports whether a gap that was Met or is Undecodable adds to a list, which has room for it.
//
// Damage inside a gap that is Dropped or Doubted is news: that gap cannot be filled or checked
// until the damage is gone.
func isNews(gaps []storage.Gap, g storage.Gap) bool {
	unlocated := 0
	for i := range gaps {
		o := &gaps[i]
		if o.Stage >= storage.Met {
			unlocated++
		}
		switch {
		case o.Stage == storage.Undecodable:
			if g.Stage == storage.Undecodable && o.Ranges[0] == g.Ranges[0] {
				return false
			}
		case o.Stage >= storage.Dropping && slices.ContainsFunc(o.Spans(), g.Meets):
			return false
		}
	}
	return unlocated < gapsMax
}

// met is the span of which is known that it cannot be read when a seek to a key fails, or
// a walk that came from the key before it.
func met(at []byte) storage.Span {
	s := storage.Span{Lower: slices.Clone(at), Upper: append(slices.Clone(at), 0)}
	if n := len(at); n > 0 && at[n-1] == 0 {
		s.Lower = s.Lower[:n-1]
	}
	return s
}

// Note takes up an error that was met in a range, if it is of damaged data and not known yet. The keys of a
// secondary index belong to no range, so for damage among them id is ignored.
func (q *Set) Note(id token.RangeID, cause error) {
	g := storage.Gap{Stage: storage.Undecodable, Ranges: []token.RangeID{id}, Since: time.Now().UTC(), Reason: cause.Error()}
	var corrupt *storage.CorruptError
	switch {
	case errors.Is(cause, record.ErrCorrupt) || errors.Is(cause, record.ErrPoison):
	case errors.As(cause, &corrupt):
		g.Stage, g.Span, g.Reason = storage.Met, met(corrupt.At), corrupt.Error()
		if index.IsKey(corrupt.At) { // Locate adds the ranges of any rows that are damaged with it
			g.Ranges = nil
		}
	default:
		return
	}
	if !isNews(q.All(), g) { // many reads may fail at once, and a change costs the whole list
		return
	}
	first := false // the log has one line for each range that enters quarantine, however many reads fail
	err := q.Change(func(gaps []storage.Gap) []storage.Gap {
		if !isNews(gaps, g) {
			return gaps
		}
		first = !slices.ContainsFunc(gaps, func(o storage.Gap) bool { return sameTrouble(o, g) })
		return append(gaps, g)
	})
	if err != nil {
		q.env.Logger.Error("cannot persist the quarantine", "range", id, "error", err)
	}
	switch {
	case first && g.Ranges == nil:
		q.env.Logger.Error("part of a secondary index is unreadable: queries scan its table until it is rebuilt", "error", cause)
	case first:
		q.env.Logger.Error("part of a range is unreadable: it is in quarantine until other replicas have restored it, or its loss is accepted",
			"range", id, "undecodable", g.Stage == storage.Undecodable, "error", cause)
	}
}

// Before returns the part of a span that can be walked before a gap, and whether there is one.
// To those who fill a gap, what was dropped is not missing.
func (q *Set) Before(s storage.Span, filling bool) (part storage.Span, met bool) {
	if filling {
		return q.filling.Load().Clip(s, false)
	}
	return q.reads.Load().Clip(s, false)
}

// Stored reads the gaps in a meta store.
func Stored(meta *storage.Meta) (gaps []storage.Gap, err error) {
	b, ok, err := meta.Get(gapsKey)
	if err != nil || !ok {
		return nil, err
	}
	err = json.Unmarshal(b, &gaps)
	return gaps, err
}
