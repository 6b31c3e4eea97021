package runs

import (
	"bytes"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// This file applies the rules of columns_rules.go to one pack. Each stage first asks what is known of
// the pack as a whole, and decodes a column only if the rows may differ. So a pack whose synopsis
// answers all questions is never read.

// takePack takes the rows of a cursor's pack; if end is not nil, only those before that key.
func (s *ColumnScan) takePack(c *runCursor, end []byte) error {
	s.at = append(s.at[:0], c.key...)
	if c.described && s.excludes(c, end == nil) {
		return nil
	}
	b := &s.batch
	b.turnTo(c)
	err := s.decide(b, end)
	if errors.Is(err, errStale) { // nothing has come of the synopsis yet
		b.turnTo(c)
		err = s.decide(b, end)
	}
	switch {
	case errors.Is(err, errNoPack):
		return nil
	case errors.Is(err, errNoColumns):
		err = s.listKeys(b, end)
	case err == nil:
		err = s.deliver(b)
	}
	if errors.Is(err, pack.ErrCorrupt) {
		return undecodable(err)
	}
	return err
}

// excludes reports whether the synopsis shows that no row of a cursor's pack matters. last says that
// the cursor will not come back to the pack.
func (s *ColumnScan) excludes(c *runCursor, last bool) bool {
	inSpan := c.times().meets(s.span.times)
	if inSpan && !c.reader.Lacks(s.filter) {
		return false
	}
	if inSpan && last {
		s.Filtered += c.reader.Rows()
		s.load.met += c.reader.Rows()
	}
	if !inSpan && last {
		s.load.met += c.reader.Rows() / keysPerRow
	}
	return true
}

// decide finds the rows of a pack that may matter, and their fates. It calls neither Batch nor lists a row.
func (s *ColumnScan) decide(b *batch, end []byte) error {
	if err := s.selectKeys(b, end); err != nil {
		return err
	}
	// Names cost least in a synopsis, and more than times in a pack.
	first, second := (*ColumnScan).keepSpan, (*ColumnScan).keepWanted
	if !s.AllStreams && b.named() {
		first, second = second, first
	}
	for _, stage := range [...]func(*ColumnScan, *batch) error{
		first, second, (*ColumnScan).keepMatches, (*ColumnScan).markShared, (*ColumnScan).markUnproven,
	} {
		if len(b.rows) == 0 {
			break
		}
		if err := stage(s, b); err != nil {
			return err
		}
	}
	// Listing needs the pack. So will a visitor that has needed the last pack, and reading this pack
	// now finds a stale synopsis in time.
	if b.marked || (b.needsPacks && len(b.rows) > 0) {
		return b.open()
	}
	return nil
}

// selectKeys begins with the rows between the cursor's from and end. Only a pack that straddles one of
// these has its keys built.
func (s *ColumnScan) selectKeys(b *batch, end []byte) error {
	c := b.cursor
	if !c.described || len(c.from) > 0 || end != nil {
		if err := b.open(); err != nil {
			return err
		}
	}
	first, limit := 0, b.size()
	if b.opened && end != nil && bytes.Compare(b.pack.Header.First, end) >= 0 {
		limit = 0
	} else if b.opened && (end != nil || bytes.Compare(b.pack.Header.First, c.from) < 0) {
		keys, err := b.pack.Keys()
		if err != nil {
			return err
		}
		first, limit = rowsBetween(keys, c.from, end)
	}
	b.selectRows(first, limit)
	s.load.met += len(b.rows)
	return nil
}

// rowsBetween returns which rows of a pack lie from one key up to another, which may be nil.
func rowsBetween(p *pack.Pack, from, end []byte) (first, limit int) {
	first, limit = p.Search(from), p.Len()
	if end != nil {
		limit = max(first, p.Search(end))
	}
	return first, limit
}

// keepSpan removes the rows outside the span, and sets the batch's times.
func (s *ColumnScan) keepSpan(b *batch) error {
	c := b.cursor
	if c.described && s.span.surrounds(c.times()) {
		b.times = c.times()
		return nil
	}
	if s.keepSpanBySeconds(b) {
		return nil
	}
	times, err := b.rawTimes()
	if err != nil {
		return err
	}
	kept, bounds := b.rows[:0], noTimes
	for _, row := range b.rows {
		at := timeRange{uint64(times[row]), uint64(times[row])}
		inside := s.span.surrounds(at)
		if !inside && s.span.times.meets(at) { // the rest of the id decides
			rests, err := b.pack.Rests()
			if err != nil {
				return err
			}
			inside = s.span.hasID(times[row], rests[row])
		}
		if inside {
			kept, bounds = append(kept, row), bounds.join(at)
		}
	}
	b.rows, b.times = kept, bounds
	return nil
}

// keepWanted removes the rows of unwanted streams.
func (s *ColumnScan) keepWanted(b *batch) error {
	if s.AllStreams {
		return nil
	}
	streams, err := b.streams()
	if err != nil {
		return err
	}
	stream, wanted := -1, false
	b.rows = slices.DeleteFunc(b.rows, func(row uint16) bool {
		if code := int(streams.Codes[row]); code != stream {
			stream, wanted = code, s.Visitor.Wants(streams.Values[code])
			s.cost += wantsCost
		}
		return !wanted
	})
	return nil
}

// keepMatches removes the rows whose data lacks the words. That only saves the visitor work, so it is not
// worth decompressing a pack that the visitor can judge by its synopsis, as for | json | status="500".
func (s *ColumnScan) keepMatches(b *batch) (err error) {
	if s.Words == nil || b.sparesData && b.cursor.described {
		return nil
	}
	if err := b.open(); err != nil {
		return err
	}
	before := len(b.rows)
	if b.rows, err = b.pack.KeepMatches(b.rows, DataColumn, s.Words); len(b.rows) == 0 {
		s.Skipped += before
	} else {
		s.Rejected += before - len(b.rows)
	}
	return err
}

// markShared applies rules 1 and 2.
func (s *ColumnScan) markShared(b *batch) error {
	contested := s.contests(b.times)
	if !contested && !s.census.unsealed.meets(b.times) {
		return nil
	}
	if !b.opened && s.aloneInItsSeconds(b) {
		return nil
	}
	times, err := b.rawTimes()
	if err != nil {
		return err
	}
	var rests []int64
	for _, row := range b.rows {
		at := uint64(times[row])
		if !s.census.unsealed.has(at) && !(contested && s.contests(timeRange{at, at})) {
			continue
		}
		if rests == nil {
			if rests, err = s.prepareCensus(b, contested); err != nil {
				return err
			}
		}
		s.cost += idCost
		if s.census.hasOther(b.cursor.source, times[row], rests[row]) {
			b.mark(row, asKey)
		}
	}
	return nil
}

// prepareCensus returns the rests of a pack's ids, once the census can be asked for these ids.
func (s *ColumnScan) prepareCensus(b *batch, contested bool) ([]int64, error) {
	if contested {
		if err := s.completeCensus(); err != nil {
			return nil, err
		}
	}
	return b.pack.Rests()
}

// markUnproven applies rules 3 to 6.
func (s *ColumnScan) markUnproven(b *batch) error {
	if s.OnlyRows || b.latest() >= s.RecentFrom || !fitsNanos(b.times) {
		for _, row := range b.rows {
			b.mark(row, asFragment)
		}
		return nil
	}
	if err := s.markIrregular(b); err != nil {
		return err
	}
	return s.markShadowed(b)
}

func (s *ColumnScan) markIrregular(b *batch) (err error) {
	if c := b.cursor; c.described && c.reader.Plain() && c.reader.Expires() > s.Now {
		return nil
	}
	if err := b.open(); err != nil {
		return err
	}
	b.irregular, err = b.pack.AppendIrregular(b.irregular[:0], b.rows, s.Now)
	for _, row := range b.irregular {
		b.mark(row, asFragment)
	}
	return err
}

func (s *ColumnScan) markShadowed(b *batch) error {
	if !s.shadows.times.meets(b.times) {
		return nil
	}
	streams, err := b.streams()
	if err != nil {
		return err
	}
	stream, covered := -1, noTimes
	for _, row := range b.rows {
		if code := int(streams.Codes[row]); code != stream {
			stream, covered = code, s.shadows.of(streams.Values[code])
			s.cost += idCost
		}
		if !covered.meets(b.times) {
			continue
		}
		times, err := b.rawTimes()
		if err != nil {
			return err
		}
		if covered.has(uint64(times[row])) {
			b.mark(row, asFragment)
		}
	}
	return nil
}

// deliver lists the rows that are marked, and gives the others to the visitor.
func (s *ColumnScan) deliver(b *batch) error {
	if b.marked {
		if err := s.listMarked(b); err != nil {
			return err
		}
	}
	if len(b.rows) == 0 {
		return nil
	}
	b.needsPacks = false
	work, err := s.Visitor.Batch(b)
	s.cost += cost(work) * workCost
	b.sparesData = (b.sparesData || b.cursor.described) && !b.askedData
	s.Batched += len(b.rows)
	if !b.opened {
		s.Unopened += len(b.rows)
	}
	return err
}

func (s *ColumnScan) listMarked(b *batch) error {
	keys, err := b.pack.Keys()
	if err != nil {
		return err
	}
	kept := b.rows[:0]
	for _, row := range b.rows {
		if b.fates[row] == inBatch {
			kept = append(kept, row)
			continue
		}
		var fragment []byte
		if b.fates[row] == asFragment && s.listed.hasRoom() {
			if fragment, err = b.pack.Value(int(row)); err != nil {
				return err
			}
		}
		s.listed.add(keys.Key(int(row)), fragment)
		s.cost += rowCost
	}
	b.rows = kept
	return nil
}

// listKeys lists the rows of a pack that has no columns, all for a read from all sources.
func (s *ColumnScan) listKeys(b *batch, end []byte) error {
	p, err := b.pack.Keys()
	if err != nil {
		return err
	}
	first, limit := rowsBetween(p, b.cursor.from, end)
	s.load.met += limit - first
	for row := first; row < limit; row++ {
		k, err := record.ParseKey(p.Key(row))
		if err != nil {
			return err
		}
		if s.span.hasSuffix(k.Suffix) && s.Visitor.Wants(k.Partition) {
			s.listed.add(p.Key(row), nil)
		}
		s.cost += rowCost
	}
	return nil
}
