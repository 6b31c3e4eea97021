package node

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func TestOneNodeEstimatesTheWholeTable(t *testing.T) {
	v := kit.Cluster(t, kit.Members(3), 1, kit.Rows, kit.Days).View()
	value := kit.Fragment(1, strings.Repeat("x", 500))
	for _, table := range []kit.Table{kit.Rows, kit.Days} {
		for _, partitions := range []int{0, 600, 6000} { // fewer here than CountPartitions counts, and more
			e := estimator{kit.Engine(t), kit.Node(1)}
			err := e.engine.Rewrite(t.Context(), 0, func(b *storage.Batch) error {
				for i := range 2 * partitions {
					if p := fmt.Sprint(i / 2); v.Ring.Holds(0, token.Of([]byte(p)).Range(), 0) {
						key := table.Key(p, 1+i%2)
						e.engine.NoteWindow(key)
						b.Merge(key, value)
					}
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			size, err := e.rangeSize(t.Context(), v, v.Table(table.ID))
			near := func(each float64, all int) bool { return math.Abs(each*token.Ranges-float64(all)) <= float64(all)/5 }
			if err != nil || !near(size.Partitions, partitions) || !near(size.Bytes, 2*partitions*len(value)) {
				t.Errorf("%s with %d partitions: a range has %+v, %v", table.Name, partitions, size, err)
			}
		}
	}
}
