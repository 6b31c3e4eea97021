package node

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestOnlyDamageThatOtherReplicasRepairIsLacking(t *testing.T) {
	for _, c := range []struct {
		members int
		phase   string
		want    bool
	}{
		{3, "waiting", true}, {3, "checking", true}, {3, "filling", true},
		{3, admin.PhaseLost, false}, {3, "kept", false}, {1, "waiting", false},
	} {
		members := kit.Members(c.members)
		r := kit.Cluster(t, members, c.members).View().Ring
		if got := lacking(r, members[0].ID, []admin.Quarantined{{Phase: c.phase}}); (len(got) > 0) != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
