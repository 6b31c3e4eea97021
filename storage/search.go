package storage

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// SearchRequest says which rows of a windowed table a search visits. Unlike a scan, a search
// follows the order on disk: window by window, and by key within each window.
type SearchRequest struct {
	Shape      *record.Shape
	Ranges     token.Set   // none may have a gap (Gaps.RangesWithin)
	Partitions []string    // if not nil, only these
	Span       record.Span // of each partition; End is not nil
	Floor      uint32
	Backward   bool // the newest window comes first. Keys still ascend within a window
	// From (inclusive) and Until (exclusive) are keys of rows, or the End of another search; nil is open.
	From, Until []byte
	// WordSet, if not nil, allows the search to leave out each row whose data does not satisfy it.
	WordSet *words.Set
	// OnFragment, if set, sees the fragments that may have the words, of each row that is Cursor.Scattered.
	// So it sees overwritten and deleted versions, even if the visitor does not get the merged row.
	OnFragment func(key, fragment, merged []byte) error
}

// RangesWithin is Ranges for the partition headers of a windowed table, and the windows of a span.
func (g Gaps) RangesWithin(shape *record.Shape, span record.Span) token.Set {
	first, last := shape.WindowBounds(span.Start, span.End)
	windows := Span{Lower: record.AppendWindowPrefix(nil, shape.Table, first), Upper: afterWindow(shape.Table, last)}
	heads := g.rangesIn(shape.Table, record.SpaceHeads, keysOfSpace(shape.Table, record.SpaceHeads))
	return heads.Or(g.rangesIn(shape.Table, shape.Space(), windows.Both(keysOfSpace(shape.Table, shape.Space()))))
}

// SearchVisitor receives the rows of a search. The slices are valid only during a call.
type SearchVisitor interface {
	Wants(partition []byte) bool
	// Row takes a merged row, and its record.Head.ShadowAt.
	Row(key, fragment []byte, shadow int64) error
	// Full reports whether to end the search, which has done as much work as for so many small rows.
	Full(work int) bool
}

// gauged is a visitor that can tell how near it is to being full, from 0 to 1. Its search reads ahead.
type gauged interface {
	Fullness(work int) float64
}

// SearchResult says how far a search has come.
type SearchResult struct {
	End      []byte  // the From of the next search, which is after this one's; nil: nothing is left
	Reached  float64 // End as a fraction of the ranges and windows; below 1
	Examined int     // rows of wanted partitions in the span
	Skipped  int     // rows in packs without the words
	// Waited is how long the search has given way to requests.
	Waited time.Duration
}

// The work of a step, in small rows.
const (
	openWork     = 8 // for turning to other keys
	bytesPerWork = 512
)

// search is one Search in progress.
type search struct {
	SearchResult
	ctx     context.Context
	q       *SearchRequest
	visitor SearchVisitor
	words   *words.Set // nil: there are none

	rows    *Cursor
	shadows shadows

	scan     *runs.ColumnScan // nil: the search only walks
	deferred int              // work of the scan that does not count yet; see takeScanWork
	fullAt   int              // if positive, the work at which the visitor was full during a step
	merged   int              // rows that the scan has left to a read from all sources

	work, steps int
	first       []byte // the first position of the search, at which it must not end
	bounds      Span
	stem        []byte // the key of the current row, without its suffix
	wanted      bool   // of that partition
	target      []byte
}

// Search visits rows of one moment. If the visitor is a columns.Visitor too, it may get sealed events
// in batches. The errors are those of Slice and of the visitor.
func (e *Engine) Search(ctx context.Context, q *SearchRequest, visitor SearchVisitor) (result SearchResult, err error) {
	s := &search{ctx: ctx, q: q, visitor: visitor, words: q.WordSet}
	defer func() {
		s.closeColumnScan(e.metrics)
		result, err = s.SearchResult, failedSearch(cmp.Or(err, closeCursors(s.rows, s.shadows.heads)), s.rows)
	}()
	if err := s.open(e); err != nil {
		return SearchResult{}, err
	}
	stretches := q.stretches(visitor)
	windows := e.windows.crossedBy(&SliceRequest{Shape: q.Shape, Floor: q.Floor, Reverse: q.Backward}, q.Span)
	for i, window := range windows {
		if err := s.window(window, stretches); err != nil {
			return s.SearchResult, err
		}
		if s.End != nil {
			t, _ := record.KeyToken(s.End)
			passed := q.Ranges.Without(token.Between(t.Range(), token.Ranges-1)).Len()
			s.Reached = (float64(i) + float64(passed)/float64(q.Ranges.Len())) / float64(len(windows))
			break
		}
	}
	s.rows.iter.NoteSearch()
	s.Waited = s.rows.worker.Waited()
	return s.SearchResult, nil
}

func (s *search) open(e *Engine) (err error) {
	if s.rows, s.shadows.heads, err = e.rowsAndHeads(); err != nil {
		return err
	}
	s.rows.worker = e.readingWorker()
	s.rows.iter.OnlySuffixes(s.q.Span)
	if gauge, ok := s.visitor.(gauged); ok {
		progress := func() float64 { return gauge.Fullness(s.work + s.deferred) }
		s.rows.iter.ReadAhead(&runs.Reach{Ranges: s.q.Ranges, Until: s.q.Until, Progress: progress})
	}
	s.scan = s.newColumnScan()
	return nil
}

// stretches returns the keys to visit in each window, in order and without the window's prefix.
// An Upper of nil is the end of the window.
func (q *SearchRequest) stretches(visitor SearchVisitor) (all []Span) {
	if q.Partitions == nil {
		others := token.AllRanges().Without(q.Ranges)
		for first, more := q.Ranges.From(0); more; {
			stretch := Span{Lower: record.AppendPartition(nil, first.First(), nil)}
			var end token.RangeID
			if end, more = others.From(first); more {
				stretch.Upper = record.AppendTokenPrefix(nil, end.First())
				first, more = q.Ranges.From(end)
			}
			all = append(all, stretch)
		}
		return all
	}
	for _, name := range q.Partitions {
		key := []byte(name)
		if t := token.Of(key); q.Ranges.Has(t.Range()) && visitor.Wants(key) {
			partition := record.AppendPartition(nil, t, key)
			all = append(all, Span{Lower: slices.Concat(partition, q.Span.Start), Upper: slices.Concat(partition, q.Span.End)})
		}
	}
	slices.SortFunc(all, func(a, b Span) int { return bytes.Compare(a.Lower, b.Lower) })
	return all
}

// keysOf returns the keys of a window between From and Until.
func (q *SearchRequest) keysOf(window uint32) (keys Span, ok bool) {
	keys = Span{Lower: record.AppendWindowPrefix(nil, q.Shape.Table, window), Upper: afterWindow(q.Shape.Table, window)}
	switch first, bounded := record.KeyWindow(q.From); {
	case !bounded:
	case window == first:
		keys.Lower = q.From
	case window < first != q.Backward:
		return keys, false
	}
	switch last, bounded := record.KeyWindow(q.Until); {
	case !bounded:
	case window == last:
		keys.Upper = q.Until
	case window > last != q.Backward:
		return keys, false
	}
	return keys, true
}

func (s *search) window(window uint32, stretches []Span) error {
	keys, ok := s.q.keysOf(window)
	if !ok {
		return nil
	}
	prefix := record.AppendWindowPrefix(nil, s.q.Shape.Table, window)
	for _, stretch := range stretches {
		s.bounds = Span{Lower: slices.Concat(prefix, stretch.Lower), Upper: keys.Upper}
		if stretch.Upper != nil {
			s.bounds.Upper = slices.Concat(prefix, stretch.Upper)
		}
		if s.bounds = s.bounds.Both(keys); s.bounds.Empty() {
			continue
		}
		if s.endsAt(s.bounds.Lower) {
			return nil
		}
		s.shadows.begin(s.q.Shape.Table, stretch.Upper)
		if err := s.cover(); err != nil || s.End != nil {
			return err
		}
	}
	return nil
}

// endsAt ends the search before a key if the visitor is full, and if the search has advanced.
func (s *search) endsAt(key []byte) bool {
	if s.first == nil {
		s.first = bytes.Clone(key)
	}
	if s.fullAt == 0 && !s.visitor.Full(s.work) || bytes.Equal(key, s.first) {
		return false
	}
	s.End = bytes.Clone(key)
	return true
}

// walk visits the rows within the bounds. If the search's work reaches pause before that is done, and
// before the search ends, walk returns the next key.
func (s *search) walk(pause int) (next []byte, err error) {
	s.work += openWork
	s.stem = s.stem[:0]
	s.rows.SetBounds(s.bounds.Lower, s.bounds.Upper)
	for found := s.rows.Seek(s.bounds.Lower); found && !s.endsAt(s.rows.Key()); {
		if s.work >= pause {
			return bytes.Clone(s.rows.Key()), nil
		}
		if err := looked(s.ctx, &s.steps); err != nil {
			return nil, err
		}
		s.work++
		if found, err = s.step(s.rows.Key()); err != nil {
			return nil, err
		}
	}
	return nil, s.rows.Err()
}

// step visits or passes the cursor's key, and reports whether the cursor has another.
func (s *search) step(key []byte) (found bool, err error) {
	if len(s.stem) == 0 || !bytes.HasPrefix(key, s.stem) {
		k, err := record.ParseKey(key)
		if err != nil {
			return false, undecodable("key", err)
		}
		s.stem = append(s.stem[:0], key[:len(key)-len(k.Suffix)]...)
		s.wanted = s.visitor.Wants(k.Partition)
	}
	suffix := key[len(s.stem):]
	switch {
	case !s.wanted || bytes.Compare(suffix, s.q.Span.End) >= 0:
		return s.seekSuffix(partitionEnd), nil
	case bytes.Compare(suffix, s.q.Span.Start) < 0:
		return s.seekSuffix(s.q.Span.Start...), nil
	}
	if err := s.visit(key, suffix); err != nil {
		return false, err
	}
	return s.rows.Next(), nil
}

func (s *search) seekSuffix(suffix ...byte) bool {
	s.target = append(append(s.target[:0], s.stem...), suffix...)
	return s.rows.Seek(s.target)
}

func (s *search) visit(key, suffix []byte) error {
	fragment, err := s.rows.Value()
	if err != nil {
		return err
	}
	s.examine(fragment)
	if err := s.showFragments(key, fragment); err != nil {
		return err
	}
	if s.words != nil && !s.words.MayOccurIn(fragment) {
		return nil
	}
	return s.deliver(key, suffix, fragment)
}

func (s *search) examine(fragment []byte) {
	s.Examined++
	s.work += len(fragment) / bytesPerWork
}

// deliver gives a whole row to the visitor.
func (s *search) deliver(key, suffix, fragment []byte) error {
	shadow, err := s.shadows.at(record.PartitionOf(key, suffix), suffix)
	if err != nil {
		return err
	}
	return s.visitor.Row(key, fragment, shadow)
}

// seekExactly moves to a row that another reader of the same moment has found.
func (c *Cursor) seekExactly(key []byte) error {
	if !c.Seek(key) || !bytes.Equal(c.Key(), key) {
		return cmp.Or(c.Err(), ErrGap) // its pack was masked as damaged meanwhile
	}
	return nil
}
