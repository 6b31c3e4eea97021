package replica

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/namefilter"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// List answers with names of partitions that have a visible row, in order. The directory says
// where to look; what is listed was read. A page may end early, with few names or none.
func (r *Replica) List(ctx context.Context, from ring.NodeID, q *wire.ListRequest) wire.ListAnswer {
	start := time.Now()
	var a wire.ListAnswer
	panics.Recoverable(func() { a.Verdict = r.list(ctx, from, q, &a) })
	r.metrics.list.Observe(time.Since(start).Seconds())
	if a.Verdict.Code != wire.OK {
		r.metrics.refusedReads.WithLabelValues(a.Verdict.Code.String()).Inc()
		return wire.ListAnswer{Verdict: a.Verdict}
	}
	return a
}

func (r *Replica) list(ctx context.Context, from ring.NodeID, q *wire.ListRequest, a *wire.ListAnswer) wire.Verdict {
	t, verdict := r.admitAll(ctx, from, q.Version, q.Table, &q.Ranges)
	if verdict.Code != wire.OK {
		return verdict
	}
	if !r.Directory.Complete() {
		a.Missing = q.Ranges
		return verdict
	}
	var filter *namefilter.Page
	if len(q.Filter) > 0 {
		decoded, err := namefilter.Decode(q.Filter)
		if err != nil {
			return wire.Verdict{Code: wire.Failed, Detail: err.Error()}
		}
		decoded.Program.InterruptOn(ctx.Done())
		filter = decoded.NewPage()
		// Such a page may pass many names, so it counts among the cores that queries may use.
		lease := r.queries.enter(ctx)
		if lease == nil {
			return wire.Verdict{Code: wire.Overloaded, Detail: "too many queries wait on this replica"}
		}
		defer lease.Close()
	}
	l := &lister{filter: filter, r: r, ctx: ctx, q: q, t: t, a: a, wanted: q.Ranges, most: wire.AtMost(q.MaxRows, r.cfg.MaxRows), left: countAll * r.cfg.MaxLooked}
	if deadline, ok := ctx.Deadline(); ok {
		l.enough = time.Now().Add(time.Until(deadline) / 2)
	}
	l.firstWindow, l.lastWindow = t.Shape.WindowBounds(q.Span.Start, q.Span.End)
	err := l.run()
	if err == nil && l.filter != nil {
		err = ctx.Err() // an interrupted program has no valid result
	}
	if err != nil {
		return r.reads.failure("list", t.ID, token.Of(l.entry.Name).Range(), err)
	}
	_, verdict = r.admitAll(ctx, from, q.Version, q.Table, &q.Ranges) // the ranges may have moved away meanwhile
	return verdict
}

// admitAll is admit for many ranges.
func (r *Replica) admitAll(ctx context.Context, from ring.NodeID, version uint64, table uint32, ranges *token.Set) (t *schema.TableView, verdict wire.Verdict) {
	for id := range ranges.All() {
		if t, verdict = r.admit(ctx, from, version, table, id); verdict.Code != wire.OK {
			return nil, verdict
		}
		if version >= r.views.adopted.Load().Ring.MaxChangedAt() {
			break // the sender knows the last change of the others too
		}
	}
	if t == nil {
		return nil, wire.Verdict{Code: wire.Failed, Detail: "the request names no range"}
	}
	return t, verdict
}

// lister is one listing in progress.
type lister struct {
	r      *Replica
	ctx    context.Context
	q      *wire.ListRequest
	t      *schema.TableView
	a      *wire.ListAnswer
	wanted token.Set
	most   int       // names
	left   int       // rows that may be counted for details
	enough time.Time // when the page ends wherever it is; zero: never

	countBytes int // of a partition, beyond which its size is estimated; 0: no limit

	filter                  *namefilter.Page // nil: all names are wanted
	firstWindow, lastWindow uint32           // of the request's span

	cursor *storage.Cursor
	slices *storage.Slices
	entry  names.Entry // at hand
	before []byte      // the name before the one at hand
	seen   int         // names that were passed
	looks  int
	listed int
	last   []byte // the suffix of the row that was seen of the name at hand
	key    []byte // scratch
	slice  storage.Slice
	window *storage.Windows     // has only the one that was looked at last
	next   storage.SliceRequest // the memory of request
}

var errUndecided = errors.New("the page's time limit has passed")

// undecided ends the page before the name at hand: so many rows of it are deleted that there was no
// time to look for others. If it is the first one, it is listed: rows that are hidden go within a
// minute, but a stream with events is never left out.
func (l *lister) undecided() (more bool) {
	if l.seen > 1 {
		l.a.More, l.a.Through = true, l.before
		return false
	}
	l.listUnknown()
	return l.beyond()
}

// listUnknown lists the name at hand, of which nothing else is known.
func (l *lister) listUnknown() {
	l.listed++
	o := wire.Outline{About: true}
	l.a.Names = record.AppendEntry(l.a.Names, l.a.Through, o.Append(nil))
}

// unread passes a name of which something cannot be read. Unless it is wanted all the same, this
// replica does not speak for its range.
func (l *lister) unread(tok token.Token, err error) (more bool, _ error) {
	l.r.reads.failure("list", l.t.ID, tok.Range(), err)
	if l.q.Unread {
		l.listUnknown()
		return l.beyond(), nil
	}
	var one token.Set
	one.Add(tok.Range())
	l.wanted, l.a.Missing = l.wanted.Without(one), l.a.Missing.Or(one)
	return l.beyond(), nil
}

func (l *lister) run() (err error) {
	lower, upper := names.Bounds(l.q.Table, l.q.Prefix, l.q.After)
	if l.cursor, err = l.r.engine.Cursor(lower, upper); err != nil {
		return err
	}
	if l.slices, err = l.r.engine.Slices(); err != nil {
		return errors.Join(err, l.cursor.Close())
	}
	defer func() { err = errors.Join(err, l.slices.Close()) }()
	damage, err := l.walk(lower)
	if damage != nil {
		if !l.r.Directory.Unreadable(damage) {
			return damage
		}
		*l.a = wire.ListAnswer{Missing: l.q.Ranges}
		return nil
	}
	return err
}

// walk visits the directory's entries from a key on, and closes the cursor. damage is the cursor's error.
func (l *lister) walk(lower []byte) (damage, err error) {
	defer func() { damage = errors.Join(l.cursor.Err(), l.cursor.Close()) }()
	for ok := l.cursor.Seek(lower); ok && err == nil; {
		if err = l.entry.Parse(l.cursor.Key()); err != nil {
			break
		}
		if l.full() {
			l.a.More = true
			break
		}
		l.seen++
		ok, err = l.pass()
	}
	return nil, err
}

// looksBetween is how many windows of names are looked at between two looks at whether anybody still waits.
const looksBetween = 64

// A page with a filter may list few of the names that it passes, so its work has limits of its own.
// With the default MaxLooked, they are 2,000 looks and 160,000 names, or about 0.1 s each.
const rowsPerLook, namesPerRow = 10, 8

// full reports that the page ends here.
func (l *lister) full() bool {
	if l.filter != nil && (l.looks > l.r.cfg.MaxLooked/rowsPerLook || l.seen > l.r.cfg.MaxLooked*namesPerRow) {
		return true
	}
	return l.listed >= l.most || len(l.a.Names) >= l.r.cfg.MaxBytes || l.seen > 0 && !l.enough.IsZero() && time.Now().After(l.enough)
}

// pass lists the name at hand if a row of it can be seen, and moves on to the next one.
func (l *lister) pass() (more bool, err error) {
	tok := token.Of(l.entry.Name)
	l.before, l.a.Through = l.a.Through, append(l.before[:0], l.entry.Name...)
	if !l.wanted.Has(tok.Range()) || l.filter != nil && !l.filter.Wants(l.entry.Name) {
		return l.beyond(), nil
	}
	for more = true; more && l.entry.Window >= l.t.Floor; {
		live, err := l.look(tok)
		if errors.Is(err, errUndecided) {
			return l.undecided(), nil
		}
		if errors.Is(err, storage.ErrGap) || errors.Is(err, storage.ErrCorrupt) {
			return l.unread(tok, err)
		}
		if err != nil {
			return false, err
		}
		if live {
			return l.add(tok)
		}
		if more, err = l.older(); err != nil || string(l.entry.Name) != string(l.a.Through) {
			return more, err
		}
	}
	if more { // the rest has left by retention
		l.r.Directory.NoteStale()
	}
	return more && l.beyond(), nil
}

// beyond moves to the next name.
func (l *lister) beyond() bool {
	if !l.cursor.Next() {
		return false
	}
	l.key = names.AppendBeyond(l.key[:0], l.q.Table, l.a.Through)
	return string(l.cursor.Key()) >= string(l.key) || l.cursor.Seek(l.key)
}

// older moves to the next entry, which is of an older window or of another name.
func (l *lister) older() (more bool, err error) {
	if !l.cursor.Next() {
		return false, nil
	}
	return true, l.entry.Parse(l.cursor.Key())
}

// look reports whether a row of the partition at hand can be seen in the window at hand. The last
// one is looked at first: rows that were deleted are mostly older.
func (l *lister) look(tok token.Token) (live bool, err error) {
	if l.entry.Window < l.firstWindow || l.entry.Window > l.lastWindow {
		return false, nil
	}
	if l.looks++; l.looks%looksBetween == 0 && l.ctx.Err() != nil {
		return false, l.ctx.Err()
	}
	if !l.r.Leaves.ranges[tok.Range()].windows.Has(l.t.ID, l.entry.Window) {
		l.r.Directory.NoteStale() // no partition of the range has rows there
		return false, nil
	}
	if l.filter != nil && !l.filter.NeedsEvents() {
		return true, nil
	}
	if l.window == nil || !l.window.Has(l.t.ID, l.entry.Window) { // most names have the same last window
		l.window = new(storage.Windows)
		l.window.Add(l.t.ID, l.entry.Window)
	}
	q := l.request(tok, l.window, 1)
	q.Start, q.End = l.q.Span.Start, l.q.Span.End
	if !l.q.Details && l.provesLive(q) { // details need the last row
		return true, nil
	}
	for {
		if err := l.read(q); err != nil {
			return false, err
		}
		if l.last, err = lastKey(l.slice.Rows); err != nil || l.slice.Live > 0 || !l.slice.More {
			if l.slice.Looked == 1 && l.filter == nil {
				l.r.Directory.NoteStale() // there is nothing but the window
			}
			return l.slice.Live > 0, err
		}
		if !l.enough.IsZero() && time.Now().After(l.enough) {
			return false, errUndecided
		}
		if q.Reverse {
			q.End = l.last
		} else {
			q.Start = append(l.last, 0)
		}
	}
}

// provesLive reports whether synopses spare the look at a row of the window at hand.
func (l *lister) provesLive(q *storage.SliceRequest) (live bool) {
	_ = l.r.reads.withGaps(&q.Gaps, func() error {
		live = l.slices.ProvesLive(l.ctx, q, l.entry.Window)
		return nil
	})
	return live
}

// request asks for the last rows of the partition at hand. The result is valid until the next call.
func (l *lister) request(tok token.Token, windows *storage.Windows, most int) *storage.SliceRequest {
	clustering := l.t.Shape.Clustering
	l.next = storage.SliceRequest{
		Shape: &l.t.Shape, Token: tok, Partition: l.a.Through, Reverse: len(clustering) > 0 && !clustering[0].Desc,
		MaxRows: most, MaxBytes: l.r.cfg.MaxBytes, MaxLooked: l.r.cfg.MaxLooked, Now: l.q.Now, Floor: l.t.Floor,
		Windows: windows, Heads: &l.r.Leaves.ranges[tok.Range()].heads,
	}
	return &l.next
}

func (l *lister) read(q *storage.SliceRequest) error {
	err := l.r.reads.withGaps(&q.Gaps, func() error { return l.slices.Read(l.ctx, q, &l.slice) })
	l.r.metrics.lookedRows.Add(float64(l.slice.Looked))
	return err
}

// lastKey returns a copy of the key of the last entry.
func lastKey(entries []byte) (last []byte, err error) {
	for len(entries) > 0 {
		if last, _, entries, err = record.NextEntry(entries); err != nil {
			return nil, err
		}
	}
	return append([]byte{}, last...), nil
}

// add lists the name at hand, and moves on to the next one.
func (l *lister) add(tok token.Token) (more bool, err error) {
	if l.filter != nil {
		l.filter.Listed()
	}
	if l.listed++; !l.q.Details {
		l.a.Names = record.AppendEntry(l.a.Names, l.a.Through, nil)
		return l.beyond(), nil
	}
	windows := &storage.Windows{}
	for more = true; more && string(l.entry.Name) == string(l.a.Through) && err == nil; more, err = l.older() {
		windows.Add(l.t.ID, l.entry.Window)
	}
	if err != nil {
		return false, err
	}
	o, err := l.outline(tok, windows)
	if err != nil {
		return false, err
	}
	l.a.Names = record.AppendEntry(l.a.Names, l.a.Through, o.Append(nil))
	return more, nil
}

// countMin is up to how many rows of a partition are always counted. Beyond it, a partition gets
// half of what is left for the page, which begins with as many rows as countAll answers may look at.
const countMin, countAll = 200, 5

// outline counts the rows of the partition at hand, or estimates them from the sizes of files.
func (l *lister) outline(tok token.Token, windows *storage.Windows) (wire.Outline, error) {
	o, q := wire.Outline{Last: l.last}, l.request(tok, windows, max(countMin, l.left/2))
	q.Counts, q.MaxLooked, q.MaxBytes = true, 2*q.MaxRows, cmp.Or(l.countBytes, math.MaxInt) // a window is looked at too
	if err := l.read(q); err != nil {
		return o, err
	}
	l.left = max(0, l.left-l.slice.Looked)
	o.Rows, o.Bytes, o.About = uint64(l.slice.Live), uint64(l.slice.LiveBytes), l.slice.More
	if !o.About || l.slice.Count == 0 {
		return o, nil
	}
	rows, err := l.r.engine.Estimator.RowsOf(q)
	if o.Rows = max(o.Rows, rows); err == nil {
		o.Bytes = o.Rows * uint64(l.slice.Bytes/l.slice.Count)
	}
	return o, err
}
