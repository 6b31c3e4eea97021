package late

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// This node is the first of three replicas.
func TestJudge(t *testing.T) {
	v := kit.Cluster(t, kit.Members(3), 3).View()
	placement, _ := v.PlacementOf(schema.BuiltinKeyspace)
	at := &quorum.Place{Ring: v.Ring, Placement: placement, Self: kit.Node(1)}
	for name, test := range map[string]struct {
		evidence
		want decision
	}{
		"both others were in time":       {evidence{received: 0b110}, delivered},
		"but are not the ones that were": {evidence{received: 0b110, moved: true, age: turn}, appendAgain},
		"one was, a moment ago":          {evidence{received: 0b010}, wait},
		"one was":                        {evidence{received: 0b010, age: turn}, appendAgain},
		"by a clock that was wrong":      {evidence{received: 0b010, age: -time.Hour}, appendAgain},
		"and the third is down":          {evidence{received: 0b010, unknown: 0b100, age: turn}, wait},
		"and stays down":                 {evidence{received: 0b010, unknown: 0b100, age: turn + patience}, appendAgain},
		"the third would not suffice":    {evidence{unknown: 0b100, age: turn}, appendAgain},
		"there is no quorum":             {evidence{unknown: 0b110, age: time.Hour}, wait},
	} {
		if got := test.judge(at); got != test.want {
			t.Errorf("%s: decision %d, want %d", name, got, test.want)
		}
	}
}
