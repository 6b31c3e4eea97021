package runs

import (
	"bytes"
	"cmp"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// Stats describes a Store. Bytes are raw unless they are called packed.
type Stats struct {
	Runs     int
	Unsealed int64 // bytes in generations
	Pending  int64 // bytes that running and due jobs have yet to read; 0 only if there are none, and no run is open
	// Behind says that writes outrun the jobs. It is false while these fail, since waiting
	// would not help then.
	Behind bool
	// Crowded says that merges are halfway to Behind.
	Crowded bool
	// Backlog is 0 while at most one seal and one merge are running or due, and 1 well before Behind.
	// Large merges do not count.
	Backlog float64

	// The fields below count from the start.
	SealedRows, MergedRows int64
	PackedBytes            int64
	Conflicts, Failures    int64
	UnloggedRows           int64 // that went to a keyed generation because no buffer had room
	BlockRows              int64 // that went to an open run; they count as SealedRows from its close on
}

func (c *Stats) wrote(merged bool, v volume) {
	c.PackedBytes += v.packed
	if merged {
		c.MergedRows += v.rows
	} else {
		c.SealedRows += v.rows
	}
}

// count runs f with mu held.
func (s *scheduler) count(f func(*Stats)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.stats)
}

// Stats does no I/O.
func (s *Store) Stats() Stats { return s.jobs.report() }

func (s *scheduler) report() Stats {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	stats.UnloggedRows = s.gens.unloggedRows
	running := map[kind]int{}
	for _, src := range s.list() {
		if src.kind != run {
			stats.Unsealed += src.size
		} else {
			stats.Runs++
		}
		if j := src.job; j != nil && src == j.output {
			stats.Pending += max(1, sizeOf(j.inputs)-src.size)
			if !j.large && len(j.inputs) > 0 { // a Reception and an open run have none
				running[jobKind(j.inputs)]++
			}
		} else if j != nil {
			stats.Pending++ // an output without rows is unlisted before its inputs
		}
	}
	waiting := map[kind]int{}
	due, _ := s.due(now)
	for _, inputs := range due {
		stats.Pending += max(1, sizeOf(inputs))
		if !s.cfg.large(inputs) { // those only make reads cheaper, and may take an hour to catch up
			waiting[jobKind(inputs)]++
		}
	}
	tooMany := waiting[generation] >= cmp.Or(s.cfg.SealBacklog, s.cfg.Backlog) || waiting[run] >= s.cfg.Backlog
	stats.Behind = s.cfg.Backlog > 0 && !s.failing && tooMany
	stats.Crowded = s.cfg.Backlog > 0 && !s.failing && 2*waiting[run] >= s.cfg.Backlog
	stats.Backlog = s.cfg.backlog(max(running[generation]+waiting[generation], running[run]+waiting[run]))
	if s.cfg.SealBacklog > 0 && waiting[generation] > 0 { // all workers are busy, and Behind is near
		stats.Backlog = 1
	}
	return stats
}

// jobKind is run for a merge, and generation for a seal.
func jobKind(inputs []*source) kind {
	if inputs[0].kind == run {
		return run
	}
	return generation
}

// backlog is Stats.Backlog for so many jobs of one kind that are running or due.
func (c Config) backlog(jobs int) float64 {
	if c.Backlog == 0 || jobs <= 1 {
		return 0
	}
	return min(1, 2*float64(jobs-1)/float64(c.Backlog))
}

func sizeOf(sources []*source) (size int64) {
	for _, src := range sources {
		size += src.size
	}
	return size
}

// Packed estimates the rows in runs, and the uncompressed bytes of their keys and values.
func (s *Store) Packed() (rows, size uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, src := range s.list() {
		if v := src.volume; src.kind == run && v.raw > 0 {
			left := float64(src.size) / float64(v.raw)
			rows += uint64(left * float64(v.rows))
			size += uint64(left * float64(v.raw-v.rows*rowOverhead))
		}
	}
	return rows, size
}

// Windows returns the prefix of the keys of each window that a source has, some repeatedly. A
// damaged source may have more.
func (s *Store) Windows() (prefixes [][]byte) {
	for _, src := range s.list() {
		if all := src.extents.Load(); all != nil {
			for _, e := range *all {
				prefixes = append(prefixes, e.window.Lower)
			}
		}
	}
	return prefixes
}

// Part is a physical span: of ordinary keys, or of one source.
type Part struct {
	PhysicalSpan
	Prefix []byte // that its keys have before the logical key
	First  []byte // no row has a logical key before it
	Packed bool   // its values are packs or pointer blocks
	// Weight is how many bytes on disk each of its bytes stands for. A pointer stands for a row in a log.
	Weight float64
}

// Synopses returns where the synopses of the packs in a physical span are stored; nowhere outside a run.
func (s *Store) Synopses(packs PhysicalSpan) []PhysicalSpan {
	src := s.sourceOf(packs)
	if src == nil || src.kind != run || !s.KeepsSynopses() {
		return nil
	}
	return []PhysicalSpan{src.synopses(packs.intersect(src.rows()).logical())}
}

// Parts returns where the keys of a logical span are stored, ordinary keys first. A pack counts
// where its last row is.
func (s *Store) Parts(span Span) []Part {
	span = span.clamp()
	parts := []Part{{PhysicalSpan: span.ordinary(), Weight: 1}}
	if !span.maySeal() {
		return parts
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// Extents are not asked: files may hold deleted rows and damage beyond them.
	for _, src := range s.list() {
		first := record.AppendSpacePrefix(nil, 1, record.SpaceWindows)
		if all := src.extents.Load(); all != nil && len(*all) > 0 {
			first = (*all)[0].window.Lower
		}
		part := Part{PhysicalSpan: src.span(span), Prefix: src.prefix, First: first, Packed: src.kind != generation, Weight: 1}
		if v := src.volume; src.kind == logged && v.packed > 0 {
			part.Weight = max(1, float64(v.raw-v.rows*rowOverhead)/float64(v.packed))
		}
		parts = append(parts, part)
	}
	return parts
}

// WindowStart returns where the rows of a pack begin at the earliest, given its logical key.
func WindowStart(key []byte) []byte { return key[:min(len(key), windowSize)] }

// Remnants returns the physical spans in which files may still hold rows that were removed from a
// logical span, or their synopses.
func (s *Store) Remnants(span Span) (spans []PhysicalSpan, err error) {
	for _, part := range s.Parts(span) {
		// An old version of a pack lies under the key of its last row. The present version may be
		// the first pack after the span, and may have lost that row; the second is beyond it.
		for i := 0; part.Packed && i < 2 && splitsLeaf(span.Upper); i++ {
			end := appendPacksEnd(bytes.Clone(part.Prefix), span.Upper)
			key, err := firstKey(s.db, PhysicalSpan{Lower: part.Upper, Upper: end})
			if err != nil {
				return nil, err
			}
			if key == nil {
				part.Upper = end
				break
			}
			part.Upper = append(key, 0)
		}
		spans = append(append(spans, part.PhysicalSpan), s.Synopses(part.PhysicalSpan)...)
	}
	return spans, nil
}

// sampledPacks is how many headers EstimateRows reads.
const sampledPacks = 16

// EstimateRows estimates the rows in the packs or pointer blocks of a part.
func (s *Store) EstimateRows(part Part) (uint64, error) {
	if InLogged(part.Lower) {
		onDisk, err := s.db.EstimateDiskUsage(part.Lower, part.Upper)
		return (onDisk - min(onDisk, tableBlockSize)) / rowlog.PointerSize, err // the estimate has a whole block too many
	}
	iter, err := s.db.NewIter(&pebble.IterOptions{LowerBound: part.Lower, UpperBound: part.Upper})
	if err != nil {
		return 0, err
	}
	var rows, size uint64
	more := iter.First()
	for n := 0; more && n < sampledPacks; n++ {
		value, _ := iter.ValueAndErr() // Close returns the error
		if h, err := pack.ReadHeader(value); err == nil {
			rows += uint64(h.Rows)
			size += uint64(len(value))
		}
		more = iter.Next()
	}
	if err := iter.Close(); err != nil || !more {
		return rows, err
	}
	onDisk, err := s.db.EstimateDiskUsage(part.Lower, part.Upper)
	return max(rows, uint64(float64(rows)*float64(onDisk)/float64(cmp.Or(size, 1)))), err
}
