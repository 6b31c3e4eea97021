package query

import (
	"context"

	"github.com/dunlindb/dunlin/internal/peer/round"
)

// This file serves a search that finds its matches without replicas, as that of an archive does.

// Order returns the order of a log query's matches.
func Order(backward bool) func(x, y round.Event) int { return (&best{backward: backward}).compare }

// Describe turns matches into the events of a page. It returns at least one, and fewer than all if
// their entries exceed MaxBytes.
func (q *LogsRequest) Describe(ctx context.Context, matches []round.Event) ([]Event, error) {
	page, err := q.page(ctx, matches, false)
	if err != nil {
		return nil, err
	}
	return page.Events, nil
}
