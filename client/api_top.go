package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
)

// Top lists the busiest or largest partitions.
type Top struct {
	Partitions []TopPartition `json:"partitions"`        // heaviest first
	Missing    []string       `json:"missing,omitempty"` // the ids of members that did not respond, or run release 0.8
}

// TopPartition is a partition, and its estimated load or size. It has a stream, or a bucket and a key, or a condition.
type TopPartition struct {
	Table  string  `json:"table"`            // as keyspace.table
	Stream string  `json:"stream,omitempty"` // in dunlin.events
	Bucket string  `json:"bucket,omitempty"` // in dunlin.kv
	Key    string  `json:"key,omitempty"`    // in dunlin.kv
	Where  string  `json:"where,omitempty"`  // the CQL condition that selects it; a value is cut off after 1 KiB
	Count  float64 `json:"count"`            // rows written a second, reads a second, or rows stored
	Bytes  float64 `json:"bytes"`            // written a second, read a second, or stored
}

// TopOptions says which partitions Admin.Top lists.
type TopOptions struct {
	Table string // as keyspace.table; empty: all tables
	By    string // "writes", "reads" or "size"
	Limit int    // 0: 20
}

// Top lists the busiest or largest partitions.
func (a *Admin) Top(ctx context.Context, o TopOptions) (Top, error) {
	query := url.Values{"by": {o.By}}
	if o.Table != "" {
		query.Set("table", o.Table)
	}
	if o.Limit != 0 {
		query.Set("limit", strconv.Itoa(o.Limit))
	}
	return decoded[Top](a.call(ctx, http.MethodGet, "/v1/top?"+query.Encode(), nil))
}
