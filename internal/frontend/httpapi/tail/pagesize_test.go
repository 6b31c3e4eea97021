package tail

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
)

// Both a follower and a reader that catches up alone get a burst of 64 small pages.
func TestPagesGrowWithTheRoundTrip(t *testing.T) {
	const pageRows, pages, growth = 20, 64, 8
	for _, test := range []struct {
		roundTrip      time.Duration
		replicas       []int // by datacenter
		largest, pages int
	}{
		{time.Millisecond, []int{2, 1}, 1, pages},
		{60 * time.Millisecond, []int{3}, 1, pages},
		{60 * time.Millisecond, []int{2, 1}, growth, 3 + pages/growth},
		{riskyPage + time.Millisecond, []int{2, 1}, 1, pages},
	} {
		for _, alone := range []bool{false, true} {
			t.Run(fmt.Sprint(test.roundTrip, test.replicas, " alone=", alone), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, l := newSource(t), &listener{}
					s.slow, s.view = test.roundTrip, datacenters(t, test.replicas...)
					var limits []int // of the pages after the first
					s.fault = func(q *coordinator.ChangesRequest) fault {
						if q.From != nil {
							limits = append(limits, q.MaxBytes/(pageRows*rowBytes))
						}
						return fault{}
					}
					n, _ := newNode(t, s, func(c *Config) { c.PageBytes, c.FarPageBytes = pageRows*rowBytes, growth*pageRows*rowBytes })
					burst := func() {
						for i := range pages * pageRows {
							s.write(fmt.Sprint("harbour/", i%7), "", 0)
						}
					}
					var writing sync.WaitGroup
					if alone {
						l.after = "start"
						burst()
						time.Sleep(time.Minute)
					} else {
						writing.Go(func() { time.Sleep(5 * time.Second); burst() })
					}
					if err := l.listen(n, time.Minute); err != nil {
						t.Error(err)
					}
					writing.Wait()
					n.Stop()
					n.Wait()
					l.wantNoRepeats(t)
					if len(l.events) != pages*pageRows || slices.Max(limits) != test.largest || 1+len(limits) > test.pages {
						t.Errorf("%d events came, in pages of %v times the least size", len(l.events), limits)
					}
				})
			})
		}
	}
}
