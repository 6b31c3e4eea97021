package survey

import (
	"context"
	"testing"

	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

func TestAPanicWhileAMemberIsAskedCountsAsSilence(t *testing.T) {
	n := newNodes(t)[0]
	n.env.Panics = kit.Guard(t, panics.Admin, 2)
	n.env.Call = func(context.Context, ring.NodeID, string, []byte) ([]byte, error) { panic("planted") }
	waiting, err := n.Erased(t.Context(), Deleted{Table: 1, Partition: []byte("p"), At: 1})
	if err != nil || len(waiting) != 3 {
		t.Fatalf("%+v, %v", waiting, err)
	}
	for _, w := range waiting {
		if silent := w.Why == "does not respond"; silent == (w.Node == kit.Node(1)) {
			t.Errorf("node %s %s", w.Node, w.Why)
		}
	}
}
