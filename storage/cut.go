package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// DamageAround finds the span around a key that cannot be read, so that a Cut can be made
// there; found is false if everything can be read.
func (e *Engine) DamageAround(key []byte) (s Span, found bool, err error) {
	if !e.gate.enter() {
		return s, false, ErrClosed
	}
	defer e.gate.leave()
	if s, found, err = e.damageAround(key); err != nil {
		err = fmt.Errorf("storage: look for damage: %w", err)
	}
	if string(s.Lower) == keyRowStore { // the key at its end can be read, and has to stay
		s.Lower = append(s.Lower, 0)
	}
	return s, found, err
}

// damageAround joins the damage around a key in ordinary keys, generations and runs.
func (e *Engine) damageAround(key []byte) (all Span, found bool, err error) {
	parts := e.runs.Parts(runs.Span{})
	for _, part := range parts {
		s, damaged, err := damageInPart(e.rows, part, key)
		if err == nil && damaged && len(parts) > 1 {
			s, err = narrowToFiles(e.rows, part, s)
		}
		if err == nil && !damaged && runs.InLogged(part.Lower) {
			var rows runs.Span
			rows, damaged, err = e.runs.DamagedRowsNear(part, key)
			s = Span(rows)
		}
		switch {
		case err != nil:
			return all, false, err
		case damaged && found:
			all = all.With(s)
		case damaged:
			all, found = s, true
		}
	}
	return all, found, nil
}

// narrowToFiles shrinks a damaged span of a part to the bounds of the files in it. The readable
// keys around it may be far away, or absent, and what other parts have in between is healthy.
func narrowToFiles(db *pebble.DB, part runs.Part, s Span) (Span, error) {
	files, err := filesAround(db, part, s)
	if err != nil || files.Empty() {
		return s, err
	}
	files = Span{Lower: files.Lower[len(part.Prefix):], Upper: files.Upper[len(part.Prefix):]}
	if part.Packed {
		files.Lower = runs.WindowStart(files.Lower)
	}
	if bytes.Compare(part.First, s.Upper) < 0 { // a file may begin with a range deletion
		files.Lower = later(files.Lower, part.First)
	}
	s = s.Both(files)
	return Span{Lower: bytes.Clone(s.Lower), Upper: bytes.Clone(s.Upper)}, nil
}

// filesAround returns the physical bounds of the files that a damaged span of a part lies in.
func filesAround(db *pebble.DB, part runs.Part, s Span) (files Span, err error) {
	// Its first key and, if it ends right after one, its last key are readable.
	inner := Span{
		Lower: slices.Concat(part.Prefix, s.Lower, []byte{0}),
		Upper: slices.Concat(part.Prefix, bytes.TrimSuffix(s.Upper, []byte{0})),
	}.Both(Span(part.PhysicalSpan))
	levels, err := db.SSTables()
	if err != nil {
		return files, err
	}
	for _, t := range slices.Concat(levels...) {
		switch file := fileSpan(&t); {
		case !file.Meets(inner):
		case files.Empty():
			files = file
		default:
			files = files.With(file)
		}
	}
	return files.Both(Span(part.PhysicalSpan)), nil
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
	err := e.hot.remove([]Span{{Lower: lower, Upper: upper}}, func() error {
		garbage, err := e.runs.Cut(runs.Span{Lower: bytes.Clone(lower), Upper: bytes.Clone(upper)})
		e.reclaimLater(garbage)
		return err
	})
	if damage, ok := errors.AsType[*runs.DamageError](err); ok {
		err = damage.Err
	}
	if err != nil {
		return corrupted("storage: cut", err)
	}
	e.files.Rows.Resume() // what made compactions fail may be gone
	return nil
}

// replace runs a function that gives a span new files.
func (e *Engine) replace(span runs.PhysicalSpan, rewrite func() error) error {
	// Only heads are cached, and these are ordinary keys, whose physical form is the logical one.
	err := e.hot.remove([]Span{Span(span)}, rewrite)
	if err != nil {
		return corrupted("storage: drop damaged blocks", err)
	}
	e.reclaimLater(append(e.runs.Synopses(span), span))
	e.files.Rows.Resume() // what made compactions fail is gone
	return nil
}
