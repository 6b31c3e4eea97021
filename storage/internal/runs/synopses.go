package runs

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// A run stores a synopsis beside each pack of events, so that a search need not open the pack.
//
// A stored synopsis describes exactly the pack that has its key. The two are installed together, and
// the synopsis is deleted with its pack or earlier. A run may lack any synopsis, and the pack is then read.
//
// A job numbers all packs of its output, and a synopsis has the ordinal of its pack. An edit puts no
// pack between two others, and a pack that it shortens keeps its ordinal. So no pack lies between two
// synopses whose ordinals are consecutive. Between other synopses, and beyond the first and the last,
// only the packs can tell.

// synopsisKey returns where a run stores the synopsis of a pack, given the pack's logical key.
func (s *source) synopsisKey(pack []byte) []byte {
	return slices.Concat(s.prefix, []byte(synopsisTag), pack)
}

// synopses returns where a run stores the synopses of the packs whose keys lie in a span.
func (s *source) synopses(logical Span) PhysicalSpan {
	return PhysicalSpan{Lower: s.synopsisKey(logical.Lower), Upper: s.synopsisKey(logical.Upper)}
}

// packOfSynopsis returns the logical key of a pack, given the physical key of its synopsis.
func packOfSynopsis(key []byte) []byte { return key[prefixSize+len(synopsisTag):] }

// packHash binds a synopsis to the bytes of its pack. It is part of the format.
func packHash(encoded []byte) uint64 { return xxhash.Sum64(encoded) }

// storedSynopsis reads single synopses. The zero value is ready.
type storedSynopsis struct {
	encoded []byte
	reader  synopsis.Reader
}

// read reports whether a run has a sound synopsis of a pack, given the pack's logical key and bytes.
// No error is returned, since a caller can always do without the synopsis.
func (r *storedSynopsis) read(s *Store, src *source, key, pack []byte) bool {
	if src.noSynopses.Load() {
		return false
	}
	value, closer, err := s.db.Get(src.synopsisKey(key))
	if pebble.IsCorruptionError(err) {
		s.jobs.loseSynopses(src)
	}
	if err != nil {
		return false
	}
	defer func() { _ = closer.Close() }() // it was only read
	return r.open(value, pack)
}

// readNext is read for the pack of a job's child. It steps through the run's synopses as the child does
// through the packs.
func (r *storedSynopsis) readNext(it *Iter, c *child) bool {
	if c.source.noSynopses.Load() {
		return false
	}
	value, err := it.seekSynopsis(c)
	if err == nil {
		return r.open(value, c.pack.Encoded())
	}
	if pebble.IsCorruptionError(err) {
		it.store.jobs.loseSynopses(c.source)
	}
	c.closeSynopses() // an iterator that has failed may not seek again
	return false
}

func (r *storedSynopsis) open(value, pack []byte) bool {
	r.encoded = append(r.encoded[:0], value...)
	return r.reader.Open(r.encoded) && r.reader.PackHash() == packHash(pack)
}

// seekSynopsis returns the synopsis of a child's pack; nil if the run has none.
func (it *Iter) seekSynopsis(c *child) (value []byte, err error) {
	if c.synopses == nil {
		// It is not among it.clones, whose errors would fail the job.
		all := c.source.synopses(Ordinary())
		c.synopses, err = it.root.Clone(pebble.CloneOptions{IterOptions: &pebble.IterOptions{LowerBound: all.Lower, UpperBound: all.Upper}})
		if err != nil {
			return nil, err
		}
	}
	key := c.source.synopsisKey(lastKey(c.pack))
	if !c.synopses.SeekGE(key) || !bytes.Equal(c.synopses.Key(), key) {
		return nil, c.synopses.Error()
	}
	return c.synopses.ValueAndErr()
}

func (c *child) closeSynopses() {
	if c.synopses != nil {
		_ = c.synopses.Close() // it was only read
		c.synopses = nil
	}
}

// deleteSynopses deletes a source's synopses of the packs whose keys lie in a span. It reads nothing.
func (e *edit) deleteSynopses(src *source, packs Span) error {
	if src.kind != run || !e.store.KeepsSynopses() || packs.empty() {
		return nil
	}
	synopses := src.synopses(packs)
	e.garbage = append(e.garbage, synopses)
	return deleteSpan(e.batch, synopses)
}

// cutSynopses is deleteSynopses for a Cut, which excises them, so that their files go together with those of
// the packs. Where a bound cannot be read, an excise would take the rest of that file along, which may have
// the deletions of other synopses. They are then deleted, and the reclaimer frees them.
func (e *edit) cutSynopses(src *source, packs Span, bounds *boundsCheck) error {
	s := e.store
	if src.kind != run || !s.KeepsSynopses() || packs.empty() {
		return nil
	}
	synopses := src.synopses(packs)
	if src.noSynopses.Load() || bounds.check(synopses, src.synopses(Ordinary())) != nil {
		return e.deleteSynopses(src, packs)
	}
	e.excised = append(e.excised, synopses)
	return nil
}

// renewSynopsis gives a shortened pack a synopsis, if the old pack has one, and with the same ordinal.
// Without this, a run from which many streams are deleted would lose most of its synopses, and a final
// run would never get them back.
func (e *edit) renewSynopsis(src *source, whole, shortened *pack.Pack) error {
	s, key := e.store, lastKey(shortened)
	var old storedSynopsis
	if !s.IsEvent(key) || !old.read(s, src, lastKey(whole), whole.Encoded()) {
		return nil
	}
	encoded, _ := s.editor.derive(shortened, derivation{version: s.SynopsisVersion(), ordinal: old.reader.Ordinal()})
	if encoded == nil {
		return nil
	}
	return e.batch.Set(src.synopsisKey(key), encoded, nil)
}
