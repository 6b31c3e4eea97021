package catalog

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

func TestUntoldWarningWaitsOnlyForAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 3)
		nodes := f.cluster(3)
		defer stopAll(nodes)
		c := nodes[0].catalog
		v := kit.Cluster(t, c.Document().Layout.Members, 3).View()
		tables := []*schema.TableView{v.Table(schema.EventsTable)}

		f.cut(nodes[:2])
		began := time.Now()
		if warning := c.UntoldWarning(t.Context(), v, tables); warning != "" || time.Since(began) > publishMax/10 {
			t.Errorf("with one node that hangs: %q after %s", warning, time.Since(began))
		}
		f.cut()
		began = time.Now()
		if warning := c.UntoldWarning(t.Context(), v, tables); !strings.Contains(warning, "a quorum of 1024 ranges") || time.Since(began) > publishMax {
			t.Errorf("with two: %q after %s", warning, time.Since(began))
		}
	})
}

func TestUntoldMembersHoldALocalQuorum(t *testing.T) {
	members := kit.Members(6)
	for i := 3; i < 6; i++ {
		members[i].Datacenter = "dc2"
	}
	r := kit.Cluster(t, members, 3).View().Ring
	if held := heldBy(r, []int{0}, map[ring.NodeID]bool{kit.Node(3): true, kit.Node(4): true}); !held.ranges.Empty() {
		t.Errorf("one node of each datacenter holds a quorum of %d ranges", held.ranges.Len())
	}
	warning := heldBy(r, []int{0}, map[ring.NodeID]bool{kit.Node(4): true, kit.Node(5): true}).warning(members[3:5])
	if want := "a local quorum of 1024 ranges: 04000000 (10.0.0.4:7481), 05000000 (10.0.0.5:7481)."; !strings.Contains(warning, want) {
		t.Errorf("%q lacks %q", warning, want)
	}
}
