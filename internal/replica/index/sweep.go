package index

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/storage"
)

// A sweep begins when as many entries were written as the last one has kept, and daily.
const (
	sweepEvery      = 24 * time.Hour
	sweepWrittenMin = 100_000
)

// The meta store has the last sweep as began i64 | kept i64 | next. A sweep can last for days:
// without this, a node that is restarted more often would never come to its last entries.
const (
	sweepKey        = "replica/index-sweep"
	sweepHeaderSize = 8 + 8
	sweepSaveEvery  = time.Minute
)

// sweep is a pass through all entries.
type sweep struct {
	next  []byte // the first key that it has not seen; nil: it is over
	began time.Time
	kept  int64
}

// loadSweep continues the stored sweep. Without one that can be read, the first is due in a day.
func (s *Store) loadSweep() {
	s.sweep = sweep{began: time.Now()}
	value, _, err := s.env.Engine.Meta().Get(sweepKey)
	if err != nil || len(value) < sweepHeaderSize {
		return
	}
	s.savedSweep = value
	if began := time.Unix(int64(binary.BigEndian.Uint64(value)), 0); began.Before(s.sweep.began) { // else a clock was wrong
		s.sweep.began = began
	}
	s.sweep.kept = int64(binary.BigEndian.Uint64(value[8:]))
	if len(value) > sweepHeaderSize {
		s.sweep.next = value[sweepHeaderSize:]
	}
}

// saveSweep stores the sweep now and then, and when it is over. A node that has never had an
// index stores nothing.
func (s *Store) saveSweep() error {
	w := &s.sweep
	if len(s.all) == 0 && s.savedSweep == nil || w.next != nil && time.Since(s.savedAt) < sweepSaveEvery {
		return nil
	}
	value := binary.BigEndian.AppendUint64(nil, uint64(w.began.Unix()))
	value = binary.BigEndian.AppendUint64(value, uint64(w.kept))
	value = append(value, w.next...)
	if bytes.Equal(value, s.savedSweep) {
		return nil
	}
	if err := s.env.Engine.Meta().Set(sweepKey, value); err != nil {
		return err
	}
	s.savedSweep, s.savedAt = value, time.Now()
	return nil
}

// sweepSome returns the next entries of the sweep, and begins one if it is due.
func (s *Store) sweepSome() (keys [][]byte, err error) {
	w := &s.sweep
	if w.next == nil && (s.written.Load() >= max(w.kept, sweepWrittenMin) || time.Since(w.began) >= sweepEvery) {
		*w = sweep{next: []byte{}, began: time.Now()}
		s.written.Store(0)
	}
	i := slices.IndexFunc(s.all, func(x *index) bool { return bytes.Compare(x.span().Upper, w.next) > 0 && !s.damaged(x) })
	if w.next == nil || i < 0 {
		w.next = nil
		return nil, nil
	}
	x := s.all[i]
	span := x.span().Both(storage.Span{Lower: w.next, Upper: x.span().Upper})
	cursor, err := s.env.Engine.Cursor(span.Lower, span.Upper)
	if err != nil {
		return nil, err
	}
	w.next = span.Upper
	for ok := cursor.Seek(span.Lower); ok; ok = cursor.Next() {
		if len(keys) == cleanEntries {
			w.next = bytes.Clone(cursor.Key())
			break
		}
		keys = append(keys, bytes.Clone(cursor.Key()))
	}
	err = errors.Join(cursor.Err(), cursor.Close())
	if err != nil {
		s.env.Quarantine(0, err)
	}
	return keys, err
}
