package query

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
)

// Packs and synopses know only the times in ids, and must still cut between two nanoseconds.
func TestSealedLinesAreBoundedByTheirNanoseconds(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		const lines, selector = 900, `{app=~".+"}`
		first := idAt(0).Time().Truncate(time.Second).UnixNano()
		for i := range int64(lines) {
			id := event.LineID(time.Unix(0, first+i), uint32(i%100)<<25, 0)
			c.put(fmt.Sprintf(`loki/default/-/{app="%d"}`, i%3), id, 1, `"x"`)
		}
		c.flush()
		c.seal()
		count := must(logql.Parse("sum(count_over_time(" + selector + "[1s]))"))
		r := rand.New(rand.NewPCG(1, 2))
		for _, from := range []int64{0, 1, 50, 99, 100, 437, 898} {
			for _, text := range []string{selector, everything} {
				q := c.find(text)
				q.From, q.Backward = first+from, r.IntN(2) == 0
				q.To = q.From + 1 + r.Int64N(lines-from)
				if got := len(c.allPages(q)); int64(got) != q.To-q.From {
					t.Errorf("%s has %d lines in [%d, %d)", text, got, from, q.To-first)
				}
			}
			grid := logql.Grid{Start: first + from, End: first + from + 1e9, Step: 1e9}
			points := must(c.Metric(t.Context(), count, grid, c.options()))[0].Points
			if len(points) != 2 || points[0].Value != float64(from+1) || points[1].Value != float64(lines-from-1) {
				t.Errorf("the counts up to nanosecond %d and after it are %v", from, points)
			}
			o := c.options()
			o.NotBefore = first + from
			if got := must(c.Metric(t.Context(), count, logql.Grid{Start: first + 1e6, End: first + 1e6}, o))[0].Points[0].Value; got != float64(lines-from) {
				t.Errorf("the count from nanosecond %d on is %v", from, got)
			}
		}
	})
}
