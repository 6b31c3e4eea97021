package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"strconv"
)

// Stream is a stream in a list. Without details only its name is set.
type Stream struct {
	Name   string `json:"stream"`
	Last   string `json:"last"` // the time of its last event; empty: none can be read at present
	Events uint64 `json:"events"`
	Bytes  uint64 `json:"bytes"` // of its events
	About  bool   `json:"about"` // Events and Bytes are estimates
}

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
	return func(yield func(Stream, error) bool) {
		for left := o.Limit; ; {
			n := pageNames
			if o.Details {
				n = pageDetails
			}
			if o.Limit != 0 {
				n = min(n, left)
			}
			page, next, err := c.streams(ctx, o, n)
			if err != nil {
				yield(Stream{}, err)
				return
			}
			for _, s := range page {
				if !yield(s, nil) {
					return
				}
			}
			if left -= len(page); next == nil || o.Limit != 0 && left <= 0 {
				return
			}
			o.After = *next
		}
	}
}

// streams reads one page.
func (c *Client) streams(ctx context.Context, o ListOptions, limit int) (all []Stream, next *string, err error) {
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	set(query, "prefix", o.Prefix)
	set(query, "after", o.After)
	setLevel(query, "r", o.Level)
	if o.Details {
		query.Set("details", "1")
	}
	answer, err := c.do(ctx, &request{method: http.MethodGet, path: "/v1/streams", query: query})
	if err != nil {
		return nil, nil, err
	}
	var page struct {
		Streams []json.RawMessage `json:"streams"`
		Next    *string           `json:"next"`
	}
	if err := answer.decode(&page); err != nil {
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

// EraseStream deletes a stream as DeleteStream does, and returns when that was, for Erased.
func (c *Client) EraseStream(ctx context.Context, stream, level string) (at int64, err error) {
	path, query := streamPath("", stream)
	setLevel(query, "w", level)
	answer, err := c.do(ctx, &request{method: http.MethodDelete, path: path, query: query, stamped: true})
	if err != nil {
		return 0, err
	}
	var a Appended
	return a.Timestamp, answer.decode(&a)
}

// Waiting is a node that may still have something of a stream that was deleted, and why.
type Waiting struct {
	Node string `json:"node"`
	Why  string `json:"why"`
}

// Erased lists the nodes that may still have events on their disks that a stream had when it was
// deleted; none: they are gone. Nodes rewrite their files only while somebody asks.
func (c *Client) Erased(ctx context.Context, stream string, at int64) ([]Waiting, error) {
	path, query := streamPath("/erased", stream)
	query.Set("at", strconv.FormatInt(at, 10))
	answer, err := c.do(ctx, &request{method: http.MethodGet, path: path, query: query})
	if err != nil {
		return nil, err
	}
	var state struct {
		Waiting []Waiting `json:"waiting"`
	}
	return state.Waiting, answer.decode(&state)
}
