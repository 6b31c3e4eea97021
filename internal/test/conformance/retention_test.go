package conformance

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// TestPlanOfARetentionIsWhatItDeletes, counted on all members, and deletes nothing itself.
func TestPlanOfARetentionIsWhatItDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2) // it is 1 January 2026
		c.must(1, driver.Query("CREATE TABLE ks.t (p int, at timestamp, PRIMARY KEY (p, at)) WITH windows = {'width': '1d'}"))
		for _, day := range []int{10, 21, 22, 30} {
			c.must(1, driver.Query(fmt.Sprintf("INSERT INTO ks.t (p, at) VALUES (0, '2025-12-%d 12:00:00Z')", day)))
		}
		rows := func() int {
			return len(c.must(1, driver.Query("SELECT at FROM ks.t WHERE p = 0")).Result.(*wire.Rows).Values)
		}
		time.Sleep(time.Minute)
		n := c.machines[0].node
		change := schema.Settings{Retention: new(10 * 24 * time.Hour)}
		plan, err := n.PlanTable(t.Context(), "ks.t", change)
		c.check(err)
		loss := plan.Deletes
		if loss == nil || len(loss.Windows) != 2 || loss.Bytes == 0 || loss.MembersMissing != 0 || loss.PreviousSeconds != 0 {
			t.Fatalf("the plan is %+v", loss)
		}
		if loss.Windows[0].Start.Day() != 10 || loss.Windows[1].End.Day() != 22 || loss.Before.Day() != 22 {
			t.Errorf("the plan is %+v", loss)
		}
		time.Sleep(6 * time.Minute) // a node that has just started drops nothing
		if rows() != 4 {
			t.Errorf("%d rows after the plan, want 4", rows())
		}
		c.check(n.SetTable(t.Context(), "ks.t", change))
		time.Sleep(time.Second)
		if rows() != 2 {
			t.Errorf("%d rows after the change, want 2", rows())
		}
		if plan, err := n.PlanTable(t.Context(), "ks.t", change); err != nil || plan.Deletes != nil {
			t.Errorf("the same retention again: %+v, %v", plan.Deletes, err)
		}
	})
}
