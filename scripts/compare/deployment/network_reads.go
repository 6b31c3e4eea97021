package deployment

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// askForBaselines runs a query, and waits for the round of anti-entropy that it prompts. Replicas that
// this round has compared scan once for all (ADR 80). Otherwise the cluster that joined first would
// have that advantage alone.
func askForBaselines(ctx context.Context, c *linked) ([]figure, error) {
	const round = 12 * time.Second
	if _, err := countAll(ctx, c); err != nil {
		return nil, err
	}
	return nil, servers.Sleep(ctx, round)
}

// countAll counts all events at each_quorum, which needs the far node. No event has the text of the
// filter, so the replicas must look at each line.
func countAll(ctx context.Context, c *linked) ([]figure, error) {
	const rounds, confirmed = "dunlin_coordinator_query_rounds_total", "dunlin_coordinator_query_confirmed_rounds_total"
	before, err := c.NodeMetrics(ctx, 0)
	if err != nil {
		return nil, err
	}
	query := url.Values{"r": {"each_quorum"}, "query": {`sum(count_over_time({stream=~".+"} !~ "[#]{3}" [1d]))`}}
	var counted struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	began := time.Now()
	err = c.request(ctx, http.MethodGet, c.URLs()[0]+"/loki/api/v1/query?"+query.Encode(), nil, func(response io.Reader) error {
		return json.NewDecoder(response).Decode(&counted)
	})
	if err != nil {
		return nil, err
	}
	took := time.Since(began)
	if result, want := counted.Data.Result, fmt.Sprint(c.batches*batchEvents); len(result) != 1 || result[0].Value[1] != want {
		return nil, fmt.Errorf("the query has counted %v, and not %s events", result, want)
	}
	after, err := c.NodeMetrics(ctx, 0)
	return []figure{
		{"Count of all events at `each_quorum`, s", took.Seconds()},
		{"Count of all events, rounds", after[rounds] - before[rounds]},
		{"Count of all events, rounds that one replica answered", after[confirmed] - before[confirmed]},
	}, err
}

// tailBacklog reads the first events of a tail at each_quorum. It begins at the start, since a node
// would serve a recent cursor from its memory.
func tailBacklog(events int64) turn {
	return func(ctx context.Context, c *linked) ([]figure, error) {
		query := url.Values{"r": {"each_quorum"}, "after": {"start"}}
		began := time.Now()
		err := c.request(ctx, http.MethodGet, c.URLs()[0]+"/v1/events?"+query.Encode(), nil, func(response io.Reader) error {
			lines := bufio.NewScanner(response)
			for seen := int64(0); seen < events; {
				if !lines.Scan() {
					return fmt.Errorf("the tail has ended after %d of %d events: %w", seen, events, cmp.Or(lines.Err(), io.EOF))
				}
				if bytes.HasPrefix(lines.Bytes(), []byte(`{"stream":`)) {
					seen++
				}
			}
			return nil
		})
		return []figure{{"Tail of a backlog at `each_quorum`, events a second", float64(events) / time.Since(began).Seconds()}}, err
	}
}
