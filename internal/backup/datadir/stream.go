package datadir

import (
	"bytes"
	"container/heap"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// position orders a table's keys as a scan does: by partition, its header first, then its rows.
// The store orders them by space and time window first.
type position struct {
	partition []byte // token and partition key, as in a storage key
	header    bool
	suffix    []byte
}

func (p *position) compare(o *position) int {
	if order := bytes.Compare(p.partition, o.partition); order != 0 {
		return order
	}
	switch {
	case p.header == o.header:
		return bytes.Compare(p.suffix, o.suffix)
	case p.header:
		return -1
	}
	return 1
}

// run is stored keys that are already in scan order: a table's headers, its rows, or one window.
type run struct {
	prefix   []byte // of all its keys
	key      []byte // the next one
	position        // of key, which it aliases
}

// runs is a heap by position.
type runs []*run

func (h runs) Len() int           { return len(h) }
func (h runs) Less(i, j int) bool { return h[i].compare(&h[j].position) < 0 }
func (h runs) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *runs) Push(x any)        { *h = append(*h, x.(*run)) }
func (h *runs) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// stream reads some ranges of a table from one store, in scan order. It merges the table's runs
// with a single cursor, which seeks whenever the next key is in another run. A cursor for each run
// would seek less, but hold blocks in memory for every window.
//
// It never seeks into a range that it does not read, so it passes around damage there.
type stream struct {
	dir     int // index of the directory; -1 for the pending writes
	ranges  token.Set
	skipped map[storedKey]bool
	cursor  *storage.Cursor
	runs    runs
	at      *run // where the cursor stands
}

// start finds the first key of each run: of headers from one key on, and of rows from another.
// Both are without a run's prefix.
func (s *stream) start(t *table, headers, rows []byte) error {
	if err := s.addRun(record.AppendSpacePrefix(nil, t.ID, record.SpaceHeads), headers); err != nil {
		return err
	}
	if !t.Windowed() {
		return s.addRun(record.AppendSpacePrefix(nil, t.ID, record.SpaceRows), rows)
	}
	first, ok := s.ranges.From(0)
	for window := t.Floor; ok; { // windows below the retention cutoff may still be stored
		prefix := record.AppendWindowPrefix(nil, t.ID, window)
		s.at = nil
		if !s.cursor.Seek(record.AppendTokenPrefix(bytes.Clone(prefix), first.First())) {
			break
		}
		found, valid := record.KeyWindow(s.cursor.Key())
		if !valid {
			return s.malformedKey()
		}
		if found > window {
			window = found
			continue
		}
		if err := s.addRun(prefix, rows); err != nil {
			return err
		}
		window++
		ok = window != 0
	}
	return s.cursor.Err()
}

func (s *stream) addRun(prefix, from []byte) error {
	first, ok := s.ranges.From(0)
	if !ok {
		return nil
	}
	if start := record.AppendTokenPrefix(nil, first.First()); bytes.Compare(from, start) < 0 {
		from = start
	}
	r := &run{prefix: prefix}
	found, err := s.settle(r, s.cursor.Seek(append(bytes.Clone(prefix), from...)))
	if found {
		heap.Push(&s.runs, r)
	}
	return err
}

// settle makes the key at the cursor the run's next one, or the first after it that is in a range
// of the stream. valid is what the cursor's last move returned. It reports whether there is one.
func (s *stream) settle(r *run, valid bool) (found bool, err error) {
	s.at = nil
	for valid && bytes.HasPrefix(s.cursor.Key(), r.prefix) {
		if s.skips(s.cursor.Key()) {
			valid = s.cursor.Next()
			continue
		}
		r.key = append(r.key[:0], s.cursor.Key()...)
		k, err := record.ParseKey(r.key)
		if err != nil {
			return false, s.malformedKey()
		}
		next, ok := s.ranges.From(k.Token.Range())
		if !ok {
			return false, nil
		}
		if next == k.Token.Range() {
			r.position = position{partition: record.PartitionOf(r.key, k.Suffix), header: k.Space == record.SpaceHeads, suffix: k.Suffix}
			s.at = r
			return true, nil
		}
		valid = s.cursor.Seek(record.AppendTokenPrefix(bytes.Clone(r.prefix), next.First()))
	}
	return false, s.cursor.Err()
}

func (s *stream) skips(key []byte) bool {
	return len(s.skipped) > 0 && s.skipped[storedKey{s.dir, string(key)}]
}

func (s *stream) malformedKey() error {
	return fmt.Errorf("the key %x: %w", s.cursor.Key(), record.ErrCorrupt)
}

// peek returns the next position, valid until the stream advances; nil at the end.
func (s *stream) peek() *position {
	if len(s.runs) == 0 {
		return nil
	}
	return &s.runs[0].position
}

// fragment returns what is stored at the next position, valid until the stream advances.
func (s *stream) fragment() ([]byte, error) {
	if r := s.runs[0]; s.at != r {
		if !s.cursor.Seek(r.key) {
			return nil, errors.Join(s.cursor.Err(), storage.ErrCorrupt)
		}
		s.at = r
	}
	return s.cursor.Value()
}

// advance moves past the position whose fragment was read.
func (s *stream) advance() error {
	found, err := s.settle(s.runs[0], s.cursor.Next())
	if found {
		heap.Fix(&s.runs, 0)
	} else {
		heap.Pop(&s.runs)
	}
	return err
}
