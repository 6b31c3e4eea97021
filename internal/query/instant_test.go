package query

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// The ids are those of a file's lines, and those of keys, which are spread over all ranks.
func TestPagingOverEqualTimesIsLinear(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes several seconds")
	}
	const events, page = 24_000, 1000
	day := idAt(0).Time()
	for name, makeID := range map[string]func(i int) event.ID{
		"lines":    func(i int) event.ID { return event.LineID(day, uint32(i), 7) },
		"keys":     func(i int) event.ID { return event.KeyID(day, fmt.Append(nil, i)) },
		"two days": func(i int) event.ID { return event.LineID(day.AddDate(0, 0, -i/12_500), uint32(i), 7) },
	} {
		inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
			var want []event.ID
			for i := range events {
				want = append(want, makeID(i))
				c.put("s", want[i], 1, "1")
			}
			c.flush()
			slices.SortFunc(want, event.ID.Compare)
			for _, backward := range []bool{false, true} {
				q := c.logs(`{stream="s"}`, page)
				q.Level, q.Backward, q.To = quorum.One, backward, time.Now().UnixNano()
				var got []event.ID
				for _, ev := range c.allPages(q) {
					got = append(got, ev.ID)
				}
				if backward {
					slices.Reverse(got)
				}
				// A scan of the whole rest for each page would examine each event 12 times.
				if examined := q.Progress.Examined(); !slices.Equal(got, want) || examined > 5*events {
					t.Errorf("%s, backward %v: %d of %d events, and %d examined", name, backward, len(got), events, examined)
				}
			}
		})
	}
}

// Whatever width a cursor has, each id lies in exactly one of a page's spans.
func TestAnyWidthDividesTheSpan(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	at := idAt(0).Time()
	someID := func() event.ID {
		edges := []uint64{0, 1, 1<<62 - 1, 1<<64 - 1, r.Uint64() >> r.IntN(64)}
		return withRank(event.FirstID(at.Add(time.Duration(r.IntN(3))*100)), edges[r.IntN(len(edges))])
	}
	program := must(logql.ParseSelector(everything))
	for range 20_000 {
		q := LogsRequest{Program: program, To: event.MaxTime.UnixNano(), Backward: r.IntN(2) == 0}
		q.After = &Position{ID: someID(), Width: time.Duration(r.IntN(rankWidthMax + 1))}
		id := someID()
		outside := func(s round.Span) bool { return s.From(id).Through(id).Empty() }
		if holders := slices.DeleteFunc(q.spans(), outside); len(holders) != 1 {
			t.Fatalf("after %+v, %s is in %d spans", q.After, id, len(holders))
		}
	}
}
