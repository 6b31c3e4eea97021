package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// DamageAround finds the span around a key that cannot be read, so that a Cut can be made
// there; found is false if everything can be read.
func (e *Engine) DamageAround(key []byte) (s Span, found bool, err error) {
	if !e.gate.enter() {
		return s, false, ErrClosed
	}
	defer e.gate.leave()
	if s, found, err = damageAround(e.rows, key); err != nil {
		err = fmt.Errorf("storage: look for damage: %w", err)
	}
	if string(s.Lower) == keyRowStore { // the key at its end can be read, and has to stay
		s.Lower = append(s.Lower, 0)
	}
	return s, found, err
}

// seek looks for the last key before one, or for the first from it on.
func (e *Engine) seek(key []byte, back bool) error {
	iter, err := e.rows.NewIter(nil)
	if err != nil {
		return err
	}
	if back {
		iter.SeekLT(key)
	} else {
		iter.SeekGE(key)
	}
	return iter.Close() // with the error of the seek
}

// ErrOwn is a span with something in it that the node keeps of itself.
var ErrOwn = errors.New("storage: the damage includes the node's own metadata: replace the node, with an empty data directory (see docs/cluster.md)")

// Cut removes everything that is stored from lower (inclusive) to upper (exclusive),
// readable or not, while nobody writes there. ErrCorrupt: a bound lies in damaged
// data, and nothing was removed: Pebble would take what it cannot read there for the
// end of the file. DamageAround finds bounds that can be read. ErrOwn: nothing was removed.
func (e *Engine) Cut(lower, upper []byte) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	if string(lower) <= keyRowStore {
		return ErrOwn
	}
	return e.cut(lower, upper)
}

// CutOwn is Cut for a span below all tables, of keys whose writer can write them again.
func (e *Engine) CutOwn(s Span) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	if string(s.Lower) <= keyRowStore && keyRowStore < string(s.Upper) {
		return ErrOwn
	}
	return e.cut(s.Lower, s.Upper)
}

func (e *Engine) cut(lower, upper []byte) error {
	err := e.seek(lower, true)
	if err == nil {
		err = e.seek(upper, false)
	}
	if err != nil {
		return corrupted("storage: cut", err)
	}
	err = e.hot.remove([]Span{{Lower: lower, Upper: upper}}, func() error {
		return e.rows.Excise(context.Background(), pebble.KeyRange{Start: lower, End: upper})
	})
	if err != nil {
		return corrupted("storage: cut", err)
	}
	e.pace.resumeAll() // what made compactions fail may be gone
	e.reclaimer.deleted(rowStore, Span{Lower: bytes.Clone(lower), Upper: bytes.Clone(upper)})
	return nil
}
