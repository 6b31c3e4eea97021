package survey

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/internal/conc"
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// Deleted is a partition, and the timestamp of its deletion.
type Deleted struct {
	Table     uint32        `json:"table"`
	Partition []byte        `json:"partition"`
	At        hlc.Timestamp `json:"at"`
}

// Waiting is a node that may still have something, and why.
type Waiting struct {
	Node ring.NodeID `json:"node"`
	Why  string      `json:"why"`
}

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
	replies, err := ask[[]Waiting](ctx, k, question{Deleted: &d})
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
	slices.SortFunc(all, func(a, b Waiting) int { return cmp.Or(bytes.Compare(a.Node[:], b.Node[:]), cmp.Compare(a.Why, b.Why)) })
	return slices.Compact(all), nil
}

// look says what this node waits for; nothing: it has none of it any more.
func (k *Surveyor) look(ctx context.Context, d Deleted) []Waiting {
	here := func(why string) []Waiting { return []Waiting{{Node: k.env.Self, Why: why}} }
	key := fmt.Sprintf("%d %d %s", d.Table, d.At, d.Partition)
	if w, known := k.known(key); known {
		switch {
		case w.done:
			return nil
		case w.err != nil:
			return here("cannot rewrite its files: " + w.err.Error())
		}
		return here("is rewriting its files")
	}
	why, elsewhere := k.uncovered(ctx, d)
	if why != "" {
		return here(why)
	}
	if horizon := k.env.Horizon(token.Of(d.Partition).Range()); horizon < d.At.Seconds() {
		return append(here("keeps tombstones until no node can resurrect the deleted data"), k.env.Blocked()...)
	}
	left, spans, err := k.left(ctx, d)
	switch {
	case err != nil:
		return here("cannot determine its state: " + err.Error())
	case left:
		return here("is about to drop its rows")
	}
	if !k.add(key, append(spans, elsewhere...)) {
		return here("has many other erasures queued")
	}
	return here("is rewriting its files")
}

// uncovered looks into the copies of dunlin.events that the deletion of a stream does not reach.
// why says what somebody has to do about one. If it is empty, spans are where the stream was in them.
func (k *Surveyor) uncovered(ctx context.Context, d Deleted) (why string, spans []storage.Span) {
	v := k.env.View()
	if v == nil || v.Table(d.Table) == nil || !v.Table(d.Table).AppendOnly {
		return "", nil
	}
	covered := v.Copies(v.Table(d.Table))
	for _, t := range v.Tables() {
		if !t.AppendOnly || t.ID == d.Table || slices.Contains(covered, t) {
			continue
		}
		if t.Restoring() { // it may get the stream yet
			return fmt.Sprintf("holds an unfinished restore of %s, which the erasure does not cover: finish it and erase again, or forget it", t.ClientName()), nil
		}
		left, more, err := k.env.Store.Left(ctx, t.ID, d.Partition, d.At)
		switch {
		case err != nil:
			return "cannot determine its state: " + err.Error(), nil
		case left && t.Undoable():
			return fmt.Sprintf(`has events of the stream in an offline copy of dunlin.events: run "dunlin table forget %s --id %d"`, t.ClientName(), t.ID), nil
		case left:
			return fmt.Sprintf("has events of the stream in %s, a copy of dunlin.events: DELETE the stream there too, or drop and forget that table", t.ClientName()), nil
		}
		spans = append(spans, more...)
	}
	return "", spans
}

// left is Store.Left for a table and all that it was before a TRUNCATE. Copies that are dropped
// for good have no rows, but files may have their bytes still.
func (k *Surveyor) left(ctx context.Context, d Deleted) (left bool, spans []storage.Span, err error) {
	tables := []uint32{d.Table}
	if v := k.env.View(); v != nil && v.Table(d.Table) != nil {
		for _, t := range v.Copies(v.Table(d.Table)) {
			tables = append(tables, t.ID)
		}
		for _, ids := range v.Dropped {
			spans = append(spans, storage.Span{Lower: record.AppendSpacePrefix(nil, ids.First, 0), Upper: record.AppendSpacePrefix(nil, ids.Last+1, 0)})
		}
	}
	for _, table := range tables {
		left, more, err := k.env.Store.Left(ctx, table, d.Partition, d.At)
		if left || err != nil {
			return left, nil, err
		}
		spans = append(spans, more...)
	}
	return false, spans, nil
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
