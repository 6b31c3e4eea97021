package antientropy

import (
	"context"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// TestRowsOutgrowMessages: a collection that no message can hold travels, and so do its neighbours.
func TestRowsOutgrowMessages(t *testing.T) {
	bubble(t, func(*Config) {}, func(t *testing.T, _ *cluster, a, b *node) {
		b.apply(t, kit.Rows.Entry("p", 1, 1, "before"), kit.Rows.Entry("p", 3, 1, "after"))
		for i := range byte(9) {
			row := record.Row{Cells: []record.Cell{{Column: 3, Path: []byte{i}, Timestamp: 1, Value: make([]byte, 1e6)}}}
			b.apply(t, record.AppendEntry(nil, kit.Rows.Key("p", 2), row.Append(nil)))
		}
		leaf, _ := record.LeafOf(kit.Rows.Key("p", 2))
		about := a.ae.subject(a.view, shared{a.view.Ring.PlacementName(0), leaf.Range})
		var got amount
		in := pullBuffer{a: a.ae}
		defer in.close()
		for parts := []message.Part{{Leaf: leaf}}; len(parts) > 0; {
			p, err := a.ae.page(t.Context(), kit.Node(2), &about, parts, &in)
			if err == nil {
				err = a.ae.store(t.Context(), kit.Node(2), p.Groups)()
			}
			if err != nil {
				t.Fatal(err)
			}
			got.add(p.amount)
			parts = p.rest
		}
		if got.rows != 3 || got.bytes/1e6 != 9 {
			t.Errorf("%+v have travelled", got)
		}
	})
}

// TestACellOutgrowsAPiece: one value cannot be cut, and travels whole.
func TestACellOutgrowsAPiece(t *testing.T) {
	bubble(t, func(*Config) {}, func(t *testing.T, _ *cluster, a, b *node) {
		row := record.Row{Cells: []record.Cell{{Column: 3, Timestamp: 1, Value: make([]byte, 16<<20)}}}
		b.apply(t, record.AppendEntry(nil, kit.Rows.Key("p", 2), row.Append(nil)))
		leaf, _ := record.LeafOf(kit.Rows.Key("p", 2))
		about := a.ae.subject(a.view, shared{a.view.Ring.PlacementName(0), leaf.Range})
		pull := func(in *pullBuffer) (page, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			return a.ae.page(ctx, kit.Node(2), &about, []message.Part{{Leaf: leaf}}, in)
		}
		first, second := pullBuffer{a: a.ae}, pullBuffer{a: a.ae}
		defer second.close()
		if p, err := pull(&first); err != nil || p.bytes>>20 != 16 {
			t.Fatalf("%+v have travelled: %v", p.amount, err)
		}
		if _, err := pull(&second); reasonOf(err) != reasonBusy {
			t.Errorf("while the first is in memory: %v", err)
		}
		first.stored()
		if _, err := pull(&second); err != nil {
			t.Errorf("after the first is stored: %v", err)
		}
	})
}
