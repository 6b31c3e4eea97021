package hinted

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// builtinView is version 5 of a catalog with some members and the built-in tables.
func builtinView(tb testing.TB, nodes, factor int) *schema.View {
	tb.Helper()
	c := kit.Cluster(tb, kit.Members(nodes), factor).At(4).Move()
	c.Schema.NextTable, c.Schema.Dropped = 78, schema.Dropped{{First: 77, Last: 77}}
	return c.View()
}

// routedRow is a row of a table, at a place on the ring.
type routedRow struct {
	table   uint32
	ordinal uint64
}

func (r routedRow) key() []byte {
	b := record.AppendSpacePrefix(nil, r.table, record.SpaceRows)
	return append(binary.BigEndian.AppendUint64(b, r.ordinal), 0, 1, 'p')
}

// rowsOf lists what parcels bring to each node.
func rowsOf(t *rapid.T, parcels []parcel) map[ring.NodeID][]routedRow {
	got := map[ring.NodeID][]routedRow{}
	for _, p := range parcels {
		n := 0
		for rest := p.Entries; len(rest) > 0; n++ {
			key, _, next, err := record.NextEntry(rest)
			if err != nil {
				t.Fatal(err)
			}
			table, _ := record.KeyTable(key)
			tok, _ := record.KeyToken(key)
			got[p.To] = append(got[p.To], routedRow{table, tok.Ordinal()})
			rest = next
		}
		if n != p.Rows || n == 0 {
			t.Fatalf("a parcel says %d rows and has %d", p.Rows, n)
		}
	}
	return got
}

// sorted prints rows in any one order: parcels of different sets come as they like.
func sorted(m map[ring.NodeID][]routedRow) string {
	for _, rows := range m {
		slices.SortFunc(rows, func(a, b routedRow) int { return bytes.Compare(a.key(), b.key()) })
	}
	return fmt.Sprint(m)
}

// TestRoute: every row goes exactly where the view has its replicas; rows of no table
// go nowhere, and plain ones of ranges that have changed since they were hinted neither.
func TestRoute(t *testing.T) {
	clusters := [][2]int{{1, 1}, {3, 1}, {4, 2}, {5, 3}}
	views := map[[2]int]*schema.View{}
	for _, c := range clusters {
		views[c] = builtinView(t, c[0], c[1])
	}
	rapid.Check(t, func(t *rapid.T) {
		v := views[rapid.SampledFrom(clusters).Draw(t, "cluster")]
		target := kit.Node(rapid.IntRange(1, 6).Draw(t, "target"))
		all := rapid.Bool().Draw(t, "all")
		h := hint{Version: rapid.Uint64Range(4, 6).Draw(t, "version")}
		want := map[ring.NodeID][]routedRow{}
		marks := map[token.RangeID]bool{}
		lost, dropped, early := 0, 0, false
		for range rapid.IntRange(1, 12).Draw(t, "rows") {
			r := routedRow{rapid.SampledFrom([]uint32{1, 1, 1, 2, 77, 78}).Draw(t, "table"), rapid.Uint64().Draw(t, "token")}
			h.Entries = record.AppendEntry(h.Entries, r.key(), []byte("v"))
			h.Count++
			table := v.Table(r.table)
			if table == nil {
				dropped++
				early = early || r.table == 78
				continue
			}
			id := token.FromOrdinal(r.ordinal).Range()
			var holders []ring.NodeID
			for _, m := range v.Ring.Replicas(table.Placement, id) {
				holders = append(holders, v.Ring.Member(m).ID)
			}
			switch {
			case slices.Contains(holders, target) && (all || h.Version >= v.Ring.ChangedAt(id)):
				want[target] = append(want[target], r)
			case all:
				for _, holder := range holders {
					want[holder] = append(want[holder], r)
				}
			default:
				lost++
				marks[id] = true
			}
		}
		parcels, out := newRouter(v, target, all).Route(&h, nil)
		if out.Lost != lost || out.Dropped != dropped || out.Corrupt || out.Early != early {
			t.Fatalf("%+v; %d lost, %d dropped", out, lost, dropped)
		}
		if lost > 0 {
			if ranges, _ := out.Marks.List(); len(ranges) != len(marks) || !marks[ranges[0]] {
				t.Fatalf("marked %v, not %v", ranges, marks)
			}
		}
		if got := sorted(rowsOf(t, parcels)); got != sorted(want) {
			t.Fatalf("got %v, want %v", got, sorted(want))
		}
	})
}

// TestCorrupt entries go nowhere, wherever the damage is.
func TestCorrupt(t *testing.T) {
	v := builtinView(t, 1, 1)
	good := record.AppendEntry(nil, routedRow{1, 1}.key(), nil)
	for _, entries := range [][]byte{{200}, record.AppendEntry(nil, []byte("short"), nil), append(bytes.Clone(good), 200)} {
		parcels, out := newRouter(v, kit.Node(2), true).Route(&hint{Count: 1, Entries: entries}, nil)
		if len(parcels) > 0 || !out.Corrupt {
			t.Errorf("%x: %v, %+v", entries, parcels, out)
		}
	}
	if parcels, out := newRouter(v, kit.Node(1), true).Route(&hint{Count: 1, Entries: good}, nil); len(parcels) != 1 || out.Corrupt {
		t.Errorf("%v, %+v", parcels, out)
	}
}

// TestRouteGivenUp: what is counted for a node that a change goes on without goes to all the
// others that have the range, or to all if there are none; what is plain waits for it.
func TestRouteGivenUp(t *testing.T) {
	for _, factor := range []int{3, 1} {
		// The fourth of four nodes leaves, reads ask those that stay, and one of them is given up.
		leaving := ring.Plan{Kind: "decommission", Leave: []ring.NodeID{kit.Node(4)}}
		flipped := kit.Cluster(t, kit.Members(4), factor).Announce(leaving).Advance().Advance()
		v := flipped.WithLayout(flipped.Layout.GiveUp(kit.Node(2))).View()
		h := hint{Version: v.Version.Number}
		ordinals := map[uint64]bool{}
		lone := 0 // rows that it has alone
		for id := range token.RangeID(token.Ranges) {
			at := routedRow{1, uint64(id) << (64 - 10)}
			if m, _ := v.Ring.Index(kit.Node(2)); !v.Ring.Holds(v.Table(1).Placement, id, m) {
				continue
			}
			if len(v.Ring.Writers(v.Table(1).Placement, id)) == 1 {
				lone++
			}
			ordinals[at.ordinal] = true
			h.Entries = record.AppendEntry(h.Entries, at.key(), []byte("v"))
			h.Count++
		}
		if (lone > 0) != (factor == 1) || len(ordinals) == 0 {
			t.Fatalf("%d of %d rows are at one node", lone, len(ordinals))
		}
		parcels, out := newRouter(v, kit.Node(2), true).Route(&h, nil)
		got, sent := 0, map[uint64]int{}
		for _, p := range parcels {
			for rest := p.Entries; len(rest) > 0; {
				key, _, next, err := record.NextEntry(rest)
				if err != nil {
					t.Fatal(err)
				}
				tok, _ := record.KeyToken(key)
				sent[tok.Ordinal()]++
				rest = next
			}
			if p.To == (kit.Node(2)) {
				got += p.Rows
			}
		}
		if got != lone || len(sent) != len(ordinals) || out.Lost+out.Dropped > 0 {
			t.Errorf("%d rows for the one that was given up, %d of %d for anybody, %+v", got, len(sent), len(ordinals), out)
		}
		if factor == 3 {
			for at, n := range sent {
				if want := len(v.Ring.Writers(v.Table(1).Placement, token.FromOrdinal(at).Range())) - 1; n != want {
					t.Errorf("a row goes to %d, not %d", n, want)
				}
			}
		}
		if parcels, _ := newRouter(v, kit.Node(2), false).Route(&h, nil); len(parcels) != 1 || parcels[0].To != (kit.Node(2)) {
			t.Errorf("plain ones go to %d", len(parcels))
		}
	}
}
