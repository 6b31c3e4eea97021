package datadir

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// readError is a failure of one stream.
type readError struct {
	dir    int
	ranges token.Set // that the stream was reading
	key    []byte    // at the stream's cursor, if a row there cannot be decoded
	err    error
}

func (e *readError) Error() string { return e.err.Error() }

// failed makes a *readError of an error that is not nil.
func (s *stream) failed(err error) error {
	if err == nil {
		return nil
	}
	failure := &readError{dir: s.dir, ranges: s.ranges, err: err}
	if errors.Is(err, record.ErrCorrupt) || errors.Is(err, record.ErrPoison) {
		failure.key = bytes.Clone(s.cursor.Key())
	}
	return failure
}

// avoidDamage takes a directory out of the ranges of a table in which it is damaged. A range goes
// as a whole: the damage may hide tombstones for rows that can still be read.
func (s *Source) avoidDamage(t *table, failure *readError) error {
	if failure.dir < 0 {
		return fmt.Errorf("cannot read the hints for %s: %w", t.ClientName(), failure.err)
	}
	d := s.dirs[failure.dir]
	var damaged token.Set
	var corrupt *storage.CorruptError
	switch {
	case failure.key != nil:
		damaged = rangesOf(t.ID, storage.Span{Lower: failure.key, Upper: append(bytes.Clone(failure.key), 0)})
	case errors.As(failure.err, &corrupt):
		span, found, err := d.store.DamageAround(corrupt.At)
		if err != nil {
			return fmt.Errorf("cannot read %s: %w", d.path, err)
		}
		if found {
			damaged = rangesOf(t.ID, span)
		}
	default:
		return fmt.Errorf("cannot read %s: %w. Leave it out, if other replicas hold its ranges", d.path, failure.err)
	}
	// Each failure must take a range from the stream that had it, or the scan would not end.
	if damaged.And(failure.ranges).Empty() {
		damaged = failure.ranges
	}
	if lost := t.exclude(failure.dir, damaged); lost > 0 {
		s.warnf("%s is not used for %d ranges of %s, because it is damaged there: %v", d.path, lost, t.ClientName(), failure.err)
	}
	return nil
}

// rangesOf returns the ranges of a table that may have keys in a span.
func rangesOf(table uint32, span storage.Span) token.Set {
	span = span.Both(tableSpan(table))
	if span.Empty() {
		return token.Set{}
	}
	lower, ok := record.LeafOf(span.Lower)
	upper, bounded := record.LeafOf(span.Upper)
	if !ok || !bounded || lower.Space != upper.Space || lower.Window != upper.Window {
		return token.AllRanges()
	}
	return token.Between(lower.Range, upper.Range)
}
