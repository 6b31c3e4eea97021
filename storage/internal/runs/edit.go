package runs

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// DamageError is damage that a removal has met.
type DamageError struct {
	At  []byte // the logical key that it was looking for
	Err error
}

// Error says what was found.
func (e *DamageError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *DamageError) Unwrap() error { return e.Err }

// edit removes logical spans from sources, by adding to a batch. Store.editLock is held from its
// beginning until the batch is applied.
type edit struct {
	store   *Store
	batch   *pebble.Batch
	garbage []PhysicalSpan
	changes []change
	excised []PhysicalSpan // the synopses that a Cut removes beside the batch

	removals []bufferRemoval
}

// change says that a source loses rows in a logical span.
type change struct {
	source *source
	span   Span
}

// normalize sorts spans and joins those that overlap.
func normalize(spans []Span) []Span {
	slices.SortFunc(spans, func(a, b Span) int { return bytes.Compare(a.Lower, b.Lower) })
	kept := spans[:0]
	for _, s := range spans {
		last := len(kept) - 1
		switch {
		case last < 0 || bytes.Compare(kept[last].Upper, s.Lower) <= 0:
			kept = append(kept, s)
		case bytes.Compare(kept[last].Upper, s.Upper) < 0:
			kept[last].Upper = s.Upper
		}
	}
	return kept
}

func deleteSpan(b *pebble.Batch, physical PhysicalSpan) error {
	if physical.isKey() {
		return b.Delete(physical.Lower, nil)
	}
	return b.DeleteRange(physical.Lower, physical.Upper, nil)
}

// deleteDerived deletes the sums and synopses that describe a source's packs, given the span of their keys.
func (e *edit) deleteDerived(src *source, packs Span) error {
	if err := e.deleteSumsOf(src, packs); err != nil {
		return err
	}
	return e.deleteSynopses(src, packs)
}

// remove removes sorted, disjoint spans from all sources but one.
func (e *edit) remove(spans []Span, except *source) error {
	queries := make([]query, len(spans))
	for i, span := range spans {
		queries[i] = newQuery(span)
	}
	for _, src := range e.store.list() {
		var held []Span
		for i := range queries {
			if src != except && src.mayHave(&queries[i]) {
				held = append(held, spans[i])
			}
		}
		if err := e.removeFrom(src, held); err != nil {
			return err
		}
	}
	return e.deleteSums()
}

func (e *edit) removeFrom(src *source, spans []Span) error {
	if src.isBuffered() {
		return e.removeFromBuffer(src, spans)
	}
	for _, span := range spans {
		if src.hasBlocks() && span.isKey() {
			continue // its pack or pointer block is rewritten
		}
		physical := src.span(span)
		if err := deleteSpan(e.batch, physical); err != nil {
			return err
		}
		if err := e.deleteSynopses(src, span); err != nil {
			return err
		}
		e.garbage = append(e.garbage, physical)
		e.changes = append(e.changes, change{src, span})
	}
	return e.rewriteEdges(src, spans)
}

// rewriteEdges rewrites the packs in which a bound of some sorted, disjoint spans falls. Every
// other pack with rows of a span lies inside it, and so does its key. The same goes for pointer blocks.
func (e *edit) rewriteEdges(src *source, spans []Span) error {
	if !src.hasBlocks() || len(spans) == 0 {
		return nil
	}
	iter, err := e.store.db.NewIter(nil)
	if err != nil {
		return err
	}
	defer iter.Close() // its errors were returned with the seeks
	var done []byte    // the last row of the last pack
	rewrite := e.rewritePack
	if src.kind == logged {
		rewrite = e.rewritePointers
	}
	for i, span := range spans {
		edges := [][]byte{span.Lower, span.Upper}
		if span.isKey() {
			edges = edges[:1]
		}
		for _, edge := range edges {
			if !splitsLeaf(edge) || bytes.Compare(edge, done) <= 0 {
				continue
			}
			iter.SetBounds(src.key(edge), src.key(appendPacksEnd(nil, edge)))
			if iter.First() {
				done = append(done[:0], Logical(iter.Key())...)
				err = rewrite(src, iter, spans[i:]) // an earlier span has ended before this pack
			}
			if err = cmp.Or(err, iter.Error()); err != nil {
				return &DamageError{At: edge, Err: err}
			}
		}
	}
	return nil
}

// rewritePack replaces the pack at an iterator by its rows outside some spans. The new key is
// that of a row which stays, so no deletion of the batch covers it.
func (e *edit) rewritePack(src *source, iter *pebble.Iterator, spans []Span) error {
	p := packs.Get().(*pack.Pack)
	defer packs.Put(p)
	if err := decodePack(p, iter); err != nil {
		return err
	}
	var kept []int
	for i := range p.Len() {
		for len(spans) > 0 && bytes.Compare(spans[0].Upper, p.Key(i)) <= 0 {
			spans = spans[1:]
		}
		if len(spans) == 0 || bytes.Compare(p.Key(i), spans[0].Lower) < 0 {
			kept = append(kept, i)
		}
	}
	if len(kept) == p.Len() {
		return nil
	}
	old := src.span(keySpan(Logical(iter.Key())))
	e.garbage = append(e.garbage, old)
	e.changes = append(e.changes, change{src, Span{Lower: bytes.Clone(p.Key(0)), Upper: Logical(old.Upper)}})
	if err := e.batch.Delete(old.Lower, nil); err != nil {
		return err
	}
	if err := e.deleteSynopses(src, old.logical()); err != nil || len(kept) == 0 {
		return err
	}
	w := &e.store.editor.writer
	w.Reset()
	for _, i := range kept {
		value, err := p.Value(i)
		if err != nil {
			return undecodable(err)
		}
		if err := w.Add(p.Key(i), value); err != nil {
			return err
		}
	}
	shortened, err := e.store.editor.finish(w.Len(), e.store.cfg.Level)
	if err != nil {
		return err
	}
	if err := e.renewSynopsis(src, p, shortened); err != nil {
		return err
	}
	return e.batch.Set(src.key(lastKey(shortened)), shortened.Encoded(), nil)
}

// withdraw must precede the removal: from then on, a Prover could take a block of the index for a live row.
func (e *edit) withdraw() {
	for _, c := range e.changes {
		if index := c.source.index.Load(); index != nil {
			index.withdraw(c.span)
		}
	}
}

// announce tells jobs that what they have read of their inputs, or added up of their outputs, may be
// out of date. It drops the shapes of the sources that have lost rows.
func (e *edit) announce() {
	if len(e.changes) == 0 {
		return
	}
	s := e.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range e.changes {
		c.source.edited = true
		s.Shapes.Drop(&c.source.shapes)
		if g := c.source.logged; g != nil && g.sealAt.IsZero() && s.cfg.RemovedAfter > 0 {
			g.sealAt = time.Now().Add(s.cfg.RemovedAfter)
		}
		switch j, open := c.source.job, c.source.open.Load(); {
		case j == nil:
		case open != nil:
			open.forget(c.span)
		case j.output == c.source:
			j.sums.forget(c.span)
		default:
			j.invalidate(c.span)
		}
	}
	conc.Signal(s.wake.worker)
}

// Cut removes a span from ordinary keys and from all sources, readable or not, while nobody
// writes there. It excises whole blocks and files, one source after the other, so a crash may
// leave some: the caller must keep readers away, and repeat it. If a bound lies in damaged data,
// nothing is removed. garbage is what was cut.
func (s *Store) Cut(span Span) (garbage []PhysicalSpan, err error) {
	span = span.clamp()
	err = s.Exclusively(func() error {
		e := edit{store: s, batch: s.db.NewBatch()}
		defer e.batch.Close()
		doomed, sources := []PhysicalSpan{span.ordinary()}, s.storing(span)
		bounds, err := s.newBoundsCheck()
		if err != nil {
			return err
		}
		if err := bounds.check(span.ordinary(), Ordinary().ordinary()); err != nil {
			return err
		}
		for _, src := range sources {
			if src.isBuffered() {
				if err := e.removeFromBuffer(src, []Span{span}); err != nil {
					return err
				}
				continue
			}
			doomed = append(doomed, src.span(span))
			e.changes = append(e.changes, change{src, span})
			if err := bounds.check(src.span(span), src.rows()); err != nil {
				return err
			}
			if err := e.cutSynopses(src, span, bounds); err != nil {
				return err
			}
			if err := e.rewriteEdges(src, []Span{span}); err != nil {
				return err
			}
		}
		if err := e.deleteSums(); err != nil {
			return err
		}
		defer s.jobs.retry(sources)
		defer e.announce()
		// Synopses go first, so that a crash leaves none without its pack.
		if err := s.excise(e.excised); err != nil {
			return err
		}
		// Rows that stay must be durable under their new keys before their old packs go.
		if err := e.commit(func(b *pebble.Batch) error { return b.Commit(pebble.NoSync) }); err != nil {
			return err
		}
		if err := s.db.LogData(nil, pebble.Sync); err != nil {
			return err
		}
		garbage = slices.Concat(e.garbage, e.excised, doomed)
		return s.excise(doomed)
	})
	return garbage, err
}

func (s *Store) excise(spans []PhysicalSpan) error {
	for _, span := range spans {
		if err := s.db.Excise(context.Background(), pebble.KeyRange{Start: span.Lower, End: span.Upper}); err != nil {
			return err
		}
	}
	return nil
}

// Stores reports whether the files of any source have bytes in a span, also of deleted rows and synopses.
func (s *Store) Stores(span Span) bool {
	return slices.ContainsFunc(s.list(), func(src *source) bool { return s.inFiles(src, span) })
}

// inFiles is Stores for one source. It is true if that cannot be determined.
func (s *Store) inFiles(src *source, span Span) bool {
	return slices.ContainsFunc([]PhysicalSpan{src.span(span), src.synopses(span)}, func(physical PhysicalSpan) bool {
		size, err := s.db.EstimateDiskUsage(physical.Lower, physical.Upper)
		return size > 0 || err != nil
	})
}

// storing returns the sources that may have rows in a span, or whose files have deleted ones.
func (s *Store) storing(span Span) (found []*source) {
	if !span.maySeal() {
		return nil
	}
	q := newQuery(span)
	for _, src := range s.list() {
		if src.mayHave(&q) || s.inFiles(src, span) {
			found = append(found, src)
		}
	}
	return found
}
