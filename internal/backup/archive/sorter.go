package archive

import (
	"cmp"
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/query"
)

// sortBytes is how many bytes of matches a sorter holds before it writes them to a temporary file.
const sortBytes = 48 << 20

// match is an event, and the rank of the backup from which it comes.
type match struct {
	round.Event
	rank int
}

// sorter orders the matches of a part, which a backup has by stream. Of the copies of an event it
// keeps that of the newest backup.
type sorter struct {
	backward bool
	order    func(x, y round.Event) int
	limit    int // 0: none
	maxBytes int

	matches []match
	bytes   int
	// last is the last match within the limit; nil until so many were seen.
	last    *round.Event
	spilled spill
}

func newSorter(backward bool, limit int) *sorter {
	return &sorter{backward: backward, order: query.Order(backward), limit: limit, maxBytes: sortBytes}
}

// scanSorted passes on the matches of a part in a sorter's order. visit may keep them.
func (s *search) scanSorted(ctx context.Context, p *part, workers chan *worker, by *sorter, visit func(round.Event) error) error {
	defer by.spilled.close()
	if err := s.scan(ctx, p, workers, sink{add: by.add, needs: by.needs, backward: by.backward}); err != nil {
		return err
	}
	return by.each(func(e round.Event) error { return cmp.Or(visit(e), ctx.Err()) })
}

func (s *sorter) compare(x, y match) int {
	return cmp.Or(s.order(x.Event, y.Event), cmp.Compare(x.rank, y.rank))
}

func (s *sorter) needs(times coverage.Span) bool {
	switch {
	case s.last == nil:
		return true
	case s.backward:
		return times.To > s.last.ID.Time().UnixNano()
	}
	return times.From <= s.last.ID.Time().UnixNano()
}

func (s *sorter) add(events []round.Event, rank int) error {
	for _, e := range events {
		if s.last == nil || s.order(e, *s.last) <= 0 {
			s.matches = append(s.matches, match{e.Clone(), rank})
			s.bytes += e.Bytes()
		}
	}
	if s.limit > 0 && len(s.matches)/2 >= s.limit {
		s.compact()
	}
	if s.bytes < s.maxBytes {
		return nil
	}
	s.compact()
	err := s.spilled.addRun(s.matches)
	s.matches, s.bytes = nil, 0
	return err
}

// compact sorts the matches in memory, and drops repeats and those beyond the limit.
func (s *sorter) compact() {
	slices.SortFunc(s.matches, s.compare)
	s.matches = slices.CompactFunc(s.matches, func(x, y match) bool { return s.order(x.Event, y.Event) == 0 })
	if s.limit > 0 && len(s.matches) >= s.limit {
		s.matches = slices.Delete(s.matches, s.limit, len(s.matches))
		s.last = new(s.matches[s.limit-1].Event)
	}
	s.bytes = 0
	for i := range s.matches {
		s.bytes += s.matches[i].Bytes()
	}
}

func (s *sorter) each(visit func(round.Event) error) error {
	s.compact()
	var previous round.Event
	count := 0
	for m, err := range s.spilled.merge(s.matches, s.compare) {
		if err != nil {
			return err
		}
		if count > 0 && s.order(previous, m.Event) == 0 {
			continue
		}
		previous = m.Event
		count++
		if err := visit(m.Event); err != nil || count == s.limit {
			return err
		}
	}
	return nil
}
