package antientropy

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/ring/token"
)

// An idle range is compared by its roots alone, which leaves its baseline behind the peer's marks.
func TestWantedBaselineOfAnIdleRangeAdvances(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		defer c.start(t)()
		time.Sleep(3 * c.cfg.Round)
		program, err := logql.ParseSelector(`{stream="s"}`)
		if err != nil {
			t.Fatal(err)
		}
		call := round.Call{Version: a.view.Version.Number, Table: schema.EventsTable, Role: round.Leader, Program: program.Encode()}
		call.Scope = round.Scope{Ranges: token.Between(7, 7), Span: round.Between(0, 1000)}
		call.Marks = []round.ReplicaMarks{{Node: b.id, Ranges: call.Ranges, Marks: []uint64{uint64(b.engine.MarkArrival())}}}
		for _, want := range []bool{false, true} {
			time.Sleep(3 * c.cfg.Round)
			if reply, err := a.Query(t.Context(), a.id, &call); err != nil || reply.Confirmed != want {
				t.Fatalf("confirmed: %v, want %v; error %v", reply.Confirmed, want, err)
			}
		}
	})
}
