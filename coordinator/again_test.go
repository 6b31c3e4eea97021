package coordinator

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// The limit may have been higher when the row was accepted, or on its first coordinator.
func TestAppendAgainTakesRowsAboveTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 1, 1, nil)
		cl.current().Table(kit.Rows.ID).AppendOnly = true
		n := cl.nodes[0]
		n.coordinator.cfg.RowBytes = 100
		late := wire.Group{Born: 1000, Count: 1, Entries: kit.Rows.Entry("p", 1, 1000, strings.Repeat("x", 200))}
		if err := n.coordinator.AppendAgain(t.Context(), []wire.Group{late}); err != nil {
			t.Fatal(err)
		}
		if got := len(n.stored()); got != 1 {
			t.Errorf("%d rows were written again, want 1", got)
		}
	})
}
