package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/url"
	"strconv"
)

// ListOptions say which streams to list.
type ListOptions struct {
	Prefix  string // that names begin with
	After   string // a name, exclusive
	Limit   int    // 0: no limit
	Details bool
	Level   string // how many replicas of each range must respond; empty: one
}

// Pages of streams; details cost a look at each stream.
const (
	pageNames   = 5000
	pageDetails = 200
)

// Streams lists streams in order of name, page after page.
func (c *Client) Streams(ctx context.Context, o ListOptions) iter.Seq2[Stream, error] {
	size := pageNames
	if o.Details {
		size = pageDetails
	}
	return paged(o.After, size, o.Limit, func(after string, n int) ([]Stream, *string, error) { return c.streams(ctx, o, after, n) })
}

// streams reads one page.
func (c *Client) streams(ctx context.Context, o ListOptions, after string, limit int) (all []Stream, next *string, err error) {
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	set(query, "prefix", o.Prefix)
	set(query, "after", after)
	setLevel(query, "r", o.Level)
	if o.Details {
		query.Set("details", "1")
	}
	type list struct {
		Streams []json.RawMessage `json:"streams"`
		Next    *string           `json:"next"`
	}
	page, err := parsed[list](c.get(ctx, "/v1/streams", query))
	if err != nil {
		return nil, nil, err
	}
	all = make([]Stream, len(page.Streams))
	for i, s := range page.Streams {
		into := any(&all[i].Name)
		if o.Details {
			into = &all[i]
		}
		if err := json.Unmarshal(s, into); err != nil {
			return nil, nil, err
		}
	}
	return all, page.Next, nil
}
