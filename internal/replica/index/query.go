package index

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/sieve"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// serving finds the index for a condition; nil if there is none.
func serving(t *schema.TableView, c wire.Condition) *index {
	for _, x := range t.Indexes {
		if x.Column == c.Column && x.Serves(schema.Op(c.Op)) {
			return newIndex(t, x)
		}
	}
	return nil
}

// Open returns the source of an indexed request's candidates in one stretch of tokens, which Close
// has to end. It is nil if the table is the better source. The error is ErrUnbuilt if it is the only one.
func (s *Store) Open(ctx context.Context, t *schema.TableView, q *wire.ScanRequest, walk storage.ScanRequest) (*Source, error) {
	x := serving(t, q.Filter[0])
	if x == nil {
		return nil, errors.New("index: no index serves the request's first condition")
	}
	if q.Keys == nil && s.damaged(x) {
		return nil, ErrUnbuilt
	}
	cursor, err := s.env.Engine.Cursor(x.prefix, x.span().Upper)
	if err != nil {
		return nil, err
	}
	src := &Source{
		ctx: ctx, table: t, ofRows: x.ofRows(), windows: windowsOf(s.env.Engine, t, walk.Span),
		lookup: lookup{ctx: ctx, index: x, cursor: cursor, ranges: walk.Ranges, last: walk.Last},
		next:   record.AppendPartition(nil, walk.First, walk.From),
	}
	opened := false
	defer func() {
		if !opened {
			_ = src.Close() // it would repeat the error
		}
	}()
	usable := true
	if q.Keys != nil {
		err = src.lookup.list(q.Keys)
	} else {
		usable, err = s.begin(src, q, walk)
	}
	if usable && err == nil {
		err = src.openTable(walk)
	}
	if usable && err == nil {
		opened = true
		return src, nil
	}
	if errors.Is(err, storage.ErrCorrupt) {
		s.env.Quarantine(walk.First.Range(), err)
		return nil, nil
	}
	return nil, err
}

// begin collects the first entries, and reports whether the index is of use.
func (s *Store) begin(src *Source, q *wire.ScanRequest, walk storage.ScanRequest) (usable bool, err error) {
	l := &src.lookup
	if built, err := l.built(); !built {
		return false, cmp.Or(err, ErrUnbuilt)
	}
	l.choose(q.Filter[:q.Indexed], src.windows)
	l.size = min(max(q.Limit.Rows+1, batchMin), batchMax)
	var fingerprint uint64
	if !l.terms[len(l.terms)-1].single {
		fingerprint = l.fingerprint(time.Now())
		l.size, l.visitsMax = batchMax, s.rangeMax
		// Fewer long entries fit into a batch, so a request visits their range more often. By their
		// number alone it could outlast its deadline, and so could each retry.
		l.bytesMax = s.rangeMax * (batchBytes / batchMax)
		l.dense = func() bool { return s.dense(src.ctx, src.table, q, walk) }
	}
	// Without this memory each page of a wide range would visit rangeMax entries before it gives up.
	wide := &s.wide[fingerprint%uint64(len(s.wide))]
	err = errTooWide
	if fingerprint == 0 || wide.Load() != fingerprint {
		err = l.collect(src.next)
	}
	if errors.Is(err, errTooWide) {
		wide.Store(fingerprint)
	}
	if errors.Is(err, errTooWide) || errors.Is(err, errDense) {
		s.metrics.wide.Inc()
		return false, nil
	}
	l.visitsMax, l.bytesMax, l.dense = 0, 0, nil
	src.suspect = s.suspect
	s.metrics.indexed.Inc()
	return true, err
}

// A probe takes so many looks, and finds the table dense with so many matching rows.
const probeLooks, probeMatches = 1024, 32

// dense reports whether many of the next rows of the table meet a request's indexed conditions.
// The table then fills a page long before all entries of a range are visited. The result is not
// remembered, so where the rows are not typical, one request walks in vain, within its limits.
func (s *Store) dense(ctx context.Context, t *schema.TableView, q *wire.ScanRequest, walk storage.ScanRequest) (dense bool) {
	rows, err := s.env.Engine.Scan(ctx, walk)
	if err != nil {
		return false
	}
	defer func() { dense = rows.Close() == nil && dense }()
	probe := wire.ScanRequest{Ranges: q.Ranges, First: q.First, After: q.After, Now: q.Now, Spans: q.Spans, Filter: q.Filter[:q.Indexed]}
	found := sieve.New(t, &probe, wire.ScanCost{Rows: probeMatches, Bytes: math.MaxInt, Looks: probeLooks})
	return found.Sift(ctx, rows) == nil && found.Cost.Rows >= probeMatches
}

// built reads the index's state, as of the moment of its entries.
func (l *lookup) built() (bool, error) {
	if !l.cursor.Find(l.index.prefix) {
		return false, l.cursor.Err()
	}
	state, err := l.cursor.Value()
	return err == nil && bytes.Equal(state, stateBuilt), err
}

// choose turns the lookup to the entries for some conditions, of rows in some windows.
func (l *lookup) choose(conditions []wire.Condition, windows []uint32) {
	l.terms, l.windows = l.index.wanted(conditions), windows
	if !l.index.ofRows() {
		l.windows = []uint32{0}
	}
}

// fingerprint tells a range from others, and changes each minute.
func (l *lookup) fingerprint(now time.Time) uint64 {
	terms := l.terms[len(l.terms)-1]
	b := binary.BigEndian.AppendUint64(slices.Concat(l.index.prefix, terms.Lower, terms.Upper), uint64(now.Unix()/60))
	h := fnv.New64a()
	_, _ = h.Write(binary.AppendUvarint(b, uint64(len(l.windows)))) // a hash never returns an error
	return h.Sum64()
}

// list makes the lookup return the keys of a request in place of entries.
func (l *lookup) list(keys []byte) error {
	var partition []byte
	e := sieve.Read(&wire.ScanPart{Entries: keys})
	for e.Kind != sieve.End {
		if e.Kind == sieve.Partition {
			partition = record.AppendPartition(nil, token.Of(e.Key), e.Key)
			e.Next()
		}
		position := partition // alone it stands for the header, or for all of the partition
		if e.Kind == sieve.Row {
			position = slices.Concat(partition, e.Key)
			e.Next()
		}
		if t := tokenOf(position); t <= l.last && l.ranges.Has(t.Range()) {
			l.batch = append(l.batch, entry{key: position})
		}
	}
	if e.Err != nil {
		return errors.New("index: cannot decode the request's keys")
	}
	return nil
}

// openTable makes the cursors of rows and headers. That of headers stays inside the stretch, in
// which there is no gap.
func (s *Source) openTable(walk storage.ScanRequest) (err error) {
	heads := record.AppendSpacePrefix(nil, s.table.ID, record.SpaceHeads)
	lower := record.AppendTokenPrefix(slices.Clip(heads), walk.First)
	upper := record.After(record.AppendTokenPrefix(heads, walk.Last))
	s.heads, err = s.lookup.cursor.Clone(lower, upper)
	if err == nil {
		s.rows, err = s.lookup.cursor.Clone(lower, upper) // each read sets its own bounds
	}
	return err
}

// countMax is where Count stops.
const countMax = 1000

// Count returns how many entries this replica has for the conditions of one index, up to a
// thousand. If it cannot tell, it returns more.
func (s *Store) Count(ctx context.Context, t *schema.TableView, conditions []wire.Condition) int {
	x := serving(t, conditions[0])
	if x == nil || s.damaged(x) {
		return countMax + 1
	}
	cursor, err := s.env.Engine.Cursor(x.prefix, x.span().Upper)
	if err != nil {
		return countMax + 1
	}
	defer cursor.Close()
	l := lookup{ctx: ctx, index: x, cursor: cursor, ranges: token.AllRanges(), last: token.Max, size: countMax, visitsMax: countMax}
	if built, _ := l.built(); !built {
		return countMax + 1
	}
	l.choose(conditions, windowsOf(s.env.Engine, t, record.Span{}))
	if err := l.collect(nil); err != nil {
		return countMax
	}
	return l.visits
}
