package runs

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// indexedBlock is an open run with one block of three events, in the ticks 1000, 2000 and 3000.
type indexedBlock struct {
	*eventWorld
	stream string
	keys   [][]byte
	block  *Block
}

const indexedAt, indexedNow = eventEpoch * 1e6, eventEpoch + 10

// newIndexedBlock does not store the block yet.
func newIndexedBlock(t *testing.T, ttl uint32) *indexedBlock {
	x := &indexedBlock{eventWorld: newDetailedWorld(t), stream: eventStreams()[0]}
	rows, row := model{}, eventRow(indexedAt, ttl, "a", "1")
	for _, tick := range []int64{1000, 2000, 3000} {
		key := eventKey(x.stream, eventSuffix(tick, 1))
		x.keys, rows[string(key)] = append(x.keys, key), row.Append(nil)
	}
	x.block = blockOf(t, rows)
	return x
}

func (x *indexedBlock) store() {
	x.write(pebble.NoSync, func(b *Batch) {
		if !b.AddBlock(x.block) {
			x.t.Fatal("a block is refused")
		}
	})
}

func (x *indexedBlock) rows() Span {
	return Span{Lower: eventKey(x.stream, nil), Upper: eventKey(x.stream, []byte{0xff})}
}

func TestIndexProvesOnlyLiveRows(t *testing.T) {
	tombstone := (&record.Row{Deletion: record.Deletion{Timestamp: indexedAt + 1, Seconds: 1}}).Append(nil)
	forKeys := func(count int, change func(*indexedBlock, *Batch, []byte) error) func(*indexedBlock) {
		return func(x *indexedBlock) {
			x.write(pebble.NoSync, func(b *Batch) {
				for _, key := range x.keys[:count] {
					must(x.t, change(x, b, key))
				}
			})
		}
	}
	bury := func(_ *indexedBlock, b *Batch, key []byte) error { return b.Merge(key, tombstone, indexedAt) }
	for name, c := range map[string]struct {
		ttl      uint32
		then     func(*indexedBlock)
		from, to int64
		want     bool
	}{
		"live rows":             {to: 9000, want: true},
		"rows that will expire": {ttl: 11, to: 9000, want: true},
		"expired rows":          {ttl: 10, to: 9000},
		"only the first row":    {to: 1500, want: true},
		"only the last row":     {from: 2500, to: 9000, want: true},
		"a span between rows":   {from: 1100, to: 1900},
		"a later span":          {from: 3001, to: 9000},
		"one deleted row":       {to: 9000, want: true, then: forKeys(1, bury)},
		"deleted rows":          {to: 9000, then: forKeys(3, bury)},
		"ordinary tombstones": {to: 9000, then: forKeys(3, func(x *indexedBlock, _ *Batch, key []byte) error {
			return x.db.Merge(key, tombstone, nil)
		})},
		"erased rows": {to: 9000, then: forKeys(3, func(_ *indexedBlock, b *Batch, key []byte) error { return b.Delete(key) })},
		"an erased stream": {to: 9000, then: forKeys(1, func(x *indexedBlock, b *Batch, _ []byte) error {
			return b.DeleteRange(x.rows().Lower, x.rows().Upper)
		})},
		"a cut window": {to: 9000, then: func(x *indexedBlock) {
			_, err := x.Cut(Span{Lower: windowPrefix(1, 0), Upper: windowPrefix(1, 1)})
			must(x.t, err)
		}},
		"a masked run": {to: 9000, then: func(x *indexedBlock) { x.Mask([]PhysicalSpan{x.list()[0].span(x.rows())}) }},
		"rows lost in a salvage": {to: 9000, then: func(x *indexedBlock) {
			must(x.t, x.Salvage(x.t.Context(), x.list()[0].span(x.rows()), func([]byte) bool { return false }))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			x := newIndexedBlock(t, c.ttl)
			x.store()
			if c.then != nil {
				c.then(x)
			}
			p := x.NewProver()
			it := x.iter(IterOptions{Lower: eventKey(x.stream, eventSuffix(c.from, 0)), Upper: eventKey(x.stream, eventSuffix(c.to, 0))})
			defer it.Close()
			if got := p.Proves(it, indexedNow); got != c.want || (got && it.packs != nil) {
				t.Errorf("proven: %v; a synopsis was sought: %v", got, it.packs != nil)
			}
		})
	}
}

// The index is newer than any iterator, which may lack the tombstone that has come before a block.
func TestIndexProvesOnlyBlocksThatTheIteratorShows(t *testing.T) {
	failure := errors.New("the batch is too large")
	for name, outcome := range map[string]error{"a later block": nil, "a failed block": failure} {
		x := newIndexedBlock(t, 0)
		raw := x.db.NewBatch()
		b := x.Batch(raw)
		b.AddBlock(x.block)
		p, it := x.NewProver(), x.iter(IterOptions{})
		_, err := b.Apply(func(raw *pebble.Batch) error {
			if outcome != nil {
				return outcome
			}
			return raw.Commit(pebble.NoSync)
		})
		if b.Close(); !errors.Is(err, outcome) {
			t.Fatalf("Apply returns %v", err)
		}
		if outcome != nil {
			p = x.NewProver()
		}
		if it.SetBounds(x.rows().Lower, x.rows().Upper); p.Proves(it, indexedNow) {
			t.Errorf("%s proves a live row", name)
		}
		must(t, errors.Join(it.Close(), raw.Close()))
	}
}

// A purge removes rows together with their tombstone, so no moment may be left in which the index shows them.
func TestIndexProvesNoRowOnceItsRemovalIsApplied(t *testing.T) {
	x := newIndexedBlock(t, 0)
	x.store()
	raw := x.db.NewBatch()
	defer raw.Close()
	b := x.Batch(raw)
	defer b.Close()
	must(t, b.DeleteRange(x.rows().Lower, x.rows().Upper))
	_, err := b.Apply(func(raw *pebble.Batch) error {
		must(t, raw.Commit(pebble.NoSync))
		if x.proves(x.stream, 0, 9000, indexedNow) {
			t.Error("removed rows are proven live")
		}
		return nil
	})
	must(t, err)
}
