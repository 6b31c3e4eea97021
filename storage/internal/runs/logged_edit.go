package runs

import (
	"bytes"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// This file removes rows from logged generations. The rows stay in their logs: see FreeLogs.

// bufferRemoval is what an edit takes out of one buffer.
type bufferRemoval struct {
	buffer *rowlog.Buffer
	rows   rowlog.Removal
	key    []byte // under which it is stored
}

// removeFromBuffer adds the key by which a start repeats the removal of some sorted, disjoint spans.
func (e *edit) removeFromBuffer(src *source, spans []Span) error {
	// Only an eviction frees a buffer, and that needs Store.editLock.
	g := e.store.moments.present.Load().find(src)
	if g == nil {
		return nil // it is being created
	}
	r := bufferRemoval{buffer: g.buffer}
	view := g.buffer.View()
	for _, span := range spans {
		r.rows.Add(view, span.Lower, span.Upper)
	}
	if r.rows.Empty() {
		return nil
	}
	encoded, first := r.rows.Encode()
	r.key = src.numbered(removalTag, first)
	e.removals = append(e.removals, r)
	e.changes = append(e.changes, change{src, Ordinary()})
	return e.batch.Set(r.key, encoded, nil)
}

// commit applies the edit's batch with a function that waits for no sync, and removes its rows from the
// buffers. A reader that begins in between starts again. It could otherwise find a row in a buffer, after
// a purge has removed the row's tombstone from a run.
func (e *edit) commit(apply func(*pebble.Batch) error) error {
	e.withdraw()
	if len(e.removals) == 0 {
		return apply(e.batch)
	}
	pending := &pendingRemoval{key: e.removals[0].key, done: make(chan struct{})}
	e.store.gens.setRemoval(pending)
	defer close(pending.done) // also when a fatal error ends the goroutine inside Pebble
	defer e.store.gens.setRemoval(nil)
	if err := apply(e.batch); err != nil {
		return err
	}
	for i := range e.removals {
		e.removals[i].buffer.Remove(&e.removals[i].rows)
	}
	return nil
}

// rewritePointers is rewritePack for the pointer block at an iterator. It reads only a few of the rows.
func (e *edit) rewritePointers(src *source, iter *pebble.Iterator, spans []Span) error {
	var block rowlog.Block
	if err := loadBlock(&block, src, iter); err != nil {
		return err
	}
	removed := make([]bool, block.Len())
	count := 0
	for _, span := range spans {
		if bytes.Compare(span.Lower, block.Key()) > 0 {
			break
		}
		from, to, err := block.Rows(span.Lower, span.Upper)
		if err != nil {
			return e.store.noteDamagedRow(src, &block, err)
		}
		for row := from; row < to; row++ {
			removed[row] = true
			count++
		}
	}
	if count == 0 {
		return nil
	}
	key, shortened, err := block.Rewrite(func(row int) bool { return !removed[row] })
	if err != nil {
		return e.store.noteDamagedRow(src, &block, err)
	}
	old := src.span(keySpan(block.Key()))
	leaf := leafKeyOf(block.Key())
	e.garbage = append(e.garbage, old)
	e.changes = append(e.changes, change{src, Span{Lower: leaf[:], Upper: Logical(old.Upper)}})
	if err := e.batch.Delete(old.Lower, nil); err != nil || key == nil {
		return err
	}
	return e.batch.Set(src.key(key), shortened, nil)
}

// loadBlock loads the pointer block at an iterator.
func loadBlock(block *rowlog.Block, src *source, iter *pebble.Iterator) error {
	value, err := iter.ValueAndErr()
	if err != nil {
		return err
	}
	return block.Load(Logical(iter.Key()), value, src.logged.evicted.Load().logs)
}
