package sim

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// latencies writes keys at a level through all nodes, one after the other, and returns how
// long they took, sorted.
func (o *outage) latencies(level string, writes int) (all []time.Duration) {
	o.t.Helper()
	for i := range writes {
		op := Op{Kind: Put, Node: i % len(o.c.machines), Key: registerKey(i % outageKeys), Value: "v", Level: level, Stamped: true}
		began := time.Now()
		if o.client.write(o.t.Context(), &op); op.Result != OK {
			o.t.Fatalf("%v: %s", op, op.Detail)
		}
		all = append(all, time.Since(began))
		time.Sleep(7 * time.Millisecond)
	}
	slices.Sort(all)
	return all
}

// TestSchemaChangesDisturbTheirTable: while one table changes ten times a second, and others
// are made, altered and dropped, writes to another take as long as without, though their
// nodes serve by many versions.
func TestSchemaChangesDisturbTheirTable(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, mechanisms{readRepair: true})
		defer o.end()
		const writes = 600
		calm := o.latencies("all", writes)
		from := o.node(0).View().Version.Number
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for sloppy := true; ctx.Err() == nil; sloppy = !sloppy {
				_ = o.node(1).SetTable(ctx, "dunlin.events", schema.Settings{Sloppy: &sloppy}) // the versions are counted
				time.Sleep(100 * time.Millisecond)
				for _, change := range tableChanges("t") {
					if _, err := o.node(2).Catalog().Define(ctx, change.IfNeeded()); err != nil && ctx.Err() == nil {
						t.Error(err)
					}
				}
			}
		}()
		busy := o.latencies("all", writes)
		stop()
		<-ended
		waits := 0.0
		for i := range 3 {
			waits += o.metric(i, "dunlin_replica_catalog_waits_total")
		}
		half, p99 := writes/2, writes*99/100
		t.Logf("%d versions; writes took %v (p99 %v) without, %v (p99 %v) with them; %v waited for the catalog",
			o.node(0).View().Version.Number-from, calm[half], calm[p99], busy[half], busy[p99], waits)
		if changes := o.node(0).View().Version.Number - from; changes < 30 {
			t.Errorf("%d versions", changes)
		}
		if waits > 0 || busy[p99] > calm[p99]*11/10 {
			t.Error("writes wait for changes of another table")
		}
	})
}
