package message

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

var (
	id    = token.RangeID(700)
	leaf  = record.Leaf{Range: id, Table: 3, Space: record.SpaceWindows, Window: 1 << 31}
	shape = record.Shape{Table: 3, Window: 1}
	// Two keys of the leaf.
	low  = shape.AppendPartitionPrefix(nil, 1<<31, id.First(), []byte("p"))
	high = shape.AppendPartitionPrefix(nil, 1<<31, id.Last(), []byte("p"))

	about = Subject{Placement: "three", ID: id, Changed: schema.Version{Generation: 1, Number: 2}, Horizon: 9, Urgent: true, Filling: true}
	part  = Part{Leaf: leaf, After: low, Through: high, Hashes: []uint64{1, 1 << 63}}
)

// messages are one of each kind: its bytes, what it was, and how it is read.
func messages() map[string]struct {
	body   []byte
	want   any
	decode func([]byte) (any, error)
} {
	all := map[string]struct {
		body   []byte
		want   any
		decode func([]byte) (any, error)
	}{}
	add := func(name string, body []byte, want any, decode func([]byte) (any, error)) {
		all[name] = struct {
			body   []byte
			want   any
			decode func([]byte) (any, error)
		}{body, want, decode}
	}
	roots := RootsRequest{Generation: 1, Placement: "three", Roots: []Root{{0, 5, 7, 0}, {1023, 6, 1 << 63, 1 << 40}}}
	add("roots", roots.Encode(), roots, func(b []byte) (any, error) { return DecodeRootsRequest(b) })
	query := tally.Query{Generation: 1, Placement: "three", Cut: 1 << 31, Ranges: []tally.Range{{ID: 0, Changed: 5}, {ID: 1023, Changed: 300}}}
	add("tallies", EncodeTalliesRequest(&query), query, func(b []byte) (any, error) { return DecodeTalliesRequest(b) })
	readings := []tally.Reading{{}, {Epoch: 1 << 40, Sum: 1 << 63, Mark: 1<<40 + 7, Latest: 1 << 31, Baseline: 3 << 40, Complete: true}, {Behind: true}}
	add("readings", EncodeReadings(readings), readings, func(b []byte) (any, error) { return DecodeReadings(b) })
	since := RowsRequest{Subject: about, Parts: []Part{part}}
	since.Since = 1<<40 + 7
	add("rows since a mark", since.Encode(), since, func(b []byte) (any, error) { return DecodeRowsRequest(b) })
	like := []Likeness{Alike, Different, Unsettled, Elsewhere, Stale}
	add("likenesses", EncodeLikenesses(like), like, func(b []byte) (any, error) { return DecodeLikenesses(b) })
	ask := LeavesRequest{Subject: about, After: &leaf}
	add("leaves", ask.Encode(), ask, func(b []byte) (any, error) { return DecodeLeavesRequest(b) })
	list := LeavesAnswer{Horizon: 7, More: true, Leaves: []record.LeafState{
		{Leaf: record.Leaf{Range: id, Table: 3, Part: 5}},
		{Leaf: leaf, Clean: true, LeafContent: record.LeafContent{Sum: record.Digest{1, 15: 2}, Keys: 300}},
	}}
	add("leaves answer", list.Encode(), list, func(b []byte) (any, error) { return DecodeLeavesAnswer(b) })
	summed := LeavesAnswer{Leaves: []record.LeafState{{Leaf: leaf, Clean: true, LeafContent: record.LeafContent{Keys: 1, Summed: true}}}}
	add("summed leaves answer", summed.Encode(), summed, func(b []byte) (any, error) { return DecodeLeavesAnswer(b) })
	compare := CompareRequest{Subject: about, Part: part, Cut: 3, List: true, Sums: []uint64{1, 2, 1 << 63}}
	add("compare", compare.Encode(), compare, func(b []byte) (any, error) { return DecodeCompareRequest(b) })
	digests := CompareAnswer{Through: high, Stretches: []Stretch{
		{From: 1, To: 1, Keys: []KeyDigest{{1, 2}}}, {From: 3, To: 300, Total: Total{2, 3, 4, 1 << 63}}, {From: 301, To: 302},
	}}
	add("compare answer", digests.Encode(), digests, func(b []byte) (any, error) { return DecodeCompareAnswer(b) })
	rows := RowsRequest{Subject: about, Parts: []Part{part, {Leaf: record.Leaf{Range: id, Table: 3, Part: 5}}}}
	add("rows", rows.Encode(), rows, func(b []byte) (any, error) { return DecodeRowsRequest(b) })
	entries := RowsAnswer{Reached: Reached{Done: 1, Through: low}, Rows: record.AppendEntry(nil, low, []byte("v"))}
	add("rows answer", entries.Encode(), entries, func(b []byte) (any, error) { return DecodeRowsAnswer(b) })
	pulled := PullAnswer{Reached: Reached{Through: low}, Rows: 300, Bytes: 1 << 40}
	add("pull answer", pulled.Encode(), pulled, func(b []byte) (any, error) { return DecodePullAnswer(b) })
	state := PurgeState{Layout: schema.Version{Generation: 1, Number: 2}, Hints: 3, Fence: 2, Equal: 1, Unread: []token.RangeID{0, 1023}, Silent: ring.NodeID{1, 15: 2}}
	add("purge", state.Encode(), state, func(b []byte) (any, error) { return DecodePurgeState(b) })
	return all
}

// TestRoundTrip: messages come back as they were; none is read if it is cut short,
// longer, or of another version.
func TestRoundTrip(t *testing.T) {
	for name, m := range messages() {
		got, err := m.decode(m.body)
		if err != nil || !reflect.DeepEqual(got, m.want) {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, m.want)
		}
		for n := range m.body {
			if _, err := m.decode(m.body[:n]); err == nil {
				t.Errorf("%s: the first %d bytes are read", name, n)
			}
		}
		if _, err := m.decode(append(m.body[:len(m.body):len(m.body)], 0)); err == nil {
			t.Errorf("%s: a byte too many is read", name)
		}
		m.body[0]++
		if _, err := m.decode(m.body); err == nil {
			t.Errorf("%s: another version is read", name)
		}
	}
}

// TestWhatMakesNoSense is refused.
func TestWhatMakesNoSense(t *testing.T) {
	other := part
	other.Through = shape.AppendHeadKey(nil, id.First(), []byte("p"))
	if _, err := DecodeRowsRequest((&RowsRequest{Subject: about, Parts: []Part{other}}).Encode()); err == nil {
		t.Error("a part that ends in another leaf is read")
	}
	far := about
	far.ID++
	if _, err := DecodeCompareRequest((&CompareRequest{Subject: far, Part: part}).Encode()); err == nil {
		t.Error("a leaf of another range is read")
	}
	twice := LeavesAnswer{Leaves: []record.LeafState{{Leaf: leaf}, {Leaf: leaf}}}
	if _, err := DecodeLeavesAnswer(twice.Encode()); err == nil {
		t.Error("a leaf that comes twice is read")
	}
}

// TestReached: what is left of parts goes on where the answer says, or the answer makes no sense.
func TestReached(t *testing.T) {
	parts := []Part{{Leaf: record.Leaf{Range: id, Table: 3, Part: 5}}, {Leaf: leaf, After: low}}
	for _, c := range []struct {
		reached Reached
		left    int
		fails   bool
	}{
		{Reached{Done: 2}, 0, false}, {Reached{Done: 1}, 1, false}, {Reached{Done: 1, Through: high}, 1, false},
		{Reached{}, 0, true}, {Reached{Done: 3}, 0, true}, {Reached{Done: 2, Through: high}, 0, true},
		{Reached{Done: 1, Through: low}, 0, true}, {Reached{Through: high}, 0, true},
	} {
		rest, err := c.reached.Rest(parts)
		if len(rest) != c.left || (err != nil) != c.fails {
			t.Errorf("%+v: %+v, %v", c.reached, rest, err)
		}
		if c.reached.Through != nil && err == nil && !bytes.Equal(rest[0].After, c.reached.Through) {
			t.Errorf("%+v: it goes on after %x", c.reached, rest[0].After)
		}
	}
}

// FuzzDecode: no bytes crash a decoder, and what is read has bytes of its own that
// read alike.
func FuzzDecode(f *testing.F) {
	for _, m := range messages() {
		f.Add(m.body)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		again := func(m interface{ Encode() []byte }, err error, decode func([]byte) (any, error)) {
			if err != nil {
				return
			}
			if _, err := decode(m.Encode()); err != nil {
				t.Errorf("%+v was read, and cannot be: %v", m, err)
			}
		}
		roots, err := DecodeRootsRequest(b)
		again(&roots, err, func(b []byte) (any, error) { return DecodeRootsRequest(b) })
		ask, err := DecodeLeavesRequest(b)
		again(&ask, err, func(b []byte) (any, error) { return DecodeLeavesRequest(b) })
		list, err := DecodeLeavesAnswer(b)
		again(&list, err, func(b []byte) (any, error) { return DecodeLeavesAnswer(b) })
		compare, err := DecodeCompareRequest(b)
		again(&compare, err, func(b []byte) (any, error) { return DecodeCompareRequest(b) })
		digests, err := DecodeCompareAnswer(b)
		again(&digests, err, func(b []byte) (any, error) { return DecodeCompareAnswer(b) })
		rows, err := DecodeRowsRequest(b)
		again(&rows, err, func(b []byte) (any, error) { return DecodeRowsRequest(b) })
		entries, err := DecodeRowsAnswer(b)
		again(&entries, err, func(b []byte) (any, error) { return DecodeRowsAnswer(b) })
		pulled, err := DecodePullAnswer(b)
		again(&pulled, err, func(b []byte) (any, error) { return DecodePullAnswer(b) })
		if like, err := DecodeLikenesses(b); err == nil && len(like) > len(b) {
			t.Errorf("%d likenesses of %d bytes", len(like), len(b))
		}
	})
}

// TestPeerIsNotBelieved: rows that were not asked for, of other leaves or
// unreadable, are refused whole.
func TestPeerIsNotBelieved(t *testing.T) {
	key := func(table uint32, number byte) []byte {
		shape := record.Shape{Table: table, Clustering: []record.Component{{Type: types.Blob}}}
		suffix, err := shape.AppendSuffix(nil, []byte{number})
		if err != nil {
			t.Fatal(err)
		}
		k, err := shape.AppendRowKey(nil, 7, []byte("p"), suffix)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	row := record.Row{Liveness: record.Liveness{Timestamp: 1}}
	value := row.Append(nil)
	asked, elsewhere := key(3, 1), key(4, 1)
	leaf, _ := record.LeafOf(asked)
	parts := []Part{{Leaf: leaf, Hashes: []uint64{KeyHash(asked), KeyHash(elsewhere)}}}
	good := record.AppendEntry(nil, asked, value)
	answer := RowsAnswer{Rows: good}
	if c, err := answer.Check(parts, 0); err != nil || len(c.Groups) != 1 || c.Groups[0].Count != 1 || c.Held[0].Keys != 1 || len(c.Keys) != 1 {
		t.Errorf("%+v: %v", c, err)
	}
	for name, rows := range map[string][]byte{
		"a row that was not asked for": record.AppendEntry(nil, key(3, 2), value),
		"a row that comes twice":       good,
		"a row of another leaf":        record.AppendEntry(nil, elsewhere, value),
		"an unreadable row":            record.AppendEntry(nil, asked, []byte{9}),
		"no key":                       record.AppendEntry(nil, nil, value),
		"half an entry":                good[:len(good)-1],
	} {
		answer := RowsAnswer{Rows: append(bytes.Clone(good), rows...)}
		if _, err := answer.Check(parts, 0); !errors.Is(err, ErrMessage) {
			t.Errorf("%s: %v", name, err)
		}
	}
	damaged := answer.Encode()
	damaged[len(damaged)-1]++
	if _, err := DecodeRowsAnswer(damaged); !errors.Is(err, ErrMessage) {
		t.Errorf("a damaged answer: %v", err)
	}
}

// TestPulls come back as they were, with and without what nodes from before CQL do not know.
func TestPulls(t *testing.T) {
	rows := RowsRequest{Subject: about, Parts: []Part{part}}
	for _, m := range []PullRequest{{RowsRequest: rows}, {RowsRequest: rows, Whole: true}, {rows, true, 1 << 60, []Part{part}}} {
		if got, err := DecodePullRequest(m.Encode()); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%+v, %v; want %+v", got, err, m)
		}
		if got, err := DecodePullAnswer((&PullAnswer{Ticket: m.Ticket}).Encode()); err != nil || got.Ticket != m.Ticket {
			t.Errorf("%+v, %v; want the ticket %d", got, err, m.Ticket)
		}
	}
}
