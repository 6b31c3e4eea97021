package storage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// numbered is one partition whose rows are numbered.
type numbered struct {
	tb    testing.TB
	e     *Engine
	shape record.Shape
	name  []byte
}

func newNumbered(tb testing.TB, e *Engine) *numbered {
	return &numbered{tb: tb, e: e, name: []byte("p"), shape: record.Shape{Table: 1, Clustering: []record.Component{{Type: types.Int}}}}
}

func (p *numbered) suffix(n int) []byte {
	suffix, err := p.shape.AppendSuffix(nil, binary.BigEndian.AppendUint32(nil, uint32(n)))
	if err != nil {
		p.tb.Fatal(err)
	}
	return suffix
}

func (p *numbered) headKey() []byte { return p.shape.AppendHeadKey(nil, token.Of(p.name), p.name) }

func (p *numbered) row(n int, ts int64) [2][]byte {
	return [2][]byte{rowKey(p.tb, &p.shape, p.name, n), cellRow(1, ts, fmt.Sprint(ts))}
}

func (p *numbered) static(ts int64) [2][]byte {
	h := record.Head{Static: record.Row{Cells: []record.Cell{{Column: 2, Timestamp: ts}}}}
	return [2][]byte{p.headKey(), h.Append(nil)}
}

// deleteRows deletes the rows from one number up to another, exclusive.
func (p *numbered) deleteRows(from, to int, ts int64) [2][]byte {
	h := record.Head{Ranges: []record.RangeTombstone{{Start: p.suffix(from), End: p.suffix(to), Deletion: record.Deletion{Timestamp: ts, Seconds: 1}}}}
	return [2][]byte{p.headKey(), h.Append(nil)}
}

// write commits some fragments in one batch.
func (p *numbered) write(fragments ...[2][]byte) {
	item := &markGroupItem{group: fragments, done: make(chan error, 1)}
	err := p.e.Submit(p.e.committerOfKey(p.headKey()), item)
	if err == nil {
		err = <-item.done
	}
	if err != nil {
		p.tb.Error(err)
	}
}

// writeEach commits n fragments, a hundred in each batch.
func (p *numbered) writeEach(n int, fragment func(i int) [2][]byte) {
	var batch [][2][]byte
	for i := range n {
		batch = append(batch, fragment(i))
		if len(batch) == 100 || i == n-1 {
			p.write(batch...)
			batch = nil
		}
	}
}

func (p *numbered) request(from, to int) *SliceRequest {
	return &SliceRequest{
		Shape: &p.shape, Token: token.Of(p.name), Partition: p.name, Start: p.suffix(from), End: p.suffix(to),
		MaxRows: 1000, MaxBytes: 1 << 20, Now: 1, Tombstones: record.TombstonesInSlice,
	}
}

func (p *numbered) read(q *SliceRequest) (out Slice) {
	if err := p.e.Slice(p.tb.Context(), q, &out); err != nil {
		p.tb.Error(err)
	}
	return out
}

// steps reads a slice, and counts the versions that Pebble stepped over for it.
func (p *numbered) steps(q *SliceRequest) (out Slice, steps int) {
	s, err := p.e.Slices()
	if err != nil {
		p.tb.Fatal(err)
	}
	defer s.Close()
	if err := s.Read(p.tb.Context(), q, &out); err != nil {
		p.tb.Fatal(err)
	}
	stats := s.slicer.iter.Stats()
	return out, stats.ForwardStepCount[pebble.InternalIterCall] + stats.ReverseStepCount[pebble.InternalIterCall]
}

func TestReadsOfOverwrittenKeysMergeFewVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const writes = 1000
		p := newNumbered(t, openTest(t))
		p.write(p.row(1, 1), p.row(3, 1))
		for i := range int64(writes) {
			p.write(p.row(2, writes-i), p.static(1+i)) // the row's newest value arrives first
			synctest.Wait()
		}
		for _, reverse := range []bool{false, true} {
			q := p.request(0, 9)
			q.Reverse = reverse
			rows := [][2][]byte{{p.suffix(1), p.row(1, 1)[1]}, {p.suffix(2), p.row(2, writes)[1]}, {p.suffix(3), p.row(3, 1)[1]}}
			if reverse {
				slices.Reverse(rows)
			}
			var want []byte
			for _, row := range rows {
				want = record.AppendEntry(want, row[0], row[1])
			}
			got, steps := p.steps(q)
			if !bytes.Equal(got.Rows, want) || !bytes.Equal(got.Head, p.static(writes)[1]) {
				t.Errorf("reverse %t: head %x and rows %x", reverse, got.Head, got.Rows)
			}
			if steps > 2*reportCost/writeCost {
				t.Errorf("reverse %t: %d steps after %d writes", reverse, steps, writes)
			}
		}
	})
}

// Collapses run between the writes, each of which adds a cell that must stay.
func TestCollapsesLoseNoWrite(t *testing.T) {
	p := newNumbered(t, openTest(t))
	key := rowKey(t, &p.shape, p.name, 1)
	var writers sync.WaitGroup
	for w := range 8 {
		writers.Go(func() {
			for i := range 200 {
				p.write([2][]byte{key, cellRow(uint16(1+w*200+i), 1, "")})
			}
		})
	}
	writers.Wait()
	if row, _ := stored(t, p.e, key); len(row.Cells) != 1600 {
		t.Errorf("%d cells are left of 1600", len(row.Cells))
	}
}

// A key that is large, or grows, is not read again for every few writes.
func TestCollapsesCostAConstantFactor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newNumbered(t, openTest(t))
		key := rowKey(t, &p.shape, p.name, 1)
		p.write([2][]byte{key, cellRow(2, 1, string(make([]byte, 20_000)))})
		const writes = 640
		for i := range int64(writes) {
			p.write(p.row(1, 1+i))
			synctest.Wait()
		}
		if n := testutil.ToFloat64(p.e.hot.collapsed); n != 1 {
			t.Errorf("%v collapses", n)
		}
	})
}

func TestTwoHotKeysShareASlot(t *testing.T) {
	keys := [][]byte{{0}, nil}
	for i := uint32(0); keys[1] == nil; i++ {
		if key := binary.BigEndian.AppendUint32(nil, i); hashKey(key)%counterSlots == hashKey(keys[0])%counterSlots {
			keys[1] = key
		}
	}
	var counter writeCounter
	var hot []hotKey
	for i := range 1000 {
		hot = counter.count(hot, keys[i%2], nil)
	}
	for _, key := range keys {
		if !slices.ContainsFunc(hot, func(k hotKey) bool { return k.key == string(key) }) {
			t.Errorf("%x was never reported", key)
		}
	}
}

// cachedRuns counts the runs of the partition's head in the cache.
func (p *numbered) cachedRuns() int {
	runs, _ := p.e.heads.pin(p.tb.Context(), p.headKey(), func() error { return nil })
	return len(runs)
}

// uncached reads a slice from Pebble alone.
func (p *numbered) uncached(q *SliceRequest) Slice {
	out, _ := p.steps(q)
	return out
}

func TestCachedHeadsMatchTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rand.New(rand.NewPCG(1, 0))
		p := newNumbered(t, openTest(t))
		committer := p.e.committerOfKey(p.headKey())
		replace := func(f func(b *Batch)) {
			if err := p.e.Rewrite(t.Context(), committer, func(b *Batch) error { f(b); return nil }); err != nil {
				t.Fatal(err)
			}
		}
		removals := []func(){
			func() { replace(func(b *Batch) { b.Set(p.headKey(), p.static(1)[1]) }) },
			func() { replace(func(b *Batch) { b.Delete(p.headKey()) }) },
			func() { replace(func(b *Batch) { b.DeleteTable(1) }) },
			func() { _ = p.e.Cut(tableSpan(1).Lower, tableSpan(1).Upper) },
		}
		for i, remove := range removals {
			for step := range 60 {
				p.writeEach(1+r.IntN(30), func(int) [2][]byte {
					n, ts := r.IntN(3000), 1+r.Int64N(1000)
					return [][2][]byte{p.row(n, ts), p.static(ts), p.deleteRows(n, n+1, ts), p.deleteRows(n, n+1+r.IntN(9), ts)}[r.IntN(4)]
				})
				synctest.Wait()
				from := r.IntN(3000)
				q := p.request(from, from+r.IntN(300))
				q.Reverse, q.MaxRows = r.IntN(2) == 0, 1+r.IntN(9)
				if got, want := p.read(q), p.uncached(q); !bytes.Equal(got.Head, want.Head) || !bytes.Equal(got.Rows, want.Rows) {
					t.Fatalf("round %d, step %d: %+v, want %+v", i, step, got, want)
				}
			}
			if runs := p.cachedRuns(); runs == 0 || runs > 64 {
				t.Fatalf("round %d: %d runs are cached", i, runs)
			}
			remove()
			q := p.request(0, 3000)
			if got, want := p.read(q), p.uncached(q); !bytes.Equal(got.Head, want.Head) || record.CountRanges(got.Head) > 0 {
				t.Fatalf("after removal %d: head %x, want %x", i, got.Head, want.Head)
			}
		}
	})
}

// Each batch deletes a row by a range and writes it again. A read sees both or neither.
func TestCachedHeadsAreOfTheMomentOfTheRows(t *testing.T) {
	p := newNumbered(t, openTest(t))
	p.writeEach(cachedRangesMin, func(i int) [2][]byte { return p.deleteRows(10+2*i, 11+2*i, 1) })
	p.write(p.deleteRows(1, 2, 1), p.row(1, 2))
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := range int64(1000) {
			p.write(p.deleteRows(1, 2, 3+2*i), p.row(1, 4+2*i))
		}
	}()
	defer func() { <-done }()
	for {
		select {
		case <-done:
			return
		default:
		}
		var head record.Head
		var row record.Row
		got := p.read(p.request(1, 2))
		_, fragment, _, _ := record.NextEntry(got.Rows)
		if record.DecodeHead(got.Head, &head) != nil || record.DecodeRow(fragment, &row) != nil || row.Newest() != head.Newest()+1 {
			t.Fatalf("the row %+v behind the head %+v", row, head)
		}
	}
}

func TestTheHeadCacheKeepsItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newNumbered(t, openTest(t))
		p.e.heads.limit = 20_000
		for name := range byte(10) {
			p.name = []byte{name}
			p.writeEach(cachedRangesMin, func(i int) [2][]byte { return p.deleteRows(2*i, 2*i+1, 1) })
			p.read(p.request(0, 1))
			synctest.Wait()
			if p.cachedRuns() == 0 || p.e.heads.bytes > p.e.heads.limit {
				t.Fatalf("partition %d: %d runs, %d bytes in all", name, p.cachedRuns(), p.e.heads.bytes)
			}
		}
	})
}

// A slice carries the range tombstones that its scope asks for, and no others.
func TestTombstoneScopes(t *testing.T) {
	p := newNumbered(t, openTest(t))
	p.write(p.deleteRows(0, 3, 1), p.deleteRows(4, 6, 1), p.deleteRows(7, 8, 1), p.row(5, 2), p.row(9, 2))
	for _, c := range []struct {
		scope   record.TombstoneScope
		maxRows int
		reverse bool
		want    [][2][]byte
	}{
		{record.AllTombstones, 1, false, [][2][]byte{{p.suffix(0), p.suffix(3)}, {p.suffix(4), p.suffix(6)}, {p.suffix(7), p.suffix(8)}}},
		{record.TombstonesInSlice, 2, false, [][2][]byte{{p.suffix(2), p.suffix(3)}, {p.suffix(4), p.suffix(6)}, {p.suffix(7), p.suffix(8)}}},
		{record.TombstonesInSlice, 1, false, [][2][]byte{{p.suffix(2), p.suffix(3)}, {p.suffix(4), append(p.suffix(5), 0)}}},
		{record.TombstonesInSlice, 1, true, nil},
		{record.TombstonesOverRows, 2, true, [][2][]byte{{p.suffix(4), p.suffix(6)}}},
	} {
		q := p.request(2, 20)
		q.Tombstones, q.MaxRows, q.Reverse = c.scope, c.maxRows, c.reverse
		var want []byte
		if c.want != nil {
			var h record.Head
			for _, r := range c.want {
				h.Ranges = append(h.Ranges, record.RangeTombstone{Start: r[0], End: r[1], Deletion: record.Deletion{Timestamp: 1, Seconds: 1}})
			}
			want = h.Append(nil)
		}
		if got := p.read(q).Head; !bytes.Equal(got, want) {
			t.Errorf("scope %d, %d rows, reverse %t: head %x, want %x", c.scope, c.maxRows, c.reverse, got, want)
		}
	}
}
