package antientropy

import (
	"testing"

	"github.com/dunlindb/dunlin/antientropy/message"
	"github.com/dunlindb/dunlin/internal/kit"
	"github.com/dunlindb/dunlin/record"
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
		for parts := []message.Part{{Leaf: leaf}}; len(parts) > 0; {
			p, err := a.ae.page(t.Context(), kit.Node(2), &about, parts)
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
