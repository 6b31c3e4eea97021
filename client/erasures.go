package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// The states of an Erasure.
const (
	// ErasureRunning says that the events are deleted, and that the cluster is removing their copies and bytes.
	ErasureRunning = "running"
	// ErasureErased says that no member's files have the events or a copy.
	ErasureErased = "erased"
	// ErasureIncomplete says that the search of an erasure by a query could not see some place,
	// that its deletes may have been lost since, or that a restore may have brought events back. Repeat it.
	ErasureIncomplete = "incomplete"
)

// Erasure says how far the cluster is with an erasure. One by a query has neither Stream nor Prefix.
type Erasure struct {
	Stream string `json:"stream,omitempty"`
	Prefix string `json:"prefix,omitempty"`
	// User and Tenant have begun an erasure by a query.
	User   string `json:"user,omitempty"`
	Tenant string `json:"tenant,omitempty"`
	// At is the result of EraseStream, PrefixErasure.At or EventErasure.Began.
	At      int64     `json:"at"`
	State   string    `json:"state"`
	Ended   time.Time `json:"ended,omitzero"`
	Waiting []Waiting `json:"waiting"`
	// Unsearched says that the erasure will end as incomplete, unless EventsErased confirms it.
	Unsearched bool `json:"unsearched,omitempty"`
	// Restored says that it ends as incomplete, because a restore may have brought its events back.
	Restored bool `json:"restored,omitempty"`
}

// ErrErasuresUnsupported says that some member runs release 0.7 or older. Such a cluster rewrites its files only
// while a client asks whether they are erased, and its erasures leave dead letters and refused records.
var ErrErasuresUnsupported = errors.New("client: the cluster finishes erasures by itself only once all members run a release after 0.7")

// ErasureFilter selects erasures. Its zero value selects all that the user could have begun.
type ErasureFilter struct {
	At     int64  // only those with this Erasure.At
	Tenant string // as in QueryOptions
}

// Erasures lists the running erasures, and those that have ended in the last week, oldest first.
func (c *Client) Erasures(ctx context.Context, f ErasureFilter) ([]Erasure, error) {
	r := &request{method: http.MethodGet, path: "/v1/erasures", query: url.Values{}}
	if f.At != 0 {
		r.query.Set("at", strconv.FormatInt(f.At, 10))
	}
	if f.Tenant != "" {
		r.header = map[string]string{"X-Scope-OrgID": f.Tenant}
	}
	list, err := parsed[struct {
		Erasures []Erasure `json:"erasures"`
	}](c.do(ctx, r))
	switch {
	case lacksRoute(err):
		return nil, ErrErasuresUnsupported
	case err == nil && list.Erasures == nil:
		return nil, errForeignSuccess
	}
	return list.Erasures, err
}

// finishErasure hands an erasure to the cluster, after its deletes. An older cluster takes none, which
// Erasures reports.
func (c *Client) finishErasure(ctx context.Context, tenant string, body any) error {
	type step struct {
		More    bool     `json:"more"`
		Erasure *Erasure `json:"erasure"`
	}
	for {
		done, err := parsed[step](c.postErasure(ctx, "finish", tenant, body))
		switch {
		case lacksRoute(err), err == nil && done.Erasure != nil:
			return nil
		case err != nil:
			return fmt.Errorf("the events are deleted, but the cluster has not taken over their erasure, so repeat it: %w", err)
		case !done.More:
			return errForeignSuccess
		}
	}
}

// lacksRoute reports whether a node, or the cluster's feature level, is too old for a request.
func lacksRoute(err error) bool {
	p, refused := errors.AsType[*Problem](err)
	return refused && (p.Status == http.StatusNotFound || p.Status == http.StatusNotImplemented)
}
