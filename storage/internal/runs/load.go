package runs

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// assumedRatio is raw bytes for each byte on disk, where no summary tells.
const assumedRatio = 4

// loader makes sources from what an earlier process has left in Pebble and in the logs. It lists none.
type loader struct {
	db       *pebble.DB
	env      *Env
	moments  *moments // gets the buffers that are replayed
	lostLogs []uint64 // see Store.LostLogs
}

// load finds the sources, oldest first. Damage does not fail it: what cannot be read of a source
// is assumed to be there, so that reads meet the damage and report it. With an error, found has
// the sources that may hold logs.
func (l *loader) load() (found []*source, err error) {
	prefixes, err := l.findPrefixes()
	if err != nil {
		return nil, err
	}
	for _, prefix := range prefixes {
		src := newSource(kind(prefix[1]), binary.BigEndian.Uint32([]byte(prefix[2:])))
		found = append(found, src)
		err := l.describe(src)
		if err == nil && src.kind == logged {
			err = l.loadLogged(src)
		}
		if err != nil {
			return found, err
		}
	}
	slices.SortFunc(found, func(a, b *source) int { return cmp.Compare(a.id, b.id) })
	return found, nil
}

// findPrefixes seeks from source to source. The bounds of files name those that begin with damage.
func (l *loader) findPrefixes() ([]string, error) {
	levels, err := l.db.SSTables()
	if err != nil {
		return nil, err
	}
	found := map[string]bool{}
	for _, file := range slices.Concat(levels...) {
		if key := file.Smallest.UserKey; inSource(key) {
			found[string(key[:prefixSize])] = true
		}
	}
	inFiles := slices.Sorted(maps.Keys(found))
	for from := sourcePrefix(run, 0); from != nil; {
		key, err := firstKey(l.db, PhysicalSpan{Lower: from})
		next, _ := slices.BinarySearch(inFiles, string(from))
		switch {
		case pebble.IsCorruptionError(err) && next < len(inFiles):
			from = nextPrefix([]byte(inFiles[next]))
		case err != nil:
			return nil, err
		case !inSource(key):
			from = nil
		default:
			found[string(key[:prefixSize])] = true
			from = nextPrefix(key)
		}
	}
	return slices.Sorted(maps.Keys(found)), nil
}

// firstKey returns the first physical key of a span; nil if there is none.
func firstKey(db *pebble.DB, span PhysicalSpan) (key []byte, err error) {
	iter, err := db.NewIter(&pebble.IterOptions{LowerBound: span.Lower, UpperBound: span.Upper})
	if err != nil {
		return nil, err
	}
	if iter.First() {
		key = slices.Clone(iter.Key())
	}
	return key, iter.Close()
}

// describe fills in a source that was found, before it is listed.
func (l *loader) describe(src *source) error {
	sum, summarized, err := l.readSummary(src)
	if err != nil {
		return err
	}
	if !summarized && l.env.Arrival != nil {
		sum.arrival = l.env.Arrival()
	}
	src.volume = sum.volume
	src.described = sum.described
	src.unsummarized = !summarized
	src.arrival.Store(sum.arrival)

	// The summary is not rewritten when windows are removed, so the keys say which there are.
	windows, err := l.findWindows(src, sum.windows)
	switch {
	case err == nil:
		src.widen(windows)
	case !pebble.IsCorruptionError(err):
		return err
	case summarized:
		src.widen(sum.windows)
	default:
		src.extents.Store(nil)
	}
	src.size = src.measure(l.db, src.volume)
	return nil
}

func (l *loader) readSummary(src *source) (sum summary, ok bool, err error) {
	if src.kind == generation {
		return sum, false, nil
	}
	value, closer, err := l.db.Get(src.key([]byte(summaryTag)))
	if errors.Is(err, pebble.ErrNotFound) || pebble.IsCorruptionError(err) {
		return sum, false, nil
	}
	if err != nil {
		return sum, false, err
	}
	sum, ok = decodeSummary(value)
	return sum, ok, closer.Close()
}

// findWindows seeks from window to window through a source, and takes their bounds from known.
func (l *loader) findWindows(src *source, known []bounds) (found []bounds, err error) {
	rows := src.rows()
	iter, err := l.db.NewIter(&pebble.IterOptions{LowerBound: rows.Lower, UpperBound: rows.Upper})
	if err != nil {
		return nil, err
	}
	for ok := iter.First(); ok; {
		key := Logical(iter.Key())
		if len(key) < windowSize {
			ok = iter.Next()
			continue
		}
		b := unbounded([windowSize]byte(key))
		for len(known) > 0 && string(known[0].window[:]) <= string(b.window[:]) {
			if known[0].window == b.window {
				b = known[0]
			}
			known = known[1:]
		}
		found = append(found, b)
		ok = iter.SeekGE(src.key(after(b.window[:])))
	}
	return found, iter.Close()
}

// isEmpty reports whether a source is known to have no rows. A purge deletes packs in key order, and
// each of its batches leads here. So the search begins at the key that it found last: from the start,
// it would step over all deleted packs every time.
func (s *source) isEmpty(db *pebble.DB) bool {
	spans := []PhysicalSpan{s.rows()}
	if seen := s.seenKey.Load(); seen != nil {
		spans = []PhysicalSpan{{Lower: *seen, Upper: s.rows().Upper}, s.rows()}
	}
	for _, span := range spans {
		key, err := firstKey(db, span)
		if key != nil {
			s.seenKey.Store(&key)
		}
		if key != nil || err != nil {
			return false
		}
	}
	return true
}

// measure estimates the raw bytes that are left of what was written to a source. It returns 0
// only for an empty one.
func (s *source) measure(db *pebble.DB, written volume) int64 {
	rows := s.rows()
	if s.isEmpty(db) {
		return 0
	}
	onDisk, err := db.EstimateDiskUsage(rows.Lower, rows.Upper)
	switch {
	case err != nil:
		return max(1, written.raw)
	case written.packed == 0:
		return max(1, int64(onDisk)*assumedRatio)
	}
	return max(1, int64(float64(written.raw)*min(1, float64(onDisk)/float64(written.packed))))
}
