package query

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// An alert on an absence must not fire because a replica has missed the event, or does not answer.
func TestAbsenceIsNoMissingAnswer(t *testing.T) {
	for missed := range 3 {
		inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
			c.put("s0", idAt(0), 1, `{}`, missed)
			c.flush()
			at := idAt(30).Time().UnixNano()
			absent := func(window string) ([]logql.Series, error) {
				return c.Metric(t.Context(), must(logql.Parse(`absent_over_time({stream=~"s.*"}`+window+`)`)), logql.Grid{Start: at, End: at}, c.options())
			}
			if series, err := absent("[10s]"); len(series) != 1 || err != nil {
				t.Errorf("without an event: %v, %v", series, err)
			}
			for failed := range 3 {
				c.before = func(_ context.Context, to int, _ *round.Call) error {
					if to == failed {
						return errors.New("connection reset")
					}
					return nil
				}
				if series, err := absent("[10s] offset 25s"); len(series) != 0 || err != nil {
					t.Errorf("replica %d lacks the event, and node %d fails: %v, %v", missed, failed, series, err)
				}
				time.Sleep(time.Minute) // the coordinator forgets the failures
			}
			c.nodes[1].dead, c.nodes[2].dead = true, true
			if series, err := absent("[1m]"); len(series) != 0 || err == nil {
				t.Errorf("without a quorum: %v, %v", series, err)
			}
		})
	}
}
