package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"maps"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// readError is a failure of one stream.
type readError struct {
	dir    int
	ranges token.Set // that the stream was reading
	key    []byte    // at the stream's cursor, if a row there cannot be decoded
	again  bool      // the stream was to skip that key, and could not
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
		failure.again = s.skips(failure.key)
	}
	return failure
}

// avoidDamage takes a directory out of the ranges of a table in which it is damaged. A range goes
// as a whole: the damage may hide tombstones for rows that can still be read. A rescue meets no
// damaged blocks, and loses a range only if passing over an undecodable key does not help.
func (s *Source) avoidDamage(t *table, failure *readError) error {
	if failure.dir < 0 {
		return fmt.Errorf("cannot read the hints for %s: %w", t.ClientName(), failure.err)
	}
	d := s.dirs[failure.dir]
	var damaged token.Set
	var corrupt *storage.CorruptError
	switch {
	case failure.key != nil && s.opts.Rescue && !failure.again:
		t.passOver(storedKey{failure.dir, string(failure.key)})
		s.warnOfRescue("%s has a row of %s that cannot be decoded: %v", d.path, t.ClientName(), failure.err)
		return nil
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
		warnf := s.warnf
		if s.opts.Rescue {
			warnf = s.warnOfRescue
		}
		warnf("%s is not used for %d ranges of %s, because it is damaged there: %v", d.path, lost, t.ClientName(), failure.err)
	}
	return nil
}

// storedKey is a key in one directory.
type storedKey struct {
	dir int
	key string
}

// passOver has later streams skip a key.
func (t *table) passOver(k storedKey) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.undecodable = maps.Clone(t.undecodable) // running streams read the previous map
	t.undecodable[k] = true
}

// passedOver returns the keys that streams skip. The map must not be changed.
func (t *table) passedOver() map[storedKey]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.undecodable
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
