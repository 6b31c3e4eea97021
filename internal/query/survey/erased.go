package survey

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Deleted is a partition, and the timestamp of its deletion.
type Deleted struct {
	Table     uint32        `json:"table"`
	Partition []byte        `json:"partition"`
	At        hlc.Timestamp `json:"at"`
	// FindMissed has a member report rows without a tombstone as Waiting.Missed.
	FindMissed bool `json:"find_missed,omitempty"`
}

// Waiting is a node that may still have something, and why.
type Waiting struct {
	Node ring.NodeID `json:"node"`
	Why  string      `json:"why"`
	// Missed is a partition that the erasure of a prefix has not deleted, or the id of such an event
	// in an erasure by a query. Waiting does not help.
	Missed string `json:"missed,omitempty"`
}

// Reasons for which a node waits.
const (
	whyHorizon = "keeps tombstones until no node can resurrect the deleted data"
	whyAlone   = "is the only member, and waits until %s for writes that began before the deletion (antientropy.purge_lag)"
	whyRows    = "is about to drop its rows"
	whyQueued  = "has many other erasures queued"
	whyWiping  = "is rewriting its files"
	whyUnknown = "cannot determine its state: "
)

// wipe is a partition of which nothing is stored any more, but in files.
type wipe struct {
	spans []storage.Span
	size  int       // of their keys
	asked time.Time // last
	done  bool
	err   error // of the last try
}

const (
	wipesMax = 10_000           // partitions that are remembered
	spansMax = 16 << 20         // bytes of the keys where they were, unless one has more
	wipesFor = 10 * time.Minute // after they were asked about
)

// Erased asks all members, and lists those that may still have something; none: it is gone. The
// error is that this node is no member.
func (k *Surveyor) Erased(ctx context.Context, d Deleted) ([]Waiting, error) {
	return k.askWaiting(ctx, question{Deleted: &d})
}

func (k *Surveyor) askWaiting(ctx context.Context, q question) ([]Waiting, error) {
	replies, err := ask[[]Waiting](ctx, k, q)
	if err != nil {
		return nil, err
	}
	var all []Waiting
	for _, r := range replies {
		waiting, err := r.Get()
		if err != nil { // the member may still have the rows
			waiting = []Waiting{{Node: r.Member, Why: "does not respond"}}
		}
		all = append(all, waiting...)
	}
	return distinct(all), nil
}

// distinct sorts reasons by node, and leaves out repeats.
func distinct(all []Waiting) []Waiting {
	slices.SortFunc(all, func(a, b Waiting) int { return cmp.Or(bytes.Compare(a.Node[:], b.Node[:]), cmp.Compare(a.Why, b.Why)) })
	return slices.Compact(all)
}

// look says what this node waits for; nothing: it has none of it any more.
func (k *Surveyor) look(ctx context.Context, d Deleted) []Waiting {
	k.forgetReads(d.Table, func(name string) bool { return name == string(d.Partition) })
	key := k.keyOf("partition", d.Table, d.At, d.Partition)
	if w, known := k.known(key); known {
		return k.awaitWipe(w)
	}
	waiting, spans, err := k.check(ctx, d)
	switch {
	case err != nil:
		return k.here(whyUnknown + err.Error())
	case len(waiting) > 0:
		return waiting
	case !k.add(key, spans):
		return k.here(whyQueued)
	}
	return k.here(whyWiping)
}

// keyOf names what this node remembers of an erasure. A range that moves here may bring rows that
// were not deleted, so no result outlasts a change of the layout.
func (k *Surveyor) keyOf(kind string, table uint32, at hlc.Timestamp, name []byte) string {
	var layout uint64
	if v := k.env.View(); v != nil {
		layout = v.Ring.MaxChangedAt()
	}
	return fmt.Sprintf("%s %d %d %d %s", kind, layout, table, at, name)
}

func (k *Surveyor) here(why string) []Waiting { return []Waiting{{Node: k.env.Self, Why: why}} }

// awaitWipe returns nothing if a wipe is done.
func (k *Surveyor) awaitWipe(w wipe) []Waiting {
	switch {
	case w.done:
		return nil
	case w.err != nil:
		return k.here("cannot rewrite its files: " + w.err.Error())
	}
	return k.here(whyWiping)
}

// check returns what the erasure of a partition waits for, or else the spans to wipe.
func (k *Surveyor) check(ctx context.Context, d Deleted) (waiting []Waiting, spans []storage.Span, err error) {
	covered, uncovered, err := k.tablesOf(d.Table)
	if err != nil {
		return nil, nil, err
	}
	for _, t := range uncovered {
		if t.Restoring() {
			return k.here(whyUncovered(t, "")), nil, nil
		}
		left, more, err := k.left(ctx, t.ID, d.Partition, d.At)
		if left || err != nil {
			return k.here(whyUncovered(t, "the stream")), nil, err
		}
		spans = append(spans, more...)
	}
	if waiting, err := k.awaitWrites(d.At, token.Of(d.Partition).Range()); len(waiting) > 0 || err != nil {
		return waiting, nil, err
	}
	if k.mayReceivePacks(d.Table) {
		return k.here(whyReceiving), nil, nil
	}
	for _, t := range covered {
		left, more, err := k.left(ctx, t.ID, d.Partition, d.At)
		if left && err == nil && d.FindMissed {
			waiting, err := k.whyStored(ctx, t.ID, d.Partition, d.At)
			return waiting, nil, err
		}
		if left || err != nil {
			return k.here(whyRows), nil, err
		}
		spans = append(spans, more...)
	}
	return nil, append(spans, droppedSpans(k.env.View())...), nil
}

const whyReceiving = "is receiving ranges in a topology change"

// mayReceivePacks reports whether this node may yet get sealed packs of a table. A pack may hold the old
// version of a row that was written again after its deletion, until its source has checked the erasure.
func (k *Surveyor) mayReceivePacks(table uint32) bool {
	v := k.env.View()
	t, change := v.Table(table), v.Ring.Change()
	if t == nil || t.Shape.Window == 0 || change == nil || change.Phase != ring.Streaming {
		return false
	}
	me, member := v.Ring.Index(k.env.Self)
	return member && slices.ContainsFunc(v.Ring.Transfers(t.Placement), func(x ring.Transfer) bool { return slices.Contains(x.Gained, me) })
}

// whyUncovered says what somebody has to do about a copy of dunlin.events that deletions do not reach.
func whyUncovered(t *schema.TableView, stream string) string {
	switch {
	case t.Restoring(): // it may get the stream yet
		return fmt.Sprintf("holds an unfinished restore of %s, which the erasure does not cover: finish it and erase again, or forget it", t.ClientName())
	case t.Undoable():
		return fmt.Sprintf(`has events of %s in an offline copy of dunlin.events: run "dunlin table forget %s --id %d"`, stream, t.ClientName(), t.ID)
	}
	return fmt.Sprintf("has events of %s in %s, a copy of dunlin.events: DELETE the stream there too, or drop and forget that table", stream, t.ClientName())
}

// droppedSpans covers the tables that are dropped for good. They have no rows, but files may still
// have their bytes.
func droppedSpans(v *schema.View) (spans []storage.Span) {
	for _, ids := range v.Dropped {
		spans = append(spans, tablesSpan(ids.First, ids.Last))
	}
	return spans
}

// tablesSpan has all keys of the tables with the ids first to last.
func tablesSpan(first, last uint32) storage.Span {
	return storage.Span{Lower: record.AppendSpacePrefix(nil, first, 0), Upper: record.AppendSpacePrefix(nil, last+1, 0)}
}

// tablesOf returns the tables that the deletion of a whole partition of a table reaches, and the
// other copies of dunlin.events.
func (k *Surveyor) tablesOf(table uint32) (covered, uncovered []*schema.TableView, err error) {
	v := k.env.View()
	if v == nil || v.Table(table) == nil {
		return nil, nil, fmt.Errorf("survey: there is no table %d", table)
	}
	of := v.Table(table)
	// The table itself comes last. A merge may move rows into it from a copy, which may then be
	// forgotten, so a check of the table holds only after the copies were found clean.
	covered = append(v.Copies(of), of)
	for _, t := range v.Tables() {
		if of.AppendOnly && t.AppendOnly && !slices.Contains(covered, t) {
			uncovered = append(uncovered, t)
		}
	}
	return covered, uncovered, nil
}

func (k *Surveyor) known(key string) (w wipe, known bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if found := k.wipes[key]; found != nil {
		found.asked = time.Now()
		return *found, true
	}
	return w, false
}

func (k *Surveyor) add(key string, spans []storage.Span) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.wipes[key] != nil {
		return true // somebody else asked meanwhile
	}
	w := &wipe{spans: spans, asked: time.Now()}
	for _, s := range spans {
		w.size += len(s.Lower) + len(s.Upper)
	}
	if len(k.wipes) >= wipesMax || k.held > 0 && k.held+w.size > spansMax {
		return false
	}
	k.wipes[key] = w
	k.held += w.size
	conc.Signal(k.wake)
	return true
}

// free lets go of where a partition was. mu is held.
func (k *Surveyor) free(w *wipe) {
	k.held -= w.size
	w.spans, w.size = nil, 0
}

// Wake receives when Step has something to do.
func (k *Surveyor) Wake() <-chan struct{} { return k.wake }

// Step wipes files for all partitions that wait for it, together. It is a job.
func (k *Surveyor) Step(ctx context.Context) (idle bool, err error) {
	k.advanceSweeps(ctx)
	todo, spans := k.todo()
	if len(todo) == 0 {
		return true, nil
	}
	err = k.env.Wipe(ctx, spans)
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, w := range todo {
		if w.done, w.err = err == nil, err; w.done {
			k.free(w)
		}
	}
	return true, err
}

// todo lists what waits, and forgets what nobody has asked about for long.
func (k *Surveyor) todo() (all []*wipe, spans []storage.Span) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for key, w := range k.wipes {
		switch {
		case time.Since(w.asked) > wipesFor:
			k.free(w)
			delete(k.wipes, key)
		case !w.done:
			all, spans = append(all, w), append(spans, w.spans...)
		}
	}
	return all, spans
}
