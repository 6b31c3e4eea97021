package storage

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// walked is what a walk shows of a key.
type walked struct {
	key    []byte
	sum    record.Digest
	counts bool
	left   []byte // by a purge
}

// walkAll walks a span.
func walkAll(t *rapid.T, w *Walker, q WalkRequest) (all []walked, err error) {
	if err := w.Begin(q); err != nil {
		t.Fatal(err)
	}
	for w.Next() {
		one := walked{key: bytes.Clone(w.Key())}
		if one.sum, one.counts, err = w.Digest(); err != nil {
			t.Fatal(err)
		}
		left, less, err := w.Purged()
		if err != nil || less != w.Less() {
			t.Fatalf("less %v, %v: %v", less, w.Less(), err)
		}
		one.left = bytes.Clone(left)
		all = append(all, one)
	}
	return all, w.End()
}

// TestWalkAgainstAModel: a walk shows the keys of its span that lie before the first gap,
// each behind its head, and finds each of them by itself too.
func TestWalkAgainstAModel(t *testing.T) {
	engine := openTest(t)
	table := uint32(100)
	rapid.Check(t, func(t *rapid.T) {
		shape := genShape(t)
		table++
		shape.Table = table
		m := &model{shape: shape, rows: map[string][]byte{}}
		for range rapid.IntRange(1, 40).Draw(t, "writes") {
			key, value := genWrite(t, &shape)
			m.write(key, value)
			w := newWrite(key, value)
			if err := engine.Submit(0, w); err != nil {
				t.Fatal(err)
			}
			if err := <-w.done; err != nil {
				t.Fatal(err)
			}
		}
		keys := make([][]byte, 0, len(m.rows))
		for key := range m.rows {
			keys = append(keys, []byte(key))
		}
		slices.SortFunc(keys, bytes.Compare)
		leaf, _ := record.LeafOf(rapid.SampledFrom(keys).Draw(t, "leaf"))
		q := WalkRequest{Leaf: leaf, PurgeForm: record.PurgeForm{Horizon: modelEpoch + rapid.Int64Range(-1, 2).Draw(t, "purge")}}
		if rapid.Bool().Draw(t, "bounded") {
			q.Span.Lower, q.Span.Upper = leaf.Bounds()
			q.Span.Lower = max2(q.Span.Lower, rapid.SampledFrom(keys).Draw(t, "from"))
		}
		want := m.walk(t, &q, keys)
		if rapid.Bool().Draw(t, "gap") {
			at := rapid.SampledFrom(keys).Draw(t, "missing")
			q.Gaps = Gaps{{Lower: at, Upper: append(bytes.Clone(at), 0)}}
			want = before(want, q.Gaps, leaf, q.Span.Lower)
		}
		w := NewWalker(engine)
		for _, key := range [][]byte{keys[len(keys)-1], keys[0]} { // a walker is used again
			l, _ := record.LeafOf(key)
			if _, err := walkAll(t, w, WalkRequest{Leaf: l}); err != nil {
				t.Fatal(err)
			}
		}
		got, err := walkAll(t, w, q)
		if met := errors.Is(err, ErrGap); err != nil && !met || len(got) != len(want) {
			t.Fatalf("%d keys of %d: %v", len(got), len(want), err)
		}
		q.Gaps = nil
		if err := w.Begin(q); err != nil {
			t.Fatal(err)
		}
		for i := range got {
			if !bytes.Equal(got[i].key, want[i].key) || got[i].sum != want[i].sum || got[i].counts != want[i].counts || !bytes.Equal(got[i].left, want[i].left) {
				t.Fatalf("key %d: %+v, not %+v", i, got[i], want[i])
			}
			if i%2 == 0 {
				continue
			}
			if !w.Find(got[i].key) || w.Find(append(bytes.Clone(got[i].key), 0)) {
				t.Fatalf("key %d is not found alone, or what is not there is", i)
			}
		}
		if err := w.End(); err != nil {
			t.Fatal(err)
		}
	})
}

func max2(a, b []byte) []byte {
	if bytes.Compare(a, b) > 0 {
		return a
	}
	return b
}

// walk is what a walk without gaps should show.
func (m *model) walk(t *rapid.T, q *WalkRequest, keys [][]byte) (all []walked) {
	for _, key := range keys {
		if l, _ := record.LeafOf(key); l != q.Leaf || bytes.Compare(key, q.Span.Lower) < 0 {
			continue
		}
		k, err := record.ParseKey(key)
		if err != nil {
			t.Fatal(err)
		}
		canon, fragment, one := record.Canon{Horizon: q.Horizon}, m.rows[string(key)], walked{key: key}
		if q.Leaf.Space == record.SpaceHeads {
			one.sum, one.counts, err = canon.Head(key, fragment)
			one.left, _ = canon.PurgeHead(nil, fragment)
		} else {
			if err := canon.SetHead(m.rows[string(m.shape.AppendHeadKey(nil, k.Token, k.Partition))]); err != nil {
				t.Fatal(err)
			}
			one.sum, one.counts, err = canon.Row(key, k.Suffix, fragment)
			one.left, _ = canon.PurgeRow(nil, k.Suffix, fragment)
		}
		if err != nil {
			t.Fatal(err)
		}
		if !canon.Purgeable {
			one.left = fragment
		}
		all = append(all, one)
	}
	return all
}

// before is what of a walk comes before gaps, in which it or the heads of its rows lie.
func before(all []walked, gaps Gaps, l record.Leaf, from []byte) []walked {
	for i := range all {
		k, _ := record.ParseKey(all[i].key)
		head := record.AppendHeadOf(nil, l.Table, record.PartitionOf(all[i].key, k.Suffix))
		missing := gaps[0].Lower
		if bytes.Compare(all[i].key, missing) >= 0 && bytes.Compare(missing, from) >= 0 && sameLeaf(missing, l) || gaps.Has(head) {
			return all[:i]
		}
	}
	return all
}

func sameLeaf(key []byte, l record.Leaf) bool { at, _ := record.LeafOf(key); return at == l }

// TestWalkReportsDamage: what cannot be decoded is corrupt, in rows and heads.
func TestWalkReportsDamage(t *testing.T) {
	shape := record.Shape{Table: 5, Clustering: []record.Component{{Type: types.Int}}}
	pk := []byte("p")
	head := shape.AppendHeadKey(nil, token.Of(pk), pk)
	for _, bad := range [][]byte{head, rowKey(t, &shape, pk, 1)} {
		e := openTest(t)
		put(t, e, bad, []byte{99})
		put(t, e, rowKey(t, &shape, pk, 2), liveRow(1))
		leaf, _ := record.LeafOf(rowKey(t, &shape, pk, 2))
		w := NewWalker(e)
		if err := w.Begin(WalkRequest{Leaf: leaf}); err != nil {
			t.Fatal(err)
		}
		var err error
		for err == nil && w.Next() {
			_, _, err = w.Digest()
		}
		if err = errors.Join(err, w.End()); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%x: %v", bad, err)
		}
	}
}
