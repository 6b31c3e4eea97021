package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"golang.org/x/sync/errgroup"
)

// EraseStream deletes a stream as DeleteStream does, and returns when that was, for Erased.
func (c *Client) EraseStream(ctx context.Context, stream, level string) (at int64, err error) {
	path, query := streamPath("", stream)
	setLevel(query, "w", level)
	a, err := parsed[Appended](c.do(ctx, &request{method: http.MethodDelete, path: path, query: query, stamped: true}))
	return a.Timestamp, err
}

// Erased lists the nodes that may still have events on their disks that a stream had when it was
// deleted; none: they are gone. Nodes rewrite their files only while somebody asks.
func (c *Client) Erased(ctx context.Context, stream string, at int64) ([]Waiting, error) {
	path, query := streamPath("/erased", stream)
	return c.erased(ctx, path, query, at)
}

func (c *Client) erased(ctx context.Context, path string, query url.Values, at int64) ([]Waiting, error) {
	query.Set("at", strconv.FormatInt(at, 10))
	type erasure struct {
		Waiting []Waiting `json:"waiting"`
	}
	state, err := parsed[erasure](c.get(ctx, path, query))
	return state.Waiting, err
}

// PrefixErasure is the plan for erasing all that was written to the streams of a prefix up to a time.
type PrefixErasure struct {
	Prefix  string   `json:"prefix"`
	Streams []string `json:"streams"`
	At      int64    `json:"at"` // a timestamp from before the streams were listed
}

// PlanErasure lists the streams with a prefix of which any member stores anything, also those that
// are deleted or only kept for undo. A star is no wildcard. It changes nothing, and fails unless all
// members respond.
func (c *Client) PlanErasure(ctx context.Context, prefix string) (PrefixErasure, error) {
	e := PrefixErasure{Prefix: prefix, Streams: []string{}}
	var err error
	if e.At, _, err = c.timestamp(ctx, nil); err != nil {
		return e, err
	}
	type list struct {
		Streams []string `json:"streams"`
		Next    *string  `json:"next"`
	}
	read := func(after string, n int) ([]string, *string, error) {
		query := url.Values{"prefix": {prefix}, "limit": {strconv.Itoa(n)}}
		set(query, "after", after)
		page, err := parsed[list](c.get(ctx, "/v1/prefix/streams", query))
		return page.Streams, page.Next, err
	}
	for name, err := range paged("", pageNames, 0, read) {
		if err != nil {
			return PrefixErasure{}, err
		}
		e.Streams = append(e.Streams, name)
	}
	return e, nil
}

// eraseAtOnce is how many streams ErasePrefix deletes side by side.
const eraseAtOnce = 16

// ErasePrefix deletes the streams of a plan, all with its timestamp, so later events stay. After an
// error some streams may be deleted; the call can be repeated.
func (c *Client) ErasePrefix(ctx context.Context, e PrefixErasure, level string) error {
	workers, running := errgroup.WithContext(ctx)
	workers.SetLimit(eraseAtOnce)
	for _, stream := range e.Streams {
		if running.Err() != nil {
			break
		}
		workers.Go(func() error {
			path, query := streamPath("", stream)
			setLevel(query, "w", level)
			header := map[string]string{"Dunlin-Timestamp": strconv.FormatInt(e.At, 10)}
			if _, err := c.do(running, &request{method: http.MethodDelete, path: path, query: query, header: header}); err != nil {
				return fmt.Errorf("stream %q: %w", stream, err)
			}
			return nil
		})
	}
	if err := workers.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// PrefixErased is Erased for all that was written up to PrefixErasure.At to any stream with a
// prefix, whether or not the plan has listed that stream.
func (c *Client) PrefixErased(ctx context.Context, prefix string, at int64) ([]Waiting, error) {
	return c.erased(ctx, "/v1/prefix/erased", url.Values{"prefix": {prefix}}, at)
}
