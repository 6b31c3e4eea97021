package storage

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

const (
	// readPerDeleted is how many bytes a sweep reads, on average, for each byte in which something
	// was deleted. Garbage so passes a policy's threshold by about 1/64 of a region before it is seen.
	readPerDeleted = 64

	// A sweep lists the files again once it has gone through listingWork bytes for each of them,
	// with regionWorkMin for a small region. So listings cost a constant share of the sweep.
	listingWork   = 1 << 10
	regionWorkMin = 64 << 10
)

// sweep is one pass of the reclaimer through a store. Its cost follows the spans that it is given.
type sweep struct {
	*reclaimer
	store int
	db    *pebble.DB
	dir   runs.Directory

	files     listing
	work      uint64 // bytes of the regions since files was listed
	postponed []Span // whose files were gone: they wait for the next sweep
}

func (s *sweep) list() (err error) {
	s.listings.Add(1)
	s.work = 0
	s.files, err = s.db.SSTables()
	return err
}

// reclaim goes through disjoint spans in order, and returns those that it has not dealt with.
func (s *sweep) reclaim(ctx context.Context, spans []Span) (left []Span, err error) {
	if s.store == rowStore {
		err = s.reclaimCutFiles(ctx)
	}
	for len(spans) > 0 && err == nil {
		spans, err = s.reclaimRegion(ctx, spans)
	}
	return append(s.postponed, spans...), err
}

// reclaimRegion reclaims the first region that the spans touch, and returns what is left of them.
func (s *sweep) reclaimRegion(ctx context.Context, spans []Span) (left []Span, err error) {
	if s.work >= listingWork*uint64(s.files.count()) {
		if err := s.list(); err != nil {
			return spans, err
		}
	}
	var region Span
	for ok := false; !ok; {
		if len(spans) == 0 {
			return nil, nil
		}
		region, ok = s.files.nextRegion(spans[0].Lower)
		if !ok {
			return nil, nil
		}
		// A span that ends before the region lies in no file.
		spans = spansAfter(spans, region.Lower)
		ok = len(spans) > 0 && bytes.Compare(spans[0].Lower, region.Upper) < 0
	}
	s.work += regionWorkMin
	err = s.step(ctx, s.store, region,
		func(policy reclaimPolicy) (garbage, error) { return s.measure(ctx, policy, region, spans) },
		func() error { return s.db.Compact(ctx, region.Lower, region.Upper, false) })
	if err != nil {
		return spans, err
	}
	return spansAfter(spans, region.Upper), nil
}

// spansAfter drops what lies before a key from disjoint spans in order.
func spansAfter(spans []Span, key []byte) []Span {
	for len(spans) > 0 && bytes.Compare(spans[0].Upper, key) <= 0 {
		spans = spans[1:]
	}
	if len(spans) > 0 && bytes.Compare(spans[0].Lower, key) < 0 {
		spans[0].Lower = key
	}
	return spans
}

// spansBefore returns the parts of disjoint spans in order that lie before a key.
func spansBefore(spans []Span, key []byte) (parts []Span) {
	for _, s := range spans {
		if bytes.Compare(key, s.Lower) <= 0 {
			break
		}
		parts = append(parts, Span{Lower: s.Lower, Upper: earlier(s.Upper, key)})
	}
	return parts
}

// measure returns the garbage of a region in which the first spans lie, or none if it is not its turn.
func (s *sweep) measure(ctx context.Context, policy reclaimPolicy, region Span, spans []Span) (garbage, error) {
	deleted := spansBefore(spans, region.Upper)
	if policy != reclaimFull {
		if due, err := s.drawn(region, deleted); !due {
			return garbage{}, err
		}
	}
	found, err := measureGarbage(ctx, s.db, s.dir, s.files.meeting(region), region)
	if errors.Is(err, fs.ErrNotExist) { // a compaction has come by since the listing
		s.postponed = append(s.postponed, deleted...)
		return garbage{}, nil
	}
	s.work += found.of
	s.engine.metrics.reclaimRead.Add(float64(found.of))
	return found, err
}

// drawn decides whether a region is measured now, by a chance in proportion to the bytes in which
// something was deleted.
//
// A measurement reads the whole region, and a deleted stream has a few rows in one file of every
// run. A measurement also finds the garbage of all earlier deletions, so leaving some out loses
// nothing. Unlike a count for each file, a chance needs no memory and outlasts a restart.
func (s *sweep) drawn(region Span, deleted []Span) (bool, error) {
	size, err := s.db.EstimateDiskUsage(region.Lower, region.Upper)
	if err != nil {
		return false, err
	}
	needed := rand.Uint64N(size/readPerDeleted + 1)
	var sum uint64
	for _, d := range deleted {
		size, err := s.db.EstimateDiskUsage(d.Lower, d.Upper)
		if err != nil {
			return false, err
		}
		sum += size
		if sum >= needed {
			return true, nil
		}
	}
	return false, nil
}

// reclaimCutFiles rewrites what is left of files that were cut, wherever they are.
func (s *sweep) reclaimCutFiles(ctx context.Context) error {
	files, err := s.engine.eraser.cutFiles(s.files)
	for i := 0; i < len(files) && err == nil; i++ {
		s.work += max(files[i].of, regionWorkMin)
		err = s.step(ctx, rowStore, fileSpan(&files[i].parts[0]),
			func(reclaimPolicy) (garbage, error) { return files[i].garbage, nil },
			func() error { return s.engine.eraser.rewriteTables(ctx, files[i].parts) })
	}
	return err
}

// search finds where files hide keys of older files, when nobody knows where deletions were. It reads
// only files above the last level. Those hold the edits of runs, and about a tenth of ordinary keys.
func (s *sweep) search(ctx context.Context, found *spanSet) error {
	var edits, others []*pebble.SSTableInfo
	for _, file := range s.files.covering() {
		if runs.InRun(file.Smallest.UserKey) {
			edits = append(edits, file)
		} else {
			others = append(others, file)
		}
	}
	// The edits come first, before a compaction takes their files: the bounds of one may be a whole run.
	for i, file := range append(edits, others...) {
		began := time.Now()
		policy := s.policy()
		// On a full disk the garbage of overwrites counts too, and no entry tells of that.
		whole := s.store == hintStore || policy == reclaimFull && i >= len(edits)
		if whole || s.searchFile(ctx, file, found) != nil {
			found.add(fileSpan(file))
		}
		if i >= len(edits) {
			s.rest(ctx, began, policy)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

func (s *sweep) searchFile(ctx context.Context, file *pebble.SSTableInfo, found *spanSet) error {
	s.engine.metrics.reclaimRead.Add(float64(file.Size))
	return s.dir.Changes(ctx, file, func(c runs.Change) {
		if leavesGarbage(&c) {
			found.add(shortSpan(Span(c.PhysicalSpan)))
		}
	})
}

// leavesGarbage reports whether an entry of the row store is of a kind that the reclaimer is told of
// when it is written.
func leavesGarbage(c *runs.Change) bool {
	key := runs.Logical(c.Lower)
	table, _ := record.KeyTable(key)
	space, _ := record.KeySpace(key)
	switch {
	case c.Deletes:
		return true
	case table == 0:
		return false
	case c.Merges:
		return record.Frees(space, c.Value)
	}
	return len(c.Value) > 0 // the entries of indexes have none
}

// shortSpan contains a span, and has bounds of a limited length.
func shortSpan(s Span) Span {
	if len(s.Lower) > keyPrefixLen {
		s.Lower = prefixSpan(s.Lower).Lower
	}
	if len(s.Upper) > keyPrefixLen {
		s.Upper = prefixSpan(s.Upper).Upper
	}
	return s
}
