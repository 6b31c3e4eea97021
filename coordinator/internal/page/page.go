package page

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// Row is one visible row of a response.
type Row struct {
	Suffix []byte     // its clustering suffix (record.Shape.DecodeSuffix)
	Row    record.Row // without tombstones and what they hide
}

// Config says what page is wanted.
type Config struct {
	Sets              quorum.Sets // the sources that must cover a row before it is merged
	Sources           int         // replicas that may be asked
	Reverse           bool
	MaxRows, MaxBytes int   // where the page ends; at least 1
	Now               int64 // Unix seconds, for what expires
	// Hidden says which suffixes are not to be shown; may be nil.
	Hidden func(suffix []byte) bool
	// AppendOnly: two values of one cell are a conflict.
	AppendOnly bool
	// Stored asks for rows with their tombstones and expired cells, also if nothing else is left.
	Stored bool
	// Memory is what an earlier page has left, or nil.
	Memory *Memory
}

// Page is one page on its way. Make it with New.
type Page struct {
	cfg Config

	head     record.Head // of all responses so far
	sources  []source
	position []byte // merged up to here, inclusive; nil: nothing is merged yet
	last     []byte // the last suffix that was merged

	rows   []Row
	newest int64 // timestamp of what was merged, hidden rows too
	bytes  int
	done   bool
	more   bool
	cells  []record.Cell // a block that decoded rows share
	memory *Memory

	digester     *record.Digester // of responses, and of rows that are compared
	conflicts    int
	lastConflict []byte // a suffix
}

// source is what one replica has sent beyond the page's position.
type source struct {
	rows    []Row  // not merged yet
	end     []byte // covers up to here, inclusive, unless whole
	whole   bool   // covers everything that is left
	asked   int    // rows that it was last asked for
	started bool
	agreed  bool     // before it started, it had the same as was merged, up to end
	gap     bool     // something was merged that it had not covered then
	heads   [][]byte // of its responses; each may have only the range tombstones of its own rows
	lacks   []Lack
	decoded decoded
}

// New begins a page of nothing.
func New(cfg Config) *Page {
	m := cfg.Memory
	if m == nil {
		m = new(Memory)
	}
	m.digester.Now = cfg.Now
	sources := slices.Grow(m.sources, cfg.Sources)[:cfg.Sources]
	m.sources = nil
	m.page = Page{cfg: cfg, sources: sources, digester: &m.digester, memory: m, cells: m.cells, rows: m.merged}
	return &m.page
}

// Done reports that the page is complete.
func (p *Page) Done() bool { return p.done }

// Rows returns the visible rows so far, in walk order, and whether more may
// remain beyond a page that is done.
func (p *Page) Rows() (rows []Row, more bool) { return p.rows, p.more }

// Newest returns the largest timestamp of what was read, deletions too.
func (p *Page) Newest() int64 { return max(p.newest, p.head.Newest()) }

// compare orders suffixes in walk order.
func (p *Page) compare(a, b []byte) int {
	if p.cfg.Reverse {
		return bytes.Compare(b, a)
	}
	return bytes.Compare(a, b)
}

// ahead reports whether the source covers anything beyond the position.
func (p *Page) ahead(i int) bool {
	s := &p.sources[i]
	return s.started && (s.whole || p.position == nil || p.compare(s.end, p.position) > 0)
}

// Ahead returns the sources that cover more than is merged.
func (p *Page) Ahead() (all quorum.Replicas) {
	for i := range p.sources {
		if p.ahead(i) {
			all.Add(i)
		}
	}
	return all
}

// Take accepts the response of a replica. A response that cannot be decoded is an
// error, and changes nothing.
func (p *Page) Take(i int, a *wire.ReadAnswer) error {
	s := &p.sources[i]
	d := s.decoded
	s.decoded = decoded{}
	if d.of != a {
		var err error
		if d, err = p.decode(a, nil); err != nil {
			return err
		}
	}
	if !p.ahead(i) { // else its rows are not needed, and its head must not come without them
		record.MergeHead(&p.head, &d.head)
		if len(a.Head) > 0 {
			s.heads = append(s.heads, a.Head)
		}
		s.gap = s.gap || p.position != nil && (!s.started && !s.agreed || p.compare(s.end, p.position) < 0)
		s.rows, s.end = d.rows, d.last()
		s.whole = !a.More
		s.started = true
		for p.position != nil && len(s.rows) > 0 && p.compare(s.rows[0].Suffix, p.position) <= 0 {
			s.rows = s.rows[1:]
		}
	}
	return nil
}

// Ask reports whether a source must be asked (again), after which suffix (nil:
// from the beginning), and for how many rows; the caller does so. Each time more
// rows are asked for, so that many deleted rows take few requests.
func (p *Page) Ask(i, most int) (after []byte, rows int, yes bool) {
	if p.done || p.ahead(i) {
		return nil, 0, false
	}
	s := &p.sources[i]
	rows = p.cfg.MaxRows - len(p.rows)
	if s.asked > 0 {
		rows = max(rows, 2*s.asked)
	}
	s.asked = min(rows, most)
	return p.position, s.asked, true
}

// Merge moves on as far as enough sources cover the slice.
func (p *Page) Merge() { p.mergeAs(p.cfg.Sets) }

// MergeAgreed moves on as far as any source covers the slice: for the first
// responses, when all sources are known to have sent the same.
func (p *Page) MergeAgreed() { p.mergeAs(nil) }

// Agrees notes that a source has sent the same as was merged so far, though not
// with rows.
func (p *Page) Agrees(i int) {
	if s := &p.sources[i]; !s.started {
		s.agreed, s.end = true, p.position
		for j := range p.sources {
			if speaker := &p.sources[j]; speaker.started {
				s.heads = slices.Clip(speaker.heads)
			}
		}
	}
}

// Cut ends a page that is not done where it is, with what it has; false: it has not
// moved yet.
func (p *Page) Cut() bool {
	if p.last == nil {
		return false
	}
	p.done, p.more = true, true
	return true
}

// End returns the last suffix that was merged, visible or not: a page that has more
// goes on after it.
func (p *Page) End() []byte { return p.last }

// Deleted returns the range tombstones that the replicas have sent.
func (p *Page) Deleted() []record.RangeTombstone { return p.head.Ranges }

// Head returns the partition's header, as far as the replicas have sent it.
func (p *Page) Head() *record.Head { return &p.head }

// Static returns the visible cells of the static row.
func (p *Page) Static() record.Row { return p.head.StaticAt(p.cfg.Now) }

func (p *Page) mergeAs(sets quorum.Sets) {
	for !p.done {
		end, whole, ok := p.covered(sets)
		if !ok {
			return
		}
		p.mergeTo(end, whole)
		switch {
		case p.done:
		case whole:
			p.done = true
		case p.full():
			p.done, p.more = true, true
		}
		p.position = end
	}
}

// covered returns how far enough sources cover the slice: the farthest end of one that
// enough reach. There are few, so looking at each pair is as good as a sort.
func (p *Page) covered(sets quorum.Sets) (end []byte, whole, ok bool) {
	ahead := p.Ahead()
	for i := range ahead.All() {
		var far quorum.Replicas
		for j := range ahead.All() {
			if p.reaches(j, i) {
				far.Add(j)
			}
		}
		if !sets.Reached(far) {
			continue
		}
		s := &p.sources[i]
		if s.whole {
			return nil, true, true
		}
		if !ok || p.compare(s.end, end) > 0 {
			end, ok = s.end, true
		}
	}
	return end, false, ok
}

// reaches reports whether source j covers at least what source i covers.
func (p *Page) reaches(j, i int) bool {
	a, b := &p.sources[j], &p.sources[i]
	return a.whole || !b.whole && p.compare(a.end, b.end) >= 0
}

// mergeTo merges the rows up to end, or all, and ends the page when it is full.
func (p *Page) mergeTo(end []byte, whole bool) {
	for {
		suffix := p.next()
		if suffix == nil || !whole && p.compare(suffix, end) > 0 {
			return
		}
		if p.full() {
			p.done, p.more = true, true
			return
		}
		row, ok := p.pop(suffix)
		if ok {
			if cap(p.rows) == 0 {
				p.rows = make([]Row, 0, min(p.waiting()+1, p.cfg.MaxRows))
			}
			p.rows = append(p.rows, row)
			p.bytes += SizeOf(&row)
		}
	}
}

// waiting is how many rows the source that has most has yet to be merged.
func (p *Page) waiting() (most int) {
	for i := range p.sources {
		most = max(most, len(p.sources[i].rows))
	}
	return most
}

func (p *Page) full() bool { return len(p.rows) >= p.cfg.MaxRows || p.bytes >= p.cfg.MaxBytes }

// next returns the first suffix of any source, or nil.
func (p *Page) next() []byte {
	var first []byte
	for i := range p.sources {
		if rows := p.sources[i].rows; len(rows) > 0 && (first == nil || p.compare(rows[0].Suffix, first) < 0) {
			first = rows[0].Suffix
		}
	}
	return first
}

// pop merges all sources' rows with that suffix, and reports whether anything of
// them is visible. What a source lacks of the merged row is noted.
func (p *Page) pop(suffix []byte) (Row, bool) {
	p.last = suffix
	var found []*record.Row // by source; nil: it has no such row
	var merged Row
	for i := range p.sources {
		s := &p.sources[i]
		if len(s.rows) == 0 || !bytes.Equal(s.rows[0].Suffix, suffix) {
			continue
		}
		if p.compares() {
			if found == nil {
				found = make([]*record.Row, len(p.sources))
			}
			own := s.rows[0].Row.Without(record.NoShadow)
			found[i] = &own
		}
		if merged.Suffix == nil {
			merged = s.rows[0]
		} else {
			record.MergeRow(&merged.Row, &s.rows[0].Row)
		}
		s.rows = s.rows[1:]
	}
	if p.cfg.Hidden != nil && p.cfg.Hidden(suffix) {
		return Row{}, false
	}
	if found != nil {
		p.note(suffix, &merged.Row, found)
	}
	p.newest = max(p.newest, merged.Row.Newest())
	return merged, p.cfg.Stored || merged.Row.Visible(p.head.ShadowAt(suffix), p.cfg.Now)
}

// SizeOf is roughly what a row takes in a response.
func SizeOf(r *Row) int {
	n := len(r.Suffix) + 16
	for i := range r.Row.Cells {
		n += 16 + len(r.Row.Cells[i].Path) + len(r.Row.Cells[i].Value)
	}
	return n
}
