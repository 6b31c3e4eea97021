package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// StalenessOptions say what an application needs of a pair of consistency levels.
type StalenessOptions struct {
	// Stale is how long after its acknowledgement a write may be missed by reads; 0: never.
	Stale time.Duration
	// Percentile is of how many writes that must hold; 0 is 99.9.
	Percentile float64
	// Survive is how many nodes may be lost; nil is 1.
	Survive *int
	// Window is how far back the samples go; 0 is five minutes, the most.
	Window time.Duration
}

// Staleness returns how stale reads of a table ("keyspace.table") can be at each pair of levels,
// and which pair is advised, as JSON.
func (a *Admin) Staleness(ctx context.Context, table string, o StalenessOptions) (json.RawMessage, error) {
	query := url.Values{"table": {table}, "stale": {o.Stale.String()}}
	if o.Percentile != 0 {
		query.Set("percentile", strconv.FormatFloat(o.Percentile, 'f', -1, 64))
	}
	if o.Survive != nil {
		query.Set("survive", strconv.Itoa(*o.Survive))
	}
	if o.Window != 0 {
		query.Set("window", o.Window.String())
	}
	return a.call(ctx, http.MethodGet, "/v1/staleness?"+query.Encode(), nil)
}
