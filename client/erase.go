package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"golang.org/x/sync/errgroup"
)

var errErasureSuperseded = errors.New("the stream has events that are newer than the erasure, and the cluster has not taken over: to erase those too, repeat the erasure")

// erasureBeginning is the timestamp of an erasure.
type erasureBeginning struct {
	At       int64 `json:"at"`
	Complete bool  `json:"complete"` // At covers what any member has acknowledged
}

// beginErasure asks all members for an erasure's timestamp. Its scope has a stream, a prefix or neither. Until
// all members run a release after 0.7, only one node's clock is known.
func (c *Client) beginErasure(ctx context.Context, scope map[string]string) (erasureBeginning, error) {
	began, err := parsed[erasureBeginning](c.postErasure(ctx, "begin", "", scope))
	switch {
	case lacksRoute(err):
		began.At, _, err = c.timestamp(ctx, nil)
	case err == nil && began.At == 0:
		err = errForeignSuccess
	}
	return began, err
}

// erasureDelete is the request that deletes a stream with an erasure's timestamp.
func erasureDelete(stream, level string, at int64) *request {
	path, query := streamPath("", stream)
	setLevel(query, "w", level)
	header := map[string]string{"Dunlin-Timestamp": strconv.FormatInt(at, 10)}
	return &request{method: http.MethodDelete, path: path, query: query, header: header, pinned: true}
}

// EraseStream deletes all that was written to a stream before the call, and returns the timestamp of that
// deletion, for Erased and Erasures. Unlike DeleteStream, it also covers what only one replica has. The cluster
// then removes the events' copies and bytes by itself: see ErrErasuresUnsupported for the exception,
// and ErrNoWildcard for names that end in a star.
func (c *Client) EraseStream(ctx context.Context, stream, level string) (at int64, err error) {
	if err := c.refusePattern(ctx, stream, false); err != nil {
		return 0, err
	}
	return c.EraseExactStream(ctx, stream, level)
}

// EraseExactStream is EraseStream for a name that is surely no pattern, even if it ends in a star.
func (c *Client) EraseExactStream(ctx context.Context, stream, level string) (at int64, err error) {
	began, err := c.beginErasure(ctx, map[string]string{"stream": stream})
	if err != nil {
		return 0, err
	}
	r := erasureDelete(stream, level, began.At)
	response, err := c.do(ctx, r)
	if err == nil && !began.Complete && r.isSupersededBy(r.superseded) { // perhaps by a member that did not respond at first
		response, err = c.overrule(ctx, r)
		if errors.Is(err, ErrSuperseded) {
			err = fmt.Errorf("%w: %w", errErasureSuperseded, err)
		}
	}
	a, err := parsed[Appended](response, err)
	if err != nil {
		return 0, err
	}
	return a.Timestamp, c.finishErasure(ctx, "", map[string]any{"stream": stream, "at": a.Timestamp})
}

// Erased lists the nodes that may still have events on their disks that a stream had when it was
// deleted, or copies of those; none: they are gone.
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
	At      int64    `json:"at"` // covers all that was written before the streams were listed
}

// PlanErasure lists the streams with a prefix of which any member stores anything, also those that
// are deleted or only kept for undo. A star is no wildcard. It changes nothing, and fails unless all
// members respond.
func (c *Client) PlanErasure(ctx context.Context, prefix string) (PrefixErasure, error) {
	e := PrefixErasure{Prefix: prefix, Streams: []string{}}
	began, err := c.beginErasure(ctx, map[string]string{"prefix": prefix})
	if err != nil {
		return e, err
	}
	e.At = began.At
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

// ErasePrefix deletes the streams of a plan, all with its timestamp, so later events stay. The cluster then
// goes on as after EraseStream. After an error some streams may be deleted; the call can be repeated.
func (c *Client) ErasePrefix(ctx context.Context, e PrefixErasure, level string) error {
	if err := c.refusePattern(ctx, e.Prefix, true); err != nil {
		return err
	}
	workers, running := errgroup.WithContext(ctx)
	workers.SetLimit(eraseAtOnce)
	for _, stream := range e.Streams {
		if running.Err() != nil {
			break
		}
		workers.Go(func() error {
			if _, err := c.do(running, erasureDelete(stream, level, e.At)); err != nil {
				return fmt.Errorf("stream %q: %w", stream, err)
			}
			return nil
		})
	}
	if err := workers.Wait(); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return c.finishErasure(ctx, "", map[string]any{"prefix": e.Prefix, "at": e.At})
}

// PrefixErased is Erased for all that was written up to PrefixErasure.At to any stream with a
// prefix, whether or not the plan has listed that stream.
func (c *Client) PrefixErased(ctx context.Context, prefix string, at int64) ([]Waiting, error) {
	return c.erased(ctx, "/v1/prefix/erased", url.Values{"prefix": {prefix}}, at)
}
