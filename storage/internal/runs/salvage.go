package runs

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// Salvage removes the unreadable blocks of a span, and leaves all that is readable there. Nobody may
// write to the span meanwhile. keep may reject logical keys, which are then removed too.
//
// Pebble can only excise a span from all files at once. A block of a small file spans many rows of
// other files, so Salvage copies those into new files, and swaps them in with the excise. That is
// atomic. If a bound of the span lies in damaged data, nothing is changed.
func (s *Store) Salvage(ctx context.Context, span PhysicalSpan, keep func(logical []byte) bool) error {
	return s.replaceFiles(ctx, span, &salvaged{store: s, keep: keep})
}

// Renew is Salvage for a span that must lose nothing: any damage fails it. That the span was read just
// before is not enough, since Pebble's cache may have a block that the disk cannot read.
func (s *Store) Renew(ctx context.Context, span PhysicalSpan) error {
	return s.replaceFiles(ctx, span, &salvaged{store: s, keep: func([]byte) bool { return true }, whole: true})
}

// Discard removes the files of a span that ShowsNothing, damaged or not. It does nothing if the span
// has gained a key.
func (s *Store) Discard(ctx context.Context, span PhysicalSpan) error {
	return s.replaceFiles(ctx, span, &salvaged{store: s, empty: true})
}

// ShowsNothing reports whether reads of a span succeed, and find no key. They skip a file that lies
// under a newer range deletion. Like any read, they seek only in the windows that a source has.
func (s *Store) ShowsNothing(span PhysicalSpan) bool {
	parts := []PhysicalSpan{span}
	if src := s.sourceOf(span); src != nil && bytes.Compare(span.Upper, src.rows().Upper) <= 0 {
		if extents := src.extents.Load(); extents != nil {
			parts = nil
			for _, e := range *extents {
				parts = append(parts, span.intersect(src.span(e.window)))
			}
		}
	}
	return !slices.ContainsFunc(slices.DeleteFunc(parts, PhysicalSpan.empty), func(part PhysicalSpan) bool {
		key, err := firstKey(s.db, part)
		return key != nil || err != nil
	})
}

func (s *Store) replaceFiles(ctx context.Context, span PhysicalSpan, out *salvaged) error {
	return s.Exclusively(func() error {
		if out.empty && !s.ShowsNothing(span) {
			return nil
		}
		defer out.discard()
		if err := s.deleteDerivedOfDamage(span); err != nil {
			return err
		}
		if err := s.flush(ctx); err != nil {
			return err
		}
		if err := out.copy(ctx, span); err != nil {
			return err
		}
		if src := s.sourceOf(span); src != nil {
			e := edit{store: s, changes: []change{{src, Ordinary()}}}
			e.withdraw()
			defer s.jobs.retry([]*source{src})
			defer e.announce()
		}
		return out.install(span)
	})
}

// deleteDerivedOfDamage durably deletes the sums and synopses that describe packs of a damaged span.
func (s *Store) deleteDerivedOfDamage(damaged PhysicalSpan) error {
	src := s.sourceOf(damaged)
	if src == nil {
		return nil
	}
	e := edit{store: s, batch: s.db.NewBatch()}
	defer e.batch.Close()
	if err := e.deleteDerived(src, damaged.intersect(src.rows()).logical()); err != nil {
		return err
	}
	return e.batch.Commit(pebble.Sync)
}

// flush waits until the files have all that was written.
func (s *Store) flush(ctx context.Context) error {
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-flushed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// salvaged is the files that take the place of a damaged span.
type salvaged struct {
	store  *Store
	keep   func(logical []byte) bool
	whole  bool // no damaged block is skipped
	empty  bool // the span must show nothing, and its deleted rows, which may be gigabytes, are not read
	tables []*tableWriter
	size   int    // of the last table
	last   []byte // the logical key of the last pack or pointer block
}

// copy writes the merge of what the files can show of a span.
func (o *salvaged) copy(ctx context.Context, span PhysicalSpan) error {
	s := o.store
	levels, err := s.filesIn(span)
	if err != nil {
		return err
	}
	// An open iterator keeps compactions from deleting the files. One that has just gone fails this
	// attempt, since it cannot be opened.
	pin, err := s.db.NewIter(&pebble.IterOptions{UpperBound: span.Lower})
	if err != nil {
		return err
	}
	defer pin.Close() // without the pack before the span, only that overlap goes unnoticed
	if (InRun(span.Lower) || isPointerBlock(span.Lower)) && pin.Last() && bytes.HasPrefix(pin.Key(), span.Lower[:prefixSize]) {
		o.last = bytes.Clone(Logical(pin.Key()))
	}
	dir := Directory{FS: s.env.FS, Path: s.env.Dir, Reader: s.env.Reader}
	readers := make([]*levelReader, len(levels))
	for i, files := range levels {
		r := &levelReader{dir: dir, span: span, whole: o.whole, empty: o.empty}
		next, stop := iter.Pull(r.entries(files))
		defer stop()
		r.next = next
		r.advance()
		readers[i] = r
	}
	for ctx.Err() == nil {
		key, operands, err := nextKey(readers)
		if err != nil || key == nil {
			return err
		}
		if err := o.add(key, operands); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// add writes a key, given its values from the newest on.
func (o *salvaged) add(key []byte, operands [][]byte) error {
	if len(operands) == 0 || !o.keep(Logical(key)) {
		return nil
	}
	value, err := o.store.merge(key, operands)
	if err != nil {
		return err
	}
	if InRun(key) {
		// An edit that shortens a pack gives it a lower key. If the removal of the old version was
		// lost, that one overlaps the new one, which no read expects.
		h, err := pack.ReadHeader(value)
		if err == nil && bytes.Compare(h.First, o.last) <= 0 {
			return nil
		}
		o.last = Logical(key)
	}
	if g := o.store.sourceOf(PhysicalSpan{Lower: key}); isPointerBlock(key) && g != nil && !o.whole {
		last, rest, err := salvagePointers(g, Logical(key), value, o.last)
		if last == nil || err != nil {
			return err
		}
		key, value, o.last = g.key(last), rest, last
	}
	if o.size >= pieceFileMax {
		if err := o.tables[len(o.tables)-1].Close(); err != nil {
			return err
		}
		if err := o.store.env.DiskFull(); err != nil {
			return err
		}
		o.size = 0
	}
	if o.size == 0 {
		o.tables = append(o.tables, o.store.tables.New(pieceSuffix))
	}
	o.size += len(key) + len(value)
	return o.tables[len(o.tables)-1].Set(key, value)
}

// merge combines the values of a key, which begin with the newest, as a read would.
func (s *Store) merge(key []byte, operands [][]byte) ([]byte, error) {
	if len(operands) == 1 {
		return operands[0], nil
	}
	merger, err := s.env.Merger.Merge(key, operands[0])
	for i := 1; i < len(operands) && err == nil; i++ {
		err = merger.MergeOlder(operands[i])
	}
	if err != nil {
		return nil, fmt.Errorf("merge key %x: %w", key, err)
	}
	value, closer, err := merger.Finish(true)
	if err != nil || closer == nil {
		return value, err
	}
	return bytes.Clone(value), closer.Close()
}

// install replaces the span by the files.
func (o *salvaged) install(span PhysicalSpan) error {
	if len(o.tables) == 0 {
		return o.store.excise([]PhysicalSpan{span})
	}
	for _, t := range o.tables {
		if err := t.Close(); err != nil {
			return err
		}
	}
	return o.store.tables.IngestInPlaceOf(pebble.KeyRange{Start: span.Lower, End: span.Upper}, o.tables...)
}

func (o *salvaged) discard() {
	for _, t := range o.tables {
		t.Discard()
	}
}
