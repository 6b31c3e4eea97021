package runs

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/storage/internal/runs/shapes"
)

// source is a generation or a run.
type source struct {
	kind   kind
	id     uint32
	prefix []byte
	// inherited says that an earlier process has written the source, perhaps with other sizes.
	inherited bool
	created   time.Time // zero if it is inherited
	// described is the version of the synopses that the store wrote when the run was begun; 0: none.
	described synopsis.Version
	logged    *loggedState // of a logged generation

	// open is set while a run takes blocks, and until its synopses are numbered. It changes under sourceList.mu.
	open atomic.Pointer[openRun]
	// index is set while a run is open, and for a while after its close.
	index atomic.Pointer[blockIndex]

	// extents are sorted by window, and only ever widen. nil: the source may have any row.
	extents    atomic.Pointer[[]*extent]
	arrival    atomic.Uint64 // no row has arrived after this mark
	noFilter   atomic.Bool   // its filters cannot be read
	noSynopses atomic.Bool   // some of its synopses cannot be read, so readers ignore all
	// masks are the damaged spans of a run that reads skip, in order. See Store.Mask.
	masks atomic.Pointer[[]PhysicalSpan]
	// seenKey is the physical key that isEmpty found last.
	seenKey atomic.Pointer[[]byte]
	// shapes has those of a run's rows that searches have found. Store.Shapes guards it.
	shapes shapes.Run

	// sourceList.mu guards the fields below.
	volume       volume    // as written
	size         int64     // raw bytes that it has now, about
	unsummarized bool      // it was found without a summary
	edited       bool      // size may be too high
	early        bool      // a generation that is sealed without waiting for others
	writers      int       // batches that are writing to a generation or an open run
	job          *job      // that reads or writes it
	retryAt      time.Time // a job could not read it
	failures     failures
}

// volume is how much was written to a source.
type volume struct {
	rows   int64
	raw    int64 // bytes of keys and values, with rowOverhead
	packed int64 // bytes of packs, or of pointer blocks
	fast   int64 // of those, the bytes in the fast codec
}

// rowOverhead is what a memtable needs for a row besides its key and value.
const rowOverhead = 48

func (v *volume) add(o volume) {
	v.rows += o.rows
	v.raw += o.raw
	v.packed += o.packed
	v.fast += o.fast
}

// extent bounds the rows that a source has in one window of a table.
type extent struct {
	window Span
	// least and greatest are of the leading bytes of suffixes, which hold a row's time.
	least, greatest atomic.Uint64
	// times has the ranges between those in which a run has rows. It is nil in a generation.
	times  atomic.Pointer[timeRanges]
	newest atomic.Int64 // record.Latest
	filter filterCredit // of a run
}

func newSource(k kind, id uint32) *source {
	s := &source{kind: k, id: id, prefix: sourcePrefix(k, id)}
	s.extents.Store(new([]*extent))
	if k == logged {
		s.logged = new(loggedState)
	}
	return s
}

// hasBlocks reports whether each key of a source stands for the rows since the key before, in one leaf.
func (s *source) hasBlocks() bool { return s.kind == run || (s.kind == logged && !s.isBuffered()) }

// key returns the physical form of a logical key.
func (s *source) key(logical []byte) []byte { return slices.Concat(s.prefix, logical) }

// span returns the physical form of a logical span.
func (s *source) span(logical Span) PhysicalSpan {
	return PhysicalSpan{Lower: s.key(logical.Lower), Upper: s.key(logical.Upper)}
}

// rows is the physical span of its rows or packs.
func (s *source) rows() PhysicalSpan { return s.span(Ordinary()) }

// widen makes the extents cover more rows. sourceList.mu is held, or the source is not listed yet.
func (s *source) widen(windows []bounds) {
	all, shared := *s.extents.Load(), true
	for i := range windows {
		b := &windows[i]
		at, found := slices.BinarySearchFunc(all, b.window, func(e *extent, window [windowSize]byte) int {
			return bytes.Compare(e.window.Lower, window[:])
		})
		if !found {
			if shared {
				all, shared = slices.Clone(all), false
			}
			window := bytes.Clone(b.window[:])
			all = slices.Insert(all, at, &extent{window: Span{Lower: window, Upper: after(window)}})
			all[at].least.Store(b.least)
		}
		e := all[at]
		e.least.Store(min(e.least.Load(), b.least))
		e.greatest.Store(max(e.greatest.Load(), b.greatest))
		e.newest.Store(max(e.newest.Load(), b.newest))
		if s.kind == run {
			e.addTimes(b)
		}
	}
	if !shared {
		widened := all
		s.extents.Store(&widened)
	}
}

func (e *extent) addTimes(b *bounds) {
	var times timeRanges
	if old := e.times.Load(); old != nil {
		times = *old
	}
	times = b.join(times)
	e.times.Store(&times)
}

// query is a span of logical keys whose rows are looked for.
type query struct {
	Span
	partition []byte     // Span.partition
	after     int64      // if positive, only rows with a later record.Latest matter
	times     *timeRange // if not nil, only rows of these times matter
}

func newQuery(s Span) query { return query{Span: s, partition: s.partition()} }

// find returns the first extent that may have rows for a query. ok is false if there is none.
// It may be true with a nil extent, if nothing is known.
func (s *source) find(q *query) (_ *extent, ok bool) {
	known := s.extents.Load()
	if known == nil {
		return nil, true
	}
	all := *known
	from := sort.Search(len(all), func(i int) bool { return bytes.Compare(q.Lower, all[i].window.Upper) < 0 })
	for _, e := range all[from:] {
		if bytes.Compare(e.window.Lower, q.Upper) >= 0 {
			break
		}
		if e.admits(q) {
			return e, true
		}
	}
	return nil, false
}

// hasNoGap reports whether one of a run's time ranges, in the window of a key, has all of some times.
func (s *source) hasNoGap(key []byte, r timeRange) bool {
	window := key[:windowSize]
	e, _ := s.find(&query{Span: Span{Lower: window, Upper: key}})
	if e == nil {
		return false
	}
	times := e.times.Load()
	return times != nil && times.contain(r)
}

func (s *source) mayHave(q *query) bool {
	_, ok := s.find(q)
	return ok
}

func (e *extent) admits(q *query) bool {
	if q.after > 0 && e.newest.Load() <= q.after {
		return false
	}
	n := len(q.partition)
	if n == 0 {
		return q.times == nil || e.overlaps(*q.times)
	}
	return e.overlaps(timeRange{leading(q.Lower[n:]), leading(q.Upper[n:])})
}

func (e *extent) overlaps(r timeRange) bool {
	at, ok := e.next(r.least)
	return ok && at <= r.greatest
}

// next returns the first time, not before at, at which the extent may have a row.
func (e *extent) next(at uint64) (_ uint64, ok bool) {
	if at > e.greatest.Load() {
		return 0, false
	}
	if times := e.times.Load(); times != nil {
		return times.next(at)
	}
	return max(at, e.least.Load()), true
}

// previous returns the last time, not after at, at which the extent may have a row.
func (e *extent) previous(at uint64) (_ uint64, ok bool) {
	if at < e.least.Load() {
		return 0, false
	}
	if times := e.times.Load(); times != nil {
		return times.previous(at)
	}
	return min(at, e.greatest.Load()), true
}

// appendFloor appends a key at or before the rows that a partition has from a time on.
func appendFloor(dst, partition []byte, least uint64) []byte {
	var suffix [8]byte
	binary.BigEndian.PutUint64(suffix[:], least)
	return append(append(dst, partition...), bytes.TrimRight(suffix[:], "\x00")...)
}

// appendCeiling appends a key after the rows that a partition has up to a time.
func appendCeiling(dst, partition []byte, greatest uint64) []byte {
	if greatest == math.MaxUint64 {
		return append(dst, after(partition)...)
	}
	return binary.BigEndian.AppendUint64(append(dst, partition...), greatest+1)
}
