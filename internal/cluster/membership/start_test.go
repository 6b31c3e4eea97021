package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"
)

// TestADeathIsAboutOneStart, also when a copy of its message comes after the next start was heard of.
func TestADeathIsAboutOneStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, id := uuid.UUID{1}, uuid.UUID{2}
		first, second := uuid.UUID{3}, uuid.UUID{4}
		m, err := newMetrics(prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		table := newTable(uuid.UUID{9}, cluster, m)
		check := func(when string, start uuid.UUID, after time.Duration, want bool) {
			t.Helper()
			node := &memberlist.Node{Name: id.String(), Meta: appendMeta(nil, cluster, Notice{Internode: "host:1", Start: start})}
			table.NotifyJoin(node)
			time.Sleep(after)
			table.NotifyLeave(node)
			if got := table.status(id).Dead(second); got != want {
				t.Errorf("%s: the second start is dead: %v", when, got)
			}
		}
		check("a release that names no start", uuid.Nil, time.Minute, true)
		check("the first start's death", first, time.Minute, false)
		check("its echo", second, time.Second, false)
		check("its own death", second, time.Minute, true)
	})
}
